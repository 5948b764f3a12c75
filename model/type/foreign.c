#include "model/type/foreign.h"

#include <string.h>

#include "base/text.h"
#include "model/type/type_internal.h"

static const char lexical[] = MARSHAL "LexicalUUIDType";
static const char dynamic[] = MARSHAL "DynamicCompositeType";
static const char composite[] = MARSHAL "CompositeType(";
enum { UUID_BYTES = 16, ALIAS_MARK = 0x8000, DYNAMIC_DEPTH_MAX = 3 };

static bool is_lexical(const type *t)
{
    return t->kind == TYPE_CUSTOM && !strcmp(t->name, lexical);
}

static bool is_dynamic(const type *t)
{
    return t->kind == TYPE_CUSTOM && !strncmp(t->name, dynamic, sizeof dynamic - 1);
}

bool foreign_is_composite(const type *t)
{
    return t->kind == TYPE_CUSTOM && !strncmp(t->name, composite, sizeof composite - 1);
}

bool foreign_is_known(const type *t)
{
    return is_lexical(t) || is_dynamic(t) || foreign_is_composite(t);
}

bool foreign_has_dynamic(const type *t)
{
    bool found = foreign_has_order(t) && strstr(t->name, "DynamicCompositeType");
    for (unsigned i = 0; i < t->n_args && !found && t->kind != TYPE_UDT; i++)
        found = foreign_has_dynamic(t->args[i]);
    return found;
}

const type *foreign_unify(arena *a, const type *t)
{
    if (!foreign_has_dynamic(t))
        return t;
    type *copy = arena_new(a, type);
    const type **args = arena_array(a, const type *, t->n_args);
    for (unsigned i = 0; i < t->n_args; i++)
        args[i] = foreign_unify(a, t->args[i]);
    *copy = *t;
    copy->args = args;
    copy->unified = t->kind == TYPE_CUSTOM;
    return copy;
}

/* ---- aliases ---- */

/* The next "a=>Class" of a comparator; *at begins behind its opening parenthesis. */
static bool next_alias(const char **at, char *ret_alias, bytes *ret_class)
{
    const char *p = *at;
    int depth = 0;
    if (!p || !p[0] || p[1] != '=' || p[2] != '>')
        return false;
    *ret_alias = p[0];
    for (p += 3; *p && (depth || (*p != ',' && *p != ')')); p++)
        depth += (*p == '(') - (*p == ')');
    *ret_class = bytes_of(*at + 3, (size_t)(p - *at - 3));
    *at = *p == ',' ? p + 1 : p;
    return true;
}

static const char *aliases_of(const type *t)
{
    const char *open = strchr(t->name, '(');
    return open ? open + 1 : NULL;
}

static bytes class_of_alias(const type *t, char alias)
{
    const char *at = aliases_of(t);
    char one;
    bytes class;
    while (next_alias(&at, &one, &class))
        if (one == alias)
            return class;
    return BYTES_NULL;
}

bool foreign_extends(const type *from, const type *to)
{
    char alias;
    bytes class;
    if (!is_dynamic(from) || !is_dynamic(to))
        return false;
    for (const char *at = aliases_of(from); next_alias(&at, &alias, &class);)
        if (!bytes_eq(class_of_alias(to, alias), class))
            return false;
    return true;
}

/* ---- components ---- */

/* Of CompositeType(...), from 0 on; null: there are not so many. */
static bytes class_of_part(const type *t, unsigned part)
{
    const char *p = t->name + sizeof composite - 1, *start = p;
    int depth = 0;
    for (; *p && depth >= 0; p++) {
        depth += (*p == '(') - (*p == ')');
        if (depth < 0 || (depth == 0 && *p == ',')) {
            if (part-- == 0)
                return bytes_of(start, (size_t)(p - start));
            start = p + 1;
        }
    }
    return BYTES_NULL;
}

static bytes next_class(const type *t, unsigned part, reader *r)
{
    if (foreign_is_composite(t))
        return class_of_part(t, part);
    uint16_t head = rd_be16(r);
    return head & ALIAS_MARK ? class_of_alias(t, (char)(head & 0xff)) : rd_take(r, head);
}

typedef struct component {
    unsigned n; /* those before */
    const type *type;
    bool reversed;
    bytes value;
    uint8_t end;
} component;

static unsigned count_dynamic(bytes class)
{
    static const char word[] = "DynamicCompositeType";
    unsigned n = 0;
    for (const uint8_t *at; (at = memmem(class.p, class.n, word, sizeof word - 1)); n++)
        class = bytes_from(class, (size_t)(at - class.p) + 1);
    return n;
}

/* A value may name the classes of its components, and so nest without end. Each level doubles the
 * size of its key. */
static bool nests_too_deep(const type *t, bytes class)
{
    unsigned inner = count_dynamic(class);
    return inner >= DYNAMIC_DEPTH_MAX ||
           (inner && is_dynamic(t) && inner >= count_dynamic(bytes_str(t->name)));
}

