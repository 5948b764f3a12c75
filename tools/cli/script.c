/* script.c: `show schema`: the statements that make keyspaces and column families. */
#include <ctype.h>

#include "base/unicode.h"
#include "model/schema/options/option_values.h"
#include "tools/cli/attributes.h"
#include "tools/cli/family.h"
#include "tools/cli/run.h"
#include "tools/cli/value.h"

#define MARSHAL "org.apache.cassandra.db.marshal."
#define LOCATOR "org.apache.cassandra.locator."

static void put_string(buf *out, bytes s)
{
    buf_u8(out, '\'');
    for (size_t i = 0, n; i < s.n; i += n) {
        uint32_t c = ' ';
        n = unicode_next(bytes_from(s, i), &c);
        n += !n;
        if (c == '\'' || c == '\\')
            buf_u8(out, '\\');
        if (unicode_is_control(c) || c == 0xa0) /* a no-break space is read as a blank */
            buf_printf(out, "\\u%04x", c);
        else
            buf_put(out, s.p + i, n);
    }
    buf_u8(out, '\'');
}

/* Without quotes when it is a word or a number. */
static void put_name(buf *out, bytes s)
{
    size_t n = 0;
    while (n < s.n && (isalnum(s.p[n]) || s.p[n] == '_' || (n && s.p[n] == '-')))
        n++;
    if (s.n && n == s.n)
        buf_bytes(out, s);
    else
        put_string(out, s);
}

static bytes without(const char *package, bytes class)
{
    size_t n = strlen(package);
    bool is = class.n > n && memcmp(class.p, package, n) == 0;
    return is ? bytes_of(class.p + n, class.n - n) : class;
}

static void show_options(buf *out, const thrift_map_bytes_bytes *options)
{
    buf_str(out, "{");
    for (size_t i = 0; i < options->n; i++) {
        buf_str(out, i ? ", " : "");
        put_string(out, options->v[i].key);
        buf_str(out, " : ");
        put_string(out, options->v[i].value);
    }
    buf_str(out, "}");
}

static void show_column(cli *c, const type *names, const thrift_column_def *column)
{
    buf *out = &c->out;
    buf_str(out, "\n    {column_name : ");
    bool instant = names->kind == TYPE_TIMESTAMP && column->name.n == 8;
    if (instant && (int64_t)get_be64(column->name.p) % 1000) /* its text has whole seconds */
        buf_printf(out, "'%lld'", (long long)get_be64(column->name.p));
    else
        put_string(out, value_to_text(&c->arena, names, column->name));
    buf_str(out, ",\n    validation_class : ");
    put_name(out, without(MARSHAL, column->validation_class));
    if (column->index_name.p) {
        buf_str(out, ",\n    index_name : ");
        put_string(out, column->index_name);
    }
    if (column->has_index_type)
        buf_printf(out, ",\n    index_type : %d", column->index_type);
    if (column->index_options.n) {
        buf_str(out, ",\n    index_options : ");
        show_options(out, &column->index_options);
    }
    buf_str(out, "}");
}

static void show_metadata(cli *c, const thrift_cf_def *def)
{
    const type *names = type_native(TYPE_BLOB);
    bool super = bytes_eq_str(def->column_type, "Super");
    value_type(&c->arena, super ? def->subcomparator_type : def->comparator_type, &names, NULL);
    buf_str(&c->out, "[");
    for (size_t i = 0; i < def->column_metadata.n; i++) {
        buf_str(&c->out, i ? "," : "");
        show_column(c, names, &def->column_metadata.v[i]);
    }
    buf_str(&c->out, "]");
}

