/* Feature gates: a schema change that earlier releases would not understand is refused while a live
 * node runs one of them. */
#include "coordinator/cluster/features.h"

#include "coordinator/internal.h"
#include "gossip/messaging.h"

/* A feature, and the version of the internode protocol that introduced it. */
typedef struct feature {
    uint8_t version;
    const char *name;
} feature;

/* A peer's protocol version is known once it has responded. */
static int co_fn check_peer(coordinator *c, request *rq, const endpoint *e, const feature *what)
{
    bytes reply;
    err_info silent;
    request own = *rq;
    own.err = &silent;
    own.deadline = coordinator_deadline(rq, c->timeouts.read_us);
    int r =
        messaging_ask(c->messaging, &own, &(message){e->address, VERB_ECHO, BYTES_EMPTY}, &reply);
    return r < 0 || messaging_speaks(c->messaging, rq->env, e->address, what->version)
               ? 0
               : err_set(rq->err, ERR_NOT_SUPPORTED,
                         "%s require all nodes to be upgraded: /%s runs an earlier release",
                         what->name, e->address);
}

static int co_fn check_peers(coordinator *c, request *rq, const feature *what)
{
    ring *r = coordinator_ring(c, rq->env);
    int code = 0;
    for (unsigned i = 0; i < r->n_endpoints && code == 0; i++)
        if (i != r->local && r->endpoints[i].alive)
            code = check_peer(c, rq, &r->endpoints[i], what);
    ring_unref(r);
    return code;
}

int co_fn coordinate_check_indexes(coordinator *c, request *rq)
{
    return check_peers(c, rq, &(feature){INTERNODE_VERSION_FORWARD, "Secondary indexes"});
}

int co_fn coordinate_check_views(coordinator *c, request *rq)
{
    return check_peers(c, rq, &(feature){INTERNODE_VERSION_VIEWS, "Materialized views"});
}

int co_fn coordinate_check_functions(coordinator *c, request *rq)
{
    return check_peers(c, rq, &(feature){INTERNODE_VERSION_VIEWS, "Functions"});
}

int co_fn coordinate_check_composites(coordinator *c, request *rq)
{
    return check_peers(
        c, rq,
        &(feature){INTERNODE_VERSION_COMPOSITES,
                   "Super column families and declared columns with composite names"});
}

typedef enum release { RELEASE_0_3, RELEASE_THIS, RELEASE_0_5 } release;

/* Members that are down count too: they get the schema and their hints when they return. */
static const endpoint *find_earlier(const ring *r, release least)
{
    for (unsigned i = 0; i < r->n_endpoints; i++) {
        const endpoint *e = &r->endpoints[i];
        const bool runs[] = {e->merges_schema, e->upgraded, e->runs_0_5};
        if (i != r->local && !runs[least])
            return e;
    }
    return NULL;
}

static bool all_run(coordinator *c, env *e, release least)
{
    ring *r = coordinator_ring(c, e);
    bool all = !find_earlier(r, least);
    ring_unref(r);
    return all;
}

static int require(coordinator *c, request *rq, release least, const char *features)
{
    ring *r = coordinator_ring(c, rq->env);
    const endpoint *earlier = find_earlier(r, least);
    int code = earlier ? err_set(rq->err, ERR_NOT_SUPPORTED,
                                 "%s require all nodes to be upgraded: /%s runs an earlier release",
                                 features, earlier->address)
                       : 0;
    ring_unref(r);
    return code;
}

bool coordinator_is_upgraded(coordinator *c, env *e)
{
    return all_run(c, e, RELEASE_THIS);
}

int coordinator_require_upgraded(coordinator *c, request *rq, const char *features)
{
    return require(c, rq, RELEASE_THIS, features);
}

bool coordinator_runs_0_3(coordinator *c, env *e)
{
    return all_run(c, e, RELEASE_0_3);
}

int coordinator_require_0_3(coordinator *c, request *rq, const char *features)
{
    return require(c, rq, RELEASE_0_3, features);
}

bool coordinator_runs_0_5(coordinator *c, env *e)
{
    return all_run(c, e, RELEASE_0_5);
}
