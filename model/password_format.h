/* password_format.h: the password hashes that a role may have.
 *
 *   $2a$10$...                    bcrypt, as Cassandra stores it
 *   $6$[rounds=N$]salt$...        SHA-512 crypt, as ScyllaDB does
 *
 * Thread: pure.
 */
#pragma once
#include "base/bytes.h"

enum { PASSWORD_HASH_CHARS_MAX = 123 };

/* The log2 of bcrypt's rounds, or of as many as take the same time. 0: the text is no such hash. */
unsigned password_hash_cost(bytes text);
