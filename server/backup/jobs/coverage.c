#include "server/backup/jobs/coverage.h"

#include "server/backup/catalog/saved_schema.h"
#include "server/backup/jobs/placement.h"

enum { RANGES_NAMED = 3, RANGES_LISTED = 10000, TABLES_NAMED = 3, OBJECTS_LISTED = 1000 };

/* ---- the parts ---- */

int contents_read(backup_task *t, void *arg)
{
    backup_contents *c = arg;
    const backup_manifest *m = c->manifest;
    c->parts = arena_array(&t->arena, backup_part, m->n_hosts);
    for (const backup_host *h = m->hosts; h < m->hosts + m->n_hosts; h++) {
        int r = h->present ? catalog_read_part(t, &m->id, &h->id, &c->parts[c->n_parts]) : 0;
        if (r < 0 && !is_object_fault(r))
            return r;
        if (r < 0)
            lost_objects_add(&c->lost,
                             (lost_object){part_object(&m->id, &h->id, &t->arena), t->err.text},
                             &t->arena);
        c->n_parts += h->present && r == 0;
    }
    return 0;
}

/* The least storage key that can have this key_head. */
static bytes bound_of_head(uint64_t head, partitioner p, arena *a)
{
    uint8_t *key = arena_zalloc(a, TOKEN_FIXED_MAX);
    size_t n = token_prefix_size(p);
    put_be64(key, head);
    if (n && head)
        return bytes_of(key, n);
    for (n = sizeof head; n && !key[n - 1];)
        n--;
    return bytes_of(key, n);
}

key_ranges part_file_span(const part_file *f, partitioner p, arena *a)
{
    key_range k = {bound_of_head(f->first, p, a),
                   f->last == UINT64_MAX ? BYTES_NULL : bound_of_head(f->last + 1, p, a)};
    return key_ranges_intersect((key_ranges){&KEY_RANGE_ALL, 1}, k, a);
}

void contents_lose_file(backup_contents *c, part_table *x, const part_file *f, lost_object object,
                        arena *a)
{
    x->damaged = key_ranges_union(x->damaged, part_file_span(f, c->manifest->partitioner, a), a);
    lost_objects_add(&c->lost, object, a);
}

/* ---- one table ---- */

typedef enum replica_state {
    REPLICA_ANY,
    REPLICA_INCOMPLETE,
    REPLICA_DAMAGED,
    STATES
} replica_state;

/* Where the number of replicas in a state changes. */
typedef struct edge {
    bytes key;
    replica_state state;
    int change;
} edge;

typedef struct census {
    vec(edge) edges;
    int replicas; /* of each range */
    int unknown;  /* nodes without a part, which may have been replicas of any range */
    int empty;    /* nodes whose part lacks the table, likewise */
    bool has_files;
    int at[STATES];
} census;

static void add_edges(census *s, key_ranges r, replica_state state)
{
    for (const key_range *k = r.p; k < r.p + r.n; k++) {
        vec_push(&s->edges, (edge){k->from, state, 1});
        if (k->to.p)
            vec_push(&s->edges, (edge){k->to, state, -1});
    }
}

static void add_replica(census *s, const backup_part *p, const uuid *table, arena *a)
{
    const part_table *x = p->tables;
    while (x < p->tables + p->n_tables && !uuid_eq(x->id, *table))
        x++;
    if (x == p->tables + p->n_tables) {
        s->empty++;
        return;
    }
    key_ranges held = p->lists[x->ranges];
    s->has_files |= x->n_files > 0;
    add_edges(s, held, REPLICA_ANY);
    if (!x->damaged.n && !x->behind.n)
        return;
    add_edges(s, key_ranges_common(held, x->damaged, a), REPLICA_DAMAGED);
    add_edges(s, key_ranges_common(held, key_ranges_union(x->damaged, x->behind, a), a),
              REPLICA_INCOMPLETE);
}

static int by_key(const void *a, const void *b)
{
    return bytes_cmp(((const edge *)a)->key, ((const edge *)b)->key);
}

static int at_most(int n, int limit)
{
    return limit < 0 ? 0 : n < limit ? n : limit;
}

