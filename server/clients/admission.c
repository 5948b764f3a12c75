#include "server/clients/admission.h"

#include <pthread.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/map.h"

struct admission {
    pthread_mutex_t lock;
    int64_t max, max_per_ip; /* per ip: -1 = none */
    int64_t clients;
    uint64_t refused;
    map by_ip; /* textual IP -> admission_ip */
    request_load requests;
    atomic_bool old_protocols;
};

typedef struct admission_ip {
    int64_t clients;
    request_load requests;
    char ip[];
} admission_ip;

admission *admission_new(const config *c, unsigned workers)
{
    admission *a = xmalloc(sizeof *a);
    *a = (admission){.max = c->native_transport_max_concurrent_connections,
                     .max_per_ip = c->native_transport_max_concurrent_connections_per_ip,
                     .old_protocols = c->native_transport_allow_older_protocols};
    pthread_mutex_init(&a->lock, NULL);
    request_load_init(&a->requests, workers);
    return a;
}

static void entry_free(admission_ip *e)
{
    request_load_done(&e->requests);
    free(e);
}

admission *admission_free(admission *a)
{
    const map_slot *s;
    for (size_t i = 0; (s = map_next(&a->by_ip, &i));)
        entry_free(s->value);
    map_done(&a->by_ip);
    request_load_done(&a->requests);
    pthread_mutex_destroy(&a->lock);
    free(a);
    return NULL;
}

static admission_ip *entry_of(admission *a, const char *ip)
{
    admission_ip *e = map_get(&a->by_ip, bytes_str(ip));
    if (!e) {
        size_t n = strlen(ip) + 1;
        e = xmalloc(sizeof *e + n);
        e->clients = 0;
        request_load_init(&e->requests, a->requests.workers);
        memcpy(e->ip, ip, n);
        map_put(&a->by_ip, bytes_str(e->ip), e);
    }
    return e;
}

static void forget_unused(admission *a, admission_ip *e)
{
    if (e->clients)
        return;
    map_del(&a->by_ip, bytes_str(e->ip));
    entry_free(e);
}

bool admission_enter(admission *a, const char *ip, uint64_t *ret_refused)
{
    pthread_mutex_lock(&a->lock);
    admission_ip *e = entry_of(a, ip);
    bool ok = a->clients < a->max && (a->max_per_ip < 0 || e->clients < a->max_per_ip);
    a->clients += ok;
    e->clients += ok;
    a->refused += !ok;
    forget_unused(a, e);
    *ret_refused = a->refused;
    pthread_mutex_unlock(&a->lock);
    return ok;
}

void admission_leave(admission *a, const char *ip)
{
    pthread_mutex_lock(&a->lock);
    a->clients--;
    admission_ip *e = entry_of(a, ip);
    e->clients--;
    forget_unused(a, e);
    pthread_mutex_unlock(&a->lock);
}

bool admission_enter_unnamed(admission *a, uint64_t *ret_refused)
{
    pthread_mutex_lock(&a->lock);
    bool ok = a->clients < a->max;
    a->clients += ok;
    a->refused += !ok;
    *ret_refused = a->refused;
    pthread_mutex_unlock(&a->lock);
    return ok;
}

void admission_leave_unnamed(admission *a)
{
    pthread_mutex_lock(&a->lock);
    a->clients--;
    pthread_mutex_unlock(&a->lock);
}

request_load *admission_load(admission *a, const char *ip)
{
    pthread_mutex_lock(&a->lock);
    admission_ip *e = entry_of(a, ip);
    pthread_mutex_unlock(&a->lock);
    return &e->requests;
}

request_load *admission_total_load(admission *a)
{
    return &a->requests;
}

bool admission_allows_old_protocols(const admission *a)
{
    return a->old_protocols;
}

void admission_allow_old_protocols(admission *a, bool allow)
{
    a->old_protocols = allow;
}
