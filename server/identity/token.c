#include "server/identity/token.h"

#include "server/identity/jose.h"

/* The issuer's clock may be ahead, and a new token must work at once. */
enum { CLOCK_SKEW_S = 60 };

static int refuse(err_info *err, const char *why)
{
    return err_set(err, ERR_BAD_CREDENTIALS, "The token %s", why);
}

static bool is_text(const json_t *value, const char *text)
{
    return json_is_string(value) && strcmp(json_string_value(value), text) == 0;
}

/* Reads the algorithm and the key id of a token's header. Keys or addresses of keys in the header
 * (jwk, jku, x5c, x5u) are never used. */
static int read_header(const json_t *header, arena *a, token *t, err_info *err)
{
    const json_t *algorithm = json_object_get(header, "alg");
    const char *key_id = jose_text(header, "kid");
    if (!is_text(algorithm, "RS256") && !is_text(algorithm, "ES256"))
        return refuse(err, "is not signed with RS256 or ES256");
    if (json_object_get(header, "crit"))
        return refuse(err, "requires an extension (crit)");
    if (!key_id && json_object_get(header, "kid"))
        return refuse(err, "has a kid that is not a string");
    t->algorithm = is_text(algorithm, "RS256") ? SIGNATURE_RS256 : SIGNATURE_ES256;
    t->key_id = key_id ? arena_strdup(a, key_id) : NULL;
    return 0;
}

static bool has_audience(const json_t *claim, const char *audience)
{
    for (size_t i = 0; i < json_array_size(claim); i++)
        if (is_text(json_array_get(claim, i), audience))
            return true;
    return is_text(claim, audience);
}

static int check_times(const json_t *claims, int64_t now_s, err_info *err)
{
    const json_t *end = json_object_get(claims, "exp"), *start = json_object_get(claims, "nbf");
    if (!json_is_number(end))
        return refuse(err, "has no expiry time (exp)");
    if (json_number_value(end) <= (double)now_s)
        return refuse(err, "has expired");
    if (start &&
        (!json_is_number(start) || json_number_value(start) > (double)now_s + CLOCK_SKEW_S))
        return refuse(err, "is not valid yet (nbf)");
    return 0;
}

static int read_claims(const json_t *claims, const token_rules *rules, arena *a, token *t,
                       err_info *err)
{
    const char *subject = jose_text(claims, "sub");
    if (!is_text(json_object_get(claims, "iss"), rules->issuer))
        return refuse(err, "is not from jwt_options.issuer (iss)");
    if (!has_audience(json_object_get(claims, "aud"), rules->audience))
        return refuse(err, "is not for jwt_options.audience (aud)");
    if (!subject || !*subject)
        return refuse(err, "has no subject (sub)");
    t->subject = arena_strdup(a, subject);
    return check_times(claims, rules->now_s, err);
}

/* Splits the text into the header, the claims and the signature, and decodes them. */
static bool decode_parts(bytes text, arena *a, bytes parts[3], bytes *ret_signed)
{
    const uint8_t *first = text.n ? memchr(text.p, '.', text.n) : NULL;
    const uint8_t *last = first ? memrchr(text.p, '.', text.n) : NULL;
    if (first == last)
        return false;
    *ret_signed = bytes_of(text.p, (size_t)(last - text.p));
    parts[0] = jose_decode(bytes_of(text.p, (size_t)(first - text.p)), a);
    parts[1] = jose_decode(bytes_of(first + 1, (size_t)(last - first) - 1), a);
    parts[2] = jose_decode(bytes_from(text, ret_signed->n + 1), a);
    return parts[0].p && parts[1].p && parts[2].p;
}

int token_read(bytes text, const token_rules *rules, arena *a, token *ret, err_info *err)
{
    token t = {0};
    bytes parts[3] = {0};
    const bool has_parts = decode_parts(text, a, parts, &t.signed_part);
    json_t *header = has_parts ? jose_parse_object(parts[0], NULL) : NULL;
    json_t *claims = header ? jose_parse_object(parts[1], NULL) : NULL;
    int r = claims ? read_header(header, a, &t, err)
                   : err_set(err, ERR_BAD_CREDENTIALS,
                             "The name has no stored password, and the given one is not a "
                             "well-formed token");
    if (r == 0)
        r = read_claims(claims, rules, a, &t, err);
    json_decref(claims);
    json_decref(header);
    t.signature = parts[2];
    if (r == 0)
        *ret = t;
    return r;
}
