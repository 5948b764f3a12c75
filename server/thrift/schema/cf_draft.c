/* cf_draft.c: definitions that came over Thrift, as drafts of ours. */
#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

#include "base/real.h"
#include "base/text.h"
#include "model/schema/names.h"
#include "model/schema/options/replication.h"
#include "model/schema/options/table_params.h"
#include "model/type/foreign.h"
#include "server/thrift/schema/cf_def.h"
#include "server/thrift/schema/row_metadata.h"

enum { NAME_MAX_CHARS = 48, PARTS_MAX = 64 };

static bool is_given(bytes b)
{
    return b.p && b.n;
}

static int check_name(const char *what, bytes name, err_info *e)
{
    bool word = name.n > 0;
    for (size_t i = 0; i < name.n; i++)
        word &= isalnum(name.p[i]) || name.p[i] == '_';
    if (!word)
        return err_set(e, ERR_INVALID, "\"%.*s\" is not a valid %s name", (int)name.n,
                       (const char *)name.p, what);
    if (name.n > NAME_MAX_CHARS)
        return err_set(e, ERR_INVALID,
                       "%s names shouldn't be more than %d characters long (got \"%.*s\")", what,
                       NAME_MAX_CHARS, (int)name.n, (const char *)name.p);
    return 0;
}

/* ---- types ---- */

typedef struct parts {
    unsigned n;
    const type *types[PARTS_MAX];
    bool desc[PARTS_MAX];
    bool composite;
} parts;

/* The text between the parentheses of CompositeType(...); null for other classes. */
static bytes composite_arguments(bytes text)
{
    static const char full[] = "org.apache.cassandra.db.marshal.CompositeType(";
    static const char brief[] = "CompositeType(";
    text = text_trim(text, " \t\n\v\f\r");
    size_t skip = 0;
    if (text.n >= sizeof full && !memcmp(text.p, full, sizeof full - 1))
        skip = sizeof full - 1;
    else if (text.n >= sizeof brief && !memcmp(text.p, brief, sizeof brief - 1))
        skip = sizeof brief - 1;
    if (!skip || text.p[text.n - 1] != ')')
        return BYTES_NULL;
    return bytes_of(text.p + skip, text.n - skip - 1);
}

/* The next argument at the outer level; advances *rest. */
static bytes next_argument(bytes *rest)
{
    int depth = 0;
    size_t n = 0;
    for (; n < rest->n && (depth || rest->p[n] != ','); n++)
        depth += (rest->p[n] == '(') - (rest->p[n] == ')');
    bytes one = bytes_of(rest->p, n);
    size_t used = n < rest->n ? n + 1 : n;
    *rest = bytes_of(rest->p + used, rest->n - used);
    return text_trim(one, " \t\n\v\f\r");
}

static int parse_parts(arena *a, bytes text, parts *ret, err_info *e)
{
    const type *whole;
    *ret = (parts){.n = 1};
    int r = type_parse_class(a, text, &whole, &ret->desc[0], e);
    ret->types[0] = whole;
    bytes rest = composite_arguments(text);
    if (r < 0 || whole->kind != TYPE_COMPOSITE || !rest.p)
        return r;
    ret->composite = true;
    for (ret->n = 0; rest.n && r == 0; ret->n++) {
        if (ret->n == PARTS_MAX)
            return err_set(e, ERR_INVALID, "More than %d components in a composite type",
                           PARTS_MAX);
        r = type_parse_class(a, next_argument(&rest), &ret->types[ret->n], &ret->desc[ret->n], e);
    }
    return r;
}

/* Part i, whose values are whole names. */
static int parse_name(arena *a, bytes text, parts *ret, unsigned i, err_info *e)
{
    int r = type_parse_class(a, text, &ret->types[i], &ret->desc[i], e);
    bool composite = r == 0 && ret->types[i]->kind == TYPE_COMPOSITE;
    return composite ? foreign_composite(a, text, &ret->types[i], e) : r;
}

