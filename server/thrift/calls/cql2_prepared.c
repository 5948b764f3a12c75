#include "server/thrift/calls/cql2_prepared.h"

#include "base/alloc.h"

static void evict(cql2_prepared *k, size_t at)
{
    cql2_text *t = &k->texts.p[at];
    k->bytes -= t->n;
    free(t->p);
    memmove(t, t + 1, (--k->texts.n - at) * sizeof *t);
}

static cql2_text *find(const cql2_prepared *k, int32_t id)
{
    for (size_t i = k->texts.n; i-- > 0;)
        if (k->texts.p[i].id == id)
            return &k->texts.p[i];
    return NULL;
}

void cql2_prepared_add(cql2_prepared *k, int32_t id, bytes text)
{
    cql2_text t = {id, text.n, NULL}, *old = find(k, t.id);
    if (old && bytes_eq(bytes_of(old->p, old->n), text))
        return;
    if (old) /* another text with the same ID */
        evict(k, (size_t)(old - k->texts.p));
    t.p = xmalloc(text.n + 1);
    if (text.n)
        memcpy(t.p, text.p, text.n);
    vec_push(&k->texts, t);
    k->bytes += t.n;
    while (k->bytes > CQL2_PREPARED_BYTES && k->texts.n > 1)
        evict(k, 0);
}

bytes cql2_prepared_find(const cql2_prepared *k, int32_t id)
{
    const cql2_text *t = find(k, id);
    return t ? bytes_of(t->p, t->n) : BYTES_NULL;
}

void cql2_prepared_done(cql2_prepared *k)
{
    while (k->texts.n)
        evict(k, k->texts.n - 1);
    vec_done(&k->texts);
}
