/* causes.c: from the symptoms of all nodes to the causes.
 *
 * One cause has several symptoms: contended transactions also make their partition hot, their
 * client busy and the CPU saturated. A symptom that another one explains is left out, so that the
 * verdict names what has to be fixed.
 */
#include <stdlib.h>

#include "base/map.h"
#include "server/admin/monitor/verdict/findings.h"

enum { FINDINGS_MAX = 5 }; /* of one kind */
enum { SCAN_CALLS_MIN = 3, SCAN_ROWS_MIN = 10000, SCAN_ROWS_PER_CALL = 200, SCAN_FACTOR = 50 };
enum { LONG_SCAN_ROWS = 1000000 }; /* too long to be repeated within the window */
enum { CLIENT_MIN = 100 * WINDOW_S, CLIENT_FACTOR = 4, OTHER_CLIENTS_MIN = 2 * WINDOW_S };

typedef struct inquiry {
    const findings *f;
    arena *a;
    /* The worst first. Statements and clients are summed over the nodes. */
    symptoms of[SYMPTOM_KINDS];
    uint64_t requests; /* of all clients */
    bool has_load_cause;
} inquiry;

static const symptom *end_of(const symptoms *list)
{
    return list->n ? list->at + list->n : list->at;
}

/* ---- sorting out ---- */

static symptom *append(arena *a, symptoms *to, const symptom *s)
{
    to->at = arena_grow(a, to->at, to->n, sizeof *to->at);
    to->at[to->n] = *s;
    return &to->at[to->n++];
}

static void add_up(symptom *sum, const symptom *s)
{
    if (s->kind == SYMPTOM_CLIENT) {
        sum->client.requests += s->client.requests;
        sum->client.is_active |= s->client.is_active;
        sum->client.leads |= s->client.leads;
        return;
    }
    sum->statement.calls += s->statement.calls;
    sum->statement.rows_returned += s->statement.rows_returned;
    sum->statement.rows_scanned += s->statement.rows_scanned;
    sum->statement.tombstones += s->statement.tombstones;
}

/* places: for each statement's ID or each client's name, its index in its list. */
static void take_summed(inquiry *x, map *places, const symptom *s)
{
    symptoms *list = &x->of[s->kind];
    bytes name = s->kind == SYMPTOM_CLIENT ? bytes_str(s->text)
                                           : bytes_of(&s->statement.id, sizeof s->statement.id);
    unsigned *at = map_get(places, name);
    if (at) {
        add_up(&list->at[*at], s);
        return;
    }
    at = arena_new(x->a, unsigned);
    *at = list->n;
    map_put(places, name, at);
    append(x->a, list, s);
}

static int worse_first(const void *a, const void *b)
{
    const symptom *x = a, *y = b;
    return (x->numbers[0] < y->numbers[0]) - (x->numbers[0] > y->numbers[0]);
}

static void sort_out(inquiry *x, const symptoms *all)
{
    map statements = {.arena = x->a}, clients = {.arena = x->a};
    const char *counted = NULL; /* the last node whose requests were added */
    for (const symptom *s = all->at; s != end_of(all); s++) {
        if (s->kind <= SYMPTOM_STATEMENT && !schema_table_by_id(x->f->schema, &s->table))
            continue;
        if (s->kind == SYMPTOM_CLIENT && s->node != counted) {
            x->requests += s->client.of_node;
            counted = s->node;
        }
        if (s->kind == SYMPTOM_STATEMENT || s->kind == SYMPTOM_CLIENT)
            take_summed(x, s->kind == SYMPTOM_CLIENT ? &clients : &statements, s);
        else
            append(x->a, &x->of[s->kind], s);
    }
    for (symptom_kind kind = 0; kind < SYMPTOM_KINDS; kind++)
        if (x->of[kind].n)
            qsort(x->of[kind].at, x->of[kind].n, sizeof(symptom), worse_first);
}

/* ---- what explains what ---- */

static bool is_wasteful(const symptom *s)
{
    uint64_t calls = s->statement.calls, scanned = s->statement.rows_scanned;
    bool is_burden = scanned >= (calls >= SCAN_CALLS_MIN ? SCAN_ROWS_MIN : LONG_SCAN_ROWS);
    return s->statement.kind == SHAPE_READ && is_burden && scanned >= SCAN_ROWS_PER_CALL * calls &&
           scanned / SCAN_FACTOR >= s->statement.rows_returned;
}

