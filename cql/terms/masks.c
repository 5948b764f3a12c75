/* The mask_* functions. Each gets null arguments too, and uses nothing of x but the request. */
#include <nettle/nettle-meta.h>

#include "cql/terms/functions.h"
#include "cql/terms/numbers.h"

int run_mask_null(const function *f, exec *x, const bytes *args, bytes *ret)
{
    (void)f, (void)x, (void)args;
    *ret = BYTES_NULL;
    return 0;
}

int run_mask_replace(const function *f, exec *x, const bytes *args, bytes *ret)
{
    (void)f, (void)x;
    *ret = args[1];
    return 0;
}

/* ---- mask_default ---- */

static bytes simple_default(type_kind kind)
{
    static const uint8_t zeros[16];
    static const uint8_t sizes[TYPE_KIND_COUNT] = {
        [TYPE_BIGINT] = 8,   [TYPE_BOOLEAN] = 1, [TYPE_COUNTER] = 8,  [TYPE_DECIMAL] = 5,
        [TYPE_DOUBLE] = 8,   [TYPE_FLOAT] = 4,   [TYPE_INT] = 4,      [TYPE_TIMESTAMP] = 8,
        [TYPE_UUID] = 16,    [TYPE_VARINT] = 1,  [TYPE_INET] = 4,     [TYPE_TIME] = 8,
        [TYPE_SMALLINT] = 2, [TYPE_TINYINT] = 1, [TYPE_DURATION] = 3, [TYPE_LIST] = 4,
        [TYPE_MAP] = 4,      [TYPE_SET] = 4};
    switch (kind) {
    case TYPE_ASCII:
    case TYPE_TEXT:
        return BYTES_LIT("****");
    case TYPE_DATE: /* 1970-01-01 */
        return BYTES_LIT("\x80\0\0\0");
    case TYPE_TIMEUUID: /* min_timeuuid(0) */
        return BYTES_LIT("\x13\x81\x40\x00\x1d\xd2\x11\xb2\x80\x80\x80\x80\x80\x80\x80\x80");
    default:
        return bytes_of(zeros, sizes[kind]);
    }
}

static int co_fn default_of(exec *x, const type *t, bytes *ret)
{
    if (!type_has_elements(t) || type_is_collection(t)) {
        *ret = simple_default(t->kind);
        return 0;
    }
    size_t n = t->kind == TYPE_VECTOR ? t->dimension : t->n_args, size = 0;
    int r = request_reserve(&x->rq, n * sizeof(bytes));
    bytes *items = r < 0 ? NULL : arena_alloc(x->rq.arena, n * sizeof *items);
    for (size_t i = 0; i < n && r == 0; i++) {
        if (i < t->n_args)
            r = default_of(x, t->args[i], &items[i]);
        else
            items[i] = items[0];
        size += r == 0 ? items[i].n : 0;
        pace_yield(&x->pace, 0);
    }
    if (r == 0 && (r = request_reserve(&x->rq, size)) == 0)
        *ret = elements_build(x->rq.arena, t, items, n);
    return r;
}

int co_fn run_mask_default(const function *f, exec *x, const bytes *args, bytes *ret)
{
    (void)args;
    return default_of(x, f->returns, ret);
}

/* ---- mask_inner and mask_outer ---- */

static bool starts_character(uint8_t byte)
{
    return (byte & 0xc0) != 0x80;
}

static size_t count_characters(bytes text)
{
    size_t n = 0;
    for (size_t i = 0; i < text.n; i++)
        n += starts_character(text.p[i]);
    return n;
}

/* Null and negative counts are 0. */
static size_t count_of(bytes v)
{
    return get_signed(v) < 0 ? 0 : (size_t)get_signed(v);
}

static int padding_of(const function *f, exec *x, const bytes *args, bytes *ret)
{
    bytes given = f->n_args == 4 && args[3].p ? args[3] : BYTES_LIT("*");
    *ret = f->returns->kind == TYPE_ASCII && given.n > 1 ? BYTES_LIT("?") : given;
    if (count_characters(given) == 1)
        return 0;
    return err_set(x->rq.err, ERR_INVALID,
                   "The padding argument for function system.%s should be single-character, but "
                   "'%.*s' has %zu characters.",
                   f->name, (int)given.n, given.p, count_characters(given));
}

