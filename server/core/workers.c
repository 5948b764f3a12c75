#include "server/rounds.h"

#include "base/must.h"

static void co_fn visit_run(void *arg)
{
    visit *v = arg;
    v->fn(v);
}

int co_fn round_run(node *n, void (*fn)(visit *v), round *r)
{
    must_be(n, NODE_MAGIC);
    for (unsigned i = 0; i < n->n_workers && r->result == 0; i++) {
        visit v = {&n->workers[i], fn, r};
        env_call(n->home, v.worker->env, visit_run, &v);
    }
    return r->result;
}
