#include "model/password_format.h"

#include <ctype.h>

enum { COST_MIN = 4, COST_MAX = 31, BCRYPT_CHARS = 60, BCRYPT_PREFIX_CHARS = sizeof "$2a$10$" - 1 };
enum { SHA_SALT_CHARS_MAX = 16, SHA_DIGEST_CHARS = 86 };
enum { SHA_ROUNDS_MIN = 1000, SHA_ROUNDS_DEFAULT = 5000, SHA_ROUNDS_DIGITS_MAX = 9 };
/* With the longest password, so many rounds take as long as one of bcrypt. */
enum { SHA_ROUNDS_PER_BCRYPT_ROUND = 20 };

static bool is_base64(bytes text)
{
    for (size_t i = 0; i < text.n; i++)
        if (text.p[i] > 'z' || !(isalnum(text.p[i]) || text.p[i] == '.' || text.p[i] == '/'))
            return false;
    return true;
}

/* The characters that libcrypt accepts in the salt of a SHA-512 hash. */
static bool is_salt(bytes text)
{
    for (size_t i = 0; i < text.n; i++)
        if (text.p[i] <= ' ' || text.p[i] > '~' || strchr("!$*:;\\", text.p[i]))
            return false;
    return true;
}

static bool take_prefix(bytes *text, const char *prefix)
{
    const size_t n = strlen(prefix);
    if (text->n < n || memcmp(text->p, prefix, n) != 0)
        return false;
    *text = bytes_from(*text, n);
    return true;
}

static unsigned bcrypt_cost(bytes text)
{
    const uint8_t *p = text.p;
    if (text.n != BCRYPT_CHARS || memcmp(p, "$2", 2) != 0 || !memchr("abxy", p[2], 4) ||
        p[3] != '$' || !isdigit(p[4]) || !isdigit(p[5]) || p[6] != '$' ||
        !is_base64(bytes_from(text, BCRYPT_PREFIX_CHARS)))
        return 0;
    const unsigned cost = (p[4] - '0') * 10u + (p[5] - '0');
    return cost >= COST_MIN && cost <= COST_MAX ? cost : 0;
}

/* 0: the number is malformed. */
static uint64_t take_rounds(bytes *text)
{
    uint64_t rounds = 0;
    if (!take_prefix(text, "rounds="))
        return SHA_ROUNDS_DEFAULT;
    for (int i = 0; i < SHA_ROUNDS_DIGITS_MAX && text->n && isdigit(*text->p); i++) {
        rounds = 10 * rounds + (*text->p - '0');
        *text = bytes_from(*text, 1);
    }
    return take_prefix(text, "$") && rounds >= SHA_ROUNDS_MIN ? rounds : 0;
}

/* text: what follows "$6$". */
static unsigned sha_cost(bytes text)
{
    const uint64_t rounds = take_rounds(&text);
    const size_t salt = text.n - SHA_DIGEST_CHARS - 1;
    unsigned cost = COST_MIN;
    if (!rounds || text.n <= SHA_DIGEST_CHARS || salt > SHA_SALT_CHARS_MAX || text.p[salt] != '$' ||
        !is_salt(bytes_of(text.p, salt)) || !is_base64(bytes_from(text, salt + 1)))
        return 0;
    while ((uint64_t)SHA_ROUNDS_PER_BCRYPT_ROUND << cost < rounds)
        cost++;
    return cost;
}

unsigned password_hash_cost(bytes text)
{
    return take_prefix(&text, "$6$") ? sha_cost(text) : bcrypt_cost(text);
}
