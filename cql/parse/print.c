/* print.c: terms, types and relations as text that parses back to them.
 *
 * The schema stores such text, and error messages quote it. Markers are `?` whatever their name.
 * Only the names of result columns (ast_selected_text) leave quotes out, as in Cassandra.
 */
#include "base/buf.h"
#include "cql/parse/parser.h"

typedef struct printer {
    buf b;
    arena *a;
    bool label;    /* the text names a column of a result */
    bool selected; /* and this part of it is a selector */
} printer;

static void print_term(printer *p, const ast_term *t);
static void print_type(printer *p, const ast_type *t);

static void print_string(printer *p, bytes text)
{
    buf_u8(&p->b, '\'');
    for (size_t i = 0; i < text.n; i++) {
        if (text.p[i] == '\'' && !p->label)
            buf_u8(&p->b, '\'');
        buf_u8(&p->b, text.p[i]);
    }
    buf_u8(&p->b, '\'');
}

static void print_items(printer *p, const char *open, const ast_terms *items, const char *close)
{
    buf_str(&p->b, open);
    for (uint32_t i = 0; i < items->n; i++) {
        if (i)
            buf_str(&p->b, ", ");
        print_term(p, items->at[i]);
    }
    buf_str(&p->b, close);
}

static void print_map(printer *p, const ast_term *t)
{
    buf_str(&p->b, "{");
    for (uint32_t i = 0; i + 1 < t->items.n; i += 2) {
        if (i)
            buf_str(&p->b, ", ");
        print_term(p, t->items.at[i]);
        buf_str(&p->b, ": ");
        print_term(p, t->items.at[i + 1]);
    }
    buf_str(&p->b, "}");
}

static void print_udt(printer *p, const ast_term *t)
{
    buf_str(&p->b, "{");
    for (uint32_t i = 0; i < t->items.n; i++) {
        if (i)
            buf_str(&p->b, ", ");
        buf_str(&p->b, ast_ident_text(t->names[i].name, p->a));
        buf_str(&p->b, ": ");
        print_term(p, t->items.at[i]);
    }
    buf_str(&p->b, "}");
}

static void print_function(printer *p, const ast_term *t)
{
    if (t->function->keyspace.p) {
        buf_str(&p->b, ast_ident_text(t->function->keyspace, p->a));
        buf_str(&p->b, ".");
    }
    if (p->selected && !t->function->keyspace.p)
        buf_str(&p->b, "system.");
    bytes name = t->function->name;
    bool plain = p->label || bytes_eq_str(name, "token");
    buf_str(&p->b, plain ? arena_str(p->a, name) : ast_ident_text(name, p->a));
    print_items(p, "(", &t->items, ")");
}

/* items[0][from..to]; what stands between the brackets is not selected. */
static void print_slice(printer *p, const ast_term *t)
{
    bool selected = p->selected;
    print_term(p, t->items.at[0]);
    p->selected = false;
    buf_str(&p->b, "[");
    if (t->items.at[1])
        print_term(p, t->items.at[1]);
    if (t->kind == AST_SLICE)
        buf_str(&p->b, "..");
    if (t->kind == AST_SLICE && t->items.at[2])
        print_term(p, t->items.at[2]);
    buf_str(&p->b, "]");
    p->selected = selected;
}

/* Two minus signs in a row begin a comment. */
static void print_negation(printer *p, const ast_term *t)
{
    const ast_term *of = t->items.at[0];
    bool negative = of->kind != AST_STRING && of->value.n && of->value.p[0] == '-';
    print_items(p, negative && !p->label ? "- " : "-", &t->items, "");
}

static void print_term(printer *p, const ast_term *t)
{
    switch ((ast_term_kind)t->kind) {
    case AST_NULL:
        buf_str(&p->b, "NULL");
        break;
    case AST_STRING:
        print_string(p, t->value);
        break;
    case AST_BLOB:
        buf_str(&p->b, "0x");
        buf_bytes(&p->b, t->value);
        break;
    case AST_INTEGER:
    case AST_FLOAT:
    case AST_BOOLEAN:
    case AST_UUID:
    case AST_DURATION:
        buf_bytes(&p->b, t->value);
        break;
    case AST_MARKER:
        buf_str(&p->b, "?");
        break;
    case AST_LIST:
        print_items(p, "[", &t->items, "]");
        break;
    case AST_SET:
        print_items(p, "{", &t->items, "}");
        break;
    case AST_MAP:
        print_map(p, t);
        break;
    case AST_TUPLE:
        print_items(p, "(", &t->items, ")");
        break;
    case AST_UDT:
        print_udt(p, t);
        break;
    case AST_FUNCTION:
        print_function(p, t);
        break;
    case AST_TYPE_HINT:
        buf_str(&p->b, "(");
        print_type(p, t->type);
        buf_str(&p->b, ")");
        print_term(p, t->items.at[0]);
        break;
    case AST_OPERATION:
        print_term(p, t->items.at[0]);
        buf_printf(&p->b, " %c ", t->op);
        print_term(p, t->items.at[1]);
        break;
    case AST_NEGATE:
        print_negation(p, t);
        break;
    case AST_CAST:
        print_items(p, "cast(", &t->items, " as ");
        print_type(p, t->type);
        buf_str(&p->b, ")");
        break;
    case AST_COLUMN:
        buf_str(&p->b, p->selected ? arena_str(p->a, t->value) : ast_ident_text(t->value, p->a));
        break;
    case AST_COUNT_ROWS:
        buf_str(&p->b, p->selected ? "count" : "count(*)");
        break;
    case AST_WRITETIME:
        print_items(p, "writetime(", &t->items, ")");
        break;
    case AST_MAXWRITETIME:
        print_items(p, "maxwritetime(", &t->items, ")");
        break;
    case AST_TTL:
        print_items(p, "ttl(", &t->items, ")");
        break;
    case AST_FIELD:
        print_items(p, "", &t->items, ".");
        buf_str(&p->b, ast_ident_text(t->value, p->a));
        break;
    case AST_ELEMENT:
    case AST_SLICE:
        print_slice(p, t);
        break;
    }
}

