/* describe_splits and describe_splits_ex: a range of the ring in pieces of about so many keys, for
 * jobs that read a table in parallel. Keys are spread evenly over Murmur3 tokens, so pieces of
 * equal length do; ranges of other partitioners stay whole. */
#include <errno.h>
#include <inttypes.h>

#include "server/thrift/calls/calls.h"

enum { SPLITS_MAX = 10000 };

typedef struct token_span {
    uint64_t start, length; /* of Murmur3 tokens; length 0: the whole ring */
    double share;           /* of the ring */
} token_span;

static bool read_token(thrift_context *x, bytes text, uint64_t *ret)
{
    char *end, *copy = arena_str(x->rq.arena, text);
    errno = 0;
    *ret = (uint64_t)strtoll(copy, &end, 10);
    return text.n && !*end && !errno;
}

static int read_span(thrift_context *x, bytes start, bytes end, token_span *ret)
{
    uint64_t to;
    if (!read_token(x, start, &ret->start) || !read_token(x, end, &to))
        return err_set(x->rq.err, ERR_INVALID, "Malformed token range (%.*s, %.*s]", (int)start.n,
                       start.p, (int)end.n, end.p);
    ret->length = to - ret->start;
    ret->share = ret->length ? (double)ret->length / 18446744073709551616.0 : 1;
    return 0;
}

static bytes token_at(thrift_context *x, const token_span *s, unsigned i, unsigned n)
{
    uint64_t step = s->length ? s->length / n : UINT64_MAX / n;
    return bytes_str(arena_printf(x->rq.arena, "%" PRId64, (int64_t)(s->start + step * i)));
}

static int make_splits(thrift_context *x, const table *t,
                       const thrift_describe_splits_ex_args *args, thrift_list_cf_split *ret)
{
    bool even = x->node->info.partitioner == PARTITIONER_MURMUR3;
    token_span span = {.share = 1};
    storage_table_stats stats = {0};
    int r = even ? read_span(x, args->start_token, args->end_token, &span) : 0;
    if (r == 0 && args->keys_per_split <= 0)
        r = err_set(x->rq.err, ERR_INVALID, "keys_per_split must be positive");
    if (r < 0)
        return r;
    storage_stats(x->node->storage, &t->id, &stats);
    double keys = (double)stats.partitions_estimate * span.share;
    double wanted = even ? keys / args->keys_per_split + 1 : 1;
    unsigned n = wanted < SPLITS_MAX ? (unsigned)wanted : SPLITS_MAX;
    ret->n = n;
    ret->v = arena_alloc(x->rq.arena, n * sizeof *ret->v);
    for (unsigned i = 0; i < n; i++)
        ret->v[i] = (thrift_cf_split){
            .start_token = i ? ret->v[i - 1].end_token : args->start_token,
            .end_token = i + 1 < n ? token_at(x, &span, i + 1, n) : args->end_token,
            .row_count = (int64_t)(keys / n)};
    return 0;
}

static int splits_of(thrift_context *x, const thrift_describe_splits_ex_args *args,
                     thrift_list_cf_split *ret)
{
    const keyspace *ks;
    const char *name = arena_str(x->rq.arena, args->cf_name);
    const schema *s = thrift_schema(x);
    int r = thrift_keyspace(x, s, &ks);
    const table *t = r == 0 ? schema_table(s, ks->name, name) : NULL;
    if (r == 0)
        r = t ? make_splits(x, t, args, ret)
              : err_set(x->rq.err, ERR_INVALID, "unconfigured columnfamily %s", name);
    return r;
}

int thrift_call_describe_splits_ex(thrift_context *x)
{
    thrift_describe_splits_ex_reply reply = {.has_success = true};
    int r = splits_of(x, x->call->args, &reply.success);
    if (r == 0)
        thrift_answer(x, &reply);
    return r;
}

/* The same as the tokens where pieces begin and end. */
int thrift_call_describe_splits(thrift_context *x)
{
    const thrift_describe_splits_args *args = x->call->args;
    const thrift_describe_splits_ex_args same = {args->cf_name, args->start_token, args->end_token,
                                                 args->keys_per_split};
    thrift_list_cf_split splits;
    int r = splits_of(x, &same, &splits);
    if (r < 0)
        return r;
    thrift_describe_splits_reply reply = {.has_success = true};
    reply.success.n = splits.n + 1;
    reply.success.v = arena_array(x->rq.arena, bytes, splits.n + 1);
    reply.success.v[0] = splits.v[0].start_token;
    for (size_t i = 0; i < splits.n; i++)
        reply.success.v[i + 1] = splits.v[i].end_token;
    thrift_answer(x, &reply);
    return 0;
}
