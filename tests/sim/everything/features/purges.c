/* purges.c: a table whose tombstones are purged within seconds.
 *
 * Each row is inserted once and deleted once, both at ALL. So every replica has the deletion and no
 * older write is on its way, and the manual promises that the row never returns. A row is in doubt
 * if one of the two has failed, or if a repair may have read it before the deletion. The rows are
 * large enough for streams to take a while. */
#include <stdio.h>

#include "base/vec.h"
#include "tests/sim/everything/features/features.h"
#include "tests/sim/everything/nodetool.h"

enum { FIRST_ROWS = 100, FILLER_WORDS = 50 };

typedef struct life {
    int64_t inserted_us; /* when it was acknowledged; NEVER: not yet */
    int64_t deleting_us; /* when the deletion began */
    int64_t deleted_us;  /* when it was acknowledged, if the row is not in doubt */
    bool was_streaming;  /* at that time */
} life;

static vec(life) lives;

/* ---- clients ---- */

static void co_fn insert_row(world *w, const space *k)
{
    char filler[8 * FILLER_WORDS + 1];
    for (size_t i = 0; i < FILLER_WORDS; i++)
        snprintf(filler + 8 * i, 9, "%08x", world_choose(w, UINT32_MAX));
    size_t key = lives.n;
    vec_push(&lives, (life){NEVER, NEVER, NEVER});
    QUERY(q, CL_ALL);
    if (query_run(w, &q, "INSERT INTO %s.purges (k, filler) VALUES (%zu, 0x%s) USING TIMESTAMP 1",
                  k->name, key, filler))
        lives.p[key].inserted_us = q.end_us;
}

static void co_fn delete_row(world *w, const space *k)
{
    size_t key = world_choose(w, (unsigned)lives.n);
    if (lives.p[key].inserted_us == NEVER || lives.p[key].deleting_us != NEVER)
        return;
    lives.p[key].deleting_us = world_now(w);
    QUERY(q, CL_ALL);
    query_run(w, &q, "DELETE FROM %s.purges USING TIMESTAMP 2 WHERE k = %zu", k->name, key);
    life *l = &lives.p[key];
    if (q.outcome == QUERY_NOT_APPLIED)
        l->deleting_us = NEVER;
    if (q.outcome == QUERY_DONE && !w->auto_repairs && !activity_ran_since(&w->repairs, q.begin_us))
        l->deleted_us = q.end_us;
    l->was_streaming = w->ring_changes.running || w->rebuilds.running;
}

/* ---- checking ---- */

/* Whether a missing row could still be rescued, after automatic cleanup has had its time. */
static bool co_fn is_on_any_node(world *w, const space *k, size_t key)
{
    w->clients_run = false;
    int64_t until_us = world_now(w) + 120 * SECOND;
    AWAIT(w, !w->ring_changes.running || world_now(w) > until_us);
    world_sleep(w, 15 * SECOND);
    EACH_HOST (w, h) {
        if (h->role == HOST_SPARE)
            continue;
        if (!nodetool_run(h, "flush?keyspace=%s", k->name))
            return true;
        json_auto_t *answer =
            nodetool_get(h, "sstables?keyspace=%s&table=purges&key=%zu", k->name, key);
        if (json_array_size(json_object_get(answer, "sstables")))
            return true;
    }
    return false;
}

static void co_fn check_row(world *w, const space *k, const sim_query *read, const inspection *i,
                            size_t key, bool is_there)
{
    const life l = lives.p[key];
    if (is_there && l.deleted_us < read->begin_us && l.deleting_us > k->uncleaned_us) {
        world_note(w, l.was_streaming ? "deleted-while-streaming" : "deleted-in-calm");
        world_fail(w, "deleted-row-returns",
                   "row %zu of purges is back at %s through %s at %.3f s; it was deleted at %.3f s",
                   key, consistency_name(read->cl), read->via->name, (double)read->end_us / SECOND,
                   (double)l.deleted_us / SECOND);
    }
    if (!is_there && l.inserted_us < read->begin_us && l.deleting_us > read->end_us) {
        if (!(i && i->to_us) && !is_on_any_node(w, k, key))
            world_note(w, "on-no-node");
        world_fail(w, symptom_of_missing(i),
                   "row %zu of purges is missing at %s through %s at %.3f s; it was inserted at "
                   "%.3f s",
                   key, consistency_name(read->cl), read->via->name, (double)read->end_us / SECOND,
                   (double)l.inserted_us / SECOND);
    }
}

static void co_fn check(world *w, const space *k, const sim_query *read, const inspection *i)
{
    size_t n = lives.n;
    bool *is_there autofree = xzalloc(n);
    for (size_t r = 0; r < read->rows.n_rows; r++) {
        size_t key = (size_t)query_number(read, r, 0);
        if (key >= n || is_there[key])
            world_fail(w, "bad-answer", "row %zu of purges is invented, or comes twice", key);
        is_there[key] = true;
    }
    for (size_t key = 0; key < n; key++)
        check_row(w, k, read, i, key, is_there[key]);
}

static void co_fn inspect(world *w, const space *k, const inspection *i)
{
    QUERY(q, i->cl, i->via);
    query_insist(w, &q, "SELECT k FROM %s.purges", i->keyspace);
    query_date_copy(&q, i);
    check(w, k, &q, i);
}

static void co_fn send_request(world *w, space *k)
{
    QUERY(q, CL_QUORUM, .page_size = 100);
    unsigned choice = world_choose(w, 40);
    if (choice >= 15)
        delete_row(w, k);
    else if (choice)
        insert_row(w, k);
    else if (query_run(w, &q, "SELECT k FROM %s.purges", k->name) && space_promises(k, q.begin_us))
        check(w, k, &q, NULL);
}

/* A read repair could bring a row back like any repair. */
static void co_fn create(world *w, space *k, random_state *dice)
{
    static const unsigned graces_s[] = {0, 2, 10, 864000};
    char options[TABLE_OPTIONS_TEXT];
    unsigned grace_s = graces_s[dice_below(dice, 4)];
    QUERY(q, CL_ONE);
    sim_say(w->sim, "the table purges has gc_grace_seconds = %u", grace_s);
    query_insist(w, &q,
                 "CREATE TABLE IF NOT EXISTS %s.purges (k int PRIMARY KEY, filler blob) %s AND "
                 "read_repair = 'NONE' AND gc_grace_seconds = %u",
                 k->name, draw_table_options(dice, options, sizeof options), grace_s);
    AWAIT(w, world_schema_agrees(w));
    while (lives.n < FIRST_ROWS)
        insert_row(w, k);
}

const feature feature_purges = {
    "purges",          60, .create = create, .request = send_request, .gap_us = SECOND / 4,
    .inspect = inspect};
