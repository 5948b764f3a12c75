/* log_table.c: see log_table.h. */
#include "model/cdc/log_table.h"

#include "base/must.h"
#include "model/cdc/generation.h"
#include "model/cdc/short_ttl.h"
#include "model/schema/options/option_values.h"
#include "model/schema/options/table_params.h"
#include "model/schema/schema_internal.h"

#define PREFIX "cdc$"
#define DELETED PREFIX "deleted_"
#define DELETED_ELEMENTS DELETED "elements_"
#define MASK_NULL "0x096d61736b5f6e756c6c" /* as cql/terms/column_masks.c encodes mask_null() */

enum { OWN_COLUMNS = 7, COLUMNS_MAX = 32767, NAME_MAX_BYTES = 222, WINDOWS = 24 };

/* ---- columns ---- */

const type *cdc_value_type(const type *base, arena *a)
{
    if (!type_is_multicell(base))
        return base;
    if (base->kind == TYPE_LIST)
        return type_map(a, type_native(TYPE_TIMEUUID), base->args[0], true);
    type *frozen = arena_new(a, type);
    *frozen = *base;
    frozen->frozen = true;
    return frozen;
}

static const type *deleted_elements_type(const type *base, arena *a)
{
    const type *key = base->kind == TYPE_LIST  ? type_native(TYPE_TIMEUUID)
                      : base->kind == TYPE_UDT ? type_native(TYPE_SMALLINT)
                                               : base->args[0];
    return type_set(a, key, true);
}

static column_draft *add_column(table_draft *log, const char *name, const type *t, column_id id)
{
    column_draft *c = &log->columns[log->n_columns++];
    *c = (column_draft){bytes_str(name), t, COLUMN_REGULAR, -1, .own_id = id};
    return c;
}

static void add_key(table_draft *log, const char *name, type_kind t, column_kind kind, int position)
{
    column_draft *c = add_column(log, name, type_native(t), 0);
    c->kind = kind;
    c->position = position;
}

static void add_own_columns(table_draft *log)
{
    add_key(log, PREFIX "stream_id", TYPE_BLOB, COLUMN_PARTITION, 0);
    add_key(log, PREFIX "time", TYPE_TIMEUUID, COLUMN_CLUSTERING, 0);
    add_key(log, PREFIX "batch_seq_no", TYPE_INT, COLUMN_CLUSTERING, 1);
    add_column(log, PREFIX "operation", type_native(TYPE_TINYINT), CDC_OPERATION);
    add_column(log, PREFIX "timestamp", type_native(TYPE_BIGINT), CDC_TIMESTAMP);
    add_column(log, PREFIX "ttl", type_native(TYPE_BIGINT), CDC_TTL);
    add_column(log, PREFIX "end_of_batch", type_native(TYPE_BOOLEAN), CDC_END_OF_BATCH);
}

/* Adds the log's columns for a regular or static column. A collection's mask needs the whole value
 * and the log has only the changed elements, so the log masks such a column with null. */
static void add_value_columns(table_draft *log, const column_draft *c, const char *name, arena *a)
{
    column_id id = column_draft_id(c);
    column_mask mask = c->mask;
    if (type_is_multicell(c->type)) {
        mask.call = mask.call ? MASK_NULL : NULL;
        add_column(log, arena_printf(a, DELETED_ELEMENTS "%s", name),
                   deleted_elements_type(c->type, a), cdc_deleted_elements_id(id))
            ->mask = mask;
    }
    add_column(log, name, cdc_value_type(c->type, a), id)->mask = mask;
    add_column(log, arena_printf(a, DELETED "%s", name), type_native(TYPE_BOOLEAN),
               cdc_deleted_id(id));
}

