/* password.h: bcrypt hashes of passwords ("$2a$10$...", as Cassandra stores them).
 *
 * Like Cassandra, bcrypt uses the first 72 bytes of a password. SHA-512 hashes are only verified.
 *
 * Thread: any worker. The co_fn functions run bcrypt on POOL_LOGINS, and their caller must hold a
 *         turn of the hash queue.
 */
#pragma once
#include "model/password_format.h"
#include "runtime/request.h"

enum { PASSWORD_DIGEST = 32 };

typedef struct password_hash {
    char text[PASSWORD_HASH_CHARS_MAX + 1]; /* "": none */
} password_hash;

/* Where a password works. Its hash records that, so the limit is kept by a backup or a copy of the
 * hash, and ends with the next password. */
typedef enum password_reach { PASSWORD_ANYWHERE, PASSWORD_LOCAL_ONLY } password_reach;
password_reach password_reach_of(const password_hash *hash);

/* ERR_INVALID: the password contains a zero byte. ERR_SERVER: libcrypt failed. */
int co_fn password_make_hash(const request *rq, bytes password, unsigned cost, password_reach reach,
                             password_hash *ret);
/* If the hash is empty, returns false after doing as much work as a hash of `cost` takes. */
bool co_fn password_matches(env *e, const password_hash *hash, bytes password, unsigned cost);

/* A fast keyed digest of two byte strings, to recognize a password that bcrypt has verified. */
typedef struct password_digest {
    uint8_t b[PASSWORD_DIGEST];
} password_digest;
password_digest password_digest_of(const password_digest *secret, bytes first, bytes second);
bool password_digest_eq(const password_digest *a, const password_digest *b); /* in constant time */