/* Nothing to say, and so nothing to set again. */
static bool is_unset(const attribute *a, const thrift_cf_def *def)
{
    const void *field = (const char *)def + a->at;
    if (a->has_at && !*((const bool *)def + a->has_at))
        return true;
    if (a->kind == ATTRIBUTE_TEXT || a->kind == ATTRIBUTE_CLASS)
        return ((const bytes *)field)->n == 0;
    if (a->kind == ATTRIBUTE_PERIOD)
        return *(const int32_t *)field == 0;
    if (a->kind == ATTRIBUTE_METADATA)
        return def->column_metadata.n == 0;
    return a->kind == ATTRIBUTE_OPTIONS && ((const thrift_map_bytes_bytes *)field)->n == 0;
}

static void show_attribute(cli *c, const attribute *a, const thrift_cf_def *def)
{
    const void *field = (const char *)def + a->at;
    switch (a->kind) {
    case ATTRIBUTE_FLAG:
        buf_str(&c->out, *(const bool *)field ? "true" : "false");
        break;
    case ATTRIBUTE_INTEGER:
    case ATTRIBUTE_PERIOD:
    case ATTRIBUTE_THRESHOLD:
        buf_printf(&c->out, "%d", *(const int32_t *)field);
        break;
    case ATTRIBUTE_NUMBER:
    case ATTRIBUTE_CHANCE:
        buf_str(&c->out, option_real_text(&c->arena, *(const double *)field));
        break;
    case ATTRIBUTE_OPTIONS:
        show_options(&c->out, field);
        break;
    case ATTRIBUTE_METADATA:
        show_metadata(c, def);
        break;
    default:
        put_string(&c->out, a->kind == ATTRIBUTE_CLASS ? without(MARSHAL, *(const bytes *)field)
                                                       : *(const bytes *)field);
    }
}

static void show_family(cli *c, const thrift_cf_def *def)
{
    const char *before = "with";
    for (size_t i = 0; i < n_attributes; i++) {
        if (is_unset(&attributes[i], def))
            continue;
        buf_printf(&c->out, "\n  %s %s = ", before, attributes[i].name);
        show_attribute(c, &attributes[i], def);
        before = "and";
    }
}

static void show_keyspace(cli *c, const thrift_ks_def *ks)
{
    buf *out = &c->out;
    buf_str(out, "create keyspace ");
    put_name(out, ks->name);
    buf_str(out, "\n  with placement_strategy = ");
    put_string(out, without(LOCATOR, ks->strategy_class));
    if (ks->strategy_options.n) {
        buf_str(out, "\n  and strategy_options = {");
        for (size_t i = 0; i < ks->strategy_options.n; i++) {
            buf_str(out, i ? ", " : "");
            put_name(out, ks->strategy_options.v[i].key);
            buf_str(out, " : ");
            put_name(out, ks->strategy_options.v[i].value);
        }
        buf_str(out, "}");
    }
    buf_printf(out, "\n  and durable_writes = %s;\n\nuse ", ks->durable_writes ? "true" : "false");
    put_name(out, ks->name);
    buf_str(out, ";\n\n");
    for (size_t i = 0; i < ks->cf_defs.n; i++) {
        buf_str(out, "create column family ");
        put_name(out, ks->cf_defs.v[i].name);
        show_family(c, &ks->cf_defs.v[i]);
        buf_str(out, ";\n\n");
    }
    buf_str(out, "\n\n");
}

int run_show_schema(cli *c, const statement *s, err_info *e)
{
    thrift_list_ks_def all;
    const thrift_ks_def *one = NULL;
    bytes name = s->name.p ? s->name : c->keyspace ? bytes_str(c->keyspace) : BYTES_NULL;
    int r = keyspaces_read(c, &all, e);
    if (r < 0)
        return r;
    if (name.p && !(one = keyspaces_find(&all, name)))
        return err_set(e, ERR_NOT_FOUND, "Keyspace '%s' not found.", arena_str(&c->arena, name));
    for (size_t i = 0; i < all.n; i++)
        if (!one || one == &all.v[i])
            show_keyspace(c, &all.v[i]);
    family_notice(c);
    return 0;
}