/* key NULL: in any partition. */
static bool table_has(const inquiry *x, symptom_kind kind, const uuid *table, const bytes *key)
{
    for (const symptom *s = x->of[kind].at; s != end_of(&x->of[kind]); s++)
        if (uuid_eq(s->table, *table) && (!key || bytes_eq(s->key, *key)))
            return true;
    return false;
}

static bool node_has(const inquiry *x, symptom_kind kind, const char *node)
{
    for (const symptom *s = x->of[kind].at; s != end_of(&x->of[kind]); s++)
        if (strcmp(s->node, node) == 0)
            return true;
    return false;
}

/* How much a statement on the symptom's table contributes to it. */
static uint64_t part_in(const symptom *statement, const symptom *s)
{
    uint64_t kind = statement->statement.kind, calls = statement->statement.calls;
    bool writes = kind != SHAPE_READ && kind != SHAPE_AGGREGATE;
    switch (s->kind) {
    case SYMPTOM_HOT:
        return writes == (s->hot.are_writes != 0) ? calls : 0;
    case SYMPTOM_TOMBSTONES:
        return statement->statement.tombstones;
    case SYMPTOM_CONTENTION:
        return kind == SHAPE_CONDITIONAL ? calls : 0;
    default:
        return 0;
    }
}

static const symptom *statement_behind(const inquiry *x, const symptom *s)
{
    const symptom *best = NULL;
    for (const symptom *statement = x->of[SYMPTOM_STATEMENT].at;
         statement != end_of(&x->of[SYMPTOM_STATEMENT]); statement++)
        if (uuid_eq(statement->table, s->table) &&
            part_in(statement, s) > (best ? part_in(best, s) : 0))
            best = statement;
    return best;
}

static bool is_hot_for_a_reason(const inquiry *x, const symptom *s)
{
    const symptom *statement = statement_behind(x, s);
    return table_has(x, SYMPTOM_CONTENTION, &s->table, &s->key) ||
           table_has(x, SYMPTOM_TOMBSTONES, &s->table, &s->key) ||
           table_has(x, SYMPTOM_HUGE, &s->table, &s->key) || (statement && is_wasteful(statement));
}

/* A replica is not to blame for partitions that the others lack. A node that is down or silent has
 * a reason of its own, and the measurements of a slow node are not reliable. */
static bool is_slow_by_itself(const inquiry *x, const symptom *s)
{
    const ring *r = x->f->ring;
    bool alive = false;
    for (unsigned i = 0; i < r->n_endpoints; i++)
        alive |= r->endpoints[i].alive && strcmp(r->endpoints[i].address, s->text) == 0;
    for (const symptom *other = x->of[SYMPTOM_SLOW_PEER].at;
         other != end_of(&x->of[SYMPTOM_SLOW_PEER]); other++)
        if (strcmp(other->text, s->node) == 0 && other->peer.mean_us > s->peer.mean_us)
            return false;
    return alive && !node_has(x, SYMPTOM_TOMBSTONES, s->text) &&
           (!node_has(x, SYMPTOM_HOT, s->text) || node_has(x, SYMPTOM_HOT, s->node));
}

static bool is_cause(const inquiry *x, const symptom *s)
{
    switch (s->kind) {
    case SYMPTOM_HOT:
        return !is_hot_for_a_reason(x, s);
    case SYMPTOM_SLOW_PEER:
        return is_slow_by_itself(x, s);
    case SYMPTOM_CPU:
    case SYMPTOM_DISK:
        return !x->has_load_cause;
    default:
        return true;
    }
}

/* A statement that reads many ranges or partitions can meet few tombstones in each. Then no replica
 * reports them. */
static void add_spread_tombstones(inquiry *x)
{
    int64_t threshold = x->f->q->node->config->tombstone_warn_threshold;
    for (const symptom *s = x->of[SYMPTOM_STATEMENT].at; s != end_of(&x->of[SYMPTOM_STATEMENT]);
         s++) {
        uint64_t met = s->statement.tombstones, calls = s->statement.calls;
        if (threshold > 0 && calls >= TOMBSTONE_READS_MIN && met / calls >= (uint64_t)threshold &&
            !table_has(x, SYMPTOM_TOMBSTONES, &s->table, NULL))
            append(x->a, &x->of[SYMPTOM_TOMBSTONES],
                   &(symptom){SYMPTOM_TOMBSTONES, s->node, s->table, BYTES_EMPTY, "",
                              .tombstones = {met, calls}});
    }
}

/* ---- findings ---- */

