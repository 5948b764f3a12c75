/* checkpoint.c: see checkpoint.h. */
#include "coordinator/proposals/checkpoint.h"

#include "coordinator/cluster/local_state.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/proposals/uncommitted.h"
#include "runtime/rare_path.h"

#define KEY BYTES_LIT(PAXOS_CHECKPOINT_KEY)

int co_fn paxos_checkpoint_load(coordinator *c, request *rq, int64_t *ret_us)
{
    const cell *found;
    local_state from = {c->storage, current_schema(c, rq->env), c->info->partitioner};
    int r = local_state_find(&from, rq, KEY, &found);
    if (r < 0)
        return r;
    c->paxos_horizon_us = found ? found->timestamp : 0;
    *ret_us = found && found->value.n == sizeof *ret_us ? (int64_t)get_be64(found->value.p) : 0;
    return 0;
}

/* The horizon moves before the open proposals are listed. So an acceptor's proposal is either in
 * that list, or the acceptor sees the new horizon. The sync keeps a power failure from losing the
 * commits that the checkpoint relies on. */
int co_fn paxos_checkpoint_save(coordinator *c, request *rq, int64_t horizon_us)
{
    uint8_t value[sizeof horizon_us];
    if (horizon_us <= c->paxos_horizon_us)
        horizon_us = c->paxos_horizon_us + 1;
    c->paxos_horizon_us = horizon_us;
    int64_t oldest_us = uncommitted_oldest_us(c);
    put_be64(value, (uint64_t)(oldest_us < horizon_us ? oldest_us : horizon_us));
    int r = storage_sync(c->storage, rq->err);
    if (r < 0)
        return r;
    mutation m = local_state_mutation(current_schema(c, rq->env), KEY,
                                      bytes_of(value, sizeof value), horizon_us, rq->arena);
    return storage_apply(c->storage, rq, &(const mutation *){&m}, 1, WRITE_LOGGED);
}

const mutation *paxos_checkpoint_void(coordinator *c, const request *rq, uuid ballot)
{
    int64_t horizon_us = c->paxos_horizon_us;
    if (uuid_unix_us(ballot) >= horizon_us)
        return NULL;
    REACHED("an old ballot voids the Paxos checkpoint");
    mutation *m = arena_new(rq->arena, mutation);
    *m = local_state_mutation(current_schema(c, rq->env), KEY, BYTES_NULL, horizon_us, rq->arena);
    return m;
}
