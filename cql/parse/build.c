/* build.c: makes the nodes of the syntax tree. */
#include "cql/parse/parser.h"

void *parser_grow(parser *p, void *at, uint32_t *cap, size_t size)
{
    uint32_t more = *cap ? *cap * 2 : 4;
    void *grown = arena_alloc(p->arena, more * size);
    if (*cap)
        memcpy(grown, at, *cap * size);
    *cap = more;
    return grown;
}

/* ---- identifiers and names ---- */

ast_ident parser_ident(parser *p, bytes token)
{
    size_t i = 0;
    while (i < token.n && !(token.p[i] >= 'A' && token.p[i] <= 'Z'))
        i++;
    if (i == token.n)
        return (ast_ident){token, token};
    uint8_t *folded = arena_alloc(p->arena, token.n);
    for (i = 0; i < token.n; i++)
        folded[i] = token.p[i] >= 'A' && token.p[i] <= 'Z' ? token.p[i] | 0x20 : token.p[i];
    return (ast_ident){bytes_of(folded, token.n), token};
}

/* What stands between the quotes, doubled quotes made one. */
static bytes unquote(parser *p, bytes token)
{
    uint8_t quote = token.p[0];
    bytes inside = bytes_of(token.p + 1, token.n - 2);
    if (!memchr(inside.p, quote, inside.n))
        return inside;
    uint8_t *plain = arena_alloc(p->arena, inside.n);
    size_t n = 0;
    for (size_t i = 0; i < inside.n; i++) {
        plain[n++] = inside.p[i];
        i += inside.p[i] == quote;
    }
    return bytes_of(plain, n);
}

ast_ident parser_quoted(parser *p, bytes token)
{
    return (ast_ident){unquote(p, token), token};
}

bytes parser_string(parser *p, bytes token)
{
    if (token.p[0] == '$')
        return bytes_of(token.p + 2, token.n - 4);
    return unquote(p, token);
}

ast_name parser_name(ast_ident keyspace, ast_ident name)
{
    return (ast_name){keyspace.name, name.name, name.raw};
}

const ast_name *parser_keep_name(parser *p, ast_name name)
{
    ast_name *kept = arena_new(p->arena, ast_name);
    *kept = name;
    return kept;
}

/* ---- terms ---- */

static ast_term *new_term(parser *p, ast_term_kind kind, bytes raw)
{
    ast_term *t = arena_new(p->arena, ast_term);
    t->kind = kind;
    t->depth = 1;
    t->raw = raw;
    return t;
}

static void set_items(parser *p, ast_term *t, ast_terms items)
{
    unsigned deepest = 0;
    t->items = items;
    for (uint32_t i = 0; i < items.n; i++) {
        if (items.at[i] && items.at[i]->depth > deepest)
            deepest = items.at[i]->depth;
    }
    if (deepest >= AST_MAX_DEPTH)
        parser_fail(p, t->raw, "terms are nested more than %d deep", AST_MAX_DEPTH);
    else
        t->depth = deepest + 1;
}

/* The node gets items it alone owns. */
static ast_term *new_parent(parser *p, ast_term_kind kind, bytes raw, const ast_term *const *items,
                            uint32_t n)
{
    ast_term *t = new_term(p, kind, raw);
    const ast_term **at = arena_array(p->arena, const ast_term *, n);
    memcpy(at, items, n * sizeof *at);
    set_items(p, t, (ast_terms){at, n, n});
    return t;
}

const ast_term *parser_literal(parser *p, ast_term_kind kind, bytes token)
{
    ast_term *t = new_term(p, kind, token);
    switch (kind) {
    case AST_STRING:
        t->value = parser_string(p, token);
        break;
    case AST_BLOB:
        t->value = bytes_of(token.p + 2, token.n - 2);
        break;
    case AST_BOOLEAN:
        t->value = parser_ident(p, token).name;
        break;
    default:
        t->value = token;
    }
    return t;
}

const ast_term *parser_marker(parser *p, bytes raw, bytes name)
{
    ast_term *t = new_term(p, AST_MARKER, raw);
    t->marker = p->markers.n;
    t->value = name;
    push(p, &p->markers, name);
    return t;
}

const ast_term *parser_column(parser *p, ast_ident name)
{
    ast_term *t = new_term(p, AST_COLUMN, name.raw);
    t->value = name.name;
    return t;
}

const ast_term *parser_items(parser *p, ast_term_kind kind, ast_terms items, bytes raw)
{
    ast_term *t = new_term(p, kind, raw);
    set_items(p, t, items);
    return t;
}