/* ---- columns ---- */

static bool is_taken(const table_draft *d, const char *name)
{
    for (unsigned i = 0; i < d->n_columns; i++)
        if (bytes_eq_str(d->columns[i].name, name))
            return true;
    return false;
}

static bytes unused_column_name(const table_draft *d, arena *a, const char *stem, unsigned first)
{
    const char *name = first ? arena_printf(a, "%s%u", stem, first) : stem;
    for (unsigned i = first ? first + 1 : 2; is_taken(d, name); i++)
        name = arena_printf(a, "%s%u", stem, i);
    return bytes_str(name);
}

static void add_draft(table_draft *d, column_draft c)
{
    d->columns[d->n_columns++] = c;
}

/* As in CQL, which quotes what is not a plain word. */
static const char *index_target_of(const char *column, arena *a)
{
    size_t plain = strspn(column, "abcdefghijklmnopqrstuvwxyz0123456789_");
    return *column >= 'a' && !column[plain] ? arena_strdup(a, column) : text_quote(a, column, '"');
}

static bool has_index(const index_def *all, unsigned n, const char *name)
{
    for (unsigned i = 0; i < n; i++)
        if (!strcmp(all[i].name, name))
            return true;
    return false;
}

static const char *unused_index_name(const table_draft *d, const char *column, arena *a)
{
    const char *stem = index_default_name(d->name, column, a), *name = stem;
    for (unsigned i = 1; has_index(d->indexes, d->n_indexes, name); i++)
        name = arena_printf(a, "%s_%u", stem, i);
    return name;
}

/* Indexes that exist keep their names, whatever these are. */
static int check_new_indexes(const table_draft *d, const table *before, err_info *e)
{
    int r = 0;
    for (unsigned i = 0; i < d->n_indexes && r == 0; i++)
        if (!before || !has_index(before->indexes, before->n_indexes, d->indexes[i].name))
            r = index_check_name(d->indexes[i].name, e);
    return r;
}

static int add_index(const thrift_column_def *c, arena *a, table_draft *ret, err_info *e)
{
    option *o = arena_new(a, option);
    const char *column = column_text(a, c->name);
    if (c->index_type == THRIFT_INDEX_TYPE_CUSTOM)
        return err_set(e, ERR_NOT_SUPPORTED, "CUSTOM indexes are not supported over Thrift yet");
    *o = (option){"target", index_target_of(column, a)};
    const char *name =
        is_given(c->index_name) ? arena_str(a, c->index_name) : unused_index_name(ret, column, a);
    ret->indexes = arena_grow(a, ret->indexes, ret->n_indexes, sizeof *ret->indexes);
    ret->indexes[ret->n_indexes++] = (index_def){.name = name, .kind = "KEYS", .options = {1, o}};
    return 0;
}

static int add_declared(const thrift_cf_def *d, const parts *comparator, arena *a, table_draft *ret,
                        err_info *e)
{
    for (size_t i = 0; i < d->column_metadata.n; i++) {
        const thrift_column_def *c = &d->column_metadata.v[i];
        const type *t, *names = comparator->types[0];
        if (c->name.n == 0)
            return err_set(e, ERR_INVALID, "Column name must not be empty");
        if (type_validate(names, c->name, NULL) < 0)
            return err_set(e, ERR_INVALID, "Column name %.*s is not valid for comparator %s",
                           (int)c->name.n, (const char *)c->name.p, type_class_name(a, names));
        int r = type_parse_class(a, c->validation_class, &t, NULL, e);
        if (r < 0)
            return r;
        add_draft(ret, (column_draft){c->name, t, COLUMN_STATIC, -1, false});
        if (c->has_index_type && (r = add_index(c, a, ret, e)) < 0)
            return r;
    }
    return 0;
}

