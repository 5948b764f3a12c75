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

/* Returns the log2 of the number of bcrypt rounds. For SHA-512 crypt, it counts the bcrypt rounds
 * that take the same time. Returns 0 if the text is not a hash in one of these formats. */
unsigned password_hash_cost(bytes text);
