/* rows.c: clients overwrite and delete a few rows at all consistency levels, and read them.
 *
 * Each write has its own timestamp, which is also its value. A read must see a row's newest write
 * among those that were acknowledged before it began, at a level that overlaps its own.
 * Most writes move on through the partitions, so that later ones do not soon hide a lost one. */
#include <inttypes.h>
#include <stdio.h>

#include "base/must.h"
#include "base/vec.h"
#include "tests/sim/everything/features/features.h"

enum { PARTITIONS = 64, HOT_PARTITIONS = 6, ROWS = 3 };
#define BIT(partition) (UINT64_C(1) << (partition))

/* The reads that must see a write. */
enum {
    BY_ALL = 1,
    BY_QUORUM = 2,
    BY_ONE = 4,
    BY_LOCAL_QUORUM = 8 /* shifted by the data center */
};

typedef struct event {
    int64_t version;
    bool deletes, is_read; /* a read at QUORUM binds later ones as a write does */
    bool was_refused;
    uint64_t partitions; /* a bit for each */
    unsigned rows;       /* likewise */
    consistency cl;
    const host *via;
    unsigned seen_by;
    int64_t begin_us, end_us;
    uint64_t ring_epoch; /* of a write's coordinator */
} event;

static vec(event) events;
static vec(size_t) events_of[PARTITIONS]; /* their indexes */
static bool repairs_reads;
static const space *home_space;

static size_t add_event(const event *e)
{
    for (unsigned p = 0; p < PARTITIONS; p++)
        if (e->partitions & BIT(p))
            vec_push(&events_of[p], events.n);
    vec_push(&events, *e);
    return events.n - 1;
}

static void co_fn create(world *w, space *k, random_state *dice)
{
    char options[TABLE_OPTIONS_TEXT];
    QUERY(q, CL_ONE);
    repairs_reads = dice_one_in(dice, 2);
    home_space = k;
    query_insist(
        w, &q,
        "CREATE TABLE IF NOT EXISTS %s.rows (k int, c int, v bigint, PRIMARY KEY (k, c)) %s "
        "AND read_repair = '%s'",
        k->name, draw_table_options(dice, options, sizeof options),
        repairs_reads ? "BLOCKING" : "NONE");
}

/* ---- consistency levels ---- */

static consistency draw_level(world *w, const space *k, bool writes)
{
    static const consistency levels[] = {CL_QUORUM, CL_QUORUM, CL_QUORUM,       CL_QUORUM,
                                         CL_ONE,    CL_ALL,    CL_LOCAL_QUORUM, CL_EACH_QUORUM};
    consistency cl = levels[world_choose(w, ARRAY_LEN(levels))];
    if (!k->by_dc && (cl == CL_LOCAL_QUORUM || cl == CL_EACH_QUORUM))
        return CL_QUORUM;
    return cl == CL_ONE && writes && world_choose(w, 4) == 0 ? CL_ANY : cl;
}

static unsigned readers_of(const space *k, const sim_query *write)
{
    unsigned any_quorum = BY_ALL | BY_QUORUM | BY_LOCAL_QUORUM | BY_LOCAL_QUORUM << 1;
    bool in_one_dc = !k->factors[0] || !k->factors[1];
    switch (write->cl) {
    case CL_ALL:
        return any_quorum | BY_ONE;
    case CL_EACH_QUORUM:
        return any_quorum;
    case CL_QUORUM:
        return in_one_dc && !k->disturbances && !k->is_being_altered ? any_quorum
                                                                     : BY_ALL | BY_QUORUM;
    case CL_LOCAL_QUORUM:
        return BY_ALL | BY_LOCAL_QUORUM << write->via->dc;
    case CL_ONE:
        return BY_ALL;
    default:
        return 0;
    }
}

static unsigned kind_of_read(const sim_query *read)
{
    return read->cl == CL_ALL            ? BY_ALL
           : read->cl == CL_ONE          ? BY_ONE
           : read->cl == CL_LOCAL_QUORUM ? (unsigned)BY_LOCAL_QUORUM << read->via->dc
                                         : BY_QUORUM;
}

/* A coordinator that is cut off misses steps of a ring change. Only a read that reaches one of the
 * other nodes shows it that, and a read below QUORUM need not. */
static bool may_use_former_replicas(const event *e, const sim_query *read)
{
    return !(kind_of_read(read) & (BY_ALL | BY_QUORUM)) && read->ring_epoch + 1 < e->ring_epoch;
}

/* A write below QUORUM may have been only on a replica that lost its data, and one below ALL only
 * on two. A read may have seen what a power failure then took. */
