/* Hello, answer and proofs. */
#include "base/hash.h"
#include "proto/internode/internode.h"

enum { KIND_HELLO = 1, KIND_ANSWER = 2, KIND_PROOFS = 3, CODEC_LZ4 = 1 };

static const uint8_t magic[4] = {'I', 'L', 'I', 'N'};

typedef struct greeting {
    uint8_t kind, a, b, code; /* of a hello: lowest and highest version, purpose */
    bytes body;
} greeting;

static uint32_t greeting_crc(const uint8_t *head, bytes body)
{
    return hash_crc32(hash_crc32(0, bytes_of(head, 12)), body);
}

static size_t greeting_begin(buf *out, uint8_t kind, uint8_t a, uint8_t b, uint8_t code)
{
    size_t at = out->n;
    buf_put(out, magic, sizeof magic);
    buf_u8(out, kind);
    buf_u8(out, a);
    buf_u8(out, b);
    buf_u8(out, code);
    buf_be64(out, 0); /* length, CRC */
    return at;
}

static void greeting_end(buf *out, size_t at)
{
    bytes body = bytes_of(out->p + at + INTERNODE_GREETING, out->n - at - INTERNODE_GREETING);
    put_be32(out->p + at + 8, (uint32_t)body.n);
    put_be32(out->p + at + 12, greeting_crc(out->p + at, body));
}

static int read_greeting(bytes in, uint8_t kind, greeting *ret, size_t *ret_size, err_info *e)
{
    size_t known = in.n < sizeof magic ? in.n : sizeof magic;
    if (memcmp(in.p, magic, known) != 0 || (in.n > 4 && in.p[4] != kind))
        return err_set(e, ERR_PROTOCOL, "the data is not the internode protocol");
    *ret_size = INTERNODE_GREETING;
    if (in.n < INTERNODE_GREETING)
        return ERR_EOF;
    uint32_t n = get_be32(in.p + 8);
    if (n > INTERNODE_GREETING_MAX)
        return err_set(e, ERR_PROTOCOL, "an oversized handshake of %u bytes", n);
    *ret_size += n;
    if (in.n < *ret_size)
        return ERR_EOF;
    *ret = (greeting){in.p[4], in.p[5], in.p[6], in.p[7], bytes_of(in.p + INTERNODE_GREETING, n)};
    if (greeting_crc(in.p, ret->body) != get_be32(in.p + 12))
        return err_set(e, ERR_CORRUPT, "a handshake with a wrong checksum");
    return 0;
}

static bool is_address(bytes a)
{
    return a.n > 0 && a.n <= INTERNODE_ADDRESS_MAX && !memchr(a.p, 0, a.n);
}

void internode_put_hello(buf *out, const internode_hello *h)
{
    size_t at =
        greeting_begin(out, KIND_HELLO, h->version_min, h->version_max, (uint8_t)h->purpose);
    buf_vbytes(out, h->cluster_name);
    buf_u8(out, (uint8_t)h->partitioner);
    buf_vbytes(out, h->address);
    buf_be32(out, (uint32_t)h->generation);
    if (h->workers) {
        buf_be32(out, h->worker);
        buf_be32(out, h->workers);
    }
    if (h->workers && (h->compression || h->tag_checksum || h->nonce.n)) {
        buf_u8(out, (uint8_t)h->compression);
        buf_be32(out, h->dc_checksum);
    }
    if (h->workers && (h->tag_checksum || h->nonce.n))
        buf_be32(out, h->tag_checksum);
    if (h->workers)
        buf_bytes(out, h->nonce);
    if (h->workers && h->nonce.n)
        buf_bytes(out, uuid_bytes(&h->expected_host));
    greeting_end(out, at);
}

int internode_read_hello(bytes in, internode_hello *ret, size_t *ret_size, err_info *e)
{
    greeting g = {0};
    int r = read_greeting(in, KIND_HELLO, &g, ret_size, e);
    if (r < 0)
        return r;
    reader rd = reader_of(g.body);
    internode_hello h = {.version_min = g.a,
                         .version_max = g.b,
                         .purpose = (internode_purpose)g.code,
                         .cluster_name = rd_vbytes(&rd)};
    uint8_t partitioner = rd_u8(&rd);
    h.partitioner = (enum partitioner)partitioner;
    h.address = rd_vbytes(&rd);
    h.generation = (int32_t)rd_be32(&rd);
    if (rd_left(&rd) >= sizeof h.worker + sizeof h.workers) {
        h.worker = rd_be32(&rd);
        h.workers = rd_be32(&rd);
    }
    if (h.workers && rd_left(&rd) > sizeof h.dc_checksum) {
        uint8_t wanted = rd_u8(&rd);
        h.compression = wanted <= COMPRESS_ALL_LINKS ? wanted : COMPRESS_NO_LINKS;
        h.dc_checksum = rd_be32(&rd);
        h.tag_checksum = rd_left(&rd) >= sizeof h.tag_checksum ? rd_be32(&rd) : 0;
        h.nonce = rd_left(&rd) >= INTERNODE_NONCE ? rd_take(&rd, INTERNODE_NONCE) : BYTES_EMPTY;
        if (h.nonce.n && rd_left(&rd) >= sizeof h.expected_host)
            h.expected_host = rd_uuid(&rd);
    }
    if (rd.bad || !is_address(h.address))
        return err_set(e, ERR_PROTOCOL, "a malformed hello");
    *ret = h;
    return 0;
}