static int add_key(const thrift_cf_def *d, arena *a, table_draft *ret, err_info *e)
{
    parts key;
    bytes text =
        is_given(d->key_validation_class) ? d->key_validation_class : BYTES_LIT("BytesType");
    int r = parse_parts(a, text, &key, e);
    for (unsigned i = 0; r == 0 && i < key.n; i++) {
        bool aliased = i == 0 && is_given(d->key_alias) && key.n == 1;
        bytes name = aliased ? d->key_alias : unused_column_name(ret, a, "key", i ? i + 1 : 0);
        add_draft(ret, (column_draft){name, key.types[i], COLUMN_PARTITION, (int)i, false});
    }
    return r;
}

static int add_super(const thrift_cf_def *d, parts *comparator, arena *a, err_info *e)
{
    bytes text = is_given(d->subcomparator_type) ? d->subcomparator_type : BYTES_LIT("BytesType");
    comparator->n = 2;
    return parse_name(a, text, comparator, 1, e);
}

/* Columns with an index lie apart from the others; so a composite name is one value there, and in
 * all families that were made so. */
static bool is_one_value(const thrift_cf_def *d, const table *before)
{
    bool one = before && !(before->flags & TABLE_COMPOUND);
    for (size_t i = 0; !before && i < d->column_metadata.n; i++)
        one |= d->column_metadata.v[i].has_index_type;
    return one;
}

static int build_columns(const thrift_cf_def *d, const table *before, arena *a, table_draft *ret,
                         err_info *e)
{
    parts names;
    const type *value;
    bool super = bytes_eq_str(d->column_type, "Super");
    bytes comparator = is_given(d->comparator_type) ? d->comparator_type : BYTES_LIT("BytesType");
    bytes validator = is_given(d->default_validation_class) ? d->default_validation_class
                                                            : BYTES_LIT("BytesType");
    if (!super && d->column_type.p && !bytes_eq_str(d->column_type, "Standard"))
        return err_set(e, ERR_INVALID, "Invalid column type %.*s", (int)d->column_type.n,
                       (const char *)d->column_type.p);
    int r = parse_parts(a, comparator, &names, e);
    if (r == 0 && names.composite && (super || is_one_value(d, before))) {
        names.n = 1;
        names.composite = false;
        r = parse_name(a, comparator, &names, 0, e);
    }
    if (r == 0 && super)
        r = add_super(d, &names, a, e);
    if (r == 0)
        r = type_parse_class(a, validator, &value, NULL, e);
    if (r < 0)
        return r;
    bool declared = d->column_metadata.n && !super && !names.composite; /* else they are rows */
    ret->columns = arena_array(a, column_draft, 2 * PARTS_MAX + d->column_metadata.n + 1);
    r = declared ? add_declared(d, &names, a, ret, e) : 0;
    for (unsigned i = 0; r == 0 && i < ret->n_columns; i++)
        if ((ret->columns[i].type->kind == TYPE_COUNTER) != (value->kind == TYPE_COUNTER))
            r = err_set(
                e, ERR_CONFIG, "Cannot add a %scounter column (%s) in a %scounter column family",
                value->kind == TYPE_COUNTER ? "non " : "", arena_str(a, ret->columns[i].name),
                value->kind == TYPE_COUNTER ? "" : "non ");
    if (r == 0)
        r = add_key(d, a, ret, e);
    for (unsigned i = 0; r == 0 && i < names.n; i++)
        add_draft(ret, (column_draft){unused_column_name(ret, a, "column", i + 1), names.types[i],
                                      COLUMN_CLUSTERING, (int)i, names.desc[i]});
    if (r == 0)
        add_draft(ret, (column_draft){unused_column_name(ret, a, "value", 0), value, COLUMN_REGULAR,
                                      -1, false});
    ret->flags = super ? TABLE_SUPER | TABLE_DENSE : declared ? 0 : TABLE_DENSE;
    ret->flags |= names.composite ? TABLE_COMPOUND : 0;
    ret->flags |= r == 0 && value->kind == TYPE_COUNTER ? TABLE_COUNTER : 0;
    return r;
}

