#include "server/inspect/top_partitions.h"

#include "base/must.h"
#include "base/unicode.h"
#include "coordinator/replicas/traffic.h"
#include "cql/auth/access.h"
#include "model/schema/key_print.h"
#include "storage/maintenance/survey.h"

const char *partition_list_name(partition_list l)
{
#define X(kind, name) name,
    static const char *const names[] = {PARTITION_LISTS(X)};
#undef X
    return names[l];
}

const char *shown_key_text(const node *n, const request *rq, const schema *s, const table *t,
                           bytes key)
{
    if (node_requires_login(n) && (!rq->user || !access_shows_keys(n->cql, rq, s, t)))
        return NULL;
    if (!key.p)
        return "(a key of more than 1 KiB)";
    return unicode_valid_copy(rq->arena, bytes_str(key_print(rq->arena, t, key)));
}

typedef struct survey_job {
    node *node;
    const uuid *table;
    arena arena;
    table_survey found;
} survey_job;

static void co_fn run_survey(void *arg)
{
    survey_job *j = arg;
    err_info ignored;
    storage_survey(j->node->storage, REQUEST(j->node->home, &j->arena, &ignored), j->table,
                   &j->found);
}

void co_fn node_get_table_top(node *n, request *rq, const schema *s, const table *t, table_top *ret)
{
    static const traffic_kind kinds[] = {[LIST_READS] = TRAFFIC_READS,
                                         [LIST_WRITES] = TRAFFIC_WRITES,
                                         [LIST_CONTENTIONS] = TRAFFIC_CONTENTIONS,
                                         [LIST_TOMBSTONES_READ] = TRAFFIC_TOMBSTONE_READS};
    *ret = (table_top){0};
    for (partition_list l = 0; l < ARRAY_LEN(kinds); l++) {
        recent_ranking r =
            traffic_rank_partitions(n->coordinator, rq->env, &t->id, kinds[l], rq->arena);
        for (const recent_key *k = r.at; k < r.at + r.n && ret->n[l] < LISTED_PARTITIONS; k++)
            if (k->key.n || !k->key.p) /* not a range read */
                ret->of[l][ret->n[l]++] =
                    (struct listed_partition){shown_key_text(n, rq, s, t, k->key), k->total.amount};
    }
    survey_job j = {n, &t->id};
    arena_init_shared(&j.arena, 4096);
    env_call(rq->env, n->home, run_survey, &j);
    for (top_measure m = 0; m < TOP_MEASURES; m++) {
        partition_list l = m == TOP_BYTES ? LIST_BYTES : LIST_TOMBSTONES;
        for (const surveyed_partition *p = j.found.by[m]; p < j.found.by[m] + j.found.n[m]; p++)
            ret->of[l][ret->n[l]++] =
                (struct listed_partition){shown_key_text(n, rq, s, t, p->key), p->amount};
    }
    arena_done(&j.arena);
}