static void put_proofs(buf *out, const internode_proofs *p)
{
    buf_u8(out, (uint8_t)p->n);
    buf_put(out, p->at, p->n * sizeof *p->at);
}

static internode_proofs read_proofs(reader *rd)
{
    internode_proofs p = {.n = rd_u8(rd)};
    const bytes all = rd_take(rd, p.n * sizeof *p.at);
    rd->bad |= p.n > INTERNODE_PROOFS_MAX;
    if (!rd->bad && p.n)
        memcpy(p.at, all.p, all.n);
    return p;
}

void internode_put_answer(buf *out, const internode_answer *a)
{
    size_t at = greeting_begin(out, KIND_ANSWER, a->version, a->version, (uint8_t)a->verdict);
    buf_vbytes(out, a->address);
    buf_be32(out, (uint32_t)a->generation);
    buf_vbytes(out, a->reason);
    const bool has_trust = a->is_open_for_now || a->nonce.n || a->proofs.n;
    const bool has_host = has_trust || !uuid_eq(a->host, (uuid){0});
    if (a->is_compressed || has_host)
        buf_u8(out, a->is_compressed ? CODEC_LZ4 : 0);
    if (has_host)
        buf_bytes(out, uuid_bytes(&a->host));
    if (has_trust) {
        buf_u8(out, a->is_open_for_now);
        buf_vbytes(out, a->nonce);
        put_proofs(out, &a->proofs);
    }
    greeting_end(out, at);
}

int internode_read_answer(bytes in, internode_answer *ret, size_t *ret_size, err_info *e)
{
    greeting g = {0};
    int r = read_greeting(in, KIND_ANSWER, &g, ret_size, e);
    if (r < 0)
        return r;
    reader rd = reader_of(g.body);
    internode_answer a = {.verdict = (internode_verdict)g.code, .version = g.a};
    a.address = rd_vbytes(&rd);
    a.generation = (int32_t)rd_be32(&rd);
    a.reason = rd_vbytes(&rd);
    a.is_compressed = rd_left(&rd) && rd_u8(&rd) == CODEC_LZ4;
    if (rd_left(&rd) >= sizeof a.host)
        a.host = rd_uuid(&rd);
    if (rd_left(&rd) && a.version >= RELEASE_0_9_PROTOCOL) {
        a.is_open_for_now = rd_u8(&rd);
        a.nonce = rd_vbytes(&rd);
        a.proofs = read_proofs(&rd);
    }
    if (rd.bad || !is_address(a.address) ||
        a.nonce.n != (a.verdict == VERDICT_CHALLENGE ? INTERNODE_NONCE : 0))
        return err_set(e, ERR_PROTOCOL, "a malformed handshake response");
    *ret = a;
    return 0;
}

void internode_put_proofs(buf *out, const internode_proofs *p)
{
    size_t at = greeting_begin(out, KIND_PROOFS, 0, 0, 0);
    put_proofs(out, p);
    greeting_end(out, at);
}

int internode_read_proofs(bytes in, internode_proofs *ret, size_t *ret_size, err_info *e)
{
    greeting g = {0};
    int r = read_greeting(in, KIND_PROOFS, &g, ret_size, e);
    if (r < 0)
        return r;
    reader rd = reader_of(g.body);
    const internode_proofs p = read_proofs(&rd);
    if (rd.bad)
        return err_set(e, ERR_PROTOCOL, "malformed proofs");
    *ret = p;
    return 0;
}

uint8_t internode_agree(uint8_t min, uint8_t max)
{
    uint8_t best = max < INTERNODE_VERSION_MAX ? max : INTERNODE_VERSION_MAX;
    return best >= min && best >= INTERNODE_VERSION_MIN ? best : 0;
}
