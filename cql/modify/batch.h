/* batch.h: several modifications as one: one default timestamp, one mutation per partition and
 * table. BATCH statements, batches of the binary protocol, and what a condition let pass. */
#pragma once
#include "cql/modify/cas.h"

struct batch_plan {
    batch_type type;
    unsigned n;
    const modify_plan *const *entries;
    const term *timestamp;
    bool conditional;
};

int compile_batch(compiler *c, const ast_batch *ast, const batch_plan **ret);
int co_fn execute_batch(exec *x, const batch_plan *p, cql_result *ret);
unsigned batch_key_markers(const batch_plan *p, arena *a, const uint16_t **ret);

/* What a batch is made of: tells which entries do not go together. */
typedef struct batch_content {
    batch_type type;
    bool has_timestamp; /* the batch itself */
    unsigned counters, others, conditional, virtuals;
} batch_content;
int batch_content_add(batch_content *content, const modify_plan *p, err_info *err);

/* Entries that were let in. */
typedef struct bound_batch {
    batch_type type;
    bool conditional;
    unsigned n;
    bound_modify *entries;
    bool is_statement; /* the only entry is a statement outside any batch */
} bound_batch;
int co_fn batch_run(exec *x, const bound_batch *b, cql_result *ret);
/* For entries of which one needs Paxos: runs them as a lightweight transaction if they have a
 * condition, and as a transaction otherwise. Either evaluates them again after a conflict. */
int co_fn batch_run_by_paxos(exec *x, const bound_batch *b, cql_result *ret);
/* All entries of a conditional batch, which are about one partition, as one mutation; left as it is
 * when they change nothing. */
int co_fn batch_merge(exec *x, const bound_modify *entries, unsigned n, mutation *m);
/* In a transaction (statement/transact.h): the entries' partitions, and then one mutation of each.
 */
int batch_add_partitions(exec *x, bound_modify *entries, unsigned n);
int co_fn batch_mutations(exec *x, const bound_modify *entries, unsigned n, mutations *ret);
