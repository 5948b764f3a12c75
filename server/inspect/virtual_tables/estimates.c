/* system.size_estimates and table_estimates: the partitions of each table in each primary range of
 * this node. Connectors split their scans by these. They are computed on each query from the
 * SSTables, assuming that partitions are spread evenly over the ring. */
#include "server/inspect/virtual_tables/virtual_tables.h"
#include "storage/storage.h"

typedef struct owned_range {
    const char *start, *end; /* tokens as text */
    double share;            /* of the ring */
} owned_range;

typedef struct owned_ranges {
    unsigned n;
    owned_range *at;
} owned_ranges;

static void add_range(virtual_rows *v, bytes left, bytes right, owned_ranges *to)
{
    partitioner p = v->ring->partitioner;
    to->at = arena_grow(v->a, to->at, to->n, sizeof *to->at);
    to->at[to->n++] = (owned_range){token_to_text(p, left, v->a), token_to_text(p, right, v->a),
                                    token_share(p, left, right)};
}

/* The ranges whose first replica is this node, by a keyspace's replication. Without one: the ranges
 * that end at a token of this node, in the ring of its data center's tokens. A range that wraps
 * around is split in two. */
static owned_ranges co_fn primary_ranges(virtual_rows *v, const replication *rep)
{
    const ring *r = v->ring;
    bytes lowest = token_minimum(r->partitioner), before = lowest;
    owned_ranges all = {0};
    bool first_is_ours = false, first = true;
    for (unsigned i = 0; i < r->n_tokens; i++) {
        const ring_token *t = &r->tokens[i];
        if (!rep && strcmp(r->endpoints[t->endpoint].dc, r->endpoints[r->local].dc))
            continue;
        uint16_t replicas[RING_NODES_MAX];
        const bool is_ours =
            rep ? ring_replicas(r, rep, t->token, replicas) && replicas[0] == r->local
                : t->endpoint == r->local;
        if (is_ours)
            add_range(v, before, t->token, &all);
        if (first)
            first_is_ours = is_ours;
        first = false;
        before = t->token;
        pace_yield(&v->x->pace, 0);
    }
    if (first_is_ours) /* the first token also owns the range after the last */
        add_range(v, before, lowest, &all);
    return all;
}

typedef struct table_estimate {
    const char *table;
    double partitions; /* extrapolated to the whole ring */
    int64_t mean_bytes;
} table_estimate;

static table_estimate estimate_of(virtual_rows *v, const table *t, double owned)
{
    storage_table_stats s;
    storage_stats(node_of(v)->storage, &t->id, &s);
    double n = (double)s.partitions_estimate;
    return (table_estimate){t->name, owned > 0 ? n / owned : 0, (int64_t)s.mean_partition_bytes};
}

/* type: the range_type in table_estimates; NULL for size_estimates. */
static void put_ranges(virtual_rows *v, const char *keyspace, const char *type,
                       const owned_ranges *all, const table_estimate *s)
{
    bytes key = bytes_str(keyspace);
    for (unsigned i = 0; i < all->n; i++) {
        const owned_range *r = &all->at[i];
        bytes of_size[] = {bytes_str(s->table), bytes_str(r->start), bytes_str(r->end)};
        bytes of_table[] = {of_size[0], type ? bytes_str(type) : BYTES_NULL, of_size[1],
                            of_size[2]};
        virtual_row(v, &key, type ? of_table : of_size);
        virtual_int(v, "partitions_count", (int64_t)(s->partitions * r->share + 0.5));
        virtual_int(v, "mean_partition_size", s->mean_bytes);
    }
}

/* local: the primary ranges within the data center, for table_estimates; NULL for size_estimates.
 */
static void co_fn put_estimates(virtual_rows *v, const owned_ranges *local)
{
    const schema *s = v->schema;
    for (unsigned k = 0; k < s->n_keyspaces; k++) {
        const keyspace *ks = s->keyspaces[k];
        const replication *rep;
        if (ks->virtual_ || !virtual_wants(v, ks->name) ||
            keyspace_replication(ks, &rep, NULL) < 0 || rep->strategy == STRATEGY_LOCAL)
            continue;
        const double owned = ring_ownership(v->ring, rep, v->ring->local);
        const owned_ranges primary = primary_ranges(v, rep);
        for (unsigned i = s->first[k]; i < s->first[k + 1]; i++) {
            table_estimate estimate = estimate_of(v, s->tables[i], owned);
            put_ranges(v, ks->name, local ? "primary" : NULL, &primary, &estimate);
            if (local)
                put_ranges(v, ks->name, "local_primary", local, &estimate);
        }
    }
}

void co_fn fill_size_estimates(virtual_rows *v)
{
    put_estimates(v, NULL);
}

void co_fn fill_table_estimates(virtual_rows *v)
{
    const owned_ranges local = primary_ranges(v, NULL);
    put_estimates(v, &local);
}
