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

static bool holds_replicas(const replication *rep, const endpoint *e)
{
    return (rep->strategy == STRATEGY_NETWORK_TOPOLOGY ? replication_in_dc(rep, e->dc)
                                                       : rep->factor) > 0;
}

/* The ranges whose first replica, going clockwise, is this node. rep NULL: the ranges that end at a
 * token of this node, in the ring of its data center's tokens. A range that wraps around is split
 * in two. */
static owned_ranges primary_ranges(virtual_rows *v, const replication *rep)
{
    const ring *r = v->ring;
    bytes lowest = token_minimum(r->partitioner), before = lowest;
    owned_ranges all = {0};
    bool first_is_ours = false;
    unsigned next = 0; /* the first token whose range has no owner yet */
    for (unsigned i = 0; i < r->n_tokens; i++) {
        const endpoint *e = &r->endpoints[r->tokens[i].endpoint];
        if (rep ? !holds_replicas(rep, e) : strcmp(e->dc, r->endpoints[r->local].dc) != 0)
            continue;
        const bool is_ours = r->tokens[i].endpoint == r->local;
        if (next == 0)
            first_is_ours = is_ours;
        for (next = rep ? next : i; next <= i; before = r->tokens[next++].token)
            if (is_ours)
                add_range(v, before, r->tokens[next].token, &all);
    }
    if (!first_is_ours)
        return all;
    for (; rep && next < r->n_tokens; before = r->tokens[next++].token)
        add_range(v, before, r->tokens[next].token, &all);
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
static void put_estimates(virtual_rows *v, const owned_ranges *local)
{
    const schema *s = v->schema;
    for (unsigned k = 0; k < s->n_keyspaces; k++) {
        const keyspace *ks = s->keyspaces[k];
        const replication *rep;
        if (ks->virtual_ || !virtual_wants(v, ks->name) ||
            ring_find_replication(v->ring, ks, &rep, NULL) < 0 || rep->strategy == STRATEGY_LOCAL)
            continue;
        const double owned = ring_ownership(v->ring, rep, v->ring->local);
        const owned_ranges primary = primary_ranges(v, rep);
        for (unsigned i = s->first[k]; i < s->first[k + 1]; i++) {
            if (!virtual_wants_table(v, s->tables[i]))
                continue;
            table_estimate estimate = estimate_of(v, s->tables[i], owned);
            put_ranges(v, ks->name, local ? "primary" : NULL, &primary, &estimate);
            if (local)
                put_ranges(v, ks->name, "local_primary", local, &estimate);
        }
    }
}

void fill_size_estimates(virtual_rows *v)
{
    put_estimates(v, NULL);
}

void fill_table_estimates(virtual_rows *v)
{
    const owned_ranges local = primary_ranges(v, NULL);
    put_estimates(v, &local);
}
