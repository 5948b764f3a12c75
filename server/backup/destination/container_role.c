/* container_role.c: see container_role.h. */
#include "server/backup/destination/container_role.h"

#include <arpa/inet.h>
#include <stdio.h>

#include "base/hash.h"
#include "base/must.h"
#include "base/text.h"

#define URL_VARIABLE "AWS_CONTAINER_CREDENTIALS_FULL_URI"
#define PATH_VARIABLE "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"
#define TOKEN_VARIABLE "AWS_CONTAINER_AUTHORIZATION_TOKEN"
#define ECS_AGENT "169.254.170.2"

static bool is_local(const char *host)
{
    static const char *const hosts[] = {"localhost", "[::1]", ECS_AGENT, "169.254.170.23",
                                        "[fd00:ec2::23]"};
    uint8_t ipv4[4];
    return text_is_among(host, hosts, ARRAY_LEN(hosts)) ||
           (inet_pton(AF_INET, host, ipv4) == 1 && ipv4[0] == 127);
}

bool container_role_url_is_safe(const char *url)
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

const char *container_role_url(const char *relative, const char *full, arena *a)
{
    return relative ? arena_printf(a, "http://" ECS_AGENT "%s", relative) : full;
}

static int read_token(container_role *p, arena *a, err_info *err)
{
    const char *file = s3_variable(TOKEN_VARIABLE "_FILE");
    p->token = s3_variable(TOKEN_VARIABLE);
    const int r =
        file ? s3_credentials_read_token(p->client->env, "container's", file, a, &p->token, err)
             : 0;
    if (r == 0 && !s3_is_printable(p->token))
        return err_set(err, ERR_CONFIG,
                       "The container's token in %s must be one line of ASCII without spaces",
                       file ? file : TOKEN_VARIABLE);
    return r;
}

static int read_environment(container_role *p, arena *a, err_info *err)
{
    p->url = container_role_url(s3_variable(PATH_VARIABLE), s3_variable(URL_VARIABLE), a);
    if (!p->url)
        return err_set(err, ERR_CONFIG,
                       "The node's environment has neither " URL_VARIABLE " nor " PATH_VARIABLE
                       ". Give the pod's service account a Pod Identity association, or the ECS "
                       "task a task role, and restart it");
    if (!container_role_url_is_safe(p->url))
        return err_set(err, ERR_CONFIG,
                       URL_VARIABLE " must be an https:// URL, or an http:// URL of loopback or of "
                                    "the agent, and " PATH_VARIABLE " must be a path");
    return read_token(p, a, err);
}

static int fetch(credential_source *s, arena *a, s3_credentials *ret, err_info *err)
{
    const container_role *p = container_of(s, container_role, source);
    if (p->error.code)
        return err_set(err, ERR_CONFIG, "%s", p->error.text);
    const credential_request q = {"The container's credential agent", "GET", p->url,
                                  p->token ? arena_printf(a, "Authorization: %s", p->token) : NULL,
                                  "Check the log of eks-pod-identity-agent and the association of "
                                  "the pod's service account, or the role of the ECS task"};
    return credential_service_fetch(p->client, &q, a, ret, err);
}

/* Initializes the credential source, and reads its token. A new token may
 * belong to another service account, so it makes a renewal due. */
void container_role_init(container_role *p, const credential_client *client, arena *a)
{
    *p = (container_role){{.fetch = fetch, .repeats = true, .stop = client->stop}, client};
    if (read_environment(p, a, &p->error) == 0 && p->token)
        p->source.revision = hash_fast(bytes_str(p->token));
}
