/* table_history.c: see table_history.h. */
#include "model/schema/table_history.h"

#include <sys/param.h>

#include "base/hash.h"
#include "model/schema/schema_internal.h"

enum { RECORD_BYTES = 32 };
#define TIME_MAX_US (INT64_MAX / 4) /* leaves room for later timestamps */

/* The values of by_id. */
typedef struct history_entry {
    table_record record;
    /* Of the first id of a chain (table_history_next_id): all ids up to this one were dropped. */
    struct history_entry *last_dropped;
} history_entry;

void table_history_done(table_history *h)
{
    const map_slot *s;
    for (size_t i = 0; (s = map_next(&h->by_id, &i));)
        free(s->value);
    map_done(&h->by_id);
    *h = (table_history){0};
}

table_record table_history_get(const table_history *h, const uuid *id)
{
    const history_entry *e = map_get(&h->by_id, uuid_bytes(id));
    return e ? e->record : (table_record){.id = *id};
}

table_record table_history_merged(const table_history *h, table_record r)
{
    table_record known = table_history_get(h, &r.id);
    return (table_record){r.id, MAX(r.created_us, known.created_us),
                          MAX(r.dropped_us, known.dropped_us)};
}

void table_record_encode(table_record r, buf *out)
{
    buf_bytes(out, uuid_bytes(&r.id));
    buf_be64(out, (uint64_t)r.created_us);
    buf_be64(out, (uint64_t)r.dropped_us);
}

/* Adds a record to the sum, or takes it out again. */
static void toggle(rows_sum *sum, table_record r)
{
    buf b = {0};
    uint64_t hash[2];
    table_record_encode(r, &b);
    hash_murmur3(buf_view(&b), hash);
    buf_done(&b);
    sum->a ^= hash[0];
    sum->b ^= hash[1];
}

void table_history_add(table_history *h, table_record r)
{
    history_entry *kept = map_get(&h->by_id, uuid_bytes(&r.id));
    r = table_history_merged(h, r);
    if (kept)
        toggle(&h->sum, kept->record);
    else
        kept = xzalloc(sizeof *kept);
    kept->record = r;
    map_put(&h->by_id, uuid_bytes(&kept->record.id), kept);
    toggle(&h->sum, r);
    h->newest_us = MAX(h->newest_us, MAX(r.created_us, r.dropped_us));
}

void table_history_news(const table_history *h, const table_history *all, table_records *ret)
{
    const map_slot *s;
    for (size_t i = 0; (s = map_next(&all->by_id, &i));) {
        table_record r = table_history_merged(h, ((const history_entry *)s->value)->record);
        table_record known = table_history_get(h, &r.id);
        if (r.created_us != known.created_us || r.dropped_us != known.dropped_us)
            vec_push(ret, r);
    }
}

void table_history_encode(const table_history *h, buf *out)
{
    const map_slot *s;
    for (size_t i = 0; (s = map_next(&h->by_id, &i));)
        table_record_encode(((const history_entry *)s->value)->record, out);
}

int table_history_decode(bytes in, table_history *h, err_info *e)
{
    if (in.n % RECORD_BYTES)
        return err_set(e, ERR_CORRUPT, "a record of the table history is truncated");
    for (size_t at = 0; at < in.n; at += RECORD_BYTES) {
        uint64_t created = get_be64(in.p + at + 16), dropped = get_be64(in.p + at + 24);
        table_record r = {.created_us = (int64_t)created, .dropped_us = (int64_t)dropped};
        if (created > TIME_MAX_US || dropped > TIME_MAX_US)
            return err_set(e, ERR_CORRUPT, "a record of the table history has an invalid time");
        memcpy(r.id.b, in.p + at, sizeof r.id.b);
        table_history_add(h, r);
    }
    return 0;
}

/* ---- what a statement does ---- */

static void note_dropped(const schema_edit *change, const table *t, table_history *ret)
{
    if (t)
        table_history_add(ret, (table_record){t->id, 0, change->timestamp});
}

