#include "tests/sim/checker.h"

#include <stdlib.h>

#include "base/must.h"

void history_done(history *h)
{
    vec_done(&h->ops);
    vec_done(&h->losses);
}

static void forget(operation *o, const loss *l)
{
    bool concerned = o->key >= l->from && o->key < l->to && o->begin_us <= l->now_us &&
                     (o->kind == OP_READ_VALUE || !l->only_reads);
    if (concerned && o->end_us > l->since_us && o->forgotten_us > l->now_us)
        o->forgotten_us = l->now_us;
}

size_t history_record(history *h, const operation *o)
{
    must(o->end_us >= o->begin_us && o->copies > 0 && o->copies <= h->copies);
    vec_push(&h->ops, *o);
    operation *added = &h->ops.p[h->ops.n - 1];
    added->forgotten_us = NOT_FORGOTTEN;
    for (size_t i = 0; i < h->losses.n; i++)
        forget(added, &h->losses.p[i]);
    return h->ops.n - 1;
}

void history_end(history *h, size_t op, int64_t now_us)
{
    operation *o = &h->ops.p[op];
    must(o->end_us == UNANSWERED && now_us >= o->begin_us);
    o->end_us = now_us;
}

void history_forget(history *h, const loss *l)
{
    vec_push(&h->losses, *l);
    for (size_t i = 0; i < h->ops.n; i++)
        forget(&h->ops.p[i], l);
}

/* ---- checking ---- */

static int by_key_and_begin(const void *a, const void *b)
{
    const operation *x = *(operation *const *)a, *y = *(operation *const *)b;
    if (x->key != y->key)
        return x->key < y->key ? -1 : 1;
    return x->begin_us != y->begin_us ? (x->begin_us < y->begin_us ? -1 : 1) : 0;
}

/* All operations on one key. */
typedef struct key_ops {
    operation *const *ops;
    size_t n;
    unsigned copies;
    bool monotonic;
} key_ops;

static bool binds(const key_ops *k, const operation *o, const operation *read)
{
    return (o->kind != OP_READ_VALUE || k->monotonic) && o->copies + read->copies > k->copies &&
           o->end_us < read->begin_us && o->forgotten_us > read->begin_us;
}

/* The operation with the highest version that the read must not fall behind. */
static const operation *find_bound(const key_ops *k, const operation *read)
{
    const operation *bound = NULL;
    for (size_t i = 0; i < k->n; i++) {
        const operation *o = k->ops[i];
        if (!binds(k, o, read))
            continue;
        if (!bound || o->version > bound->version)
            bound = o;
    }
    return bound;
}

/* Somebody had begun to write that version before the read ended. */
static bool was_written(const key_ops *k, const operation *read)
{
    for (size_t i = 0; i < k->n; i++)
        if (k->ops[i]->kind == OP_WRITE_VALUE && k->ops[i]->version == read->version &&
            k->ops[i]->begin_us <= read->end_us)
            return true;
    return false;
}

/* A delete of at least that version may be what the read saw. */
static bool was_deleted(const key_ops *k, const operation *read, int64_t version)
{
    for (size_t i = 0; i < k->n; i++)
        if (k->ops[i]->kind == OP_DELETE_VALUE && k->ops[i]->version >= version &&
            k->ops[i]->begin_us <= read->end_us)
            return true;
    return false;
}

static verdict check_read(const key_ops *k, const operation *read, finding *ret)
{
    const operation *bound = find_bound(k, read);
    verdict v = HISTORY_HOLDS;
    if (read->version && !was_written(k, read))
        v = HISTORY_INVENTED;
    else if (bound && read->version < bound->version &&
             (read->version || !was_deleted(k, read, bound->version)))
        v = bound->kind == OP_READ_VALUE ? HISTORY_STALE : HISTORY_LOST;
    if (v != HISTORY_HOLDS)
        *ret = (finding){v, *read, bound ? *bound : (operation){0}};
    return v;
}

static void check_key(const key_ops *k, finding *ret)
{
    for (size_t i = 0; i < k->n; i++) {
        finding f;
        if (k->ops[i]->kind != OP_READ_VALUE || check_read(k, k->ops[i], &f) == HISTORY_HOLDS)
            continue;
        if (ret->verdict == HISTORY_HOLDS || f.read.begin_us < ret->read.begin_us)
            *ret = f;
    }
}

verdict history_check(const history *h, bool monotonic_reads, finding *ret)
{
    operation **sorted = xmalloc((h->ops.n + 1) * sizeof *sorted);
    *ret = (finding){0};
    for (size_t i = 0; i < h->ops.n; i++)
        sorted[i] = &h->ops.p[i];
    qsort(sorted, h->ops.n, sizeof *sorted, by_key_and_begin);
    for (size_t i = 0, end; i < h->ops.n; i = end) {
        for (end = i; end < h->ops.n && sorted[end]->key == sorted[i]->key;)
            end++;
        check_key(&(key_ops){sorted + i, end - i, h->copies, monotonic_reads}, ret);
    }
    free(sorted);
    return ret->verdict;
}

const char *verdict_name(verdict v)
{
    static const char *const names[] = {"holds", "a value that nobody wrote",
                                        "an acknowledged write is lost",
                                        "a read is older than an earlier one"};
    return names[v];
}