static bool binds(const world *w, const event *e, const sim_query *read)
{
    bool is_fragile = e->is_read || !(e->seen_by & BY_QUORUM);
    return e->seen_by & kind_of_read(read) && e->end_us < read->begin_us &&
           !may_use_former_replicas(e, read) && !(is_fragile && e->begin_us <= w->lost_us) &&
           !(e->cl != CL_ALL && e->begin_us <= w->twice_lost_us) &&
           !(e->is_read && e->begin_us <= w->power_us);
}

/* ---- checking ---- */

/* Whether a write that had begun explains what the read saw, and is not older than `least`. */
static bool is_explained(const sim_query *read, unsigned p, unsigned c, int64_t seen, int64_t least)
{
    for (size_t n = 0; n < events_of[p].n; n++) {
        const event *e = &events.p[events_of[p].p[n]];
        if (e->rows >> c & 1 && !e->is_read && !e->was_refused && e->begin_us <= read->end_us &&
            e->version >= least && (e->deletes ? !seen : e->version == seen))
            return true;
    }
    return !seen && !least;
}

static void co_fn check_row(world *w, const sim_query *read, const inspection *i, unsigned p,
                            unsigned c, int64_t seen)
{
    const event *bound = NULL;
    for (size_t n = 0; n < events_of[p].n; n++) {
        const event *e = &events.p[events_of[p].p[n]];
        if (e->rows >> c & 1 && binds(w, e, read) && (!bound || e->version > bound->version))
            bound = e;
    }
    if (!is_explained(read, p, c, seen, 0))
        world_fail(w, i && i->to_us ? "wrong-restore" : "invented-value",
                   "row (%u, %u) of rows is %" PRId64 ", which no write explains", p, c, seen);
    if (!bound || is_explained(read, p, c, seen, bound->version))
        return;
    if (bound->is_read && activity_ran_since(&w->ring_changes, bound->begin_us))
        world_note(w, "read-before-ring-change");
    world_fail(w, symptom_of_missing(i),
               "row (%u, %u) of rows is %" PRId64 " at %s through %s from %.3f to %.3f s, but "
               "the %s of %" PRId64 " at %s through %s succeeded from %.3f to %.3f s",
               p, c, seen, consistency_name(read->cl), read->via->name,
               (double)read->begin_us / SECOND, (double)read->end_us / SECOND,
               bound->is_read   ? "read"
               : bound->deletes ? "deletion"
                                : "write",
               bound->version, consistency_name(bound->cl), bound->via->name,
               (double)bound->begin_us / SECOND, (double)bound->end_us / SECOND);
}

/* At factor 1, a read does not wait for a pending replica that is down. */
static bool is_monotonic(world *w, const sim_query *read)
{
    const ring *r = host_ring(read->via);
    bool skips_pending = false;
    for (unsigned i = 0; r && i < r->n_endpoints; i++)
        skips_pending |= !r->endpoints[i].alive;
    skips_pending &=
        activity_ran_since(&w->ring_changes, read->begin_us) && space_replicas(home_space) == 1;
    return repairs_reads && read->cl == CL_QUORUM && !skips_pending;
}

static void co_fn check(world *w, const sim_query *read, const inspection *i, uint64_t partitions)
{
    int64_t seen[PARTITIONS][ROWS] = {0};
    for (size_t r = 0; r < read->rows.n_rows; r++) {
        uint64_t p = (uint64_t)query_number(read, r, 0), c = (uint64_t)query_number(read, r, 1);
        if (p >= PARTITIONS || c >= ROWS || !(partitions >> p & 1) || seen[p][c])
            world_fail(w, "bad-answer", "row (%d, %d) of rows is not asked for, or comes twice",
                       (int)p, (int)c);
        seen[p][c] = query_number(read, r, 2);
    }
    for (unsigned p = 0; p < PARTITIONS; p++)
        for (unsigned c = 0; partitions >> p & 1 && c < ROWS; c++) {
            check_row(w, read, i, p, c, seen[p][c]);
            if (!i && seen[p][c] && partitions == BIT(p) && is_monotonic(w, read))
                add_event(&(event){seen[p][c], false, true, false, BIT(p), 1u << c, read->cl,
                                   read->via, BY_QUORUM, read->begin_us, read->end_us});
        }
}

static void co_fn inspect_at(world *w, const inspection *i, consistency cl, host *via)
{
    QUERY(q, cl, via);
    query_insist(w, &q, "SELECT k, c, v FROM %s.rows", i->keyspace);
    query_date_copy(&q, i);
    check(w, &q, i, UINT64_MAX);
}

