/* Whatever the bytes, a token or a key set is read, or refused with a reason.
 *
 * Mutations of base64 rarely reach the JSON, so the input is also read as four lines that this file
 * encodes: a key set, a header, claims and a signature. */
#include "server/identity/token.h"

#include <nettle/base64.h>

#include "base/buf.h"
#include "base/must.h"
#include "server/identity/key_set.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bytes take_line(bytes *rest)
{
    const uint8_t *end = rest->n ? memchr(rest->p, '\n', rest->n) : NULL;
    const bytes line = bytes_of(rest->p, end ? (size_t)(end - rest->p) : rest->n);
    *rest = end ? bytes_from(*rest, line.n + 1) : BYTES_EMPTY;
    return line;
}

static void put_encoded(buf *out, bytes plain)
{
    struct base64_encode_ctx encoder;
    base64url_encode_init(&encoder);
    char *to = (char *)buf_reserve(out, BASE64_ENCODE_LENGTH(plain.n) + BASE64_ENCODE_FINAL_LENGTH);
    size_t n = base64_encode_update(&encoder, to, plain.n, plain.p);
    n += base64_encode_final(&encoder, to + n);
    while (n && to[n - 1] == '=')
        n--;
    out->n += n;
}

static void check_token(bytes text, const key_set *keys, arena *a)
{
    const token_rules rules = {"issuer", "audience", 1000};
    token t;
    err_info err = {0};
    int r = token_read(text, &rules, a, &t, &err);
    must(r == 0 ? *t.subject && t.signed_part.n < text.n
                : (r == ERR_BAD_CREDENTIALS || r == ERR_INVALID) && *err.text);
    if (r == 0 && keys)
        must(key_set_verify(keys, &ilion_signature_engine, &t, &err) == 0 || *err.text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const bytes all = size ? bytes_of(data, size) : BYTES_EMPTY;
    bytes rest = all;
    arena a;
    arena_init(&a, 64);
    key_set *keys = NULL;
    err_info err = {0};
    must(key_set_read(take_line(&rest), &keys, &err) == 0 || *err.text);
    buf text = {0};
    for (int part = 0; part < 3; part++) {
        buf_str(&text, part ? "." : "");
        put_encoded(&text, part < 2 ? take_line(&rest) : rest);
    }
    check_token(buf_view(&text), keys, &a);
    check_token(all, keys, &a);
    buf_done(&text);
    key_set_unref(keys);
    arena_done(&a);
    return 0;
}
