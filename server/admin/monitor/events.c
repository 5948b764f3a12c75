#include "server/admin/monitor/events.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/must.h"
#include "base/unicode.h"
#include "coordinator/repair/repair.h"
#include "coordinator/replicas/truncations.h"
#include "server/admin/monitor/verdict/findings.h"
#include "server/backup/backup.h"

enum { TEXT_BYTES = 400 };
enum { LATE_MS = 10000 }; /* a change of a table that arrives later gets its own time */

typedef struct look {
    event_watch *before;
    node *node;
    journal *journal;
    arena *a;
    const char *self;
    int64_t at_ms; /* of the next event */
} look;

static look look_of(const node *n, journal *to)
{
    return (look){.node = (node *)n,
                  .journal = to,
                  .self = n->ring->endpoints[n->ring->local].address,
                  .at_ms = env_now_us(n->home) / 1000};
}

/* The text identifies the event, so all nodes that see it must use the same words. */
static __attribute__((format(printf, 4, 5))) void add(const look *x, const char *kind,
                                                      const char *node, const char *format, ...)
{
    char raw[2 * TEXT_BYTES], text[TEXT_BYTES];
    va_list args;
    va_start(args, format);
    vsnprintf(raw, sizeof raw, format, args);
    va_end(args);
    unicode_fit_string(text, sizeof text, raw);
    journal_add_event(x->journal, x->at_ms, kind, node, text);
}

/* The same look, for an event whose own time is known. */
static look dated(const look *x, int64_t at_ms)
{
    look then = *x;
    then.at_ms = at_ms > 0 && at_ms < x->at_ms ? at_ms : x->at_ms;
    return then;
}

/* ---- the ring ---- */

/* Two snapshots mostly have their endpoints in the same order. */
static const endpoint *same_host(const ring *r, const ring *other, unsigned i)
{
    const uuid *host = &other->endpoints[i].host_id;
    return i < r->n_endpoints && uuid_eq(r->endpoints[i].host_id, *host) ? &r->endpoints[i]
                                                                         : ring_host(r, host);
}

static void compare_endpoint(const look *x, const endpoint *was, const endpoint *e)
{
    const char *at = e->address;
    if (was->generation && e->generation > was->generation)
        add(x, "node_started", at, "Node %s started.", at);
    if (e->alive != was->alive)
        add(x, e->alive ? "node_up" : "node_down", at, "Node %s is %s.", at,
            e->alive ? "up" : "down");
    if (e->is_owed && !was->is_owed)
        add(x, "healing", at, "Node %s began to fetch rows that it lacks: %s.", at,
            owed_text(x->node, e, x->a));
    if (was->is_owed && !e->is_owed)
        add(x, "healing", at, "Node %s has fetched the rows that it lacked.", at);
    if (e->unstreamed != was->unstreamed)
        add(x, "ring_change", at, "Node %s %s.", at,
            e->unstreamed ? "joined without streaming" : "was rebuilt");
}

static void name_change(const look *x, const ring *before, const ring *now)
{
    const transition *t = &now->change;
    const endpoint *host = ring_host(now, transition_host(t, 0));
    char *title = x->before->change;
    lease l;
    host = host ? host : ring_host(before, transition_host(t, 0));
    if (leases_get(x->node->coordinator, x->node->home, lease_id_of_change(t), &l))
        snprintf(title, sizeof x->before->change, "%s", l.title);
    else
        snprintf(title, sizeof x->before->change, "ring change (/%s %s)",
                 host ? host->address : "a node", transition_verb(t));
}

/* A change can begin and end between two looks. */
static void compare_change(const look *x, const ring *before, const ring *now)
{
    const transition *was = &before->change, *t = &now->change;
    bool is_new = t->first_epoch != was->first_epoch;
    if (is_new || !*x->before->change)
        name_change(x, before, now);
    if (is_new)
        add(x, "ring_change", NULL, "The %s began.", x->before->change);
    if ((is_new || transition_is_active(was)) && !transition_is_active(t))
        add(x, "ring_change", NULL, "The %s %s.", x->before->change,
            t->step == STEP_DONE ? "completed" : "was cancelled");
}

static void compare_rings(const look *x, const ring *before, const ring *now)
{
    compare_change(x, before, now);
    for (unsigned i = 0; i < now->n_endpoints; i++) {
        const endpoint *e = &now->endpoints[i], *was = same_host(before, now, i);
        if (was)
            compare_endpoint(x, was, e);
        else
            add(x, "node_added", e->address, "Node %s entered the ring in data center %s.",
                e->address, e->dc);
    }
    for (unsigned i = 0; i < before->n_endpoints; i++)
        if (!same_host(now, before, i))
            add(x, "node_removed", before->endpoints[i].address, "Node %s left the ring.",
                before->endpoints[i].address);
}

