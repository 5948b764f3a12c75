#include "server/identity/ldap_engine.h"

#include <fcntl.h>
#include <ldap.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/buf.h"

/* libldap's timeouts do not cover a TLS handshake or a part of a record. So the session has its own
 * descriptor of the socket, through which another thread can shut the connection down. */
struct ldap_session {
    ldap_conncb callbacks;
    atomic_bool has_sent_password;
    pthread_mutex_t lock; /* guards the following members */
    int socket;           /* -1: not connected yet */
    bool interrupted;
};

/* ---- sessions ---- */

static int on_connect(LDAP *ld, Sockbuf *sb, LDAPURLDesc *url, struct sockaddr *address,
                      ldap_conncb *callbacks)
{
    (void)ld, (void)url, (void)address;
    ldap_session *s = callbacks->lc_arg;
    ber_socket_t fd = -1;
    ber_sockbuf_ctrl(sb, LBER_SB_OPT_GET_FD, &fd);
    pthread_mutex_lock(&s->lock);
    const bool wanted = !s->interrupted && s->socket < 0;
    if (wanted)
        s->socket = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    const bool watched = wanted && s->socket >= 0;
    pthread_mutex_unlock(&s->lock);
    return watched ? 0 : -1;
}

static void on_disconnect(LDAP *ld, Sockbuf *sb, ldap_conncb *callbacks)
{
    (void)ld, (void)sb, (void)callbacks;
}

static ldap_session *session_new(void)
{
    ldap_session *s = xzalloc(sizeof *s);
    s->callbacks = (ldap_conncb){.lc_add = on_connect, .lc_del = on_disconnect, .lc_arg = s};
    s->socket = -1;
    pthread_mutex_init(&s->lock, NULL);
    return s;
}

static void session_free(ldap_session *s)
{
    if (s->socket >= 0)
        close(s->socket);
    pthread_mutex_destroy(&s->lock);
    free(s);
}

static bool has_sent_password(ldap_session *s)
{
    return s->has_sent_password;
}

static void interrupt(ldap_session *s)
{
    pthread_mutex_lock(&s->lock);
    s->interrupted = true;
    if (s->socket >= 0)
        shutdown(s->socket, SHUT_RDWR);
    pthread_mutex_unlock(&s->lock);
}

/* ---- connecting ---- */

/* Sets the error for a failed step. The server's own text is left out, because it could repeat what
 * the server was sent. */
static int fail(err_info *err, const char *step, int code)
{
    return err_set(err, ERR_UNAVAILABLE, "%s: %s", step, ldap_err2string(code));
}

/* Makes the first call of libldap, which initializes the library and must not run concurrently with
 * another call. */
static void initialize_library(void)
{
    int version;
    ldap_get_option(NULL, LDAP_OPT_PROTOCOL_VERSION, &version);
}

/* Sets the connection's options, which override ldap.conf and libldap's environment variables. */
static int set_options(LDAP *ld, ldap_session *s, const ldap_check *c, err_info *err)
{
    const struct timeval timeout = {c->timeout_ms / 1000, c->timeout_ms % 1000 * 1000};
    const struct {
        int option;
        const void *value;
    } options[] = {
        {LDAP_OPT_PROTOCOL_VERSION, &(int){LDAP_VERSION3}},
        {LDAP_OPT_REFERRALS, LDAP_OPT_OFF},
        {LDAP_OPT_DEREF, &(int){LDAP_DEREF_NEVER}},
        {LDAP_OPT_NETWORK_TIMEOUT, &timeout},
        {LDAP_OPT_TIMEOUT, &(struct timeval){.tv_sec = -1}},
        {LDAP_OPT_CONNECT_CB, &s->callbacks},
        {LDAP_OPT_X_TLS_REQUIRE_CERT, &(int){LDAP_OPT_X_TLS_HARD}},
        {LDAP_OPT_X_TLS_PROTOCOL_MIN, &(int){LDAP_OPT_X_TLS_PROTOCOL_TLS1_2}},
        {LDAP_OPT_X_TLS_CACERTDIR, NULL},
        {LDAP_OPT_X_TLS_CACERTFILE, c->truststore},
    };
    for (size_t i = 0; i < sizeof options / sizeof *options; i++)
        if (ldap_set_option(ld, options[i].option, options[i].value) != LDAP_OPT_SUCCESS)
            return err_set(err, ERR_UNAVAILABLE, "libldap lacks the option %#x", options[i].option);
    if (ldap_set_option(ld, LDAP_OPT_X_TLS_NEWCTX, &(int){0}) != LDAP_OPT_SUCCESS)
        return err_set(err, ERR_UNAVAILABLE, "cannot load truststore_path %s", c->truststore);
    return 0;
}