static int co_fn mask_part(const function *f, exec *x, const bytes *args, bool inner, bytes *ret)
{
    bytes text = args[0], padding;
    int r = padding_of(f, x, args, &padding);
    *ret = text;
    if (r < 0 || !text.n || (r = request_reserve(&x->rq, text.n * padding.n)) < 0)
        return r;
    size_t n = count_characters(text), first = count_of(args[1]), last = count_of(args[2]);
    size_t seen = 0, size = 0;
    uint8_t *out = arena_alloc(x->rq.arena, text.n * padding.n);
    for (size_t i = 0; i < text.n; i++) {
        seen += starts_character(text.p[i]);
        if (inner != (seen > first && seen + last <= n)) {
            out[size++] = text.p[i];
        } else if (starts_character(text.p[i])) {
            memcpy(out + size, padding.p, padding.n);
            size += padding.n;
        }
        if (i % PACE_INTERVAL_BYTES == PACE_INTERVAL_BYTES - 1)
            pace_yield(&x->pace, PACE_INTERVAL_BYTES);
    }
    *ret = bytes_of(out, size);
    return 0;
}

int co_fn run_mask_inner(const function *f, exec *x, const bytes *args, bytes *ret)
{
    return mask_part(f, x, args, true, ret);
}

int co_fn run_mask_outer(const function *f, exec *x, const bytes *args, bytes *ret)
{
    return mask_part(f, x, args, false, ret);
}

/* ---- mask_hash ---- */

/* By Java's names. */
static const struct nettle_hash *find_hash(bytes name)
{
    static const struct {
        const char *name;
        const struct nettle_hash *hash;
    } all[] = {
        {"SHA-256", &nettle_sha256},
        {"SHA256", &nettle_sha256},
        {"MD2", &nettle_md2},
        {"MD5", &nettle_md5},
        {"SHA", &nettle_sha1},
        {"SHA-1", &nettle_sha1},
        {"SHA1", &nettle_sha1},
        {"SHA-224", &nettle_sha224},
        {"SHA224", &nettle_sha224},
        {"SHA-384", &nettle_sha384},
        {"SHA384", &nettle_sha384},
        {"SHA-512", &nettle_sha512},
        {"SHA512", &nettle_sha512},
        {"SHA-512/224", &nettle_sha512_224},
        {"SHA512/224", &nettle_sha512_224},
        {"SHA-512/256", &nettle_sha512_256},
        {"SHA512/256", &nettle_sha512_256},
        {"SHA3-224", &nettle_sha3_224},
        {"SHA3-256", &nettle_sha3_256},
        {"SHA3-384", &nettle_sha3_384},
        {"SHA3-512", &nettle_sha3_512},
    };
    for (size_t i = 0; i < ARRAY_LEN(all); i++)
        if (bytes_eq_str_nocase(name, all[i].name))
            return all[i].hash;
    return NULL;
}

int co_fn run_mask_hash(const function *f, exec *x, const bytes *args, bytes *ret)
{
    bytes value = args[0], name = f->n_args == 2 && args[1].p ? args[1] : BYTES_LIT("SHA-256");
    const struct nettle_hash *hash = find_hash(name);
    *ret = BYTES_NULL;
    if (!hash)
        return err_set(x->rq.err, ERR_INVALID, "Hash algorithm not found: %.*s", (int)name.n,
                       name.p);
    if (!value.p)
        return 0;
    void *state = arena_alloc(x->rq.arena, hash->context_size);
    uint8_t *digest = arena_alloc(x->rq.arena, hash->digest_size);
    hash->init(state);
    for (size_t at = 0; at < value.n; at += PACE_INTERVAL_BYTES) {
        size_t n = value.n - at < PACE_INTERVAL_BYTES ? value.n - at : PACE_INTERVAL_BYTES;
        hash->update(state, n, value.p + at);
        pace_yield(&x->pace, n);
    }
    hash->digest(state, hash->digest_size, digest);
    *ret = bytes_of(digest, hash->digest_size);
    return 0;
}