static int add_base_columns(table_draft *log, const table_draft *base, arena *a, err_info *err)
{
    const type *comparator = draft_comparator(base, a);
    unsigned n_partition = 0;
    for (unsigned i = 0; i < base->n_columns; i++)
        n_partition += base->columns[i].kind == COLUMN_PARTITION;
    for (const column_draft *c = base->columns; c < base->columns + base->n_columns; c++) {
        const char *name = comparator && c->kind == COLUMN_STATIC
                               ? column_declared_text(a, comparator, c->name)
                               : column_text(a, c->name);
        if (!strncmp(name, PREFIX, strlen(PREFIX)))
            return err_set(err, ERR_INVALID,
                           "Cannot have CDC on %s.%s with the column %s: names that begin with "
                           "%s are reserved for the log",
                           base->keyspace, base->name, name, PREFIX);
        unsigned first = CDC_FIRST_KEY + (c->kind == COLUMN_CLUSTERING ? n_partition : 0);
        if (c->kind <= COLUMN_CLUSTERING)
            add_column(log, name, c->type, first + (unsigned)c->position)->mask = c->mask;
        else if (c->type->kind != TYPE_EMPTY)
            add_value_columns(log, c, name, a);
    }
    return 0;
}

/* Records the base's dropped columns in the log, so that a column that is added again does not show
 * the changes of the former one. A key column renamed to a dropped name keeps its values. */
static void add_dropped(table_draft *log, const table_draft *base, arena *a)
{
    const type *blob = type_native(TYPE_BLOB);
    map names = {.arena = a};
    log->dropped = arena_array(a, dropped_column, 3 * (size_t)base->n_dropped);
    for (unsigned i = 0; i < base->n_columns; i++)
        if (base->columns[i].kind <= COLUMN_CLUSTERING)
            map_put(&names, base->columns[i].name, log);
    for (unsigned i = 0; i < base->n_dropped; i++) {
        const dropped_column *d = &base->dropped[i];
        const dropped_column all[] = {
            {d->name, blob, d->id, d->dropped_us},
            {arena_printf(a, DELETED "%s", d->name), blob, cdc_deleted_id(d->id), d->dropped_us},
            {arena_printf(a, DELETED_ELEMENTS "%s", d->name), blob, cdc_deleted_elements_id(d->id),
             d->dropped_us}};
        for (size_t k = 0; k < ARRAY_LEN(all); k++)
            if (!map_put(&names, bytes_str(all[k].name), log))
                log->dropped[log->n_dropped++] = all[k];
    }
}

static int check_columns(const table_draft *log, const table_draft *base, arena *a, err_info *err)
{
    map names = {.arena = a};
    if (log->n_columns > COLUMNS_MAX)
        return err_set(err, ERR_INVALID, "The CDC log of %s.%s exceeds the limit of %d columns",
                       base->keyspace, base->name, COLUMNS_MAX);
    for (const column_draft *c = log->columns; c < log->columns + log->n_columns; c++)
        if (map_put(&names, c->name, (void *)c))
            return err_set(err, ERR_INVALID,
                           "The CDC log of %s.%s would have two columns named %.*s; choose another "
                           "column name",
                           base->keyspace, base->name, (int)c->name.n, c->name.p);
    return schema_check_table(log, err);
}

void cdc_order_selection(const table *t, const column **order, unsigned n)
{
    for (unsigned i = 0; i + 1 < n && cdc_log_is_dated(t); i++)
        if (order[i]->id == CDC_TIMESTAMP) {
            const column *timestamp = order[i];
            order[i] = order[i + 1];
            order[i + 1] = timestamp;
        }
}

/* ---- options ---- */

/* Rows arrive in the order of time and all live equally long, so whole SSTables expire. */
static int set_options(table_draft *log, const table_draft *base, arena *a, err_info *err)
{
    static const option no_caching[] = {{"keys", "NONE"}, {"rows_per_partition", "NONE"}};
    int32_t ttl_s = base->options.capture.ttl_s;
    int minutes = ttl_s ? (ttl_s + WINDOWS * 60 - 1) / (WINDOWS * 60) : 24 * 60;
    option_list compaction = option_list_new(a, 3);
    option_put(&compaction, "class", "TimeWindowCompactionStrategy");
    option_put(&compaction, "compaction_window_size", arena_printf(a, "%d", minutes));
    option_put(&compaction, "compaction_window_unit", "MINUTES");
    table_options *o = &log->options;
    *o = table_options_default;
    o->comment = arena_printf(a, "CDC log for %s.%s", base->keyspace, base->name);
    o->gc_grace_s = 0;
    o->allow_auto_snapshot = o->incremental_backups = SWITCH_OFF;
    o->caching = (options){ARRAY_LEN(no_caching), no_caching};
    o->compaction = (options){compaction.n, compaction.p};
    o->compression = base->options.compression;
    o->capture = (cdc_options){.is_log = true, .base_id = base->id};
    return compaction_options_complete(a, &o->compaction, err);
}