/* ---- options ---- */

static int cmp_columns(const void *a, const void *b)
{
    return strcmp(((const option *)a)->name, ((const option *)b)->name);
}

static options sorted(option *p, unsigned n)
{
    qsort(p, n, sizeof *p, cmp_columns);
    return (options){n, p};
}

static const char *class_in(arena *a, const char *package, bytes name)
{
    bool full = memchr(name.p, '.', name.n);
    return arena_printf(a, "%s%.*s", full ? "" : package, (int)name.n, (const char *)name.p);
}

/* Its own fields for class and thresholds count, not what the map says of them. */
static int take_compaction(const thrift_cf_def *d, arena *a, table_options *o, err_info *e)
{
    const thrift_map_bytes_bytes *m = &d->compaction_strategy_options;
    option *p = arena_array(a, option, m->n + 3);
    unsigned n = 0;
    int least = d->has_min_compaction_threshold ? d->min_compaction_threshold : 4;
    int most = d->has_max_compaction_threshold ? d->max_compaction_threshold : 32;
    p[n++] =
        (option){"class", is_given(d->compaction_strategy) ? arena_str(a, d->compaction_strategy)
                                                           : "SizeTieredCompactionStrategy"};
    if (!compaction_is_unified((options){n, p})) {
        p[n++] = (option){"min_threshold", arena_printf(a, "%d", least)};
        p[n++] = (option){"max_threshold", arena_printf(a, "%d", most)};
    }
    for (size_t i = 0; i < m->n; i++) {
        const char *name = arena_str(a, m->v[i].key);
        if (strcmp(name, "class") && strcmp(name, "min_threshold") && strcmp(name, "max_threshold"))
            p[n++] = (option){name, arena_str(a, m->v[i].value)};
    }
    o->compaction = (options){n, p};
    return compaction_options_complete(a, &o->compaction, e);
}

/* Without a compressor nothing is compressed. */
static int take_compression(const thrift_cf_def *d, arena *a, table_options *o, err_info *e)
{
    static const char old_name[] = "sstable_compression";
    const thrift_map_bytes_bytes *m = &d->compression_options;
    option *p = arena_array(a, option, m->n + 1);
    unsigned n = 0;
    if (!d->has_compression_options)
        return 0;
    for (size_t i = 0; i < m->n; i++)
        p[n++] = (option){arena_str(a, m->v[i].key), arena_str(a, m->v[i].value)};
    o->compression = (options){n, p};
    if (!options_get(o->compression, "class") && !options_get(o->compression, old_name))
        p[o->compression.n++] = (option){old_name, ""};
    return compression_options_complete(a, &o->compression, &o->crc_check_chance, e);
}

static const char *retry_of(bytes text, arena *a)
{
    const char *s = arena_str(a, text);
    char *end;
    if (!strcasecmp(s, "none"))
        return "NEVER";
    double percent = real_scan(s, false, &end);
    return end != s && !strcasecmp(end, "percentile") ? arena_printf(a, "%gp", percent) : s;
}