static int next_component(const type *t, reader *r, arena *a, component *ret, err_info *e)
{
    bytes class = next_class(t, ret->n++, r);
    if (r->bad || !class.n)
        return err_set(e, ERR_INVALID, "A component of a composite has no known type");
    if (nests_too_deep(t, class))
        return err_set(e, ERR_INVALID, "DynamicCompositeType is nested too deep");
    int err = type_parse_class(a, class, &ret->type, &ret->reversed, e);
    if (err < 0)
        return err;
    if (t->unified)
        ret->type = foreign_unify(a, ret->type);
    ret->value = rd_take(r, rd_be16(r));
    ret->end = rd_u8(r);
    if (r->bad)
        return err_set(e, ERR_INVALID, "Not enough bytes in a component of a composite");
    if (ret->end && rd_left(r))
        return err_set(e, ERR_INVALID,
                       "Invalid bytes remaining after an end-of-component of a composite");
    return type_validate(ret->type, ret->value, e);
}

int foreign_validate(const type *t, bytes value, err_info *e)
{
    if (is_lexical(t) && value.n && value.n != UUID_BYTES)
        return err_set(e, ERR_INVALID, "LexicalUUID should be 16 or 0 bytes (%zu)", value.n);
    if (is_lexical(t))
        return 0;
    arena a;
    component c = {0};
    reader r = reader_of(value);
    int err = 0;
    arena_init(&a, 1024);
    while (rd_left(&r) && err == 0)
        err = next_component(t, &r, &a, &c, e);
    arena_done(&a);
    return err;
}

/* ---- keys ---- */

static void put_class(const type *t, arena *a, buf *out)
{
    char *name = arena_strdup(a, type_class_name(a, t));
    name[strcspn(name, "(")] = 0;
    key_put_escaped(bytes_str(text_short_class(name)), out);
}

/* The class name without any package. */
static bytes short_class(const component *c, arena *a)
{
    char *name =
        arena_printf(a, c->reversed ? "ReversedType(%s)" : "%s", type_class_name(a, c->type));
    size_t n = 0;
    for (const char *at = name; *at;) {
        if (!strncmp(at, MARSHAL, strlen(MARSHAL)))
            at += strlen(MARSHAL);
        else
            name[n++] = *at++;
    }
    return bytes_of(name, n);
}

/* The canonical spelling has the short class name, and the value that the component's key form
 * decodes to. Returns false if a length does not fit its field. */
static bool put_canonical(const type *t, const component *c, bytes form, arena *a, buf *out)
{
    reader r = reader_of(form);
    bytes value = type_key_decode(c->type, &r, c->reversed, a);
    bytes class = is_dynamic(t) ? short_class(c, a) : BYTES_EMPTY;
    if (r.bad || class.n >= ALIAS_MARK || value.n > UINT16_MAX)
        return false;
    if (is_dynamic(t)) {
        buf_be16(out, (uint16_t) class.n);
        buf_bytes(out, class);
    }
    buf_be16(out, (uint16_t)value.n);
    buf_bytes(out, value);
    buf_u8(out, c->end);
    return true;
}

/* Ends with what is malformed: nothing but indexes of old values can have such. Returns whether it
 * also wrote the canonical spelling. */
static bool order_components(const type *t, bytes value, buf *out, buf *canonical)
{
    arena a;
    component c = {0};
    reader r = reader_of(value);
    bool spelled = t->unified && value.n;
    int err = 0;
    arena_init(&a, 1024);
    while (rd_left(&r) && (err = next_component(t, &r, &a, &c, NULL)) == 0) {
        buf_u8(out, 1);
        if (c.reversed && is_dynamic(t))
            key_put_escaped(BYTES_LIT("ReversedType"), out);
        if (is_dynamic(t))
            put_class(c.type, &a, out);
        size_t start = out->n;
        type_key_encode(c.type, c.value, c.reversed, out);
        spelled = spelled && put_canonical(t, &c, bytes_from(buf_view(out), start), &a, canonical);
        buf_u8(out, c.end ^ 0x80);
    }
    buf_u8(out, 0);
    arena_done(&a);
    return spelled && err == 0;
}

/* As Java compares UUIDs: two signed halves. */
static void order_lexical(bytes value, buf *out)
{
    buf_bytes(out, value);
    if (value.n == UUID_BYTES) {
        out->p[out->n - UUID_BYTES] ^= 0x80;
        out->p[out->n - UUID_BYTES / 2] ^= 0x80;
    }
}

void foreign_key_encode(const type *t, bytes value, buf *out)
{
    buf order = {0}, canonical = {0};
    if (is_lexical(t))
        order_lexical(value, &order);
    else if (order_components(t, value, &order, &canonical))
        value = buf_view(&canonical);
    key_put_escaped(buf_view(&order), out);
    key_put_escaped(value, out);
    buf_done(&order);
    buf_done(&canonical);
}

int foreign_compare(const type *t, bytes a, bytes b)
{
    buf x = {0}, y = {0};
    foreign_key_encode(t, a, &x);
    foreign_key_encode(t, b, &y);
    int c = bytes_cmp(buf_view(&x), buf_view(&y));
    buf_done(&x);
    buf_done(&y);
    return c;
}

bytes foreign_key_decode(reader *r, uint8_t flip, arena *a)
{
    key_get_escaped(r, flip, a);
    return r->bad ? BYTES_NULL : key_get_escaped(r, flip, a);
}
