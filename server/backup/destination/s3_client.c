#include "server/backup/destination/s3_client.h"

#include <dlfcn.h>
#include <inttypes.h>
#include <nettle/base64.h>
#include <nettle/md5.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/formats/percent.h"
#include "base/list.h"
#include "base/must.h"
#include "base/text.h"
#include "server/backup/destination/container_role.h"
#include "server/backup/destination/http_engine.h"
#include "server/backup/destination/instance_role.h"
#include "server/backup/destination/s3_address.h"
#include "server/backup/destination/web_identity.h"

enum {
    ATTEMPTS = 9, /* their pauses add up to 25 s */
    FIRST_PAUSE_US = 100000,
    DIGEST_PIECE_BYTES = 64 << 10,
    XML_MAX = 16 << 20,
};

struct s3_client {
    const driver *driver;
    const http_engine *engine;
    void *session;
    const char *endpoint; /* NULL: Amazon's */
    char *region, *bucket_url;
    const char *ca_file, *credentials_file;
    arena secrets;
    s3_credentials credentials;
    credential_cache *cache;
    bool uses_cache; /* the credentials have come from the credential cache */
    buf xml;
};

/* ---- text ---- */

bytes s3_xml_next(bytes *xml, const char *name)
{
    autofree char *open = xprintf("<%s>", name), *close = xprintf("</%s>", name);
    const uint8_t *end = xml->p + xml->n, *from = memmem(xml->p, xml->n, open, strlen(open));
    from = from ? from + strlen(open) : end;
    const uint8_t *to = memmem(from, (size_t)(end - from), close, strlen(close));
    if (!to)
        return BYTES_NULL;
    *xml = bytes_of(to, (size_t)(end - to));
    return bytes_of(from, (size_t)(to - from));
}

const char *s3_xml_text(bytes xml, const char *name, arena *a)
{
    static const char *const entities[] = {"&&amp;",  "<&lt;",   ">&gt;", "\"&quot;",
                                           "\"&#34;", "'&apos;", "'&#39;"};
    bytes content = s3_xml_next(&xml, name);
    char *text = arena_str(a, content.p ? content : BYTES_EMPTY), *to = text;
    for (const char *p = text; *p; to++) {
        size_t i = *p == '&' ? 0 : ARRAY_LEN(entities);
        while (i < ARRAY_LEN(entities) && strncmp(p, entities[i] + 1, strlen(entities[i] + 1)))
            i++;
        *to = *(i < ARRAY_LEN(entities) ? entities[i] : p);
        p += i < ARRAY_LEN(entities) ? strlen(entities[i] + 1) : 1;
    }
    *to = 0;
    return text;
}

/* ---- one attempt ---- */

typedef struct attempt {
    http_exchange http;
    s3_client *client;
    const s3_request *request;
    uint64_t *delivered; /* to the sink, by all attempts */
    const char *etag;    /* of the object that they came from; "": unknown */
    uint64_t position;   /* in a response that ignored the range */
    int local_error;     /* of the source or the sink */
    err_info *err;
} attempt;

static bool read_body(http_exchange *x, uint64_t offset, void *p, size_t n)
{
    attempt *t = container_of(x, attempt, http);
    const s3_request *q = t->request;
    t->local_error = q->body->read(q->body->arg, q->body_offset + offset, p, n, t->err);
    return t->local_error == 0;
}

static bool write_response(http_exchange *x, bytes piece)
{
    attempt *t = container_of(x, attempt, http);
    const object_sink *to = t->request->to;
    if (!to || x->status / 100 != 2) {
        buf_bytes(&t->client->xml, piece);
        return t->client->xml.n <= XML_MAX;
    }
    uint64_t known = x->status == 206 ? 0 : *t->delivered - t->position;
    t->position += piece.n;
    if (known >= piece.n)
        return true;
    *t->delivered += piece.n - known;
    t->local_error = to->write(to->arg, bytes_from(piece, known), t->err);
    return t->local_error == 0;
}

