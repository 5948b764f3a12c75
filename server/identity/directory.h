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

/* Contacts no server. ERR_CONFIG: libldap cannot be loaded. */
int directory_open(const config *c, background *tasks, directory **ret, err_info *err);
directory *directory_free(directory *d); /* NULL is fine; returns NULL */

/* Any worker. ERR_BAD_CREDENTIALS: a refusal. ERR_UNAVAILABLE: no server has decided in time, or
 * too many logins wait. */
int co_fn directory_check(directory *d, const request *rq, bytes name, bytes password);
/* Later logins use no verdict of a check that has begun by now, and try a refused search_dn again.
 */
void directory_forget(directory *d);
/* Appends the servers. Their strings are in the arena. */
void directory_list_servers(const directory *d, arena *a, service_statuses *to);