/* With GnuTLS, libldap ignores LDAP_OPT_X_TLS_PROTOCOL_MIN. */
static int check_tls_version(LDAP *ld, err_info *err)
{
    char *version = NULL; /* such as TLS1.0, TLSv1 or TLSv1.2 */
    ldap_get_option(ld, LDAP_OPT_X_TLS_VERSION, &version);
    const char *minor = version ? strchr(version, '.') : NULL;
    const int r =
        minor && minor[1] >= '2'
            ? 0
            : err_set(err, ERR_UNAVAILABLE, "it offers only %s; enable TLS 1.2 or later on it",
                      version ? version : "an unknown version of TLS");
    ldap_memfree(version);
    return r;
}

static int connect_securely(LDAP *ld, ldap_session *s, const ldap_check *c, err_info *err)
{
    int code = ldap_connect(ld);
    if (code == LDAP_SUCCESS && c->start_tls)
        code = ldap_start_tls_s(ld, NULL, NULL);
    if (code == LDAP_SUCCESS && ldap_tls_inplace(ld))
        return check_tls_version(ld, err);
    if (s->socket < 0) /* only this thread writes it */
        return err_set(err, ERR_UNAVAILABLE, "cannot connect");
    if (code > 0)
        return fail(err, "it refuses StartTLS", code);
    return err_set(err, ERR_UNAVAILABLE,
                   "the TLS handshake failed; check that the port fits use_ssl or use_tls, and "
                   "that the server's certificate has not expired, names this host, and is trusted "
                   "by truststore_path");
}

/* ---- searching and binding ---- */

/* Returns what Active Directory's message says of an account, or NULL. */
static const char *explain_subcode(const char *message)
{
    static const struct {
        const char *mark, *reason;
    } subcodes[] = {{"data 530,", "Login not permitted at this time"},
                    {"data 531,", "Login not permitted from this machine"},
                    {"data 532,", "Password expired"},
                    {"data 533,", "Account disabled"},
                    {"data 701,", "Account expired"},
                    {"data 773,", "Password must be changed"},
                    {"data 775,", "Account locked"}};
    for (size_t i = 0; message && i < sizeof subcodes / sizeof *subcodes; i++)
        if (strstr(message, subcodes[i].mark))
            return subcodes[i].reason;
    return NULL;
}

/* Returns what a server's password policy says of an account, or NULL. */
static const char *explain_policy(LDAP *ld, LDAPControl **controls)
{
    LDAPControl *policy = ldap_control_find(LDAP_CONTROL_PASSWORDPOLICYRESPONSE, controls, NULL);
    LDAPPasswordPolicyError error = PP_noError;
    if (policy)
        ldap_parse_passwordpolicy_control(ld, policy, NULL, NULL, &error);
    return error == PP_noError ? NULL : ldap_passwordpolicy_err2txt(error);
}

typedef struct bind_result {
    int code;
    const char *reason; /* a constant, never the server's own text */
} bind_result;

static bind_result bind_as(LDAP *ld, const char *dn, bytes password)
{
    struct berval secret = {password.n, (char *)password.p};
    LDAPControl policy = {.ldctl_oid = LDAP_CONTROL_PASSWORDPOLICYREQUEST};
    LDAPControl *wanted[] = {&policy, NULL}, **controls = NULL;
    LDAPMessage *answer = NULL;
    char *message = NULL;
    int id, verdict = LDAP_OTHER;
    int code = ldap_sasl_bind(ld, dn, LDAP_SASL_SIMPLE, &secret, wanted, NULL, &id);
    if (code == LDAP_SUCCESS)
        code = ldap_result(ld, id, LDAP_MSG_ALL, NULL, &answer) == LDAP_RES_BIND
                   ? ldap_parse_result(ld, answer, &verdict, NULL, &message, NULL, &controls, 0)
                   : LDAP_SERVER_DOWN;
    bind_result result = {code == LDAP_SUCCESS ? verdict : code, explain_policy(ld, controls)};
    if (!result.reason)
        result.reason = explain_subcode(message);
    if (!result.reason)
        result.reason = ldap_err2string(result.code);
    ldap_controls_free(controls);
    ldap_memfree(message);
    ldap_msgfree(answer);
    return result;
}

/* Whether the result of a bind refuses the account. Some servers report a locked or disabled
 * account, or one without a password, by other codes than LDAP_INVALID_CREDENTIALS. */
static bool is_refusal(int code)
{
    return code == LDAP_INVALID_CREDENTIALS || code == LDAP_INAPPROPRIATE_AUTH ||
           code == LDAP_INSUFFICIENT_ACCESS || code == LDAP_UNWILLING_TO_PERFORM ||
           code == LDAP_CONSTRAINT_VIOLATION || code == LDAP_NO_SUCH_OBJECT;
}