/* ---- the schema ---- */

static const char *replication_text(arena *a, const keyspace *ks)
{
    const char *text = "";
    for (const option *o = ks->replication.p; o < ks->replication.p + ks->replication.n; o++) {
        const char *dot = strcmp(o->name, "class") == 0 ? strrchr(o->value, '.') : NULL;
        text = arena_printf(a, "%s%s%s: %s", text, *text ? ", " : "", o->name,
                            dot ? dot + 1 : o->value);
    }
    return text;
}

static void compare_keyspace(const look *x, const keyspace *was, const keyspace *ks)
{
    const char *replication = replication_text(x->a, ks);
    if (!was || strcmp(replication, replication_text(x->a, was)) != 0 ||
        was->durable_writes != ks->durable_writes)
        add(x, "schema_change", NULL, "Keyspace %s was %s with {%s}.", ks->name,
            was ? "altered" : "created", replication);
    if (was && (was->n_types != ks->n_types || was->n_functions != ks->n_functions ||
                was->n_aggregates != ks->n_aggregates))
        add(x, "schema_change", NULL, "A type or function of keyspace %s was created or dropped.",
            ks->name);
}

static void add_table_event(const look *x, const table *t, const char *verb)
{
    if (!keyspace_is_system(t->keyspace))
        add(x, "schema_change", NULL, "%s %s.%s was %s.", t->view ? "Materialized view" : "Table",
            t->keyspace, t->name, verb);
}

static void compare_schemas(const look *x, const schema *before, const schema *now)
{
    for (unsigned i = 0; i < before->n_tables; i++)
        if (!schema_table_by_id(now, &before->tables[i]->id))
            add_table_event(x, before->tables[i], "dropped");
    for (unsigned i = 0; i < before->n_keyspaces; i++)
        if (!schema_keyspace(now, before->keyspaces[i]->name))
            add(x, "schema_change", NULL, "Keyspace %s was dropped.", before->keyspaces[i]->name);
    for (unsigned i = 0; i < now->n_keyspaces; i++)
        compare_keyspace(x, schema_keyspace(before, now->keyspaces[i]->name), now->keyspaces[i]);
    for (unsigned i = 0; i < now->n_tables; i++) {
        const table *t = now->tables[i], *was = schema_table_by_id(before, &t->id);
        look then = x->at_ms - t->written_us / 1000 > LATE_MS ? dated(x, t->written_us / 1000) : *x;
        if (!was || was->rows.a != t->rows.a || was->rows.b != t->rows.b)
            add_table_event(&then, t, was ? "altered" : "created");
    }
}

/* ---- this node ---- */

static void compare_settings(const look *x, bool is_first)
{
    for (setting s = 0; s < SETTINGS_N; s++) {
        double value = setting_get(x->node, s), was = x->before->settings[s];
        const char *name = setting_name(s);
        if (!is_first && value != was)
            add(x, "setting_change", x->self, "Setting %s changed from %s to %s on node %s.", name,
                config_number_text(name, was, x->a), config_number_text(name, value, x->a),
                x->self);
        x->before->settings[s] = value;
    }
}

typedef struct lease_look {
    const look *look;
    json_t *titles;
} lease_look;

/* Ring changes and schema changes have events of their own, and backup jobs report their results.
 */
static bool note_lease(const lease *l, void *arg)
{
    const lease_look *k = arg;
    bool is_restart = l->kind == OPERATION_RESTART || l->kind == OPERATION_ROLLING_RESTART;
    char id[16];
    snprintf(id, sizeof id, "%08x", lease_operation(l));
    if (is_restart && strcmp(l->leader, k->look->self) == 0)
        json_object_set_new(k->titles, id, json_string(l->title));
    return false;
}

static void add_new_titles(const look *x, json_t *titles, const json_t *known, const char *verb)
{
    const char *id;
    json_t *title;
    json_object_foreach(titles, id, title)
    {
        if (!json_object_get(known, id))
            add(x, "operation", x->self, "The %s on node %s %s.", json_string_value(title), x->self,
                verb);
    }
}

static void compare_restarts(const look *x)
{
    lease_look k = {x, json_object()};
    leases_find(x->node->coordinator, x->node->home, note_lease, &k, NULL);
    add_new_titles(x, k.titles, x->before->operations, "began");
    add_new_titles(x, x->before->operations, k.titles, "ended");
    json_decref(x->before->operations);
    x->before->operations = k.titles;
}