/* The replicas that no part accounts for are first assumed to be the unknown nodes. */
static void judge_range(const census *s, key_range k, table_coverage *into, arena *a)
{
    int absent = at_most(s->unknown, s->replicas - s->at[REPLICA_ANY]);
    int present = s->at[REPLICA_ANY] + at_most(s->empty, s->replicas - s->at[REPLICA_ANY] - absent);
    int missing = absent + s->at[REPLICA_INCOMPLETE];
    if (missing && present == s->at[REPLICA_DAMAGED])
        key_ranges_add(&into->lost, k, a);
    else if (missing && (missing > s->replicas / 2 || present == s->at[REPLICA_INCOMPLETE]))
        key_ranges_add(&into->doubtful, k, a);
}

table_coverage coverage_compute(const backup_contents *c, const uuid *table, unsigned replicas,
                                arena *a)
{
    table_coverage found = {*table};
    census s = {.replicas = (int)replicas, .unknown = (int)(c->manifest->n_hosts - c->n_parts)};
    bytes from = BYTES_EMPTY;
    for (unsigned i = 0; i < c->n_parts; i++)
        add_replica(&s, &c->parts[i], table, a);
    if (!s.edges.n && s.has_files && !s.unknown) {
        found.has_no_owner = true;
        key_ranges_add(&found.lost, KEY_RANGE_ALL, a);
        return found;
    }
    if (s.edges.n)
        qsort(s.edges.p, s.edges.n, sizeof *s.edges.p, by_key);
    for (size_t i = 0; i < s.edges.n; i++) {
        const edge *e = &s.edges.p[i];
        if (bytes_cmp(from, e->key) < 0)
            judge_range(&s, (key_range){from, e->key}, &found, a);
        from = e->key;
        s.at[e->state] += e->change;
    }
    judge_range(&s, (key_range){from, BYTES_NULL}, &found, a);
    vec_done(&s.edges);
    return found;
}

/* ---- all tables ---- */

/* Whether the backup has a part from every host, and no replica was incomplete. A node that has
 * files of a table but none of its ranges also makes it incomplete, because that node may have the
 * only rows. */
static bool is_complete(const backup_contents *c)
{
    for (const backup_part *p = c->parts; p < c->parts + c->n_parts; p++)
        for (const part_table *x = p->tables; x < p->tables + p->n_tables; x++)
            if (x->damaged.n || x->behind.n || (x->n_files && !p->lists[x->ranges].n))
                return false;
    return c->n_parts == c->manifest->n_hosts;
}

static void assess_table(backup_contents *c, const table *t, arena *a)
{
    if (!table_is_backed_up(t) || !t->in->placed ||
        (c->only && !map_get(c->only, uuid_bytes(&t->id))))
        return;
    table_coverage x = coverage_compute(c, &t->id, (unsigned)replication_total(t->in->placed), a);
    if (!x.lost.n && !x.doubtful.n)
        return;
    x.keyspace = arena_strdup(a, t->keyspace);
    x.name = arena_printf(a, "%s.%s", t->keyspace, t->name);
    *array_add(a, c->gaps, c->n_gaps) = x;
}

int contents_assess(backup_task *t, void *arg)
{
    backup_contents *c = arg;
    saved_schema saved;
    schema *s;
    c->n_gaps = 0;
    if (is_complete(c))
        return 0;
    int r = saved_schema_read(t, &c->manifest->id, &saved);
    if (r < 0 || (r = saved_schema_build(t->node->fixed, &saved.rows, &t->arena, &s, &t->err)) < 0)
        return r;
    for (unsigned i = 0; i < s->n_tables; i++)
        assess_table(c, s->tables[i], &t->arena);
    schema_unref(s);
    return 0;
}

key_ranges contents_trusted(const backup_contents *c, const backup_part *p, const part_table *x,
                            arena *a)
{
    key_ranges spared = x->damaged;
    for (unsigned i = 0; i < c->n_gaps && spared.n; i++)
        if (uuid_eq(c->gaps[i].id, x->id))
            spared = key_ranges_subtract(key_ranges_subtract(spared, c->gaps[i].lost, a),
                                         c->gaps[i].doubtful, a);
    return spared.n ? key_ranges_subtract(p->lists[x->ranges], spared, a) : p->lists[x->ranges];
}

