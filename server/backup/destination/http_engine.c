#include "server/backup/destination/http_engine.h"

#include <curl/curl.h>
#include <pthread.h>
#include <stdio.h>
#include <strings.h>

enum { CONNECT_TIMEOUT_S = 10, STALL_TIMEOUT_S = 60, BUFFER_BYTES = 256 << 10 };

typedef struct transfer {
    CURL *curl;
    http_exchange *exchange;
    uint64_t sent;
} transfer;

static size_t on_read(char *p, size_t size, size_t count, void *arg)
{
    transfer *t = arg;
    uint64_t left = t->exchange->body_bytes - t->sent;
    size_t n = left < size * count ? left : size * count;
    if (n && !t->exchange->read(t->exchange, t->sent, p, n))
        return CURL_READFUNC_ABORT;
    t->sent += n;
    return n;
}

static size_t on_write(char *p, size_t size, size_t count, void *arg)
{
    transfer *t = arg;
    curl_easy_getinfo(t->curl, CURLINFO_RESPONSE_CODE, &t->exchange->status);
    return t->exchange->write(t->exchange, bytes_of(p, size * count)) ? size * count : 0;
}

static size_t on_header(char *p, size_t size, size_t count, void *arg)
{
    http_exchange *x = arg;
    char line[sizeof x->etag];
    snprintf(line, sizeof line, "%.*s", (int)(size * count), p);
    char *value = line + strcspn(line, ":");
    if (*value)
        *value++ = 0;
    char *field = strcasecmp(line, "ETag") == 0                  ? x->etag
                  : strcasecmp(line, "x-amz-bucket-region") == 0 ? x->region
                  : strcasecmp(line, "Location") == 0            ? x->location
                                                                 : NULL;
    if (field)
        sscanf(value, " %120[^\r\n]", field);
    return size * count;
}

static int on_progress(void *arg, curl_off_t a, curl_off_t b, curl_off_t c, curl_off_t d)
{
    const http_exchange *x = arg;
    (void)a, (void)b, (void)c, (void)d;
    return atomic_load(x->stop);
}

static void set_connection(CURL *curl, const http_exchange *x)
{
    curl_easy_setopt(curl, CURLOPT_URL, x->url);
    curl_easy_setopt(curl, CURLOPT_PROXY, "");
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, (long)CONNECT_TIMEOUT_S);
    curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
    curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, (long)STALL_TIMEOUT_S);
    curl_easy_setopt(curl, CURLOPT_BUFFERSIZE, (long)BUFFER_BYTES);
    curl_easy_setopt(curl, CURLOPT_UPLOAD_BUFFERSIZE, (long)BUFFER_BYTES);
    curl_easy_setopt(curl, CURLOPT_AWS_SIGV4, x->signature);
    curl_easy_setopt(curl, CURLOPT_USERNAME, x->key_id);
    curl_easy_setopt(curl, CURLOPT_PASSWORD, x->secret);
    if (x->ca_file) {
        curl_easy_setopt(curl, CURLOPT_CAINFO, x->ca_file);
        curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
    }
}

static void set_callbacks(transfer *t)
{
    CURL *curl = t->curl;
    http_exchange *x = t->exchange;
    curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, x->method);
    if (x->read) {
        curl_easy_setopt(curl, CURLOPT_UPLOAD, 1L);
        curl_easy_setopt(curl, CURLOPT_INFILESIZE_LARGE, (curl_off_t)x->body_bytes);
        curl_easy_setopt(curl, CURLOPT_READFUNCTION, on_read);
        curl_easy_setopt(curl, CURLOPT_READDATA, t);
    }
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_write);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, t);
    curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, on_header);
    curl_easy_setopt(curl, CURLOPT_HEADERDATA, x);
    curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, on_progress);
    curl_easy_setopt(curl, CURLOPT_XFERINFODATA, x);
    curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
}

static void perform(void *session, http_exchange *x)
{
    char detail[CURL_ERROR_SIZE] = "";
    transfer t = {session, x};
    struct curl_slist *headers = NULL;
    for (const char *const *h = x->headers; *h; h++)
        headers = curl_slist_append(headers, *h);
    set_connection(t.curl, x);
    set_callbacks(&t);
    curl_easy_setopt(t.curl, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(t.curl, CURLOPT_ERRORBUFFER, detail);
    CURLcode code = curl_easy_perform(t.curl);
    curl_easy_getinfo(t.curl, CURLINFO_RESPONSE_CODE, &x->status);
    if (code != CURLE_OK)
        snprintf(x->error, sizeof x->error, "%s", *detail ? detail : curl_easy_strerror(code));
    x->permanent = code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE ||
                   code == CURLE_URL_MALFORMAT;
    curl_easy_reset(t.curl); /* keeps the connection */
    curl_slist_free_all(headers);
}

static void perform_within(void *session, http_exchange *exchange, long timeout_s)
{
    curl_easy_setopt(session, CURLOPT_TIMEOUT, timeout_s);
    perform(session, exchange);
}

static void initialize(void)
{
    curl_global_init(CURL_GLOBAL_DEFAULT);
}

static void *open_session(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, initialize);
    return curl_easy_init();
}

const http_engine ilion_http_engine = {open_session, curl_easy_cleanup, perform, perform_within};
