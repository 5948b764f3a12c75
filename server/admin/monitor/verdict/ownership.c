/* ownership.c: finds data centers whose nodes own very different shares of a keyspace. */
#include "server/admin/endpoints/handlers.h"
#include "server/admin/monitor/verdict/findings.h"

/* The most that a node may own, relative to the mean. Random tokens often exceed the strict limit,
 * so it applies only to a node that holds enough data for the difference to matter. */
#define STRICT_FACTOR 1.25
#define LENIENT_FACTOR 1.49
#define STRICT_FROM_BYTES 1073741824.0

static bool has_tables(const schema *s, const keyspace *ks)
{
    for (unsigned i = 0; i < s->n_tables; i++)
        if (s->tables[i]->in == ks)
            return true;
    return false;
}

/* Returns the replication by which a keyspace's ownership is checked, or NULL to skip the keyspace.
 * Uneven ownership matters only through its load, and system_auth has almost none. */
static const replication *replication_of(const keyspace *ks)
{
    return keyspace_is_system(ks->name) || !keyspace_is_replicated(ks) ? NULL : ks->placed;
}

static imbalance compare_nodes(const ring *r, const char *dc, const double *shares)
{
    imbalance x = {0};
    unsigned n = 0;
    for (unsigned i = 0; i < r->n_endpoints; i++) {
        const endpoint *e = &r->endpoints[i];
        if (!e->placed || strcmp(e->dc, dc) != 0)
            continue;
        if (!x.most || shares[i] > x.most_share)
            x.most = e, x.most_share = shares[i];
        if (!x.least || shares[i] < x.least_share)
            x.least = e, x.least_share = shares[i];
        x.mean_share += shares[i];
        n++;
    }
    x.mean_share /= n ? n : 1;
    return x;
}

static bool is_uneven(const imbalance *x)
{
    if (!x->most)
        return false;
    double factor = x->most->load_bytes >= STRICT_FROM_BYTES ? STRICT_FACTOR : LENIENT_FACTOR;
    return x->most_share > factor * x->mean_share || x->least_share < x->mean_share / 3;
}

static json_t *keyspaces_with(const schema *s, const replication *rep, bool *seen)
{
    json_t *names = json_array();
    for (unsigned i = 0; i < s->n_keyspaces; i++) {
        const replication *other = replication_of(s->keyspaces[i]);
        if (!other || !replication_equal(rep, other))
            continue;
        seen[i] = true;
        if (has_tables(s, s->keyspaces[i]))
            json_array_append_new(names, json_string(s->keyspaces[i]->name));
    }
    return names;
}

/* A ring that is changing is not judged, because the change may be the remedy. */
static bool is_changing(const ring *r)
{
    for (unsigned i = 0; i < r->n_endpoints; i++)
        if (r->endpoints[i].status != ENDPOINT_NORMAL &&
            r->endpoints[i].status != ENDPOINT_COORDINATOR)
            return true;
    return false;
}

/* Each data center is reported once, with the first replication that is uneven there. */
void co_fn ownership_check(const findings *f)
{
    const ring *r = f->ring;
    bool *seen = arena_array(&f->q->arena, bool, f->schema->n_keyspaces);
    bool *reported = arena_array(&f->q->arena, bool, r->n_dcs + 1);
    for (unsigned k = 0; k < f->schema->n_keyspaces && !is_changing(r); k++) {
        const replication *rep = seen[k] ? NULL : replication_of(f->schema->keyspaces[k]);
        if (!rep)
            continue;
        json_t *keyspaces = keyspaces_with(f->schema, rep, seen);
        const double *shares = admin_ownership(f->q, r, rep);
        for (unsigned dc = 0; dc < r->n_dcs; dc++) {
            imbalance x = compare_nodes(r, r->dcs[dc].name, shares);
            if (reported[dc] || !json_array_size(keyspaces) || !is_uneven(&x))
                continue;
            reported[dc] = true;
            x.keyspaces = json_incref(keyspaces);
            findings_add_imbalance(f, &x);
        }
        json_decref(keyspaces);
    }
}
