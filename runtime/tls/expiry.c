#include "runtime/tls/expiry.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <time.h>

#include "base/alloc.h"
#include "base/must.h"

/* Returns the certificate's expiry time. An unreadable time counts as expired, because OpenSSL
 * rejects such a certificate. */
static int64_t expiry_s(const X509 *x)
{
    struct tm end;
    const int64_t end_s = ASN1_TIME_to_tm(X509_get0_notAfter(x), &end) ? timegm(&end) : 0;
    return MAX(end_s, 0);
}

static void write_subject(const X509 *x, certificate *to)
{
    BIO *text = BIO_new(BIO_s_mem());
    must(text);
    X509_NAME_print_ex(text, X509_get_subject_name(x), 0, XN_FLAG_RFC2253);
    BIO_read(text, to->subject, sizeof to->subject - 1);
    BIO_free(text);
}

static void write_serial(const X509 *x, certificate *to)
{
    const ASN1_INTEGER *serial = X509_get0_serialNumber(x);
    const size_t n = MIN((size_t)ASN1_STRING_length(serial), (sizeof to->serial - 1) / 2);
    for (size_t i = 0; i < n; i++)
        snprintf(to->serial + 2 * i, 3, "%02X", ASN1_STRING_get0_data(serial)[i]);
}

static void add_certificate(certificate_list *to, const X509 *x, certificate_kind kind)
{
    certificate *c = &to->at[to->n++];
    *c = (certificate){.kind = kind, .expires_s = expiry_s(x)};
    write_subject(x, c);
    write_serial(x, c);
}

static int by_kind_and_expiry(const void *left, const void *right)
{
    const certificate *a = left, *b = right;
    if (a->kind != b->kind)
        return a->kind < b->kind ? -1 : 1;
    return (a->expires_s > b->expires_s) - (a->expires_s < b->expires_s);
}

certificate_list tls_context_list_certificates(tls_context *c)
{
    SSL_CTX *context = (SSL_CTX *)c;
    const X509 *own = SSL_CTX_get0_certificate(context);
    STACK_OF(X509) *chain = NULL;
    STACK_OF(X509) *trusted = X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(context));
    must(trusted);
    if (own)
        SSL_CTX_get0_chain_certs(context, &chain);
    const int n_chain = chain ? sk_X509_num(chain) : 0, n_trusted = sk_X509_num(trusted);
    certificate_list all = {0, xmalloc((size_t)(1 + n_chain + n_trusted) * sizeof *all.at)};
    if (own)
        add_certificate(&all, own, CERTIFICATE_OWN);
    for (int i = 0; i < n_chain; i++)
        add_certificate(&all, sk_X509_value(chain, i), CERTIFICATE_CHAIN);
    for (int i = 0; i < n_trusted && n_trusted <= TRUSTED_CERTIFICATES_MAX; i++)
        add_certificate(&all, sk_X509_value(trusted, i), CERTIFICATE_TRUSTED);
    sk_X509_pop_free(trusted, X509_free);
    ERR_clear_error();
    qsort(all.at, all.n, sizeof *all.at, by_kind_and_expiry);
    return all;
}
