/* TLS by OpenSSL, on the socket itself. */
#include "runtime/tls/engine.h"

#include <errno.h>
#include <openssl/err.h>
#include <stdio.h>

#include "base/must.h"
#include "runtime/tls/store.h"

/* The types of OpenSSL behind ours. */
static SSL_CTX *context_of(tls_context *c)
{
    return (SSL_CTX *)c;
}

static SSL *ssl_of(tls_session *s)
{
    return (SSL *)s;
}

/* ---- what is agreed to ---- */

static bool wants_protocol(const tls_options *o, const char *name)
{
    bool wanted = o->n_protocols == 0;
    for (size_t i = 0; i < o->n_protocols; i++)
        wanted |= !strcmp(o->protocols[i], name) || !strcmp(o->protocols[i], "TLS");
    return wanted;
}

static int set_protocols(SSL_CTX *c, const tls_options *o, err_info *err)
{
    bool two = wants_protocol(o, "TLSv1.2"), three = wants_protocol(o, "TLSv1.3");
    if (!two && !three)
        return err_set(err, ERR_CONFIG, "%s: TLSv1.2 and TLSv1.3 are supported", o->protocols[0]);
    SSL_CTX_set_min_proto_version(c, two ? TLS1_2_VERSION : TLS1_3_VERSION);
    SSL_CTX_set_max_proto_version(c, three ? TLS1_3_VERSION : TLS1_2_VERSION);
    return 0;
}

/* In OpenSSL's own words; NULL: it does not know the suite, or would not use it. */
static const SSL_CIPHER *find_cipher(SSL_CTX *c, const char *name)
{
    STACK_OF(SSL_CIPHER) *all = SSL_CTX_get_ciphers(c);
    for (int i = 0; i < sk_SSL_CIPHER_num(all); i++) {
        const SSL_CIPHER *one = sk_SSL_CIPHER_value(all, i);
        const char *standard = SSL_CIPHER_standard_name(one);
        if ((standard && !strcmp(standard, name)) || !strcmp(SSL_CIPHER_get_name(one), name))
            return one;
    }
    return NULL;
}

/* Suites belong to one version each: one without any is not spoken. */
static int set_ciphers(SSL_CTX *c, const tls_options *o, err_info *err)
{
    char two[2048] = "", three[512] = "";
    if (!o->n_ciphers)
        return 0;
    SSL_CTX_set_cipher_list(c, "ALL");
    for (size_t i = 0; i < o->n_ciphers; i++) {
        const SSL_CIPHER *found = find_cipher(c, o->ciphers[i]);
        bool newest = found && !strcmp(SSL_CIPHER_get_version(found), "TLSv1.3");
        char *to = newest ? three : two;
        size_t n = strlen(to), cap = newest ? sizeof three : sizeof two;
        if (found)
            snprintf(to + n, cap - n, "%s%s", n ? ":" : "", SSL_CIPHER_get_name(found));
    }
    if (!*two && !*three)
        return err_set(err, ERR_CONFIG, "%s: no such cipher suite, nor the others given",
                       o->ciphers[0]);
    if (*two)
        SSL_CTX_set_cipher_list(c, two);
    else
        SSL_CTX_set_min_proto_version(c, TLS1_3_VERSION);
    if (*three)
        SSL_CTX_set_ciphersuites(c, three);
    else
        SSL_CTX_set_max_proto_version(c, TLS1_2_VERSION);
    return 0;
}

/* ---- who one is, and whom one trusts ---- */

static int show_key(SSL_CTX *c, const tls_options *o, err_info *err)
{
    tls_store s;
    int r = tls_store_read(o->keystore, o->keystore_password, &s, err);
    if (r < 0)
        return r;
    if (!s.key || !s.own)
        r = err_set(err, ERR_CONFIG, "%s: there is no key with a certificate in it", o->keystore);
    else if (SSL_CTX_use_cert_and_key(c, s.own, s.key, s.others, 1) != 1)
        r = tls_fail(err, ERR_CONFIG, o->keystore, "its key cannot be used");
    tls_store_done(&s);
    return r;
}

static void trust(SSL_CTX *c, X509 *who)
{
    X509_STORE_add_cert(SSL_CTX_get_cert_store(c), who);
    SSL_CTX_add_client_CA(c, who);
}