const ast_term *parser_unary(parser *p, ast_term_kind kind, const ast_term *of, bytes raw)
{
    return new_parent(p, kind, raw, &of, 1);
}

const ast_term *parser_negative(parser *p, bytes minus, const ast_term *of)
{
    bytes raw = span(minus, of->raw);
    bool number = of->kind == AST_INTEGER || of->kind == AST_FLOAT;
    return number && minus.p + 1 == of->raw.p ? parser_literal(p, of->kind, raw)
                                              : parser_unary(p, AST_NEGATE, of, raw);
}

const ast_term *parser_binary(parser *p, char op, const ast_term *l, const ast_term *r)
{
    const ast_term *sides[] = {l, r};
    ast_term *t = new_parent(p, AST_OPERATION, span(l->raw, r->raw), sides, 2);
    t->op = op;
    return t;
}

const ast_term *parser_field(parser *p, const ast_term *of, ast_ident field)
{
    ast_term *t = new_parent(p, AST_FIELD, span(of->raw, field.raw), &of, 1);
    t->value = field.name;
    return t;
}

const ast_term *parser_reference(parser *p, ast_ident name, ast_ident column)
{
    unsigned next = (p->n_tokens - 1 - p->has_ahead) % 4; /* it is not the '(' of a call */
    bool at_end = !p->recent[next].token;
    if (!p->transaction)
        parser_no_alternative(p, at_end ? BYTES_NULL : p->recent[next].text, at_end);
    return parser_field(p, parser_column(p, name), column);
}

const ast_term *parser_element(parser *p, const ast_term *of, parser_subscript at, bytes end)
{
    const ast_term *items[] = {of, at.from, at.to};
    bytes raw = span(of->raw, end);
    return at.slice ? new_parent(p, AST_SLICE, raw, items, 3)
                    : new_parent(p, AST_ELEMENT, raw, items, 2);
}

const ast_term *parser_call(parser *p, ast_name function, ast_terms args, bytes raw)
{
    ast_term *t = new_term(p, AST_FUNCTION, raw);
    t->function = parser_keep_name(p, function);
    set_items(p, t, args);
    return t;
}

const ast_term *parser_count(parser *p, bytes word, ast_terms args, bytes raw)
{
    const ast_term *first = args.at[0];
    if (args.n == 1 && first->kind >= AST_STRING && first->kind <= AST_DURATION)
        return parser_items(p, AST_COUNT_ROWS, (ast_terms){0}, raw);
    return parser_call(p, parser_name((ast_ident){0}, parser_ident(p, word)), args, raw);
}

const ast_term *parser_typed(parser *p, ast_term_kind kind, const ast_type *type,
                             const ast_term *of, bytes raw)
{
    ast_term *t = new_parent(p, kind, raw, &of, 1);
    t->type = type;
    return t;
}

const ast_term *parser_hint(parser *p, const ast_term *parentheses, const ast_term *of)
{
    const ast_term *inner = parentheses->items.at[0];
    ast_ident keyspace = {0}, name = {inner->value, inner->raw};
    if (inner->kind == AST_FIELD && inner->items.at[0]->kind == AST_COLUMN)
        keyspace = (ast_ident){inner->items.at[0]->value, inner->items.at[0]->raw};
    else if (inner->kind != AST_COLUMN || parentheses->items.n != 1)
        parser_no_alternative(p, of->raw, false);
    const ast_type *type = parser_type(p, keyspace, name, (ast_types){0});
    return parser_typed(p, AST_TYPE_HINT, type, of, span(parentheses->raw, of->raw));
}

const ast_term *parser_udt(parser *p, const parser_fields *fields, bytes raw)
{
    ast_term *t = new_term(p, AST_UDT, raw);
    t->names = fields->names.at;
    set_items(p, t, fields->values);
    return t;
}

const ast_term *parser_select_map(parser *p, ast_terms items, bytes raw)
{
    parser_fields fields = {0};
    for (uint32_t i = 0; i < items.n; i += 2) {
        if (items.at[i]->kind != AST_COLUMN)
            return parser_items(p, AST_MAP, items, raw);
        push(p, &fields.names, (ast_ident){items.at[i]->value, items.at[i]->raw});
        push(p, &fields.values, items.at[i + 1]);
    }
    return parser_udt(p, &fields, raw);
}

/* ---- types ---- */