/* One finding covers a table, a slow peer, or all saturated nodes. */
static bool have_one_subject(const symptom *a, const symptom *b)
{
    return uuid_eq(a->table, b->table) && strcmp(a->text, b->text) == 0;
}

/* In the ring's order, which does not change from one verdict to the next. */
static json_t *nodes_with(const inquiry *x, const symptom *like)
{
    const symptoms *list = &x->of[like->kind];
    const ring *r = x->f->ring;
    map found = {.arena = x->a};
    json_t *nodes = json_array();
    for (const symptom *s = list->at; s != end_of(list); s++)
        if (have_one_subject(s, like))
            map_put(&found, bytes_str(s->kind == SYMPTOM_SLOW_PEER ? s->text : s->node), nodes);
    for (unsigned i = 0; i < r->n_endpoints; i++)
        if (map_get(&found, bytes_str(r->endpoints[i].address)))
            json_array_append_new(nodes, json_string(r->endpoints[i].address));
    return nodes;
}

/* Returns whether it has found any. */
static bool find_kind(const inquiry *x, symptom_kind kind)
{
    const symptom *found[FINDINGS_MAX];
    unsigned n = 0;
    for (const symptom *s = x->of[kind].at; s != end_of(&x->of[kind]); s++) {
        bool wanted = n < FINDINGS_MAX;
        for (unsigned i = 0; i < n; i++)
            wanted &= !have_one_subject(s, found[i]);
        if (!wanted || !is_cause(x, s))
            continue;
        found[n++] = s;
        findings_add(x->f, &(finding){s, statement_behind(x, s), nodes_with(x, s)});
    }
    return n > 0;
}

static bool find_wasteful(const inquiry *x)
{
    unsigned n = 0;
    for (const symptom *s = x->of[SYMPTOM_STATEMENT].at; s != end_of(&x->of[SYMPTOM_STATEMENT]);
         s++)
        if (is_wasteful(s) && n++ < FINDINGS_MAX)
            findings_add(x->f, &(finding){s, s, json_array()});
    return n > 0;
}

/* The calls that go to tables with a cause of their own. */
static uint64_t calls_explained(const inquiry *x)
{
    uint64_t calls = 0;
    for (const symptom *s = x->of[SYMPTOM_STATEMENT].at; s != end_of(&x->of[SYMPTOM_STATEMENT]);
         s++)
        if (is_wasteful(s) || table_has(x, SYMPTOM_HOT, &s->table, NULL) ||
            table_has(x, SYMPTOM_CONTENTION, &s->table, NULL) ||
            table_has(x, SYMPTOM_TOMBSTONES, &s->table, NULL))
            calls += s->statement.calls;
    return calls;
}

/* A cluster's only client takes nothing away from others. */
static bool dominates(const inquiry *x, const symptoms *clients)
{
    bool has_company = false;
    for (unsigned i = 1; i < clients->n; i++)
        has_company |= clients->at[i].client.is_active != 0;
    if (!has_company || !clients->at[0].client.leads)
        return false;
    uint64_t n = clients->at[0].client.requests;
    return n >= CLIENT_MIN && n >= CLIENT_FACTOR * clients->at[1].client.requests &&
           3 * n >= 2 * x->requests && x->requests >= n + OTHER_CLIENTS_MIN;
}

static bool find_client(const inquiry *x)
{
    const symptoms *all = &x->of[SYMPTOM_CLIENT];
    if (!dominates(x, all) || 2 * calls_explained(x) > all->at[0].client.requests)
        return false;
    symptom first = all->at[0];
    first.client.of_node = x->requests;
    findings_add(x->f, &(finding){&first, NULL, json_array()});
    return true;
}

void causes_find(const findings *f)
{
    inquiry x = {f, &f->q->arena};
    sort_out(&x, &f->symptoms);
    add_spread_tombstones(&x);
    x.has_load_cause |= find_kind(&x, SYMPTOM_SLOW_PEER);
    x.has_load_cause |= find_kind(&x, SYMPTOM_TOMBSTONES);
    x.has_load_cause |= find_wasteful(&x);
    x.has_load_cause |= find_kind(&x, SYMPTOM_CONTENTION);
    x.has_load_cause |= find_kind(&x, SYMPTOM_HOT);
    x.has_load_cause |= find_client(&x);
    find_kind(&x, SYMPTOM_CPU);
    find_kind(&x, SYMPTOM_DISK);
    find_kind(&x, SYMPTOM_COMPACTION);
    find_kind(&x, SYMPTOM_HUGE);
}
