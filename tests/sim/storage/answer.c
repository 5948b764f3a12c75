/* answer.c: see answer.h. */
#include "tests/sim/storage/answer.h"

#include "tests/sim/storage/reference.h"

static unsigned partition_of(const tenant *c, bytes key)
{
    unsigned i = 0;
    while (i < PARTITIONS && !bytes_eq(partition_key(i), key))
        i++;
    if (i == PARTITIONS)
        store_fail(c->st, "a partition that nobody wrote");
    return i;
}

static void newest(deletion *into, deletion d)
{
    bool newer = d.timestamp > into->timestamp ||
                 (d.timestamp == into->timestamp && d.local_s > into->local_s);
    if (!deletion_is_none(d) && (deletion_is_none(*into) || newer))
        *into = d;
}

static void take_ranges(const partition *p, told *t, arena *a)
{
    for (unsigned at = 0; p->n_ranges && at < ROWS; at++) {
        bytes key = clustering_key(a, at);
        for (uint32_t i = 0; i < p->n_ranges; i++)
            if (bytes_cmp(p->ranges[i].start, key) <= 0 && bytes_cmp(key, p->ranges[i].end) < 0)
                newest(&t->above[at], p->ranges[i].deletion);
    }
}

static void take_row(tenant *c, const read_command *q, const row *r, told *t)
{
    kept_row seen;
    unsigned at = STATIC;
    const char *wrong = row_seen(r, &seen, &at);
    if (wrong)
        store_fail(c->st, "table %u: %s", c->number, wrong);
    if (at != STATIC) {
        bool behind = t->last == STATIC || (q->reversed ? at < t->last : at > t->last);
        if (!behind)
            store_fail(c->st, "table %u: row %u was told after row %u", c->number, at, t->last);
        t->last = at;
        t->live += row_is_live(r, q->now_s);
    }
    t->has[at] = true;
    t->rows[at] = seen;
}

static void take_page(tenant *c, const read_command *q, const read_result *r, answer *ret, arena *a)
{
    for (uint32_t i = 0; i < r->n_partitions; i++) {
        const partition *p = &r->partitions[i];
        told *t = &ret->p[partition_of(c, p->key)];
        t->any = true;
        t->deletion = p->deletion;
        take_ranges(p, t, a);
        if (p->static_row)
            take_row(c, q, p->static_row, t);
        for (uint32_t k = 0; k < p->n_rows; k++)
            take_row(c, q, p->rows[k], t);
    }
}

/* Goes on behind the page. */
static void resume(tenant *c, read_command *q, const read_result *r, const answer *all, arena *a)
{
    if (r->n_partitions == 0)
        store_fail(c->st, "table %u: a page of nothing says that there is more", c->number);
    bytes key = r->partitions[r->n_partitions - 1].key;
    const told *t = &all->p[partition_of(c, key)];
    q->resume_key = key;
    q->resume_clustering = BYTES_NULL;
    if (!r->partition_finished) {
        if (t->last == STATIC)
            store_fail(c->st, "table %u: a page stopped before its first row", c->number);
        q->resume_clustering = clustering_key(a, t->last);
    }
    q->resume_partition_rows = t->live;
}

static void begin(answer *ret, int64_t now_s)
{
    ret->now_s = now_s;
    ret->pages = 0;
    for (unsigned i = 0; i < PARTITIONS; i++) {
        told *t = &ret->p[i];
        t->any = false;
        t->deletion = DELETION_NONE;
        t->live = 0;
        t->last = STATIC;
        memset(t->has, 0, sizeof t->has);
        for (unsigned at = 0; at < ROWS; at++)
            t->above[at] = DELETION_NONE;
    }
}

/* Compares the pages of one read in four with the reference, which is slow. It does not while
 * faults are about, because the reference could meet one that the read has not. */
static int co_fn read_page(tenant *c, request *rq, const read_command *q, read_result **ret)
{
    if (c->reads % 4 || c->st->may_fail || c->st->may_miss)
        return storage_read(c->st->s, rq, q, ret);
    const char *difference;
    int r = reference_check_read(c->st->s, rq, q, ret, &difference);
    if (difference)
        store_fail(c->st, "table %u: a reader that opens every file differs in %s", c->number,
                   difference);
    return r;
}

static int co_fn read_pages(tenant *c, const read_command *first, answer *ret)
{
    enum { MOST_PAGES = 2000 };
    read_command q = *first;
    arena a;
    int result;
    arena_init(&a, 8192);
    begin(ret, q.now_s);
    for (bool more = true; more;) {
        err_info err = {0};
        read_result *r;
        result = read_page(c, REQUEST(c->st->e, &a, &err), &q, &r);
        if (result < 0) {
            store_judge(c->st, CONCERNS_TABLES, "read", result, &err);
            break;
        }
        if (r->live_rows > q.limit || ++ret->pages > MOST_PAGES)
            store_fail(c->st, "table %u: %u rows where at most %u were asked for, page %u",
                       c->number, r->live_rows, q.limit, ret->pages);
        take_page(c, &q, r, ret, &a);
        more = r->more;
        if (more)
            resume(c, &q, r, ret, &a);
    }
    arena_done(&a);
    return result;
}

int answer_read(tenant *c, read_command *q, answer *ret)
{
    int r;
    do {
        q->now_s = tenant_now_s(c);
        r = read_pages(c, q, ret);
    } while (r == 0 && tenant_now_s(c) != q->now_s);
    return r;
}

const char *answer_row_differs(const tenant *c, const kept_partition *p, const answer *a,
                               unsigned partition, unsigned at)
{
    kept_row expected, seen;
    const told *t = &a->p[partition];
    kept_visible(p, at, &expected);
    if (t->has[at])
        seen = t->rows[at];
    else
        kept_row_clear(&seen);
    seen.above = at == STATIC ? DELETION_NONE : t->above[at];
    if (deletion_covers(t->deletion, seen.above.timestamp))
        seen.above = t->deletion;
    return kept_row_differs(&expected, &seen, a->now_s, tenant_gc_before_s(c));
}
