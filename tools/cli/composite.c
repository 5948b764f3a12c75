/* composite.c: [be16 size][part][u8 end], ...; each part of a dynamic one after its type: a be16
 * that is 0x8000 and the alias's letter, or the size of the class's name and that. */
#include "tools/cli/composite.h"

#include "base/buf.h"
#include "tools/cli/value.h"

enum { ALIAS = 0x8000, STATIC = 0xffff };
#define DYNAMIC "org.apache.cassandra.db.marshal.DynamicCompositeType"

static bool is_dynamic(const type *t)
{
    return t->kind == TYPE_CUSTOM && strncmp(t->name, DYNAMIC, strlen(DYNAMIC)) == 0;
}

bool composite_is(const type *t)
{
    return t->kind == TYPE_COMPOSITE || is_dynamic(t);
}

/* What "...(a=>AsciiType,c=>CompositeType(x,y))" has for a letter; null: nothing. */
static bytes find_alias(const char *class, char letter)
{
    char before[] = {letter, '=', '>', 0};
    const char *at = strstr(class, before);
    while (at && at[-1] != '(' && at[-1] != ',')
        at = strstr(at + 1, before);
    if (!at)
        return BYTES_NULL;
    size_t n = 0;
    for (int depth = 0; at[3 + n] && (depth || !strchr(",)", at[3 + n])); n++)
        depth += (at[3 + n] == '(') - (at[3 + n] == ')');
    return bytes_of(at + 3, n);
}

/* ---- from text ---- */

/* Up to the next ':' that has no backslash before it. */
static bytes next_part(bytes text, size_t *at)
{
    size_t start = *at, end = start;
    while (end < text.n && (text.p[end] != ':' || (end > start && text.p[end - 1] == '\\')))
        end++;
    *at = end + 1;
    return bytes_of(text.p + start, end - start);
}

static bytes unescape(arena *a, bytes part)
{
    uint8_t *out = arena_alloc(a, part.n);
    size_t n = 0;
    for (size_t i = 0; i < part.n; i++)
        if (part.p[i] != '\\' || i + 1 == part.n || part.p[i + 1] != ':')
            out[n++] = part.p[i];
    return bytes_of(out, n - (n && out[n - 1] == '!'));
}

/* "alias@..." or "class@...": its type is written, the rest left in *part. */
static int read_dynamic(buf *out, arena *a, const type *t, bytes *part, const type **ret,
                        err_info *e)
{
    const uint8_t *sign = memchr(part->p, '@', part->n);
    bytes name = bytes_of(part->p, sign ? (size_t)(sign - part->p) : 0), class = BYTES_NULL;
    if (name.n == 0)
        return err_set(e, ERR_INVALID, "Invalid component representation: %s", arena_str(a, *part));
    if (name.n == 1)
        class = find_alias(t->name, (char)name.p[0]);
    buf_be16(out, class.p ? (uint16_t)(ALIAS | name.p[0]) : (uint16_t)name.n);
    if (!class.p)
        buf_bytes(out, name);
    *part = bytes_of(sign + 1, part->n - name.n - 1);
    return type_parse_class(a, class.p ? class : name, ret, NULL, e);
}

static int read_part(buf *out, arena *a, const type *t, bytes part, err_info *e)
{
    bytes value;
    int r = value_from_text(a, t, unescape(a, part), &value, e);
    if (r < 0)
        return r;
    if (value.n > UINT16_MAX)
        return err_set(e, ERR_INVALID, "A part of %zu bytes is too long for a composite", value.n);
    buf_be16(out, (uint16_t)value.n);
    buf_bytes(out, value);
    buf_u8(out, 0);
    return 0;
}

int composite_from_text(arena *a, const type *t, bytes text, bytes *ret, err_info *e)
{
    buf out = {0};
    int r = 0;
    for (size_t at = 0, i = 0; at <= text.n && text.n && r == 0; i++) {
        const type *part_type = i < t->n_args ? t->args[i] : NULL;
        bytes part = next_part(text, &at);
        if (out.n && bytes_eq_str(part, "!")) {
            out.p[out.n - 1] = 1;
            break;
        }
        if (is_dynamic(t))
            r = read_dynamic(&out, a, t, &part, &part_type, e);
        else if (!part_type)
            r = err_set(e, ERR_INVALID, "'%s' has more than %u parts", arena_str(a, text),
                        t->n_args);
        if (r == 0)
            r = read_part(&out, a, part_type, part, e);
    }
    *ret = buf_finish(&out, a);
    return r;
}

/* ---- to text ---- */

static const type *show_dynamic(buf *out, arena *a, const type *t, reader *r)
{
    const type *part = type_native(TYPE_BLOB);
    uint16_t header = rd_be16(r);
    char letter = (char)(header & 0xff);
    bytes class = header & ALIAS ? find_alias(t->name, letter) : rd_take(r, header);
    if (header & ALIAS)
        buf_u8(out, (uint8_t)letter);
    else
        buf_bytes(out, class);
    buf_u8(out, '@');
    r->bad |= !class.p || type_parse_class(a, class, &part, NULL, NULL) < 0;
    return part;
}

static void show_part(buf *out, bytes text)
{
    for (size_t i = 0; i < text.n; i++) {
        if (text.p[i] == ':')
            buf_u8(out, '\\');
        buf_u8(out, text.p[i]);
    }
    if (text.n && (text.p[text.n - 1] == '\\' || text.p[text.n - 1] == '!'))
        buf_u8(out, '!');
}

bytes composite_to_text(arena *a, const type *t, bytes value)
{
    buf out = {0};
    reader r = reader_of(value);
    if (value.n >= 2 && get_be16(value.p) == STATIC)
        rd_be16(&r);
    for (unsigned i = 0; rd_left(&r) && !r.bad; i++) {
        buf_str(&out, out.n ? ":" : "");
        const type *part = is_dynamic(t)   ? show_dynamic(&out, a, t, &r)
                           : i < t->n_args ? t->args[i]
                                           : type_native(TYPE_BLOB);
        show_part(&out, value_to_text(a, part, rd_take(&r, rd_be16(&r))));
        if (rd_u8(&r)) {
            buf_str(&out, ":!");
            break;
        }
    }
    bytes text =
        r.bad ? value_to_text(a, type_native(TYPE_BLOB), value) : arena_copy(a, buf_view(&out));
    buf_done(&out);
    return text;
}