static void note_row(const schema_edit *change, schema_row *r, table_history *ret)
{
    bytes id = row_get(r, "id");
    table_record created = {.created_us = change->timestamp};
    if (id.n == sizeof created.id.b) {
        memcpy(created.id.b, id.p, id.n);
        if (!schema_table_by_id(change->schema, &created.id))
            table_history_add(ret, created);
    } else if (clustering_decode(&r->table->clustering, r->row->clustering, r->arena,
                                 r->clustering) == 1) {
        const char *name = arena_str(r->arena, r->clustering[0]);
        note_dropped(change, schema_table(change->schema, r->keyspace, name), ret);
    }
}

void table_history_of_change(const schema_edit *change, table_history *ret)
{
    const schema *s = change->schema;
    for (unsigned i = 0; i < change->out->n; i++) {
        const mutation *m = &change->out->p[i];
        schema_row r = {.table = schema_table_by_id(s, &m->table),
                        .arena = change->arena,
                        .keyspace = arena_str(change->arena, m->key)};
        if (strcmp(r.table->name, "tables") != 0 && strcmp(r.table->name, "views") != 0)
            continue;
        const keyspace *gone =
            deletion_is_none(m->deletion) ? NULL : schema_keyspace(s, r.keyspace);
        table_list tables = gone ? keyspace_tables(s, gone) : (table_list){0};
        for (unsigned k = 0; k < tables.n; k++)
            note_dropped(change, tables.p[k], ret);
        for (uint32_t k = 0; k < m->n_rows; k++) {
            r.row = &m->rows[k];
            note_row(change, &r, ret);
        }
    }
}

/* ---- ids ---- */

/* All that decides what stored rows mean. */
static void put_shape(const table_draft *d, arena *a, buf *out)
{
    table_draft sorted = *d;
    table_draft_complete(&sorted, a);
    table_draft_sort(&sorted, a);
    buf_vbytes(out, bytes_str(d->keyspace));
    buf_vbytes(out, bytes_str(d->name));
    buf_vint(out, d->flags & ~(unsigned)TABLE_COUNTER);
    options extensions = d->options.extensions;
    for (unsigned i = 0; i < extensions.n; i++) {
        buf_vbytes(out, bytes_str(extensions.p[i].name));
        buf_vbytes(out, bytes_str(extensions.p[i].value));
    }
    for (unsigned i = 0; i < sorted.n_columns; i++) {
        const column_draft *c = &sorted.columns[i];
        buf_vbytes(out, c->name);
        buf_vbytes(out, bytes_str(type_class_name(a, c->type)));
        buf_u8(out, (uint8_t)c->kind);
        buf_u8(out, c->desc);
        buf_be32(out, c->kind <= COLUMN_CLUSTERING ? (uint32_t)c->position : 0);
        buf_be32(out, column_draft_id(c));
    }
    if (d->view) {
        buf_bytes(out, uuid_bytes(&d->view->base_id));
        buf_u8(out, d->view->all_columns);
        buf_vbytes(out, bytes_str(d->view->where));
    }
}

/* The first id of the chain from `id` that was never dropped. A drop is never forgotten, so the
 * walk continues where the previous one ended, however often a table was created again. */
static uuid skip_dropped(const table_history *h, uuid id)
{
    history_entry *first = map_get(&h->by_id, uuid_bytes(&id));
    history_entry *e = first && first->last_dropped ? first->last_dropped : first;
    for (; e && e->record.dropped_us; e = map_get(&h->by_id, uuid_bytes(&id))) {
        first->last_dropped = e;
        id = uuid_name(uuid_bytes(&e->record.id));
    }
    return id;
}

/* The candidates form a chain: the first is the hash of the table's shape, and each further one is
 * the hash of the one before. */
uuid table_history_next_id(const table_history *h, const schema *s, const table_draft *d, arena *a)
{
    buf shape = {0};
    put_shape(d, a, &shape);
    uuid id = skip_dropped(h, uuid_name(buf_view(&shape)));
    buf_done(&shape);
    while (table_history_get(h, &id).dropped_us || schema_table_by_id(s, &id) ||
           schema_sets_aside(s, &id))
        id = uuid_name(uuid_bytes(&id));
    return id;
}
