/* ldap_servers.h: the servers of ldap_options, which are asked in turn until one decides.
 *
 * A directory locks an account after some failed binds, and all nodes share search_dn. So a server
 * that has refused search_dn is not asked for a pause, which doubles with each refusal. A new
 * password in search_password_file, which is read for each check, ends the pause.
 *
 * Owner:  the caller of ldap_servers_open. The config and the background must outlive it.
 * Thread: that of the background.
 */
#pragma once
#include "config/config.h"
#include "runtime/background.h"
#include "server/identity/status.h"

typedef struct ldap_servers ldap_servers;

/* Loads libldap, and contacts no server. ERR_CONFIG: the module cannot be loaded. */
int ldap_servers_open(const config *c, background *tasks, ldap_servers **ret, err_info *err);
ldap_servers *ldap_servers_free(ldap_servers *s); /* NULL is fine; returns NULL */

/* Checks a name and a password against the servers in turn, beginning with the one that decided
 * last. Each server gets ldap_options.timeout, and longer once it has the password. The check
 * occupies one thread of POOL_IDENTITY, and a stop of the background interrupts it.
 * ERR_BAD_CREDENTIALS: a server refuses. ERR_UNAVAILABLE: no server has decided. */
int co_fn ldap_servers_check(ldap_servers *s, bytes name, bytes password, err_info *err);
/* Tries the search on each server that has failed, so that its recovery shows without a login. It
 * counts as one check. */
void co_fn ldap_servers_probe(ldap_servers *s);
/* Whether the caller may run several checks at once. That needs a search_dn that was accepted more
 * recently than it was refused. */
bool ldap_servers_allow_concurrency(const ldap_servers *s);
/* Whether the last attempt has failed on every server. */
bool ldap_servers_all_fail(const ldap_servers *s);
/* Lets the servers that have refused the bind as search_dn be asked again at once. */
void ldap_servers_forget(ldap_servers *s);
/* Appends the status of each server to `to`, with its strings in the arena. */
void ldap_servers_list(const ldap_servers *s, arena *a, service_statuses *to);
