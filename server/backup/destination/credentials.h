/* credentials.h: the access key for a bucket, from a file, the environment or a credential_process;
 * or a web identity, for which web_identity.h gets a key.
 *
 * None of these calls a cloud's metadata service. Only the destination's URL can select
 * instance_role.h or container_role.h, which then replace all of them.
 *
 * Thread: a plain stack of any thread.
 * Errors: ERR_CONFIG. An error's text never quotes a file or a program's output.
 */
#pragma once
#include "runtime/env.h"

typedef struct s3_credentials {
    const char *key_id, *secret;
    const char *token;             /* NULL: none */
    const char *process;           /* a command that prints the above; NULL: none */
    const char *region;            /* NULL: the profile names none */
    int64_t expires_ms;            /* since 1970; 0: unknown */
    int64_t renew_ms;              /* when the credentials must be loaded again */
    const char *token_file, *role; /* a web identity, and the role that it may assume; NULL: none */
} s3_credentials;

/* file: backup_credentials_file, or NULL. The strings are in the arena. */
int s3_credentials_load(env *e, const char *file, const atomic_bool *stop, arena *a,
                        s3_credentials *ret, err_info *err);

/* Fails if s3_credentials_load would read a file that it cannot decode. A file that cannot be read
 * passes, since it may be provided later. Runs no program. */
int s3_credentials_check_files(env *e, const char *file, err_info *err);

/* Returns when credentials that are obtained now are to be loaded again. */
int64_t s3_credentials_renewal_ms(const s3_credentials *c, int64_t now_ms);

/* Reads a token into the arena. `kind` names it in errors, such as "web identity". */
int s3_credentials_read_token(env *e, const char *kind, const char *path, arena *a,
                              const char **ret, err_info *err);

/* Whether the text is NULL, or ASCII without spaces and control characters. */
bool s3_is_printable(const char *text);

/* Fails unless the keys can go into HTTP headers. */
int s3_credentials_check(const s3_credentials *c, err_info *err);

/* Sets *ret to the profile's region in ~/.aws/config, or to NULL if it has none. */
int s3_configured_region(env *e, arena *a, const char **ret, err_info *err);

/* A profile of a file in the format of ~/.aws/credentials. What it lacks is NULL. */
int s3_credentials_parse_file(bytes text, const char *path, const char *profile, arena *a,
                              s3_credentials *ret, err_info *err);
/* Parses credentials from a JSON object whose member `token_name` has the session token. Missing
 * members are NULL or 0. */
s3_credentials s3_credentials_parse_json(bytes text, const char *token_name, arena *a);
/* The output of a credential_process. */
int s3_credentials_parse_output(bytes text, arena *a, s3_credentials *ret, err_info *err);
/* Returns the environment variable, or NULL if it is unset or empty. */
const char *s3_variable(const char *name);
