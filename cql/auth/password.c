#include "cql/auth/password.h"

#include <crypt.h>
#include <nettle/hmac.h>
#include <nettle/memops.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"

enum { BCRYPT_BYTES_USED = 72, SALT_BYTES = 16 };

/* ---- bcrypt ---- */

typedef struct hashing {
    bytes password;
    const char *setting; /* a stored hash, or what crypt_gensalt returned */
    password_hash hash;  /* "": libcrypt failed */
} hashing;

/* A password that libcrypt has no room for matches no SHA-512 hash. */
static void run_bcrypt(void *arg)
{
    hashing *h = arg;
    const bool is_cut = h->setting[1] == '2' && h->password.n > BCRYPT_BYTES_USED;
    const size_t n = is_cut ? BCRYPT_BYTES_USED : h->password.n;
    if (n >= CRYPT_MAX_PASSPHRASE_SIZE)
        return;
    struct crypt_data *data = xzalloc(sizeof *data);
    if (n)
        memcpy(data->input, h->password.p, n);
    const char *hash = crypt_rn(data->input, h->setting, data, sizeof *data);
    snprintf(h->hash.text, sizeof h->hash.text, "%s", hash ? hash : "");
    explicit_bzero(data, sizeof *data);
    free(data);
}

/* The salt of a PASSWORD_LOCAL_ONLY begins with this text. A random one does not, at 1 in 2^54. */
static const char LOCAL_ONLY[] = "LocalOnly";
enum { SALT_AT = sizeof "$2a$10$" - 1 };

password_reach password_reach_of(const password_hash *hash)
{
    return *hash->text && strncmp(hash->text + SALT_AT, LOCAL_ONLY, strlen(LOCAL_ONLY)) == 0
               ? PASSWORD_LOCAL_ONLY
               : PASSWORD_ANYWHERE;
}

static password_hash co_fn bcrypt(env *e, bytes password, const char *setting)
{
    hashing h = {.password = password, .setting = setting};
    env_offload(e, POOL_LOGINS, run_bcrypt, &h);
    return h.hash;
}

static password_hash co_fn bcrypt_with_new_salt(env *e, bytes password, unsigned cost,
                                                password_reach reach)
{
    char setting[CRYPT_GENSALT_OUTPUT_SIZE];
    const uint64_t salt[SALT_BYTES / sizeof(uint64_t)] = {env_random(e), env_random(e)};
    if (!crypt_gensalt_rn("$2a$", cost, (const char *)salt, SALT_BYTES, setting, sizeof setting))
        return (password_hash){0};
    if (reach == PASSWORD_LOCAL_ONLY)
        memcpy(setting + SALT_AT, LOCAL_ONLY, sizeof LOCAL_ONLY - 1);
    return bcrypt(e, password, setting);
}

/* libcrypt would ignore all that follows it. */
static bool has_zero_byte(bytes password)
{
    return password.n && memchr(password.p, 0, password.n);
}

int co_fn password_make_hash(const request *rq, bytes password, unsigned cost, password_reach reach,
                             password_hash *ret)
{
    if (has_zero_byte(password))
        return err_set(rq->err, ERR_INVALID, "A password cannot contain a zero byte");
    *ret = bcrypt_with_new_salt(rq->env, password, cost, reach);
    return *ret->text ? 0 : err_set(rq->err, ERR_SERVER, "libcrypt failed to hash the password");
}

bool co_fn password_matches(env *e, const password_hash *hash, bytes password, unsigned cost)
{
    const password_hash given = *hash->text
                                    ? bcrypt(e, password, hash->text)
                                    : bcrypt_with_new_salt(e, password, cost, PASSWORD_ANYWHERE);
    return *hash->text && memeql_sec(given.text, hash->text, strlen(hash->text) + 1) &&
           !has_zero_byte(password);
}

/* ---- digests ---- */

password_digest password_digest_of(const password_digest *secret, bytes first, bytes second)
{
    struct hmac_sha256_ctx c;
    password_digest d;
    hmac_sha256_set_key(&c, sizeof secret->b, secret->b);
    hmac_sha256_update(&c, sizeof first.n, (const uint8_t *)&first.n);
    hmac_sha256_update(&c, first.n, first.p);
    hmac_sha256_update(&c, second.n, second.p);
    hmac_sha256_digest(&c, sizeof d.b, d.b);
    return d;
}

bool password_digest_eq(const password_digest *a, const password_digest *b)
{
    return memeql_sec(a->b, b->b, sizeof a->b);
}