static void print_type(printer *p, const ast_type *t)
{
    if (t->custom) {
        print_string(p, t->name);
        return;
    }
    if (t->frozen)
        buf_str(&p->b, "frozen<");
    if (t->keyspace.p) {
        buf_str(&p->b, ast_ident_text(t->keyspace, p->a));
        buf_str(&p->b, ".");
    }
    /* "set" is reserved and yet a type; "int" in quotes is a user's type. */
    bool quoted = t->raw.n && t->raw.p[0] == '"' && !p->label;
    if (t->args.n)
        buf_bytes(&p->b, t->name);
    else if (quoted)
        buf_bytes(&p->b, t->raw);
    else
        buf_str(&p->b, ast_ident_text(t->name, p->a));
    for (uint32_t i = 0; i < t->args.n; i++) {
        buf_str(&p->b, i ? ", " : "<");
        print_type(p, t->args.at[i]);
    }
    if (t->dimension.p) {
        buf_str(&p->b, ", ");
        buf_bytes(&p->b, t->dimension);
    }
    if (t->args.n)
        buf_str(&p->b, ">");
    if (t->frozen)
        buf_str(&p->b, ">");
}

static const char *print_end(printer *p)
{
    return buf_finish_str(&p->b, p->a);
}

const char *ast_term_text(const ast_term *t, arena *a)
{
    printer p = {.a = a};
    print_term(&p, t);
    return print_end(&p);
}

const char *ast_selected_text(const ast_term *t, arena *a)
{
    printer p = {.a = a, .label = true, .selected = true};
    print_term(&p, t);
    return print_end(&p);
}

const char *ast_type_text(const ast_type *t, arena *a)
{
    printer p = {.a = a};
    print_type(&p, t);
    return print_end(&p);
}

const char *ast_operator_text(ast_operator op)
{
    static const char *const texts[] = {
        [AST_EQ] = "=",
        [AST_LT] = "<",
        [AST_LE] = "<=",
        [AST_GT] = ">",
        [AST_GE] = ">=",
        [AST_NE] = "!=",
        [AST_IN] = "IN",
        [AST_CONTAINS] = "CONTAINS",
        [AST_CONTAINS_KEY] = "CONTAINS KEY",
        [AST_LIKE] = "LIKE",
        [AST_IS_NOT] = "IS NOT",
        [AST_NOT_IN] = "NOT IN",
        [AST_NOT_CONTAINS] = "NOT CONTAINS",
        [AST_NOT_CONTAINS_KEY] = "NOT CONTAINS KEY",
        [AST_BETWEEN] = "BETWEEN",
        [AST_IS] = "IS",
        [AST_MATCHES] = ":",
        [AST_OR] = "OR",
    };
    return texts[op];
}

static void print_left(printer *p, const ast_relation *r)
{
    static const char *const open[] = {
        [AST_REL_COLUMN] = "",
        [AST_REL_TOKEN] = "token(",
        [AST_REL_TUPLE] = "(",
        [AST_REL_CUSTOM_INDEX] = "expr(",
    };
    buf_str(&p->b, open[r->kind]);
    for (uint32_t i = 0; i < r->columns.n; i++) {
        if (i)
            buf_str(&p->b, ", ");
        buf_str(&p->b, ast_ident_text(r->columns.at[i].name, p->a));
    }
    if (r->key) {
        buf_str(&p->b, "[");
        print_term(p, r->key);
        buf_str(&p->b, "]");
    }
    if (r->kind == AST_REL_TOKEN || r->kind == AST_REL_TUPLE)
        buf_str(&p->b, ")");
}

static const char *branches_text(const ast_relation *r, arena *a)
{
    buf b = {0};
    for (uint32_t i = 0; i < r->branches.n; i++)
        for (uint32_t k = 0; k < r->branches.at[i].n; k++)
            buf_printf(&b, "%s%s",
                       k   ? " AND "
                       : i ? " OR "
                           : "(",
                       ast_relation_text(&r->branches.at[i].at[k], a));
    buf_str(&b, ")");
    return buf_finish_str(&b, a);
}

const char *ast_relation_text(const ast_relation *r, arena *a)
{
    printer p = {.a = a};
    if (r->kind == AST_REL_OR)
        return branches_text(r, a);
    print_left(&p, r);
    if (r->kind == AST_REL_CUSTOM_INDEX)
        buf_str(&p.b, ", ");
    else
        buf_printf(&p.b, " %s ", ast_operator_text(r->op));
    if (r->op == AST_BETWEEN) {
        print_term(&p, r->values.at[0]);
        buf_str(&p.b, " AND ");
        print_term(&p, r->values.at[1]);
    } else if (r->value) {
        print_term(&p, r->value);
    } else {
        print_items(&p, "(", &r->values, ")");
    }
    if (r->kind == AST_REL_CUSTOM_INDEX)
        buf_str(&p.b, ")");
    return print_end(&p);
}
