#include "server/backup/catalog/saved_schema.h"

#include "proto/internode/internode.h"

void saved_schema_encode(bytes dump, bytes roles, buf *out)
{
    buf_vbytes(out, dump);
    buf_vbytes(out, roles);
}

bool saved_schema_decode(bytes encoded, arena *a, saved_schema *ret)
{
    reader in = reader_of(encoded);
    schema_body body;
    bytes dump = rd_vbytes(&in);
    *ret = (saved_schema){.roles = rd_vbytes(&in)};
    if (in.bad || schema_body_decode(dump, a, &body, NULL) < 0)
        return false;
    for (size_t i = 0; i < body.n; i++)
        *mutations_add(&ret->rows, a) = *body.mutations[i];
    return true;
}

int saved_schema_read(backup_task *t, const backup_id *id, saved_schema *ret)
{
    bytes content;
    const char *object = record_object(id, RECORD_SCHEMA, &t->arena);
    int r = catalog_get(t, object, &content);
    return r == 0 && !saved_schema_decode(content, &t->arena, ret) ? catalog_malformed(t, object)
                                                                   : r;
}

/* ---- definitions ---- */

/* Merges the mutations of one partition. */
static partition settle(const mutations *h, arena *a)
{
    uint32_t n_ranges;
    const mutation *m = mutation_merge(mutations_list(h, a), h->n, a);
    range_tombstone *ranges = ranges_normalize(m->ranges, m->n_ranges, m->deletion, a, &n_ranges);
    partition p = {m->key, DELETION_NONE, .n_rows = m->n_rows};
    p.rows = arena_array(a, row *, m->n_rows + 1);
    for (uint32_t i = 0; i < m->n_rows; i++) {
        row *x = p.rows[i] = row_copy(&m->rows[i], a);
        row_normalize(x);
        row_apply_deletion(x,
                           deletion_max(m->deletion, ranges_at(ranges, n_ranges, x->clustering)));
    }
    return p;
}

read_result *saved_schema_merge(const table *t, const mutations *rows, arena *a)
{
    map by_key = {.arena = a};
    bool is_schema = !strcmp(t->keyspace, "system_schema");
    for (const mutation *m = rows->p; m < rows->p + rows->n; m++) {
        bool is_auth = bytes_eq_str(m->key, "system_auth") && !strcmp(t->name, "keyspaces");
        if (!uuid_eq(m->table, t->id) ||
            (is_schema && keyspace_is_system(arena_str(a, m->key)) && !is_auth))
            continue;
        mutations *h = map_get(&by_key, m->key);
        if (!h)
            map_put(&by_key, m->key, h = arena_new(a, mutations));
        *mutations_add(h, a) = *m;
    }
    read_result *result = arena_new(a, read_result);
    const map_slot *slot;
    for (size_t i = 0; (slot = map_next(&by_key, &i));) {
        *array_add(a, result->partitions, result->n_partitions) = settle(slot->value, a);
    }
    return result;
}

schema_rows saved_schema_rows(const schema *fixed, const mutations *rows, unsigned n, arena *a)
{
    schema_rows all = {.n_tables = n};
    for (unsigned i = 0; i < n; i++) {
        all.tables[i].table = schema_table(fixed, "system_schema", schema_sources[i]);
        all.tables[i].result = saved_schema_merge(all.tables[i].table, rows, a);
    }
    return all;
}

int saved_schema_build(const schema *fixed, const mutations *rows, arena *a, schema **ret,
                       err_info *err)
{
    schema_rows all = saved_schema_rows(fixed, rows, SCHEMA_SOURCES, a);
    err_info why = {0};
    return schema_build(PARTITIONER_MURMUR3, &all, NULL, 0, ret, &why) < 0
               ? err_set(err, ERR_CORRUPT, "The backup's schema cannot be read: %s", why.text)
               : 0;
}
