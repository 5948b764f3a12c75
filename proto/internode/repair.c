/* repair.c: see repair.h. */
#include "proto/internode/repair.h"

void repaired_body_encode(const repaired_body *b, buf *out)
{
    buf_bytes(out, uuid_bytes(&b->table));
    buf_be64(out, (uint64_t)b->at_us);
    buf_vint(out, b->n_ranges);
    for (uint32_t i = 0; i < 2 * b->n_ranges; i++)
        buf_vbytes(out, b->tokens[i]);
}

int repaired_body_decode(bytes in, arena *a, repaired_body *ret, err_info *e)
{
    reader r = reader_of(in);
    repaired_body b = {.table = rd_uuid(&r)};
    b.at_us = (int64_t)rd_be64(&r);
    uint64_t n = rd_vint(&r);
    r.bad |= n > rd_left(&r) / 2;
    b.tokens = arena_array(a, bytes, r.bad ? 0 : 2 * n);
    for (uint64_t i = 0; i < 2 * n && !r.bad; i++)
        b.tokens[i] = rd_vbytes(&r);
    b.n_ranges = (uint32_t)n;
    if (r.bad || rd_left(&r))
        return err_set(e, ERR_PROTOCOL, "malformed message about repaired ranges");
    *ret = b;
    return 0;
}

/* ---- incremental repair ---- */

void repair_mark_encode(const repair_mark *m, buf *out)
{
    buf_be64(out, m->began_ms);
    buf_be64(out, m->round);
    buf_be64(out, m->full_ms);
    buf_be64(out, m->epoch);
}

repair_mark repair_mark_decode(reader *in)
{
    repair_mark m = {rd_be64(in)};
    m.round = rd_be64(in);
    m.full_ms = rd_be64(in);
    m.epoch = rd_be64(in);
    return m;
}

void change_query_encode(const change_query *q, buf *out)
{
    buf_bytes(out, uuid_bytes(&q->table));
    buf_be64(out, q->round);
    buf_vbytes(out, q->from);
    buf_nullable(out, q->to);
    buf_be32(out, q->limit);
    if (q->since_s)
        buf_be64(out, (uint64_t)q->since_s);
}

int change_query_decode(bytes in, change_query *ret, err_info *e)
{
    reader r = reader_of(in);
    change_query q = {rd_uuid(&r)};
    q.round = rd_be64(&r);
    q.from = rd_vbytes(&r);
    q.to = rd_nullable(&r);
    q.limit = rd_be32(&r);
    q.since_s = rd_left(&r) ? (int64_t)rd_be64(&r) : 0;
    if (r.bad || rd_left(&r))
        return err_set(e, ERR_PROTOCOL, "malformed request for changed partitions");
    *ret = q;
    return 0;
}

void change_page_encode(const change_page *p, buf *out)
{
    buf_nullable(out, p->next);
    for (uint32_t i = 0; i < p->n; i++) {
        buf_vbytes(out, p->p[i].prefix);
        buf_be64(out, p->p[i].digest);
    }
}

/* Whether the key lies in the query's range, after the partitions of the page. */
static bool follows(const change_page *p, const change_query *q, bytes key)
{
    return (p->n ? bytes_cmp(key, p->p[p->n - 1].prefix) > 0 : bytes_cmp(key, q->from) >= 0) &&
           (!q->to.p || bytes_cmp(key, q->to) < 0);
}

int change_page_decode(bytes in, const change_query *q, arena *a, change_page *ret, err_info *e)
{
    reader r = reader_of(in);
    change_page p = {.next = rd_nullable(&r)};
    while (!r.bad && rd_left(&r)) {
        changed_partition x = {rd_vbytes(&r)};
        x.digest = rd_be64(&r);
        r.bad |= !follows(&p, q, x.prefix);
        p.p = arena_grow(a, p.p, p.n, sizeof x);
        p.p[p.n++] = x;
    }
    if (r.bad || (p.next.p && (!p.n || !follows(&p, q, p.next))))
        return err_set(e, ERR_PROTOCOL, "malformed list of changed partitions");
    *ret = p;
    return 0;
}