ast_type *parser_type(parser *p, ast_ident keyspace, ast_ident name, ast_types args)
{
    ast_type *t = arena_new(p->arena, ast_type);
    if (args.n == 1 && bytes_eq_str(name.name, "frozen")) {
        *t = *args.at[0];
        t->frozen = true;
        return t;
    }
    unsigned deepest = 0;
    for (uint32_t i = 0; i < args.n; i++)
        deepest = args.at[i]->depth > deepest ? args.at[i]->depth : deepest;
    if (deepest >= AST_MAX_DEPTH)
        parser_fail(p, name.raw, "types are nested more than %d deep", AST_MAX_DEPTH);
    *t = (ast_type){.keyspace = keyspace.name,
                    .name = name.name,
                    .raw = name.raw,
                    .args = args,
                    .depth = deepest + 1};
    return t;
}

const ast_type *parser_vector_type(parser *p, ast_ident name, ast_types args, bytes dimension)
{
    if (!bytes_eq_str(name.name, "vector") || args.n != 1)
        parser_fail(p, dimension, "only vector<type, dimension> takes a number");
    ast_type *t = parser_type(p, (ast_ident){0}, name, args);
    t->dimension = dimension;
    return t;
}

const ast_type *parser_custom_type(parser *p, bytes token)
{
    ast_type *t = arena_new(p->arena, ast_type);
    *t = (ast_type){.name = parser_string(p, token), .raw = token, .custom = true, .depth = 1};
    return t;
}

/* ---- clauses ---- */

ast_relation *parser_relation(parser *p, ast_relation_kind kind, bytes raw)
{
    ast_relation *r = arena_new(p->arena, ast_relation);
    r->kind = kind;
    r->raw = raw;
    return r;
}

ast_relations parser_and(parser *p, ast_relations left, ast_relations right)
{
    for (uint32_t i = 0; i < right.n; i++)
        push(p, &left, right.at[i]);
    return left;
}

static bool is_lone_or(ast_relations all)
{
    return all.n == 1 && all.at->kind == AST_REL_OR;
}

/* Adds a branch to an OR, and checks its limits. A nested OR is flattened into the outer one. */
static void add_branch(parser *p, ast_relation *to, ast_relations branch)
{
    if (is_lone_or(branch)) {
        for (uint32_t i = 0; i < branch.at->branches.n && !p->failed; i++)
            add_branch(p, to, branch.at->branches.at[i]);
        return;
    }
    push(p, &to->branches, branch);
    for (const ast_relation *r = branch.at; r < branch.at + branch.n && !p->failed; r++) {
        to->depth = r->depth < to->depth ? to->depth : r->depth + 1;
        for (uint32_t i = 0; i < r->columns.n && to->columns.n <= AST_OR_RELATIONS_MAX; i++)
            push(p, &to->columns, r->columns.at[i]);
        if (to->columns.n > AST_OR_RELATIONS_MAX || to->depth > AST_OR_DEPTH_MAX)
            parser_refuse(p, arena_printf(p->arena,
                                          "An OR may have at most %d conditions, and be nested %d "
                                          "deep. Use IN, or several queries",
                                          AST_OR_RELATIONS_MAX, AST_OR_DEPTH_MAX));
    }
}

ast_relations parser_or(parser *p, ast_relations left, ast_relations right, bytes at)
{
    if (!is_lone_or(left)) {
        ast_relation *r = parser_relation(p, AST_REL_OR, at);
        r->op = AST_OR;
        add_branch(p, r, left);
        left = (ast_relations){r, 1, 1};
    }
    add_branch(p, left.at, right);
    return left;
}

ast_assignment *parser_assign(parser *p, ast_assignment_kind kind, ast_ident column,
                              ast_ident other, const ast_term *value)
{
    ast_assignment *a = arena_new(p->arena, ast_assignment);
    *a = (ast_assignment){.kind = kind, .column = column, .other = other, .value = value};
    return a;
}

/* Records the assignment. True: its column was assigned before and one of the two sets the whole
 * value, or its field was. The keys are the column, and the column, a NUL and the field. */
static bool note_assignment(parser *p, const ast_assignment *a)
{
    const ast_assignment *before = map_put(&p->assigned, a->column.name, (void *)a);
    if (before && (before->kind == AST_SET_VALUE || a->kind == AST_SET_VALUE))
        return true;
    if (a->kind != AST_SET_FIELD)
        return false;
    bytes prefix = arena_join(p->arena, a->column.name, BYTES_LIT("\0"));
    return map_put(&p->assigned, arena_join(p->arena, prefix, a->field.name), (void *)a) != NULL;
}