static int trust_store(SSL_CTX *c, const tls_options *o, err_info *err)
{
    tls_store s;
    int r = tls_store_read(o->truststore, o->truststore_password, &s, err);
    if (r < 0)
        return r;
    int n = s.others ? sk_X509_num(s.others) : 0;
    if (s.own)
        trust(c, s.own);
    for (int i = 0; i < n; i++)
        trust(c, sk_X509_value(s.others, i));
    if (!s.own && !n)
        r = err_set(err, ERR_CONFIG, "%s: there is no certificate in it", o->truststore);
    /* A certificate in there is trusted itself, whoever has signed it. */
    X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(c), X509_V_FLAG_PARTIAL_CHAIN);
    SSL_CTX_set_verify(c, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
    tls_store_done(&s);
    return r;
}

static int context_new(const tls_options *o, tls_context **ret, err_info *err)
{
    SSL_CTX *c = SSL_CTX_new(TLS_method());
    must(c);
    SSL_CTX_set_mode(c, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                            SSL_MODE_RELEASE_BUFFERS);
    SSL_CTX_set_options(c, SSL_OP_NO_RENEGOTIATION | SSL_OP_IGNORE_UNEXPECTED_EOF);
    SSL_CTX_set_session_cache_mode(c, SSL_SESS_CACHE_OFF); /* clients keep theirs */
    /* Without a name, one with a certificate that resumes its session fails. */
    SSL_CTX_set_session_id_context(c, (const uint8_t *)"ilion", 5);
    int r = set_protocols(c, o, err);
    if (r == 0)
        r = set_ciphers(c, o, err);
    if (r == 0 && o->keystore)
        r = show_key(c, o, err);
    if (r == 0 && o->verify)
        r = trust_store(c, o, err);
    if (r < 0)
        SSL_CTX_free(c);
    else
        *ret = (tls_context *)c;
    return r;
}

static void context_free(tls_context *c)
{
    SSL_CTX_free(context_of(c));
}

/* ---- the handshake ---- */

static tls_session *session_new(tls_context *c, int fd, bool connects, const char *ip)
{
    SSL *s = SSL_new(context_of(c));
    must(s);
    SSL_set_fd(s, fd);
    if (ip)
        X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(s), ip);
    if (connects)
        SSL_set_connect_state(s);
    else
        SSL_set_accept_state(s);
    return (tls_session *)s;
}

static void session_free(tls_session *s)
{
    SSL_free(ssl_of(s));
}

static tls_step handshake(tls_session *session, const char *peer, err_info *err)
{
    SSL *s = ssl_of(session);
    ERR_clear_error();
    int done = SSL_do_handshake(s), why = SSL_get_error(s, done);
    if (done == 1)
        return TLS_DONE;
    if (why == SSL_ERROR_WANT_READ || why == SSL_ERROR_WANT_WRITE)
        return why == SSL_ERROR_WANT_READ ? TLS_WANTS_INPUT : TLS_WANTS_OUTPUT;
    long verdict = SSL_get_verify_result(s);
    if (verdict == X509_V_OK) {
        tls_fail(err, ERR_IO, peer, "no TLS handshake");
        return TLS_FAILED;
    }
    ERR_clear_error();
    err_set(err, ERR_IO, "%s: its certificate is not trusted: %s", peer,
            X509_verify_cert_error_string(verdict));
    return TLS_FAILED;
}

static void describe(tls_session *session, const char **ret_protocol, const char **ret_cipher)
{
    SSL *s = ssl_of(session);
    *ret_protocol = SSL_get_version(s);
    *ret_cipher = SSL_CIPHER_standard_name(SSL_get_current_cipher(s));
}

/* ---- what is said then ---- */

static ssize_t result(SSL *s, int r)
{
    if (r > 0)
        return r;
    int saved = errno, why = SSL_get_error(s, r);
    ERR_clear_error();
    if (why == SSL_ERROR_ZERO_RETURN)
        return 0;
    errno = why == SSL_ERROR_WANT_READ || why == SSL_ERROR_WANT_WRITE ? EAGAIN
            : why == SSL_ERROR_SYSCALL && saved                       ? saved
                                                                      : EPROTO;
    return -1;
}

static ssize_t receive(tls_session *s, void *to, size_t n)
{
    errno = 0;
    return result(ssl_of(s), SSL_read(ssl_of(s), to, n < INT32_MAX ? (int)n : INT32_MAX));
}

static ssize_t send_some(tls_session *s, const void *from, size_t n)
{
    errno = 0;
    return result(ssl_of(s), SSL_write(ssl_of(s), from, n < INT32_MAX ? (int)n : INT32_MAX));
}

static void end(tls_session *s)
{
    SSL_shutdown(ssl_of(s));
    ERR_clear_error();
}

const tls_engine ilion_tls_engine = {
    .context_new = context_new,
    .context_free = context_free,
    .session_new = session_new,
    .session_free = session_free,
    .handshake = handshake,
    .receive = receive,
    .send = send_some,
    .end = end,
    .describe = describe,
};
