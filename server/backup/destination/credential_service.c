/* credential_service.c: see credential_service.h. */
#include "server/backup/destination/credential_service.h"

#include <jansson.h>

#include "base/formats/json_depth.h"
#include "base/must.h"

enum { RESPONSE_MAX = 64 << 10, TIMEOUT_S = 5 };

typedef struct call {
    http_exchange http;
    buf response;
} call;

static bool write_response(http_exchange *x, bytes piece)
{
    buf *response = &container_of(x, call, http)->response;
    buf_bytes(response, piece);
    return response->n <= RESPONSE_MAX;
}

/* Returns the code and the message of an error in JSON, as " (CODE: MESSAGE)", or else "". The
 * services differ in the letter case of both names. A text that repeats the request's token is left
 * out. */
static const char *reason_in(bytes response, const credential_request *q, arena *a)
{
    json_t *all = json_is_deeper(response, JSON_SAFE_DEPTH)
                      ? NULL
                      : json_loadb((const char *)response.p, response.n, 0, NULL);
    const char *code = "", *message = "";
    json_unpack(all, "{s?s s?s s?s s?s}", "Code", &code, "code", &code, "Message", &message,
                "message", &message);
    const char *token = q->header ? strchr(q->header, ' ') + 1 : NULL;
    if (token && strstr(message, token))
        message = "";
    const char *reason = *code || *message ? arena_printf(a, " (%.60s%s%.200s)", code,
                                                          *code && *message ? ": " : "", message)
                                           : "";
    json_decref(all);
    return reason;
}

static int check_response(const call *done, const credential_request *q, arena *a, err_info *err)
{
    const http_exchange *x = &done->http;
    if (done->response.n > RESPONSE_MAX)
        return err_set(err, ERR_CONFIG, "%s answered with more than %d bytes", q->service,
                       RESPONSE_MAX);
    if (*x->error)
        return err_set(err, x->permanent ? ERR_CONFIG : ERR_UNAVAILABLE,
                       "%s did not answer: %s. %s", q->service, x->error, q->advice);
    if (x->status == 200)
        return 0;
    const char *reason = reason_in(buf_view(&done->response), q, a);
    if (x->status >= 500 || x->status == 408 || x->status == 429)
        return err_set(err, ERR_UNAVAILABLE, "%s answered %ld%s", q->service, x->status, reason);
    return err_set(err, ERR_CONFIG, "%s answered %ld%s. %s", q->service, x->status, reason,
                   q->advice);
}

int credential_service_ask(const credential_client *c, const credential_request *q, arena *a,
                           const char **ret, err_info *err)
{
    const char *const headers[] = {q->header, NULL};
    call x = {.http = {.method = q->method,
                       .url = q->url,
                       .headers = headers,
                       .ca_file = s3_variable("AWS_CA_BUNDLE"),
                       .stop = c->stop,
                       .write = write_response}};
    c->engine->perform_within(c->session, &x.http, TIMEOUT_S);
    const int r = check_response(&x, q, a, err);
    if (r == 0)
        *ret = x.response.n ? arena_str(a, buf_view(&x.response)) : "";
    buf_done(&x.response);
    return r;
}

int credential_service_fetch(const credential_client *c, const credential_request *q, arena *a,
                             s3_credentials *ret, err_info *err)
{
    const char *json;
    int r = credential_service_ask(c, q, a, &json, err);
    if (r < 0)
        return r;
    const s3_credentials issued = s3_credentials_parse_json(bytes_str(json), "Token", a);
    if (!issued.key_id || !issued.secret || !issued.token)
        return err_set(err, ERR_CONFIG, "%s answered without credentials%s. %s", q->service,
                       reason_in(bytes_str(json), q, a), q->advice);
    r = s3_credentials_check(&issued, err);
    if (r == 0)
        *ret = issued;
    return r;
}
