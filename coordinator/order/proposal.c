#include "coordinator/order/proposal.h"

#include "coordinator/admit/admit.h"
#include "coordinator/order/capture.h"
#include "coordinator/request/writes.h"

/* A plain proposal lists the CDC log rows after its mutation. A decision counts them among the
 * other partitions. Either way they reach a quorum before the commit. */
int co_fn proposal_build(const proposer *x, write_request *w, proposal_role role,
                         proposal_content *ret)
{
    arena *a = x->rq->arena;
    int r = capture_changes(x->c, x->rq, w, paxos_quorum(x->serial));
    if (r < 0)
        return r;
    const mutation *merged;
    write_request all = *w;
    if (role == ROLE_PLAIN && w->n > 1) { /* the log has the change of each */
        merged = mutation_merge(w->mutations, w->n, a);
        all.mutations = &merged;
        all.n = 1;
    }
    if (all.log)
        all = write_with_log(&all, a);
    size_t n_own = role == ROLE_PLAIN ? all.n : 1;
    *ret = (proposal_content){.role = ROLE_PLAIN,
                              .own = paxos_encode_mutations(all.mutations, n_own, a),
                              .others = BYTES_EMPTY,
                              .home_table = x->table->id,
                              .home_key = x->key,
                              .home_ballot = x->ballot};
    size_t size = x->key.n + ret->own.n;
    if (n_own < all.n) {
        ret->role = ROLE_DECISION;
        ret->others = paxos_encode_mutations(all.mutations + n_own, all.n - n_own, a);
        size += ret->others.n + ret->home_key.n;
    }
    return admit_proposal(x->c, x->rq, size);
}
