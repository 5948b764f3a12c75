/* directory.h: checks the passwords of logins against the LDAP directory.
 *
 * The directory's verdict on a name and a password, good or bad, holds for
 * ldap_options.credentials_validity from the start of its check. Logins with the same credentials
 * share one check. So a polling dashboard does not load the directory, and a script with an old
 * password does not use up the attempts of the person's account.
 *
 * Owner:  the caller of directory_open, which stops the background before directory_free.
 * Thread: that of the background, except for directory_check.
 */
#pragma once
#include "config/config.h"
#include "runtime/background.h"
#include "runtime/request.h"
#include "server/identity/status.h"

typedef struct directory directory;

/* Creates the directory client, and contacts no server. ERR_CONFIG: libldap cannot be loaded. */
int directory_open(const config *c, background *tasks, directory **ret, err_info *err);
directory *directory_free(directory *d); /* NULL is fine; returns NULL */

/* Checks a name and a password. Any worker. ERR_BAD_CREDENTIALS: the directory refuses them.
 * ERR_UNAVAILABLE: no server has decided in time, or too many logins are waiting. */
int co_fn directory_check(directory *d, const request *rq, bytes name, bytes password);
/* Discards the cached verdicts, including those of running checks, and lets later logins try a
 * refused search_dn again. */
void directory_forget(directory *d);
/* Appends the status of each server to `to`, with its strings in the arena. */
void directory_list_servers(const directory *d, arena *a, service_statuses *to);