/* ---- text ---- */

static bytes ordered_token_before(bytes bound, arena *a)
{
    if (bound.n < 2 || bound.p[bound.n - 2] || bound.p[bound.n - 1] > 2)
        return bound.p ? bound : BYTES_EMPTY;
    bytes key = arena_join(a, bytes_of(bound.p, bound.n - 1), BYTES_LIT("\1"));
    key = key_decode_partition(PARTITIONER_BYTE_ORDERED, key, a);
    return key.p ? key : bound;
}

/* The greatest token whose keys are below a bound (key_encode_token_bound). */
static bytes token_before(partitioner p, bytes bound, arena *a)
{
    size_t n = token_prefix_size(p);
    if (!n)
        return ordered_token_before(bound, a);
    if (bound.p && bound.n < n)
        return token_minimum(p);
    uint8_t *token = arena_zalloc(a, n);
    if (!bound.p && p == PARTITIONER_RANDOM)
        *token = 0x80;
    else if (!bound.p)
        memset(token, 0xff, n);
    else
        memcpy(token, bound.p, n);
    for (size_t i = n; bound.n == n && i > 0 && token[i - 1]-- == 0;)
        i--;
    return bytes_of(token, n);
}

static const char *ranges_text(partitioner p, key_ranges r, unsigned most, arena *a)
{
    buf text = {0};
    for (unsigned i = 0; i < r.n && i < most; i++)
        buf_printf(&text, "%s(%s,%s]", i ? ", " : "",
                   token_to_text(p, token_before(p, r.p[i].from, a), a),
                   token_to_text(p, token_before(p, r.p[i].to, a), a));
    if (r.n > most)
        buf_printf(&text, " and %u more", r.n - most);
    return buf_finish_str(&text, a);
}

static void report_gap(job *j, partitioner p, const table_coverage *x)
{
    arena *a = &j->task.arena;
    if (x->has_no_owner)
        job_list(j, arena_printf(a,
                                 "Rows of %s are missing: its keyspace had no replica on any node. "
                                 "Correct the replication with ALTER KEYSPACE, and back up again",
                                 x->name));
    else if (x->lost.n)
        job_list(j,
                 arena_printf(a, "Rows of %s are missing: the backup has no intact replica of %s",
                              x->name, ranges_text(p, x->lost, RANGES_LISTED, a)));
    if (x->doubtful.n)
        job_list(j, arena_printf(a,
                                 "Warning: %s may lack writes that were acknowledged at QUORUM: "
                                 "the backup has too few complete replicas of %s",
                                 x->name, ranges_text(p, x->doubtful, RANGES_LISTED, a)));
}

void coverage_report(job *j, const backup_contents *c)
{
    for (unsigned i = 0; i < c->lost.n && i < OBJECTS_LISTED; i++)
        job_list(j, c->lost.p[i].why);
    for (unsigned i = 0; i < c->n_gaps; i++)
        report_gap(j, c->manifest->partitioner, &c->gaps[i]);
}

const char *coverage_summary(const backup_contents *c, bool with_doubtful, arena *a)
{
    const char *named = "";
    unsigned n = 0;
    bool has_doubtful = false;
    for (const table_coverage *x = c->gaps; x < c->gaps + c->n_gaps; x++) {
        bool counts_doubt = with_doubtful || manifest_lacks_keyspace(c->manifest, x->keyspace);
        key_ranges r = counts_doubt ? key_ranges_union(x->lost, x->doubtful, a) : x->lost;
        has_doubtful |= counts_doubt && x->doubtful.n;
        if (r.n && n++ < TABLES_NAMED)
            named = arena_add_to_message(a, named,
                                         arena_printf(a, "%s %s", x->name,
                                                      ranges_text(c->manifest->partitioner, r,
                                                                  n > 1 ? 1 : RANGES_NAMED, a)));
    }
    return n ? arena_printf(a, "the backup has %s of %.450s%s",
                            with_doubtful || has_doubtful ? "too few intact replicas"
                                                          : "no intact replica",
                            named, n > TABLES_NAMED ? ", and of other tables" : "")
             : NULL;
}
