/* instance_role.c: see instance_role.h. A fetch makes three requests: for a session token, for the
 * name of the role, and for its credentials. */
#include "server/backup/destination/instance_role.h"

#include <strings.h>

#include "base/must.h"
#include "config/backup.h"

#define SERVICE "The instance metadata service"
#define ENDPOINT_VARIABLE "AWS_EC2_METADATA_SERVICE_ENDPOINT"
#define ROLES_PATH "/latest/meta-data/iam/security-credentials/"

static int choose_standard_endpoint(const char **ret, err_info *err)
{
    const char *mode = s3_variable(ENDPOINT_VARIABLE "_MODE");
    const bool is_ipv6 = mode && strcasecmp(mode, "IPv6") == 0;
    if (mode && !is_ipv6 && strcasecmp(mode, "IPv4") != 0)
        return err_set(err, ERR_CONFIG, ENDPOINT_VARIABLE "_MODE must be IPv4 or IPv6");
    *ret = is_ipv6 ? "http://[fd00:ec2::254]" : "http://169.254.169.254";
    return 0;
}

/* Chooses the metadata service's URL as Amazon's SDKs do. The result has no final slash. */
static int choose_endpoint(arena *a, const char **ret, err_info *err)
{
    const char *disabled = s3_variable("AWS_EC2_METADATA_DISABLED");
    const char *given = s3_variable(ENDPOINT_VARIABLE);
    if (disabled && strcasecmp(disabled, "true") == 0)
        return err_set(err, ERR_CONFIG,
                       "backup_destination has credentials=instance-role, but the node's "
                       "environment has AWS_EC2_METADATA_DISABLED=true. Remove one of them");
    if (!given)
        return choose_standard_endpoint(ret, err);
    if (backup_endpoint_check(given))
        return err_set(err, ERR_CONFIG, ENDPOINT_VARIABLE ": %s", backup_endpoint_check(given));
    const size_t n = strlen(given);
    *ret = arena_str(a, bytes_of(given, n - (given[n - 1] == '/')));
    return 0;
}

/* Sends a request whose answer is one word, and checks that the word is safe to put into a
 * header. */
static int ask_for_word(const credential_client *c, const credential_request *q, arena *a,
                        const char **ret, err_info *err)
{
    const char *text;
    const int r = credential_service_ask(c, q, a, &text, err);
    if (r < 0)
        return r;
    const char *word = arena_str(a, bytes_of(text, strcspn(text, "\r\n")));
    if (!*word || !s3_is_printable(word))
        return err_set(err, ERR_CONFIG, SERVICE " sent an empty or malformed answer. %s",
                       q->advice);
    *ret = word;
    return 0;
}

static int open_session(const credential_client *c, const char *endpoint, arena *a,
                        const char **ret_token, err_info *err)
{
    const credential_request q = {
        SERVICE, "PUT", arena_printf(a, "%s/latest/api/token", endpoint),
        "X-aws-ec2-metadata-token-ttl-seconds: 60",
        "Check that the instance's metadata options enable it, with a hop limit of 2 for a node in "
        "a container"};
    return ask_for_word(c, &q, a, ret_token, err);
}

static int fetch(credential_source *s, arena *a, s3_credentials *ret, err_info *err)
{
    const credential_client *c = container_of(s, instance_role, source)->client;
    const char *endpoint = "", *token = "", *role = "";
    int r = choose_endpoint(a, &endpoint, err);
    if (r == 0)
        r = open_session(c, endpoint, a, &token, err);
    if (r < 0)
        return r;
    credential_request q = {SERVICE, "GET", arena_printf(a, "%s" ROLES_PATH, endpoint),
                            arena_printf(a, "X-aws-ec2-metadata-token: %s", token),
                            "Check that the instance has a role, and that the role trusts EC2"};
    r = ask_for_word(c, &q, a, &role, err);
    if (r < 0)
        return r;
    q.url = arena_printf(a, "%s%s", q.url, role);
    return credential_service_fetch(c, &q, a, ret, err);
}

void instance_role_init(instance_role *role, const credential_client *client)
{
    *role = (instance_role){{.fetch = fetch, .repeats = true, .stop = client->stop}, client};
}