/* Reads the body once before it is sent, because a header precedes it. */
static const char *digest_header(attempt *t, arena *a)
{
    uint64_t size = t->request->body_bytes;
    uint8_t digest[MD5_DIGEST_SIZE], *piece = arena_alloc(a, DIGEST_PIECE_BYTES);
    char text[BASE64_ENCODE_RAW_LENGTH(MD5_DIGEST_SIZE) + 1] = "";
    struct md5_ctx md5;
    md5_init(&md5);
    for (uint64_t at = 0; at < size; at += DIGEST_PIECE_BYTES) {
        size_t n = size - at < DIGEST_PIECE_BYTES ? size - at : DIGEST_PIECE_BYTES;
        if (atomic_load(t->client->driver->stop) || !read_body(&t->http, at, piece, n))
            return NULL;
        md5_update(&md5, n, piece);
    }
    md5_digest(&md5, sizeof digest, digest);
    base64_encode_raw(text, sizeof digest, digest);
    return arena_printf(a, "Content-MD5: %s", text);
}

static const char *url_of(const s3_client *c, const s3_request *q, arena *a)
{
    bool has_path = strchr(strstr(c->bucket_url, "://") + strlen("://"), '/');
    const char *key = q->name    ? arena_printf(a, "/%s%s", c->driver->location->prefix, q->name)
                      : has_path ? ""
                                 : "/";
    return arena_printf(a, "%s%s%s%s", c->bucket_url, percent_encode(key, true, a),
                        q->query ? "?" : "", q->query ? q->query : "");
}

static void perform(attempt *t, arena *a)
{
    s3_client *c = t->client;
    const s3_request *q = t->request;
    const char *headers[6] = {"x-amz-content-sha256: UNSIGNED-PAYLOAD"};
    size_t n = 1;
    if (q->body_bytes && !(headers[n++] = digest_header(t, a)))
        return;
    if (c->credentials.token)
        headers[n++] = arena_printf(a, "x-amz-security-token: %s", c->credentials.token);
    if (*t->etag)
        headers[n++] = arena_printf(a, "If-Match: %s", t->etag);
    if (*t->delivered)
        headers[n] = arena_printf(a, "Range: bytes=%" PRIu64 "-", *t->delivered);
    t->http = (http_exchange){
        .method = q->method,
        .url = url_of(c, q, a),
        .headers = headers,
        .signature = arena_printf(a, "aws:amz:%s:s3", c->region),
        .key_id = c->credentials.key_id,
        .secret = c->credentials.secret,
        .ca_file = c->ca_file,
        .stop = c->driver->stop,
        .body_bytes = q->body_bytes,
        .read = q->body ? read_body : NULL,
        .write = write_response,
    };
    c->xml.n = 0;
    c->engine->perform(c->session, &t->http);
    t->http.headers = NULL;
}

/* ---- its response ---- */

static void set_region(s3_client *c, const char *region)
{
    free(c->region);
    free(c->bucket_url);
    c->region = xstrdup(region);
    c->bucket_url = s3_bucket_url(c->driver->location, c->endpoint, region);
}

/* The bucket's region according to a redirect or a refused signature; NULL: none is named. */
static const char *named_region(const attempt *t, arena *a)
{
    bytes xml = buf_view(&t->client->xml);
    const char *named[] = {t->http.region, s3_xml_text(xml, "Region", a),
                           s3_region_of_host(s3_xml_text(xml, "Endpoint", a), a),
                           s3_region_of_host(t->http.location, a)};
    for (size_t i = 0; i < ARRAY_LEN(named); i++)
        if (s3_region_is_valid(named[i]) && (t->http.status / 100 == 3 || t->http.status == 400))
            return named[i];
    return NULL;
}

static bool follow_region(s3_client *c, const char *region)
{
    if (!region || strcmp(region, c->region) == 0 || !s3_regions_share_domain(region, c->region))
        return false;
    set_region(c, region);
    return true;
}

static const char *redirect_advice(const attempt *t, arena *a)
{
    const s3_client *c = t->client;
    const char *region = named_region(t, a);
    const char *host = s3_xml_text(buf_view(&c->xml), "Endpoint", a);
    if (t->http.status / 100 != 3 && (!region || strcmp(region, c->region) == 0))
        return "";
    if (region)
        return arena_printf(
            a, " The bucket is in the region %s. Set region=%s%s in backup_destination", region,
            region, c->endpoint ? " and that region's endpoint=" : "");
    return arena_printf(a,
                        " The node follows no redirect to another host (%.120s). Check endpoint= "
                        "and region= in backup_destination",
                        *host ? host : t->http.location);
}

/* Amazon redirects for a while after a bucket was created. */
static bool is_passing(const s3_client *c, long status, const char *code)
{
    static const char *const codes[] = {"RequestTimeout",   "IncompleteBody",
                                        "BadDigest",        "InvalidDigest",
                                        "OperationAborted", "ConditionalRequestConflict"};
    return text_is_among(code, codes, ARRAY_LEN(codes)) || (status >= 500 && status != 501) ||
           status == 200 || status == 408 || status == 429 || (status == 307 && !c->endpoint);
}