int cf_def_take_options(const thrift_cf_def *d, arena *a, table_options *o, err_info *e)
{
    int r = 0;
    if (d->has_read_repair_chance)
        o->read_repair_chance = d->read_repair_chance;
    if (d->has_dclocal_read_repair_chance)
        o->dclocal_read_repair_chance = d->dclocal_read_repair_chance;
    if (is_given(d->speculative_retry))
        o->speculative_retry = retry_of(d->speculative_retry, a);
    if (d->comment.p)
        o->comment = arena_str(a, d->comment);
    if (d->has_gc_grace_seconds)
        o->gc_grace_s = d->gc_grace_seconds;
    if (d->has_bloom_filter_fp_chance)
        o->bloom_filter_fp_chance = d->bloom_filter_fp_chance;
    if (d->has_default_time_to_live)
        o->default_time_to_live_s = d->default_time_to_live;
    if (d->has_memtable_flush_period_in_ms)
        o->memtable_flush_period_ms = d->memtable_flush_period_in_ms;
    if (d->has_index_interval || d->has_min_index_interval)
        o->min_index_interval =
            d->has_min_index_interval ? d->min_index_interval : d->index_interval;
    if (d->has_max_index_interval)
        o->max_index_interval = d->max_index_interval;
    if (d->has_min_compaction_threshold || d->has_max_compaction_threshold ||
        d->has_compaction_strategy_options || is_given(d->compaction_strategy))
        r = take_compaction(d, a, o, e);
    if (r == 0)
        r = take_compression(d, a, o, e);
    return r < 0 ? r
                 : caching_options_of_word(d->caching.p ? arena_str(a, d->caching) : "keys_only",
                                           &o->caching, e);
}

/* ---- whole definitions ---- */

static bool has_composites(const table_draft *d)
{
    bool any = false;
    for (unsigned i = 0; i < d->n_columns; i++)
        any |= d->columns[i].kind == COLUMN_CLUSTERING && foreign_is_composite(d->columns[i].type);
    return any;
}

static void add_extension(options *all, option one, arena *a)
{
    option *p = arena_array(a, option, all->n + 1);
    if (all->n)
        memcpy(p, all->p, all->n * sizeof *p);
    p[all->n] = one;
    *all = (options){all->n + 1, p};
}

int cf_def_to_draft(const thrift_cf_def *d, const table *before, arena *a, table_draft *ret,
                    err_info *e)
{
    *ret = (table_draft){.keyspace = arena_str(a, d->keyspace), .name = arena_str(a, d->name)};
    int r = check_name("column family", d->name, e);
    if (r == 0 && d->triggers.n)
        r = err_set(e, ERR_NOT_SUPPORTED, "Triggers are not supported yet");
    if (r == 0)
        r = build_columns(d, before, a, ret, e);
    if (r == 0)
        r = check_new_indexes(ret, before, e);
    ret->options = table_options_default;
    ret->options.read_repair_chance = 0.1; /* Thrift's own defaults */
    ret->options.speculative_retry = "NEVER";
    if (r == 0 && (ret->flags & (TABLE_SUPER | TABLE_COMPOUND)))
        r = row_metadata_from_cf_def(d, a, ret, e);
    if (r == 0 && has_composites(ret))
        add_extension(&ret->options.extensions, (option){SCHEMA_COMPOSITES, "ordered"}, a);
    if (r == 0)
        r = cf_def_take_options(d, a, &ret->options, e);
    if (r == 0 && !d->has_bloom_filter_fp_chance)
        ret->options.bloom_filter_fp_chance = compaction_default_fp_chance(ret->options.compaction);
    return r;
}

int ks_def_to_draft(const thrift_ks_def *d, arena *a, keyspace_draft *ret, err_info *e)
{
    const thrift_map_bytes_bytes *m = &d->strategy_options;
    int r = check_name("keyspace", d->name, e);
    if (r == 0 && d->strategy_class.n == 0)
        r = err_set(e, ERR_CONFIG, "Missing replication strategy class");
    if (r < 0)
        return r;
    option *p = arena_array(a, option, m->n + 1);
    unsigned n = 0;
    for (size_t i = 0; i < m->n; i++)
        if (!bytes_eq_str(m->v[i].key, "class"))
            p[n++] = (option){arena_str(a, m->v[i].key), arena_str(a, m->v[i].value)};
    p[n++] = (option){"class", class_in(a, "org.apache.cassandra.locator.", d->strategy_class)};
    *ret = (keyspace_draft){.name = arena_str(a, d->name),
                            .durable_writes = d->durable_writes,
                            .replication = sorted(p, n)};
    /* SimpleStrategy has no default factor for clients of this age. */
    return replication_parse(&ret->replication, &(replication){0}, e);
}
