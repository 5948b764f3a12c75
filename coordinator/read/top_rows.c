#include "coordinator/read/top_rows.h"

typedef struct top_row {
    float score;
    bytes prefix; /* of the partition, in storage */
    partition partition;
    row *row;
    arena memory; /* its own, so that a row that drops out is freed */
} top_row;

void top_rows_init(top_rows *t, const request *rq, partitioner p, uint32_t limit)
{
    *t = (top_rows){rq, p, limit, .rows = arena_array(rq->arena, top_row *, limit)};
}

bool top_rows_beat(const top_rows *t, float score)
{
    return t->n == t->limit && t->rows[t->n - 1]->score >= score;
}

static row *copy_row(const row *r, arena *a)
{
    row *copy = row_copy(r, a);
    copy->clustering = arena_copy(a, r->clustering);
    for (cell *c = copy->cells; c < copy->cells + copy->n_cells; c++) {
        c->path = arena_copy(a, c->path);
        c->value = arena_copy(a, c->value);
    }
    return copy;
}

static bool has_row(const top_rows *t, bytes key, bytes clustering)
{
    for (uint32_t i = 0; i < t->n; i++)
        if (bytes_eq(t->rows[i]->partition.key, key) &&
            bytes_eq(t->rows[i]->row->clustering, clustering))
            return true;
    return false;
}

static bool ranks_before(const top_row *a, const top_row *b)
{
    if (a->score != b->score)
        return a->score > b->score;
    int order = bytes_cmp(a->prefix, b->prefix);
    return (order ? order : bytes_cmp(a->row->clustering, b->row->clustering)) < 0;
}

void top_rows_add(top_rows *t, float score, const partition *p, const row *r)
{
    if (top_rows_beat(t, score) || has_row(t, p->key, r->clustering))
        return;
    if (t->n == t->limit)
        arena_done(&t->rows[--t->n]->memory);
    top_row *added = t->rows[t->n] ? t->rows[t->n] : arena_new(t->rq->arena, top_row);
    arena *a = &added->memory;
    arena_init(a, 4 << 10);
    added->score = score;
    added->prefix = key_partition_prefix(t->partitioner, p->key, a);
    added->row = copy_row(r, a);
    added->partition = (partition){.key = arena_copy(a, p->key),
                                   .deletion = DELETION_NONE,
                                   .static_row = p->static_row ? copy_row(p->static_row, a) : NULL,
                                   .n_rows = 1,
                                   .rows = &added->row};
    uint32_t at = t->n++;
    for (; at && ranks_before(added, t->rows[at - 1]); at--)
        t->rows[at] = t->rows[at - 1];
    t->rows[at] = added;
}

read_result *top_rows_finish(top_rows *t)
{
    arena *a = t->rq->arena;
    read_result *all = arena_new(a, read_result);
    all->partitions = arena_array(a, partition, t->n + 1);
    all->n_partitions = all->live_rows = t->n;
    for (uint32_t i = 0; i < t->n; i++) {
        all->partitions[i] = t->rows[i]->partition;
        arena_adopt(a, &t->rows[i]->memory);
    }
    return all;
}
