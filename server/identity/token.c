#include "server/identity/token.h"

#include <strings.h>

#include "base/text.h"
#include "server/identity/jose.h"

/* The issuer's clock may be ahead, and a new token must work at once. */
enum { CLOCK_SKEW_S = 60 };
/* As seconds, this is the year 33658. As milliseconds, it is 2001. */
#define EXPIRY_MAX_S 1e12

static int refuse(err_info *err, const char *why)
{
    return err_set(err, ERR_BAD_CREDENTIALS, "The token %s", why);
}

static const char *skip_prefix(const char *text, const char *prefix)
{
    return strncasecmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : text;
}

/* Whether typ declares a purpose other than access, as logout+jwt does (RFC 8725, 3.11). */
static bool has_other_purpose(const char *type)
{
    const char *suffix = type ? strrchr(type, '+') : NULL;
    return suffix && strcasecmp(suffix, "+jwt") == 0 &&
           strcasecmp(skip_prefix(type, "application/"), "at+jwt") != 0;
}

/* Reads the algorithm and the key id of a token's header. Keys or addresses of keys in the header
 * (jwk, jku, x5c, x5u) are never used. */
static int read_header(const json_t *header, arena *a, token *t, err_info *err)
{
    const char *algorithm = jose_text(header, "alg"), *key_id = jose_text(header, "kid");
    if (!algorithm || (strcmp(algorithm, "RS256") != 0 && strcmp(algorithm, "ES256") != 0))
        return refuse(err, "is not signed with RS256 or ES256");
    if (json_object_get(header, "crit"))
        return refuse(err, "requires an extension (crit)");
    if (has_other_purpose(jose_text(header, "typ")))
        return refuse(err, "is not an access token (typ)");
    if (!key_id && json_object_get(header, "kid"))
        return refuse(err, "has a kid that is not a string");
    t->algorithm = strcmp(algorithm, "RS256") == 0 ? SIGNATURE_RS256 : SIGNATURE_ES256;
    t->key_id = key_id ? arena_strdup(a, key_id) : NULL;
    return 0;
}

/* The scheme is optional, because Google names itself both with and without it. */
static bool is_issuer(const char *claim, const char *issuer)
{
    return claim && strcmp(skip_prefix(claim, "https://"), skip_prefix(issuer, "https://")) == 0;
}

static int check_times(const json_t *claims, int64_t now_s, err_info *err)
{
    const json_t *end = json_object_get(claims, "exp"), *start = json_object_get(claims, "nbf");
    if (!json_is_number(end))
        return refuse(err, "has no expiry time (exp)");
    if (json_number_value(end) <= (double)now_s)
        return refuse(err, "has expired");
    if (json_number_value(end) > EXPIRY_MAX_S)
        return refuse(err, "has an expiry time (exp) that is not in seconds");
    if (start &&
        (!json_is_number(start) || json_number_value(start) > (double)now_s + CLOCK_SKEW_S))
        return refuse(err, "is not valid yet (nbf)");
    return 0;
}

static int read_claims(const json_t *claims, const token_rules *rules, arena *a, token *t,
                       err_info *err)
{
    const char *subject = jose_text(claims, "sub");
    if (!is_issuer(jose_text(claims, "iss"), rules->issuer))
        return refuse(err, "is not from jwt_options.issuer (iss)");
    if (!jose_lists(claims, "aud", rules->audience))
        return refuse(err, "is not for jwt_options.audience (aud)");
    if (!subject || !*subject)
        return refuse(err, "has no subject (sub)");
    if (jose_has(claims, "events")) /* RFC 8417; a logout token need not have a typ */
        return refuse(err, "is not an access token (events)");
    if (jose_has(claims, "cnf")) /* RFC 7800 */
        return refuse(err,
                      "is valid only with the proof of a key (cnf), which a login cannot give");
    t->subject = arena_strdup(a, subject);
    return check_times(claims, rules->now_s, err);
}

/* Decodes the text up to the next dot, and removes both from *rest. */
static bytes take_part(bytes *rest, arena *a)
{
    const uint8_t *dot = rest->n ? memchr(rest->p, '.', rest->n) : NULL;
    if (!dot)
        return BYTES_NULL;
    const bytes part = bytes_of(rest->p, (size_t)(dot - rest->p));
    *rest = bytes_from(*rest, part.n + 1);
    return jose_decode(part, a);
}

static json_t *take_object(bytes *rest, arena *a)
{
    const bytes part = take_part(rest, a);
    return part.p ? jose_parse_object(part, NULL) : NULL;
}

int token_read(bytes text, const token_rules *rules, arena *a, token *ret, err_info *err)
{
    const bytes whole = text_trim(text, " \t\r\n");
    bytes rest = whole;
    json_t *header = take_object(&rest, a);
    if (!header)
        return err_set(err, ERR_INVALID, "The password is not a token");
    json_t *claims = take_object(&rest, a);
    token t = {.signed_part = bytes_of(whole.p, whole.n - rest.n - 1),
               .signature = jose_decode(rest, a)};
    int r = claims && t.signature.p ? read_header(header, a, &t, err) : refuse(err, "is malformed");
    if (r == 0)
        r = read_claims(claims, rules, a, &t, err);
    json_decref(claims);
    json_decref(header);
    if (r == 0)
        *ret = t;
    return r;
}