/* The outcome of an attempt. The completion of a multipart upload can report an error with the
 * status 200, and a gateway can answer 404 for an object that exists. Only a write (PUT, POST) can
 * lack space. */
static int judge(attempt *t, arena *a, bool *ret_retry)
{
    s3_client *c = t->client;
    const http_exchange *x = &t->http;
    bytes xml = buf_view(&c->xml), rest = xml;
    bool failed = x->status >= 300 || (*x->method == 'P' && s3_xml_next(&rest, "Error").p);
    *ret_retry = !x->permanent;
    if (x->status == 416 && *t->delivered) /* the object ends where the range begins */
        return 0;
    if (!failed)
        return *x->error ? err_set(t->err, ERR_IO, "%s: %s", c->bucket_url, x->error) : 0;
    const char *code = s3_xml_text(xml, "Code", a);
    bool may_pass = is_passing(c, x->status, code); /* also a quota of requests */
    bool is_full = *x->method == 'P' && (x->status == 507 || strstr(code, "StorageFull") ||
                                         (!may_pass && strstr(code, "Quota")));
    bool is_missing =
        x->status == 404 && (!strcmp(code, "NoSuchKey") || !strcmp(code, "NoSuchUpload"));
    *ret_retry = !is_full && may_pass;
    return err_set(t->err,
                   is_full      ? ERR_NO_SPACE
                   : is_missing ? ERR_NOT_FOUND
                                : ERR_IO,
                   "%s answered %ld %.60s: %.300s%s", c->bucket_url, x->status, code,
                   s3_xml_text(xml, "Message", a), redirect_advice(t, a));
}

/* ---- retries ---- */

static void pause_after(const s3_client *c, unsigned attempts)
{
    for (unsigned i = 0; i < 1u << (attempts - 1) && !atomic_load(c->driver->stop); i++)
        usleep(FIRST_PAUSE_US);
}

/* Gets the node's temporary credentials from the source that the destination selects, or else for
 * the web identity that `found` names. */
static int get_from_cache(s3_client *c, const s3_credentials *found, err_info *err)
{
    const driver *d = c->driver;
    const credential_client client = {d->env,  c->engine, c->session,
                                      d->stop, c->region, c->ca_file};
    instance_role role;
    container_role container;
    web_identity web;
    credential_source *source;
    if (d->location->credentials == BACKUP_CREDENTIALS_INSTANCE_ROLE) {
        instance_role_init(&role, &client);
        source = &role.source;
    } else if (d->location->credentials == BACKUP_CREDENTIALS_CONTAINER_ROLE) {
        container_role_init(&container, &client, &c->secrets);
        source = &container.source;
    } else {
        web_identity_init(&web, &client, found, &c->secrets);
        source = &web.source;
    }
    return credential_cache_get(c->cache, source, &c->secrets, &c->credentials, err);
}

static int get_with_retries(s3_client *c, const s3_credentials *found, err_info *err)
{
    for (unsigned attempts = 1;; attempts++) {
        int r = get_from_cache(c, found, err);
        if (r != ERR_UNAVAILABLE || attempts == ATTEMPTS ||
            credential_cache_has_long_outage(c->cache))
            return r;
        pause_after(c, attempts);
    }
}

/* Loads the credentials on first use, and again before they expire. */
static int load_credentials(s3_client *c, err_info *err)
{
    const driver *d = c->driver;
    const bool has_selected_source = d->location->credentials != BACKUP_CREDENTIALS_DEFAULT;
    s3_credentials found = {0};
    if (env_now_us(d->env) / 1000 < c->credentials.renew_ms)
        return 0;
    arena_reset(&c->secrets);
    c->credentials = (s3_credentials){0};
    int r = 0;
    if (!has_selected_source)
        r = s3_credentials_load(d->env, c->credentials_file, d->stop, &c->secrets, &found, err);
    c->uses_cache = has_selected_source || found.token_file;
    if (c->uses_cache)
        r = get_with_retries(c, &found, err);
    else if (r == 0)
        c->credentials = found;
    if (r < 0)
        return driver_check_stop(d, err) < 0 ? ERR_CANCELLED : ERR_IO;
    return 0;
}

