#include "coordinator/admit/patterns.h"

#include "model/type/regexp.h"

enum { CACHE_BYTES = 1 << 20, FIRST_CHUNK_BYTES = 4 << 10, CHUNK_BYTES = 128 << 10 };

typedef struct compilation {
    env *env;
    bytes text, compiled;
    arena arena;
    int64_t took_ns;
} compilation;

static void compile_now(void *arg)
{
    compilation *x = arg;
    int64_t began_ns = env_cpu_ns(x->env);
    x->compiled = regexp_compile(x->text, &x->arena);
    x->took_ns = env_cpu_ns(x->env) - began_ns;
}

/* On another thread, because the compiler cannot yield. The caller frees x->arena. */
static void co_fn compile(compilation *x)
{
    arena_init_shared(&x->arena, FIRST_CHUNK_BYTES);
    env_offload(x->env, POOL_IO, compile_now, x);
}

pattern_cost co_fn pattern_measure(env *e, bytes text)
{
    compilation x = {e, text};
    compile(&x);
    arena_done(&x.arena);
    return (pattern_cost){x.compiled.n, x.took_ns};
}

void pattern_cache_init(pattern_cache *c)
{
    arena_init_chunks(&c->arena, FIRST_CHUNK_BYTES, CHUNK_BYTES);
    arena_share(&c->arena);
    c->by_text = (map){.arena = &c->arena};
    co_mutex_init(&c->compiling);
}

void pattern_cache_done(pattern_cache *c)
{
    arena_done(&c->arena);
}

/* A full cache starts over. Its users have copies. */
static const bytes *co_fn add(pattern_cache *c, const request *rq, bytes text)
{
    compilation x = {rq->env, text};
    compile(&x);
    request_charge_time(rq, x.took_ns);
    if (c->arena.used > CACHE_BYTES) {
        arena_done(&c->arena);
        c->by_text = (map){.arena = &c->arena};
    }
    bytes *kept = arena_new(&c->arena, bytes);
    *kept = arena_copy(&c->arena, x.compiled);
    map_put(&c->by_text, arena_copy(&c->arena, text), kept);
    arena_done(&x.arena);
    return kept;
}

bytes co_fn pattern_cache_get(pattern_cache *c, const request *rq, bytes text, arena *a)
{
    text = text.n ? text : BYTES_EMPTY;
    const bytes *kept = map_get(&c->by_text, text);
    if (kept)
        return arena_copy(a, *kept);
    co_lock(rq->env, &c->compiling); /* concurrent writes compile it once, and take one thread */
    kept = map_get(&c->by_text, text);
    bytes copy = arena_copy(a, *(kept ? kept : add(c, rq, text)));
    co_unlock(rq->env, &c->compiling);
    return copy;
}
