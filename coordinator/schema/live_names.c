/* live_names.c: see live_names.h. */
#include "coordinator/schema/live_names.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "coordinator/schema/schema_internal.h"

/* One allocation: the bytes follow the struct. */
typedef struct live_name {
    bytes keyspace;
    clustering_slice rows;
} live_name;

void live_names_done(live_names *l)
{
    for (unsigned i = 0; i < SCHEMA_SOURCES; i++) {
        for (size_t k = 0; k < l->of[i].n; k++)
            free(l->of[i].p[k]);
        vec_done(&l->of[i]);
    }
    *l = (live_names){0};
}

/* ---- collecting ---- */

/* The rows that share their first clustering column with this one. If it has none, or is malformed,
 * the result is the whole partition: an empty start and a null end. */
static clustering_slice slice_of_name(const table *t, bytes clustering, arena *a)
{
    bytes *values = arena_array(a, bytes, t->n_clustering + 1);
    if (clustering_decode(&t->clustering, clustering, a, values) < 1 || !values[0].p)
        return (clustering_slice){BYTES_EMPTY, BYTES_NULL};
    buf start = {0}, end = {0};
    clustering_encode_bound(&t->clustering, values, 1, CK_BEFORE, &start);
    clustering_encode_bound(&t->clustering, values, 1, CK_AFTER, &end);
    return (clustering_slice){buf_finish(&start, a), buf_finish(&end, a)};
}

/* Copies b to *at and advances that. Null stays null. */
static bytes copy_to(uint8_t **at, bytes b)
{
    if (!b.n)
        return b.p ? BYTES_EMPTY : BYTES_NULL;
    bytes copy = bytes_of(memcpy(*at, b.p, b.n), b.n);
    *at += b.n;
    return copy;
}

/* Whether the name includes this row. */
static bool name_has_row(const live_name *x, bytes keyspace, bytes clustering)
{
    return bytes_eq(x->keyspace, keyspace) && bytes_cmp(x->rows.start, clustering) <= 0 &&
           (!x->rows.end.p || bytes_cmp(clustering, x->rows.end) < 0);
}

/* Adds the name of a row of source t, unless the name that was added last includes the row. */
static void add_row(live_names *l, unsigned source, const table *t, bytes keyspace, const row *r)
{
    size_t n = l->of[source].n;
    if (n && name_has_row(l->of[source].p[n - 1], keyspace, r->clustering))
        return;
    arena a;
    arena_init(&a, 512);
    clustering_slice rows = slice_of_name(t, r->clustering, &a);
    live_name *x = xmalloc(sizeof *x + keyspace.n + rows.start.n + rows.end.n);
    uint8_t *at = (uint8_t *)(x + 1);
    x->keyspace = copy_to(&at, keyspace);
    x->rows.start = copy_to(&at, rows.start);
    x->rows.end = copy_to(&at, rows.end);
    vec_push(&l->of[source], x);
    arena_done(&a);
}

/* Liveness is judged at time 0, as the schema judges it: its rows do not expire. */
void live_names_set(live_names *l, const schema_rows *rows)
{
    live_names_done(l);
    l->are_known = true;
    for (unsigned i = 0; i < SCHEMA_SOURCES; i++) {
        const read_result *all = rows->tables[i].result;
        for (uint32_t k = 0; k < all->n_partitions; k++) {
            const partition *p = &all->partitions[k];
            for (uint32_t j = 0; j < p->n_rows; j++)
                if (row_is_live(p->rows[j], 0))
                    add_row(l, i, rows->tables[i].table, p->key, p->rows[j]);
        }
    }
}

void live_names_add(live_names *l, const schema *s, const mutations *ms)
{
    for (unsigned i = 0; i < SCHEMA_SOURCES; i++) {
        const table *t = schema_table(s, "system_schema", schema_sources[i]);
        for (unsigned k = 0; k < ms->n; k++) {
            const mutation *m = &ms->p[k];
            for (uint32_t j = 0; j < m->n_rows && uuid_eq(m->table, t->id); j++)
                add_row(l, i, t, m->key, &m->rows[j]);
        }
    }
}

/* ---- reading ---- */

/* By keyspace, then by the start of the rows. So a whole partition is the first of its keyspace. */
static int name_order(const void *a, const void *b)
{
    const live_name *x = *(live_name *const *)a, *y = *(live_name *const *)b;
    int order = bytes_cmp(x->keyspace, y->keyspace);
    return order ? order : bytes_cmp(x->rows.start, y->rows.start);
}

/* Makes cmd read the first keyspace of the sorted names. Returns the number of its names. */
static size_t select_keyspace(read_command *cmd, live_name *const *names, size_t n, arena *a)
{
    size_t taken = 1;
    while (taken < n && bytes_eq(names[taken]->keyspace, names[0]->keyspace))
        taken++;
    clustering_slice *slices = arena_array(a, clustering_slice, taken);
    cmd->key = arena_copy(a, names[0]->keyspace);
    cmd->slices = slices;
    cmd->n_slices = 0;
    for (size_t i = 0; i < taken && names[0]->rows.end.p; i++)
        if (i == 0 || name_order(&names[i - 1], &names[i]) != 0)
            slices[cmd->n_slices++] = names[i]->rows;
    return taken;
}

/* Sorts the names of one source, and appends their partitions to *ret. */
static int co_fn read_source(coordinator *c, request *rq, const table *t, live_name_list *list,
                             read_result *ret)
{
    live_name **names = list->p;
    size_t n = list->n;
    read_command cmd = schema_read_command(c, rq, t);
    if (n)
        qsort(names, n, sizeof *names, name_order);
    ret->partitions = arena_array(rq->arena, partition, n);
    for (size_t i = 0; i < n;) {
        read_result *one;
        i += select_keyspace(&cmd, names + i, n - i, rq->arena);
        int r = storage_read(c->storage, rq, &cmd, &one);
        if (r < 0)
            return r;
        if (one->n_partitions)
            ret->partitions[ret->n_partitions++] = one->partitions[0];
    }
    return 0;
}

int co_fn live_names_read(live_names *l, coordinator *c, request *rq, const schema *s,
                          schema_rows *ret)
{
    int r = 0;
    ret->n_tables = SCHEMA_SOURCES;
    for (unsigned i = 0; i < SCHEMA_SOURCES && r == 0; i++) {
        read_result *result = arena_new(rq->arena, read_result);
        ret->tables[i].table = schema_table(s, "system_schema", schema_sources[i]);
        ret->tables[i].result = result;
        r = read_source(c, rq, ret->tables[i].table, &l->of[i], result);
    }
    return r;
}