/* Returns the search filter with the name in place of each {0}; the caller frees it. The name is
 * escaped, so that * and parentheses cannot change the filter. */
static char *filter_for(const char *pattern, bytes name)
{
    struct berval plain = {name.n, (char *)name.p}, escaped = {0};
    buf filter = {0};
    ldap_bv2escaped_filter_value(&plain, &escaped);
    for (const char *mark; (mark = strstr(pattern, "{0}")); pattern = mark + strlen("{0}")) {
        buf_put(&filter, pattern, (size_t)(mark - pattern));
        buf_put(&filter, escaped.bv_val, escaped.bv_len);
    }
    buf_put(&filter, pattern, strlen(pattern) + 1);
    ldap_memfree(escaped.bv_val);
    return (char *)filter.p;
}

/* Returns the DN of a search's only entry, and fails if there is none or several. References to
 * other servers, which Active Directory adds to most results, are not entries. */
static int take_single_entry(LDAP *ld, int code, LDAPMessage *found, char **ret_dn, err_info *err)
{
    if (code != LDAP_SUCCESS && code != LDAP_SIZELIMIT_EXCEEDED)
        return fail(err, "the search with user_search_base and user_search_filter failed", code);
    const int entries = ldap_count_entries(ld, found);
    if (code == LDAP_SIZELIMIT_EXCEEDED || entries > 1)
        return err_set(err, ERR_BAD_CREDENTIALS, "The directory has several entries for the name");
    if (entries < 1)
        return err_set(err, ERR_BAD_CREDENTIALS,
                       "The directory has no entry for the name that matches user_search_filter");
    char *dn = ldap_get_dn(ld, ldap_first_entry(ld, found));
    if (dn && *dn) { /* an empty name would make the bind anonymous */
        *ret_dn = dn;
        return 0;
    }
    ldap_memfree(dn);
    return err_set(err, ERR_UNAVAILABLE, "it returned an entry without a name");
}

static int find_entry(LDAP *ld, const ldap_check *c, char **ret_dn, err_info *err)
{
    enum { ENTRIES_MAX = 2 };
    if (c->search_dn && *c->search_dn) {
        const bind_result bound = bind_as(ld, c->search_dn, bytes_str(c->search_password));
        if (bound.code != LDAP_SUCCESS)
            return err_set(err, is_refusal(bound.code) ? ERR_UNAUTHORIZED : ERR_UNAVAILABLE,
                           "the bind as search_dn failed: %s", bound.reason);
    }
    char *filter autofree = filter_for(c->filter, c->name);
    char *attributes[] = {LDAP_NO_ATTRS, NULL};
    LDAPMessage *found = NULL;
    const int code = ldap_search_ext_s(ld, c->base, LDAP_SCOPE_SUBTREE, filter, attributes, 0, NULL,
                                       NULL, NULL, ENTRIES_MAX, &found);
    const int r = take_single_entry(ld, code, found, ret_dn, err);
    ldap_msgfree(found);
    return r;
}

/* Binds as the entry with the password. An empty password is refused without a bind, because a
 * server may accept it as an anonymous one. */
static int check_password(LDAP *ld, ldap_session *s, const char *dn, bytes password, err_info *err)
{
    if (!password.n)
        return err_set(err, ERR_BAD_CREDENTIALS, "The password is empty");
    s->has_sent_password = true;
    const bind_result bound = bind_as(ld, dn, password);
    if (is_refusal(bound.code))
        return err_set(err, ERR_BAD_CREDENTIALS, "The directory refused the password: %s",
                       bound.reason);
    return bound.code == LDAP_SUCCESS ? 0 : fail(err, "the bind failed", bound.code);
}

static int check(ldap_session *s, const ldap_check *c, err_info *err)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, initialize_library);
    LDAP *ld;
    const int code = ldap_initialize(&ld, c->url);
    if (code != LDAP_SUCCESS)
        return fail(err, "the address is not valid", code);
    char *dn = NULL;
    int r = set_options(ld, s, c, err);
    if (r == 0)
        r = connect_securely(ld, s, c, err);
    if (r == 0)
        r = find_entry(ld, c, &dn, err);
    if (r == 0)
        r = check_password(ld, s, dn, c->password, err);
    ldap_memfree(dn);
    ldap_unbind_ext_s(ld, NULL, NULL);
    return r;
}

const ldap_engine ilion_ldap_engine = {.session_new = session_new,
                                       .session_free = session_free,
                                       .check = check,
                                       .has_sent_password = has_sent_password,
                                       .interrupt = interrupt};