/* Whether the last look did not have this fact. Adds it to those of this look. */
static bool is_news(const look *x, json_t *facts, const char *what, uint64_t number)
{
    const char *name = arena_printf(x->a, "%s %llu", what, (unsigned long long)number);
    json_object_set_new(facts, name, json_true());
    return !json_object_get(x->before->recorded, name);
}

/* Both modules list their recent work with its result, so even the briefest is seen. */
static void compare_jobs(const look *x, json_t *facts)
{
    const job *j;
    for (size_t i = 0; (j = backups_job_at(x->node->backups, i)); i++) {
        /* A dry run changes nothing, and its request already has an event. */
        if (j->order.is_dry_run)
            continue;
        look began = dated(x, j->op.lease.started_ms);
        if (is_news(x, facts, "began", j->number))
            add(&began, "operation", x->self, "The %s on node %s began.", j->op.lease.title,
                x->self);
        if (!j->running && is_news(x, facts, "ended", j->number))
            add(x, "operation", x->self, "The %s on node %s %s.", j->op.lease.title, x->self,
                j->error ? "failed" : "completed");
    }
    repair_status *const *repairs;
    for (unsigned i = 0, n = repair_list(x->node->coordinator, x->a, &repairs); i < n; i++)
        if (repairs[i]->state != REPAIR_RUNNING && is_news(x, facts, "repair", repairs[i]->number))
            add(x, "operation", x->self, "The repair of keyspace %s on node %s %s.",
                repairs[i]->keyspace, x->self,
                repairs[i]->state == REPAIR_DONE ? "completed" : "failed");
}

/* Adds an event for each new truncation. The event has the time at which the statement began, which
 * is the same on all nodes. */
static void compare_truncations(const look *x, const schema *s, json_t *facts)
{
    coordinator *c = x->node->coordinator;
    for (unsigned i = 0; truncations_latest(c) && i < s->n_tables; i++) {
        const table *t = s->tables[i];
        const int64_t at_us = truncations_since(c, &t->id);
        if (at_us <= x->node->info.started_us || keyspace_is_system(t->keyspace))
            continue;
        const char *name = arena_printf(x->a, "%s.%s", t->keyspace, t->name);
        look then = dated(x, at_us / 1000);
        if (is_news(x, facts, name, (uint64_t)at_us))
            add(&then, "truncate", NULL, "%s %s was truncated.",
                t->view ? "Materialized view" : "Table", name);
    }
}

static void compare_facts(const look *x, const schema *s)
{
    json_t *facts = json_object();
    compare_jobs(x, facts);
    compare_truncations(x, s, facts);
    json_decref(x->before->recorded);
    x->before->recorded = facts;
}

/* A node that is starting learns of old changes from its peers, and one without gossip sees all
 * others as down. */
void events_look(event_watch *w, node *n, journal *to)
{
    arena a;
    arena_init(&a, 1024);
    look x = look_of(n, to), started = dated(&x, n->info.started_us / 1000);
    x.before = w;
    x.a = &a;
    schema *s = coordinator_schema(n->coordinator, n->home);
    const char *mode = node_mode_name(n);
    bool was_starting = !w->has_started;
    if (!w->ring)
        add(&started, "node_started", x.self, "Node %s started.", x.self);
    if (w->mode && strcmp(mode, w->mode) != 0 && !(was_starting && node_is_steady(n)))
        add(&x, "node_mode", x.self, "Node %s is in mode %s.", x.self, mode);
    if (!was_starting && w->ring != n->ring && gossiper_running(n->gossiper))
        compare_rings(&x, w->ring, n->ring);
    /* What a starting or joining node receives is no change of the cluster's schema. */
    const bool catches_up = was_starting || node_get_state(n) == NODE_JOINING;
    if (w->schema && w->schema != s && (!catches_up || n->ring->n_endpoints == 1))
        compare_schemas(&x, w->schema, s);
    compare_settings(&x, !w->ring);
    compare_restarts(&x);
    compare_facts(&x, s);
    ring_unref(w->ring);
    schema_unref(w->schema);
    w->ring = ring_ref(n->ring);
    w->schema = s;
    w->mode = mode;
    w->has_started = !node_is_starting(n);
    arena_done(&a);
}

void events_add_request(admin_request *q, journal *to)
{
    look x = look_of(q->node, to);
    add(&x, "request", x.self, "Node %s was asked to %s.", x.self, events_describe_request(q));
}

void events_add_stop(const node *n, journal *to)
{
    look x = look_of(n, to);
    add(&x, "node_stopped", x.self, "Node %s is shutting down.", x.self);
}

void events_done(event_watch *w)
{
    ring_unref(w->ring);
    schema_unref(w->schema);
    json_decref(w->operations);
    json_decref(w->recorded);
}
