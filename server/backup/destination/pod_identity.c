/* pod_identity.c: see pod_identity.h. */
#include "server/backup/destination/pod_identity.h"

#include <arpa/inet.h>
#include <stdio.h>

#include "base/hash.h"
#include "base/must.h"
#include "base/text.h"

#define URL_VARIABLE "AWS_CONTAINER_CREDENTIALS_FULL_URI"
#define TOKEN_VARIABLE "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"

static bool is_local(const char *host)
{
    static const char *const hosts[] = {"localhost", "[::1]", "169.254.170.23", "[fd00:ec2::23]"};
    uint8_t ipv4[4];
    return text_is_among(host, hosts, ARRAY_LEN(hosts)) ||
           (inet_pton(AF_INET, host, ipv4) == 1 && ipv4[0] == 127);
}

bool pod_identity_url_is_safe(const char *url)
{
    if (strncmp(url, "http://", 7) != 0)
        return strncmp(url, "https://", 8) == 0;
    const char *start = url + 7;
    const char *end = start + strcspn(start, *start == '[' ? "]" : ":/");
    end += *end == ']';
    const char *path = *end == ':' ? end + 1 + strspn(end + 1, "0123456789") : end;
    char host[64];
    snprintf(host, sizeof host, "%.*s", (int)(end - start), start);
    return (!*path || *path == '/') && is_local(host);
}

static int read_environment(pod_identity *p, arena *a, err_info *err)
{
    const char *file = s3_variable(TOKEN_VARIABLE);
    p->url = s3_variable(URL_VARIABLE);
    if (!p->url || !file)
        return err_set(err, ERR_CONFIG,
                       "credentials=pod-identity requires " URL_VARIABLE " and " TOKEN_VARIABLE
                       ". EKS sets them in a new pod whose service account has a Pod Identity "
                       "association. Create that, and restart the pod");
    if (!pod_identity_url_is_safe(p->url))
        return err_set(err, ERR_CONFIG,
                       URL_VARIABLE " must be an https:// URL, or an http:// URL of loopback or of "
                                    "the Pod Identity agent");
    const int r =
        s3_credentials_read_token(p->client->env, "Pod Identity", file, a, &p->token, err);
    if (r == 0 && !s3_is_printable(p->token))
        return err_set(err, ERR_CONFIG,
                       "The Pod Identity token in %s must be one line of ASCII without spaces",
                       file);
    return r;
}

static int fetch(credential_source *s, arena *a, s3_credentials *ret, err_info *err)
{
    const pod_identity *p = container_of(s, pod_identity, source);
    if (p->error.code)
        return err_set(err, ERR_CONFIG, "%s", p->error.text);
    const credential_request q = {
        "The Pod Identity agent", "GET", p->url, arena_printf(a, "Authorization: %s", p->token),
        "Check the log of the add-on eks-pod-identity-agent, and the association of the pod's "
        "service account"};
    return credential_service_fetch(p->client, &q, a, ret, err);
}

/* Initializes the credential source for EKS Pod Identity, and reads its token. A new token may
 * belong to another service account, so it makes a renewal due. */
void pod_identity_init(pod_identity *p, const credential_client *client, arena *a)
{
    *p = (pod_identity){{.fetch = fetch, .repeats = true, .stop = client->stop}, client};
    if (read_environment(p, a, &p->error) == 0)
        p->source.revision = hash_fast(bytes_str(p->token));
}
