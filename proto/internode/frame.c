/* Frames. */
#include "base/hash.h"
#include "base/memory_budget.h"
#include "base/must.h"
#include "proto/internode/internode.h"

enum {
    AT_LENGTH = 0,
    AT_VERB = 4,
    AT_FLAGS = 6,
    AT_CONTEXT = 7,
    AT_ID = 8,
    AT_TIMEOUT = 16,
    AT_BODY_CRC = 20,
    AT_CRC = 24
};

const verb_info *verb_describe(unsigned v)
{
    static const verb_info unknown = {NULL, WORK_CONTROL, FROM_CURRENT_RING};
    static const verb_info known[VERBS] = {
#define X(name, number, text, work, sender) [name] = {text, work, sender},
        INTERNODE_VERBS(X)
#undef X
    };
    return v < VERBS && known[v].name ? &known[v] : &unknown;
}

/* ---- the context ---- items: kind, length, bytes. Those of an unknown kind are passed over. */

enum {
    CONTEXT_CLIENT = 1,
    CONTEXT_TRACE = 2,
    CONTEXT_SINCE = 3,
    CONTEXT_LEVEL = 4,
    CONTEXT_RESERVE = 5,
    CONTEXT_CAPPED = 6,
    CONTEXT_SHARE = 7,
    TRACE_BYTES = 16,
    SINCE_BYTES = 8,
    LEVEL_BYTES = 1,
    FLAG_BYTES = 1,
    SHARE_BYTES = 8,
    CLIENT_MAX = INTERNODE_CONTEXT_MAX - 2 - (2 + TRACE_BYTES) - (2 + SINCE_BYTES) -
                 (2 + LEVEL_BYTES) - 2 * (2 + FLAG_BYTES) - (2 + SHARE_BYTES),
};

static void put_item(buf *out, uint8_t kind, bytes value)
{
    if (!value.n || value.n > CLIENT_MAX)
        return;
    buf_u8(out, kind);
    buf_u8(out, (uint8_t)value.n);
    buf_bytes(out, value);
}

static void put_share(buf *out, const internode_share *s)
{
    uint8_t value[SHARE_BYTES];
    put_be32(value, s->level);
    put_be16(value + 4, s->shares);
    put_be16(value + 6, s->slowed_ms);
    put_item(out, CONTEXT_SHARE, bytes_of(value, sizeof value));
}

/* Decodes a request's service level from its frame. Returns zeros, meaning no service level, if the
 * shares are out of range. */
static internode_share read_share(const uint8_t *p)
{
    const internode_share s = {get_be32(p), get_be16(p + 4), get_be16(p + 6)};
    return s.shares >= 1 && s.shares <= SHARES_MAX ? s : (internode_share){0};
}

static void put_context(buf *out, const internode_frame *f)
{
    put_item(out, CONTEXT_CLIENT, f->client);
    put_item(out, CONTEXT_TRACE, f->trace);
    uint8_t since[SINCE_BYTES];
    put_be64(since, (uint64_t)f->since_us);
    put_item(out, CONTEXT_SINCE, bytes_of(since, f->since_us ? SINCE_BYTES : 0));
    uint8_t level = (uint8_t)f->cl;
    put_item(out, CONTEXT_LEVEL, bytes_of(&level, f->cl != CL_ANY ? LEVEL_BYTES : 0));
    put_item(out, CONTEXT_RESERVE, bytes_of("\1", f->may_use_reserve ? FLAG_BYTES : 0));
    put_item(out, CONTEXT_CAPPED, bytes_of("\1", f->is_capped ? FLAG_BYTES : 0));
    if (f->share.level)
        put_share(out, &f->share);
}

static int read_context(bytes in, internode_frame *ret, err_info *e)
{
    while (in.n >= 2 && in.n - 2 >= in.p[1]) {
        bytes value = bytes_of(in.p + 2, in.p[1]);
        if (in.p[0] == CONTEXT_CLIENT)
            ret->client = value;
        if (in.p[0] == CONTEXT_TRACE && value.n == TRACE_BYTES)
            ret->trace = value;
        if (in.p[0] == CONTEXT_SINCE && value.n == SINCE_BYTES)
            ret->since_us = (int64_t)get_be64(value.p);
        if (in.p[0] == CONTEXT_LEVEL && value.n == LEVEL_BYTES)
            consistency_from_native(value.p[0], &ret->cl);
        if (in.p[0] == CONTEXT_SHARE && value.n == SHARE_BYTES)
            ret->share = read_share(value.p);
        ret->may_use_reserve |= in.p[0] == CONTEXT_RESERVE;
        ret->is_capped |= in.p[0] == CONTEXT_CAPPED;
        in = bytes_of(value.p + value.n, in.n - 2 - value.n);
    }
    return in.n ? err_set(e, ERR_CORRUPT, "a frame with a malformed context") : 0;
}

/* ---- the whole ---- */

void internode_put_frame(buf *out, const internode_frame *f)
{
    size_t at = out->n;
    buf_reserve(out, INTERNODE_HEADER);
    out->n += INTERNODE_HEADER;
    put_context(out, f);
    size_t context = out->n - at - INTERNODE_HEADER;
    buf_bytes(out, f->body);
    bytes rest = bytes_of(out->p + at + INTERNODE_HEADER, out->n - at - INTERNODE_HEADER);
    must(rest.n <= INTERNODE_BODY_MAX);
    uint8_t *p = out->p + at;
    put_be32(p + AT_LENGTH, (uint32_t)rest.n);
    put_be16(p + AT_VERB, f->verb);
    p[AT_FLAGS] = f->flags;
    p[AT_CONTEXT] = (uint8_t)context;
    put_be64(p + AT_ID, f->id);
    put_be32(p + AT_TIMEOUT, f->timeout_ms);
    put_be32(p + AT_BODY_CRC, hash_crc32(0, rest));
    put_be32(p + AT_CRC, hash_crc32(0, bytes_of(p, AT_CRC)));
}

/* The header is checked as soon as it is there: a wrong length must not be waited for. */
int internode_read_frame(bytes in, internode_frame *ret, size_t *ret_size, err_info *e)
{
    *ret_size = INTERNODE_HEADER;
    if (in.n < INTERNODE_HEADER)
        return ERR_EOF;
    if (hash_crc32(0, bytes_of(in.p, AT_CRC)) != get_be32(in.p + AT_CRC))
        return err_set(e, ERR_CORRUPT, "a frame header with a wrong checksum");
    uint32_t n = get_be32(in.p + AT_LENGTH);
    if (n > INTERNODE_BODY_MAX)
        return err_set(e, ERR_TOO_LARGE, "a frame of %u bytes", n);
    *ret_size += n;
    if (in.n < *ret_size)
        return ERR_EOF;
    bytes rest = bytes_of(in.p + INTERNODE_HEADER, n);
    uint8_t context = in.p[AT_CONTEXT];
    if (hash_crc32(0, rest) != get_be32(in.p + AT_BODY_CRC) || context > n)
        return err_set(e, ERR_CORRUPT, "a frame with a wrong checksum");
    *ret = (internode_frame){
        .verb = get_be16(in.p + AT_VERB),
        .flags = in.p[AT_FLAGS],
        .id = get_be64(in.p + AT_ID),
        .timeout_ms = get_be32(in.p + AT_TIMEOUT),
        .body = bytes_of(rest.p + context, n - context),
    };
    return read_context(bytes_of(rest.p, context), ret, e);
}
