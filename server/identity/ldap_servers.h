/* ldap_servers.h: the servers of ldap_options, which are asked in turn until one decides.
 *
 * Owner:  the caller of ldap_servers_open. The config and the background must outlive it.
 * Thread: that of the background.
 */
#pragma once
#include "config/config.h"
#include "runtime/background.h"

typedef struct ldap_servers ldap_servers;

/* Loads libldap, and contacts no server. ERR_CONFIG: the module cannot be loaded. */
int ldap_servers_open(const config *c, background *tasks, ldap_servers **ret, err_info *err);
ldap_servers *ldap_servers_free(ldap_servers *s); /* NULL is fine; returns NULL */

/* Gives each server ldap_options.timeout, and begins with the one that decided last. The stop of
 * the background interrupts it. It occupies one thread of POOL_IDENTITY.
 * ERR_BAD_CREDENTIALS: a server refuses. ERR_UNAVAILABLE: none has decided. */
int co_fn ldap_servers_check(ldap_servers *s, bytes name, bytes password, err_info *err);
