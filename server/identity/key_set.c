#include "server/identity/key_set.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/unicode.h"
#include "server/identity/jose.h"

/* The limits bound the work for one token. */
enum { KEYS_MAX = 100, MODULUS_BITS_MIN = 2048, MODULUS_BITS_MAX = 8192, EXPONENT_BYTES_MAX = 8 };

/* ---- one key; the readers return why it is unusable, or NULL ---- */

static bool is_missing_or(const json_t *object, const char *name, const char *text)
{
    const char *given = jose_text(object, name);
    return given ? strcmp(given, text) == 0 : !jose_has(object, name);
}

/* Decodes a base64url member as a number without leading zeros. Padding is allowed, because some
 * issuers add it. Returns an empty result if the member is not valid. */
static bytes number_of(const json_t *object, const char *name, arena *a)
{
    const char *text = jose_text(object, name);
    bytes number = text ? jose_decode(bytes_of(text, strcspn(text, "=")), a) : BYTES_EMPTY;
    while (number.n && !number.p[0])
        number = bytes_from(number, 1);
    return number;
}

static const char *read_rsa(const json_t *object, arena *a, public_key *ret)
{
    const bytes n = number_of(object, "n", a), e = number_of(object, "e", a);
    if (!is_missing_or(object, "alg", "RS256"))
        return "its alg is not RS256";
    if (!n.n || !e.n)
        return "its n or e is not a number in base64url";
    const size_t bits = 8 * (n.n - 1) + (size_t)(32 - __builtin_clz(n.p[0]));
    if (bits < MODULUS_BITS_MIN || bits > MODULUS_BITS_MAX)
        return "it does not have 2048 to 8192 bits";
    if (e.n > EXPONENT_BYTES_MAX || (e.n == 1 && e.p[0] < 3)) /* with 1, anybody could sign */
        return "its exponent is out of range";
    *ret = (public_key){.algorithm = SIGNATURE_RS256, .modulus = n, .exponent = e};
    return NULL;
}

static const char *read_p256(const json_t *object, arena *a, public_key *ret)
{
    enum { POINT_BYTES = 1 + 2 * P256_BYTES, UNCOMPRESSED = 4 };
    const bytes x = number_of(object, "x", a), y = number_of(object, "y", a);
    const char *curve = jose_text(object, "crv");
    if (!curve || strcmp(curve, "P-256") != 0 || !is_missing_or(object, "alg", "ES256"))
        return "it is not for ES256 on the curve P-256";
    if (!x.n || !y.n || x.n > P256_BYTES || y.n > P256_BYTES)
        return "its x or y is not a coordinate in base64url";
    uint8_t *point = arena_zalloc(a, POINT_BYTES);
    point[0] = UNCOMPRESSED;
    memcpy(point + 1 + P256_BYTES - x.n, x.p, x.n);
    memcpy(point + POINT_BYTES - y.n, y.p, y.n);
    *ret = (public_key){.algorithm = SIGNATURE_ES256, .point = bytes_of(point, POINT_BYTES)};
    return NULL;
}

static const char *read_key(const json_t *object, arena *a, issuer_key *ret)
{
    const char *type = jose_text(object, "kty"), *id = jose_text(object, "kid");
    if (!id && jose_has(object, "kid"))
        return "its kid is not a string";
    if (!is_missing_or(object, "use", "sig") && !is_missing_or(object, "use", "jwt-svid"))
        return "its use is not sig or jwt-svid";
    if (jose_has(object, "key_ops") && !jose_lists(object, "key_ops", "verify"))
        return "its key_ops lack verify";
    ret->id = id ? arena_strdup(a, id) : NULL;
    if (type && strcmp(type, "RSA") == 0)
        return read_rsa(object, a, &ret->key);
    if (type && strcmp(type, "EC") == 0)
        return read_p256(object, a, &ret->key);
    return "its kty is not RSA or EC";
}

/* ---- sets ---- */

static int read_keys(key_set *s, const json_t *keys, err_info *err)
{
    if (!json_is_array(keys))
        return err_set(err, ERR_INVALID, "it has no list \"keys\"");
    if (json_array_size(keys) > KEYS_MAX)
        return err_set(err, ERR_INVALID, "it has more than %d keys", KEYS_MAX);
    s->at = arena_array(&s->mem, issuer_key, KEYS_MAX);
    for (size_t i = 0; i < json_array_size(keys); i++) {
        const char *unusable = read_key(json_array_get(keys, i), &s->mem, &s->at[s->n]);
        if (!unusable)
            s->n++;
        else if (!s->n_skipped++)
            s->first_skipped = arena_printf(&s->mem, "key %zu, because %s", i + 1, unusable);
    }
    return 0;
}

int key_set_read(bytes text, key_set **ret, err_info *err)
{
    if (unicode_of_file(text, NULL, &text, err) < 0)
        return ERR_INVALID;
    key_set *s = xzalloc(sizeof *s);
    s->refs = 1;
    arena_init_shared(&s->mem, 4096);
    json_t *all = jose_parse_object(text, err);
    const int r = all ? read_keys(s, json_object_get(all, "keys"), err) : ERR_INVALID;
    json_decref(all);
    if (r < 0)
        key_set_unref(s);
    else
        *ret = s;
    return r;
}

key_set *key_set_ref(key_set *s)
{
    if (s)
        s->refs++;
    return s;
}

key_set *key_set_unref(key_set *s)
{
    if (s && --s->refs == 0) {
        arena_done(&s->mem);
        free(s);
    }
    return NULL;
}

int key_set_verify(const key_set *s, const signature_engine *engine, const token *t, err_info *err)
{
    bool is_known = false;
    for (const issuer_key *k = s->at; k < s->at + s->n; k++) {
        if (t->key_id && k->id && strcmp(t->key_id, k->id) != 0)
            continue;
        if (k->key.algorithm == t->algorithm &&
            engine->verify(&k->key, t->signed_part, t->signature))
            return 0;
        is_known |= k->id || !t->key_id;
    }
    return err_set(err, ERR_BAD_CREDENTIALS, "The token %s",
                   is_known ? "has a wrong signature" : "is signed with an unknown key (kid)");
}
