/* TLS on sockets: the engine (runtime/tls) receives and sends, and the rest of socket.c does not
 * notice. */
#include <dlfcn.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "base/alloc.h"
#include "runtime/uv/sock.h"

#define MODULE "ilion-tls.so"

/* OpenSSL allocates up to 300 KiB for a handshake, before the peer has proved anything. */
enum { HANDSHAKES_MAX = 128 };

/* Handshakes that one worker is accepting, the oldest first. */
typedef struct handshakes {
    list all;
    unsigned n;
} handshakes;

typedef struct accepting {
    list link;
    sock *sock;
    bool evicted;
} accepting;

typedef struct uv_tls {
    struct tls base; /* first */
    const tls_engine *engine;
    const tls_options *options;
    pthread_mutex_t lock;
    tls_context *context;          /* replaced by tls_reload */
    certificate_list certificates; /* of the context */
    handshakes accepting[];        /* by worker */
} uv_tls;

static const void *find_in_module(const char *symbol)
{
    void *module = dlopen(MODULE, RTLD_NOW);
    return module ? dlsym(module, symbol) : NULL;
}

static int load_engine(const tls_engine **ret, err_info *err)
{
    *ret = find_in_module(TLS_ENGINE);
    return *ret ? 0 : err_set(err, ERR_CONFIG, "TLS cannot be loaded: %s", dlerror());
}

int uv_load_keys(const key_engine **ret, err_info *err)
{
    *ret = find_in_module(KEY_ENGINE);
    return *ret ? 0
                : err_set(err, ERR_CONFIG,
                          "The cluster's secret needs a module that cannot be loaded: %s",
                          dlerror());
}

int uv_tls_new(env *e, const tls_options *o, tls **ret, err_info *err)
{
    const tls_engine *engine;
    tls_context *c;
    int r = load_engine(&engine, err);
    if (r == 0)
        r = engine->context_new(o, o->quiet ? NULL : e->log, &c, err);
    if (r < 0)
        return r;
    uv_tls *t = xzalloc(sizeof *t + e->workers * sizeof *t->accepting);
    *t = (uv_tls){.base = {e}, .engine = engine, .options = o, .context = c};
    t->certificates = engine->list_certificates(c);
    pthread_mutex_init(&t->lock, NULL);
    for (unsigned i = 0; i < e->workers; i++)
        list_init(&t->accepting[i].all);
    *ret = &t->base;
    return 0;
}

void uv_tls_free(tls *base)
{
    uv_tls *t = (uv_tls *)base;
    t->engine->context_free(t->context);
    free(t->certificates.at);
    pthread_mutex_destroy(&t->lock);
    free(t);
}

/* Whether the list has an unexpired certificate for the keystore's own key. */
static bool has_valid_own_certificate(const certificate_list *all, env *e)
{
    return all->n && all->at->kind == CERTIFICATE_OWN &&
           all->at->expires_s > env_machine_us(e) / 1000000;
}

/* Reloads the keys and certificates from their files, for future connections. An expired
 * certificate does not replace a valid one, because no verifying client could connect to undo that.
 * Reloads do not overlap. */
int uv_tls_reload(tls *base, err_info *err)
{
    uv_tls *t = (uv_tls *)base;
    tls_context *loaded;
    int r =
        t->engine->context_new(t->options, t->options->quiet ? NULL : base->env->log, &loaded, err);
    if (r < 0)
        return r;
    const certificate_list certificates = t->engine->list_certificates(loaded);
    if (has_valid_own_certificate(&t->certificates, base->env) &&
        !has_valid_own_certificate(&certificates, base->env)) {
        free(certificates.at);
        t->engine->context_free(loaded);
        return err_set(err, ERR_CONFIG, "the certificate in %s has expired", t->options->keystore);
    }
    pthread_mutex_lock(&t->lock);
    tls_context *old = t->context;
    t->context = loaded;
    free(t->certificates.at);
    t->certificates = certificates;
    pthread_mutex_unlock(&t->lock);
    t->engine->context_free(old);
    return 0;
}

certificate_list uv_tls_list_certificates(tls *base, arena *a)
{
    uv_tls *t = (uv_tls *)base;
    pthread_mutex_lock(&t->lock);
    const unsigned n = t->certificates.n;
    const certificate_list copy = {n, arena_array(a, certificate, n + 1)};
    memcpy(copy.at, t->certificates.at, n * sizeof *copy.at);
    pthread_mutex_unlock(&t->lock);
    return copy;
}

/* ---- the handshake ---- */