ast_assignments parser_assignments(parser *p, ast_assignments list, const ast_assignment *a)
{
    if (list.n == 1) {
        p->assigned = (map){.arena = p->arena};
        note_assignment(p, &list.at[0]);
    }
    if (list.n && note_assignment(p, a) && !p->failed) {
        p->failed = true;
        err_set(p->error, ERR_SYNTAX, "Multiple incompatible setting of column %s",
                ast_ident_text(a->column.name, p->arena));
    }
    push(p, &list, *a);
    return list;
}

ast_properties parser_properties(parser *p, ast_properties list, ast_ident name,
                                 const ast_term *value)
{
    push(p, &list, (ast_property){name, value});
    return list;
}

ast_annotation *parser_annotated(parser *p, ast_annotated on, ast_name name, ast_ident part)
{
    ast_annotation *s = arena_new(p->arena, ast_annotation);
    *s = (ast_annotation){.on = on, .name = name, .part = part.name};
    return s;
}

void parser_add_column(parser *p, parser_table *t, const ast_column_def *column)
{
    push(p, &t->columns, *column);
    if (!column->primary_key)
        return;
    parser_table key = {0};
    push(p, &key.partition_key, column->name);
    parser_set_key(t, &key);
}

void parser_set_key(parser_table *t, const parser_table *key)
{
    t->primary_keys++;
    t->partition_key = key->partition_key;
    t->clustering = key->clustering;
}

/* ---- statements ---- */

const ast_statement *parser_nested(parser *p, ast_kind kind, const void *statement)
{
    ast_statement *s = arena_new(p->arena, ast_statement);
    s->kind = kind;
    s->text = p->text;
    s->any = statement;
    return s;
}

void parser_done(parser *p, ast_kind kind, const void *statement)
{
    p->statement->kind = kind;
    p->statement->any = statement;
}

ast_describe *parser_describe(parser *p, ast_describe_kind what, ast_name name)
{
    ast_describe *d = arena_new(p->arena, ast_describe);
    d->what = what;
    d->name = name;
    return d;
}

ast_describe *parser_describe_keyspace(parser *p, bytes word, ast_ident name)
{
    bool schema = word.p && (word.p[0] | 0x20) == 's';
    return parser_describe(p, schema && !name.name.p ? AST_DESC_SCHEMA : AST_DESC_KEYSPACE,
                           parser_name((ast_ident){0}, name));
}

ast_drop *parser_drop(parser *p, ast_kind kind, ast_name name, bool if_exists)
{
    ast_drop *d = arena_new(p->arena, ast_drop);
    d->name = name;
    d->if_exists = if_exists;
    parser_done(p, kind, d);
    return d;
}

ast_role *parser_role(parser *p, bytes name, bool user)
{
    p->role = arena_new(p->arena, ast_role);
    p->role->name = name;
    p->role->user = user;
    return p->role;
}

void parser_role_option(parser *p, bool before, const char *option)
{
    if (!before || p->failed)
        return;
    p->failed = true;
    err_set(p->error, ERR_SYNTAX, "Multiple definition for property '%s'", option);
}

ast_ident parser_permission(parser *p, bytes token)
{
    uint8_t *upper = arena_alloc(p->arena, token.n);
    for (size_t i = 0; i < token.n; i++)
        upper[i] = token.p[i] & ~0x20;
    return (ast_ident){bytes_of(upper, token.n), token};
}

const parser_resource *parser_on(parser *p, ast_resource_kind kind, ast_name name, ast_types args)
{
    parser_resource *on = arena_new(p->arena, parser_resource);
    *on = (parser_resource){kind, name, args};
    return on;
}

void parser_permissions(parser *p, ast_kind kind, ast_grant *grant, const parser_resource *on,
                        bytes role)
{
    grant->resource = on->kind;
    grant->name = on->name;
    grant->arguments = on->arguments;
    grant->role = role;
    parser_done(p, kind, grant);
}

void parser_level(parser *p, ast_service_level s)
{
    ast_service_level *kept = arena_new(p->arena, ast_service_level);
    *kept = s;
    parser_done(p, s.verb >= AST_LEVEL_LIST ? AST_LIST_SERVICE_LEVELS : AST_SERVICE_LEVEL, kept);
}

ast_grant_role *parser_roles(parser *p, ast_kind kind, bytes role, bytes grantee)
{
    ast_grant_role *g = arena_new(p->arena, ast_grant_role);
    g->role = role;
    g->grantee = grantee;
    parser_done(p, kind, g);
    return g;
}