static void co_fn inspect(world *w, const space *k, const inspection *i)
{
    EACH_HOST (w, h)
        if (!i->is_repaired && !i->to_us && h->role == HOST_MEMBER && k->by_dc && k->factors[h->dc])
            inspect_at(w, i, CL_LOCAL_QUORUM, h);
    inspect_at(w, i, i->cl, i->via);
}

/* ---- clients ---- */

static unsigned draw_partition(const world *w)
{
    unsigned first_hot = (unsigned)(world_now(w) / (2 * SECOND));
    return (first_hot + world_choose(w, world_choose(w, 3) ? HOT_PARTITIONS : PARTITIONS)) %
           PARTITIONS;
}

static void co_fn read_rows(world *w, const space *k)
{
    QUERY(q, draw_level(w, k, false),
          .page_size = world_choose(w, 3) ? 0 : 1 + (int)world_choose(w, 100));
    unsigned p = draw_partition(w);
    unsigned other = world_choose(w, PARTITIONS), shape = world_choose(w, 12);
    uint64_t partitions = BIT(p);
    char where[64] = "";
    if (shape == 0) {
        partitions = UINT64_MAX;
    } else if (shape == 1) {
        partitions |= BIT(other);
        snprintf(where, sizeof where, "WHERE k IN (%u, %u)", p, other);
    } else {
        snprintf(where, sizeof where, "WHERE k = %u%s", p, shape == 2 ? " ORDER BY c DESC" : "");
    }
    q.reads = k;
    q.must_be_served = q.cl != CL_LOCAL_QUORUM && q.cl != CL_EACH_QUORUM;
    if (query_run(w, &q, "SELECT k, c, v FROM %s.rows %s", k->name, where) &&
        world_checks(w, space_promises(k, q.begin_us)))
        check(w, &q, NULL, partitions);
}

/* The rows are one, all from one on, or the whole partition. */
static void put_write(const space *k, const event *e, unsigned p, buf *out)
{
    unsigned first = (unsigned)__builtin_ctz(e->rows);
    if (!e->deletes) {
        for (unsigned c = first; e->rows >> c; c++)
            buf_printf(out, " UPDATE %s.rows SET v = %" PRId64 " WHERE k = %u AND c = %u;", k->name,
                       e->version, p, c);
        return;
    }
    buf_printf(out, " DELETE FROM %s.rows WHERE k = %u", k->name, p);
    if (e->rows + 1 != 1u << ROWS)
        buf_printf(out, " AND c %s %u", e->rows == 1u << first ? "=" : ">=", first);
    buf_u8(out, ';');
}

static void co_fn write_rows(world *w, const space *k)
{
    static int64_t last_version;
    int64_t now_us = env_now_us(w->env);
    last_version = now_us > last_version ? now_us : last_version + 1;
    event e = {last_version, world_choose(w, 5) == 0, .begin_us = world_now(w)};
    unsigned first = world_choose(w, ROWS);
    e.rows = world_choose(w, 2) ? 1u << first : (1u << ROWS) - (1u << first);
    for (unsigned n = world_choose(w, 5) ? 1 : 3; n; n--)
        e.partitions |= BIT(draw_partition(w));
    buf text = {0};
    for (unsigned p = 0; p < PARTITIONS; p++)
        if (e.partitions >> p & 1)
            put_write(k, &e, p, &text);
    size_t at = add_event(&e);
    QUERY(q, draw_level(w, k, true));
    query_run(w, &q, "BEGIN %s BATCH USING TIMESTAMP %" PRId64 "%.*s APPLY BATCH",
              world_choose(w, 3) ? "" : "UNLOGGED", e.version, (int)text.n, (const char *)text.p);
    buf_done(&text);
    e.was_refused = q.outcome == QUERY_NOT_APPLIED;
    e.seen_by = q.outcome == QUERY_DONE ? readers_of(k, &q) : 0;
    e.cl = q.cl;
    e.via = q.via;
    e.ring_epoch = q.ring_epoch;
    e.end_us = q.end_us;
    events.p[at] = e;
}

static void co_fn send_request(world *w, space *k)
{
    if (world_choose(w, 2))
        read_rows(w, k);
    else
        write_rows(w, k);
}

const feature feature_rows = {"rows",
                              75,
                              .create = create,
                              .request = send_request,
                              .gap_us = SECOND / 10,
                              .hazards = HAZARD_CLOCK_JUMPS | HAZARD_SECOND_LOSS | HAZARD_RENAMES,
                              .inspect = inspect};
