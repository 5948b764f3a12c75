/* ldap_engine.h: checks a password against one LDAP server, through libldap.
 *
 * The engine is a module that only a node with ldap_options loads.
 *
 * Owner:  the caller of session_new. A session serves one check.
 * Thread: `check` blocks, so it runs on a pool thread. Another thread may interrupt it.
 */
#pragma once
#include "base/bytes.h"
#include "base/errors.h"

#define LDAP_ENGINE_MODULE "ilion-ldap.so"
#define LDAP_ENGINE "ilion_ldap_engine" /* the module's only symbol */

typedef struct ldap_session ldap_session;

typedef struct ldap_check {
    const char *url;
    bool start_tls;                          /* for an ldap:// URL */
    const char *truststore;                  /* a PEM file */
    const char *search_dn, *search_password; /* NULL or empty: the search is anonymous */
    const char *base, *filter;               /* {0} in the filter stands for the name */
    int64_t timeout_ms;   /* for connecting; only an interrupt ends other waits */
    bytes name, password; /* an empty password is refused after the search */
} ldap_check;

typedef struct ldap_engine {
    ldap_session *(*session_new)(void);
    void (*session_free)(ldap_session *s);
    /* Searches for the name's entry, and binds as that entry with the password.
     * ERR_BAD_CREDENTIALS: the server has no single entry, or refuses the bind.
     * ERR_UNAUTHORIZED: it refuses the bind as search_dn.
     * ERR_UNAVAILABLE: any other failure. No message contains a password. */
    int (*check)(ldap_session *s, const ldap_check *c, err_info *err);
    /* Whether the check has begun the bind as the name's entry. Any thread. */
    bool (*has_sent_password)(ldap_session *s);
    /* Makes the check fail at once, or as soon as it has a connection. */
    void (*interrupt)(ldap_session *s);
} ldap_engine;

extern const ldap_engine ilion_ldap_engine;