/* Makes the next attempt load the credentials again, after the bucket has refused a request. */
static void note_refusal(s3_client *c, arena *a)
{
    static const char *const invalid[] = {"ExpiredToken", "InvalidAccessKeyId", "InvalidToken",
                                          "InvalidTokenId", "TokenRefreshRequired"};
    const char *code = s3_xml_text(buf_view(&c->xml), "Code", a);
    if (c->uses_cache)
        credential_cache_note_refusal(c->cache, &c->credentials,
                                      text_is_among(code, invalid, ARRAY_LEN(invalid)));
    c->credentials.renew_ms = 0;
}

static int send_with_retries(s3_client *c, const s3_request *q, arena *a, s3_response *ret,
                             err_info *err)
{
    uint64_t delivered = q->offset;
    bool reloaded = false, redirected = false;
    *ret->etag = 0;
    for (unsigned attempts = 1;; attempts++) {
        attempt t = {
            .client = c, .request = q, .delivered = &delivered, .etag = ret->etag, .err = err};
        uint64_t before = delivered;
        bool retry;
        int r = load_credentials(c, err);
        if (r < 0)
            return r;
        arena_reset(a);
        perform(&t, a);
        if (t.local_error < 0 || driver_check_stop(c->driver, err) < 0)
            return t.local_error < 0 ? t.local_error : ERR_CANCELLED;
        r = judge(&t, a, &retry);
        ret->xml = buf_view(&c->xml);
        if (r == 0 || delivered > before)
            memcpy(ret->etag, t.http.etag, sizeof ret->etag);
        if (r == 0)
            return 0;
        if (!redirected && follow_region(c, named_region(&t, a)))
            redirected = retry = true;
        if (!retry && !reloaded && (t.http.status == 400 || t.http.status == 403)) {
            reloaded = retry = true; /* the credentials may have been rotated */
            note_refusal(c, a);
        }
        attempts = delivered > before ? 1 : attempts;
        if (!retry || attempts == ATTEMPTS)
            return r;
        pause_after(c, attempts);
    }
}

int s3_send(driver *d, const s3_request *q, s3_response *ret, err_info *err)
{
    s3_response ignored;
    arena a;
    arena_init_shared(&a, 4096);
    int r = send_with_retries(d->client, q, &a, ret ? ret : &ignored, err);
    arena_done(&a);
    return r;
}

/* ---- life cycle ---- */

static const char *first_of(const char *given, const char *variable, const char *other_variable)
{
    return given                   ? given
           : s3_variable(variable) ? s3_variable(variable)
                                   : s3_variable(other_variable);
}

int s3_client_open(const driver *d, const char *credentials_file, credential_cache *cache,
                   s3_client **ret, err_info *err)
{
    const backup_location *l = d->location;
    const char *endpoint = first_of(l->endpoint, "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL");
    const char *region = first_of(l->region, "AWS_REGION", "AWS_DEFAULT_REGION");
    if (endpoint && backup_endpoint_check(endpoint))
        return err_set(err, ERR_CONFIG, "AWS_ENDPOINT_URL: %s", backup_endpoint_check(endpoint));
    if (region && !s3_region_is_valid(region))
        return err_set(err, ERR_CONFIG, "The bucket's region must be a name such as us-east-1");
    void *module = dlopen(HTTP_ENGINE_MODULE, RTLD_NOW);
    const http_engine *engine = module ? dlsym(module, HTTP_ENGINE) : NULL;
    void *session = engine ? engine->open() : NULL;
    if (!session)
        return err_set(err, ERR_CONFIG, "The S3 client cannot be loaded: %s",
                       engine ? "libcurl failed to start" : dlerror());
    s3_client *c = xzalloc(sizeof *c);
    *c = (s3_client){
        d, engine, session, endpoint, .credentials_file = credentials_file, .cache = cache};
    arena_init_shared(&c->secrets, 1024);
    if (!region && s3_configured_region(d->env, &c->secrets, &region, err) < 0) {
        s3_client_close(c);
        return ERR_CONFIG;
    }
    set_region(c, region && s3_region_is_valid(region) ? region : "us-east-1");
    c->ca_file = first_of(l->ca_file, "AWS_CA_BUNDLE", "SSL_CERT_FILE");
    *ret = c;
    return 0;
}

s3_client *s3_client_close(s3_client *c)
{
    if (!c)
        return NULL;
    c->engine->close(c->session);
    arena_done(&c->secrets);
    buf_done(&c->xml);
    free(c->bucket_url);
    free(c->region);
    free(c);
    return NULL;
}