/* A record of a handshake begins with 22; no other protocol here does. */
static int co_fn begins_with_tls(sock *s, int64_t deadline, bool *ret)
{
    uint8_t first;
    ssize_t k;
    while ((k = recv(s->fd, &first, 1, MSG_PEEK)) < 0 && (errno == EAGAIN || errno == EINTR)) {
        int r = sock_wait_ready(s, UV_READABLE, deadline);
        if (r < 0)
            return r;
    }
    if (k != 1)
        return ERR_EOF;
    *ret = first == 22;
    return 0;
}

static void begin(sock *s, const tls_handshake *h)
{
    uv_tls *t = (uv_tls *)h->tls;
    tls_session_options o = {.fd = s->fd,
                             .connects = h->side == TLS_CONNECT,
                             .ip = t->options->verify_address ? s->base.peer_ip : NULL,
                             .max_validity_ms = t->options->max_validity_ms};
    s->engine = t->engine;
    pthread_mutex_lock(&t->lock);
    s->tls = t->engine->session_new(t->context, &o);
    pthread_mutex_unlock(&t->lock);
}

/* Frees the session at once: a closed socket lingers for seconds. */
static void abandon(sock *s)
{
    if (s->tls)
        s->engine->session_free(s->tls);
    s->tls = NULL;
    uv_stream_shut(&s->base);
}

static int wait_failed(sock *s, const tls_handshake *h, int r)
{
    return err_set(h->err, r, "%s: %s", s->base.peer,
                   r == ERR_EOF ? "closed without sending anything"
                                : "the TLS handshake timed out");
}

static int co_fn shake_hands(sock *s, const tls_handshake *h)
{
    begin(s, h);
    for (;;) {
        tls_step step = s->engine->handshake(s->tls, s->base.peer, h->err);
        if (step == TLS_DONE || step == TLS_FAILED)
            return step == TLS_DONE ? 0 : ERR_IO;
        int r =
            sock_wait_ready(s, step == TLS_WANTS_INPUT ? UV_READABLE : UV_WRITABLE, h->deadline);
        if (r < 0)
            return wait_failed(s, h, r);
    }
}

/* The oldest gives up its place, so that stalled handshakes cannot lock others out. */
static void evict_oldest(handshakes *running)
{
    accepting *oldest = container_of(list_pop(&running->all), accepting, link);
    running->n--;
    oldest->evicted = true;
    abandon(oldest->sock);
}

static int co_fn accept_handshake(sock *s, const tls_handshake *h)
{
    handshakes *running = &((uv_tls *)h->tls)->accepting[s->base.env->worker];
    accepting self = {.sock = s};
    if (running->n == HANDSHAKES_MAX)
        evict_oldest(running);
    list_push(&running->all, &self.link);
    running->n++;
    int r = shake_hands(s, h);
    if (self.evicted)
        return err_set(h->err, ERR_OVERLOADED,
                       "%s: its TLS handshake was the oldest of %d unfinished ones", s->base.peer,
                       HANDSHAKES_MAX);
    list_remove(&self.link);
    running->n--;
    return r;
}

/* A peer that stays silent costs no session. Where TLS is optional, it counts as a plain one. */
static int co_fn accept_peer(sock *s, const tls_handshake *h)
{
    bool secure = true;
    int r = begins_with_tls(s, h->deadline, &secure);
    if (r == ERR_TIMEOUT && h->side == TLS_ACCEPT_ANY)
        return 0;
    if (r < 0)
        return wait_failed(s, h, r);
    return secure || h->side == TLS_ACCEPT ? accept_handshake(s, h) : 0;
}

int co_fn uv_stream_secure(stream *base, const tls_handshake *h)
{
    sock *s = (sock *)base;
    must_be(s, SOCK_MAGIC);
    must(!s->tls && !base->in.n && !base->out.n);
    int r = h->side == TLS_CONNECT ? shake_hands(s, h) : accept_peer(s, h);
    if (r < 0)
        abandon(s);
    return r;
}

bool uv_stream_is_certified_for(stream *base, const char *ip)
{
    const sock *s = (sock *)base;
    return s->tls && s->engine->is_certified_for(s->tls, ip);
}

bytes uv_stream_certified_uri(stream *base, const char *prefix, arena *a)
{
    const sock *s = (sock *)base;
    return s->tls ? s->engine->certified_uri(s->tls, prefix, a) : BYTES_NULL;
}

bytes uv_stream_certified_name(stream *base, arena *a)
{
    const sock *s = (sock *)base;
    return s->tls ? s->engine->certified_name(s->tls, a) : BYTES_NULL;
}

bool uv_stream_is_secure(stream *base, const char **ret_protocol, const char **ret_cipher)
{
    const sock *s = (sock *)base;
    if (s->tls)
        s->engine->describe(s->tls, ret_protocol, ret_cipher);
    return s->tls != NULL;
}