/* ---- the table ---- */

int cdc_log_draft(const table_draft *base, arena *a, table_draft *ret, err_info *err)
{
    table_draft log = {base->options.capture.log_id, base->keyspace,
                       arena_printf(a, "%s" CDC_LOG_SUFFIX, base->name), TABLE_COMPOUND};
    if (base->flags & TABLE_COUNTER)
        return err_set(err, ERR_INVALID, "Cannot enable CDC on %s.%s: counters are not supported",
                       base->keyspace, base->name);
    if (strlen(log.name) > NAME_MAX_BYTES)
        return err_set(err, ERR_INVALID,
                       "Cannot enable CDC on %s.%s: the name of its log would have more than %d "
                       "characters",
                       base->keyspace, base->name, NAME_MAX_BYTES);
    log.columns = arena_array(a, column_draft, OWN_COLUMNS + 3 * (size_t)base->n_columns);
    add_own_columns(&log);
    add_dropped(&log, base, a);
    int r = add_base_columns(&log, base, a, err);
    if (r < 0 || (r = check_columns(&log, base, a, err)) < 0 ||
        (r = set_options(&log, base, a, err)) < 0)
        return r;
    *ret = log;
    return 0;
}

/* Derives an id from that of the base table. It differs from those of the earlier logs. */
static uuid new_log_id(const schema_edit *e, const table_history *h, const table_draft *base)
{
    char id[UUID_TEXT];
    table_draft stem = {.keyspace = CDC_LOG_SUFFIX, .name = uuid_format(base->id, id)};
    return table_history_next_id(h, e->schema, &stem, e->arena);
}

int cdc_put_table(const schema_edit *e, const schema_reach *reach, const table_draft *d,
                  const table *old, err_info *err)
{
    const table *old_log = old ? schema_cdc_log(e->schema, old) : NULL;
    table_draft base = *d, log;
    if (base.options.capture.enabled) {
        table_draft_complete(&base, e->arena);
        base.options.capture.log_id = old_log ? old_log->id : new_log_id(e, reach->history, &base);
        int r = cdc_log_draft(&base, e->arena, &log, err);
        if (r < 0)
            return r;
        if (!old_log && schema_table(e->schema, log.keyspace, log.name))
            return err_set(err, ERR_INVALID,
                           "Cannot enable CDC on %s.%s: a table with the name of its log, %s, "
                           "already exists",
                           base.keyspace, base.name, log.name);
        if (old_log) {
            log.name = old_log->name; /* a schema merge may have renamed it */
            log.options.extensions =
                short_ttl_extensions(old_log, old->options.capture.ttl_s,
                                     base.options.capture.ttl_s, e->timestamp / 1000, e->arena);
            cdc_log_keep_date(&log, old_log, old_log, e->arena);
        } else {
            cdc_log_date_new(&log, e);
        }
        schema_put_table(e->schema, &log, old_log, e->timestamp, e->now_s, e->arena, e->out);
    } else if (old_log) {
        schema_drop_table(e->schema, old_log, e->timestamp, e->now_s, e->arena, e->out);
    }
    schema_put_table(e->schema, &base, old, e->timestamp, e->now_s, e->arena, e->out);
    return 0;
}

void cdc_drop_table(const schema_edit *e, const table *t)
{
    const table *log = schema_cdc_log(e->schema, t);
    if (log)
        schema_drop_table(e->schema, log, e->timestamp, e->now_s, e->arena, e->out);
    schema_drop_table(e->schema, t, e->timestamp, e->now_s, e->arena, e->out);
}

int cdc_refuse_log(const table *t, const char *action, err_info *err)
{
    return table_is_cdc_log(t) ? err_set(err, ERR_INVALID,
                                         "Cannot %s %s.%s: it is a CDC log, which only follows its "
                                         "base table",
                                         action, t->keyspace, t->name)
                               : 0;
}
