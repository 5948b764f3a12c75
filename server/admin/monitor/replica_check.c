/* replica_check.c: finds the replicas that lack a keyspace's rows after a change of replication.
 *
 * A keyspace is checked after the node's start and after each ALTER, until a check finds nothing.
 */
#include "coordinator/repair/spot_check.h"
#include "server/admin/monitor/monitor.h"

/* A replica that has only missed some writes stays below this share of the sample. */
enum { LACKING_PERCENT = 40, SENT_BYTES = 4 << 10 };
enum { WAIT_US = 500000 };

/* Returns whether the keyspace needs no further check. */
static bool co_fn check_keyspace(admin_request *q, const keyspace *ks, buf *out)
{
    monitor *m = q->admin->monitor;
    coordinator *c = q->node->coordinator;
    spot_check x = {request_ring(q), request_schema(q), ks, .stop = &m->replicas.task.stopping};
    if (keyspace_awaits_replication(ks)) /* the schema changes again when that is in force */
        return true;
    if (ks->wanted_us == json_integer_value(json_object_get(m->replicas.sound, ks->name)))
        return true;
    bool is_sound = spot_check_run(c, &q->rq, &x);
    for (unsigned i = 0; i < x.ring->n_endpoints; i++) {
        spot_count n = x.counts[i];
        if (!n.lacking || 100 * n.lacking < LACKING_PERCENT * n.asked)
            continue;
        is_sound = false;
        if (out->n < SENT_BYTES)
            symptom_encode(&(symptom){SYMPTOM_LACKING, .key = bytes_str(ks->name),
                                      .text = x.ring->endpoints[i].address,
                                      .lacking = {n.lacking, n.asked}},
                           out);
    }
    if (is_sound)
        json_object_set_new(m->replicas.sound, ks->name, json_integer(ks->wanted_us));
    return is_sound;
}

static void forget_dropped(json_t *sound, const schema *s)
{
    const char *name;
    json_t *value;
    void *next;
    json_object_foreach_safe(sound, next, name, value)
    {
        if (!schema_keyspace(s, name))
            json_object_del(sound, name);
    }
}

static void co_fn check_keyspaces(void *arg)
{
    monitor *m = arg;
    admin_request q;
    buf found = {0};
    bool is_settled = true;
    request_init(&q, m->admin);
    const schema *s = request_schema(&q);
    forget_dropped(m->replicas.sound, s);
    for (unsigned i = 0; i < s->n_keyspaces && !m->admin->stopping; i++)
        if (!keyspace_is_system(s->keyspaces[i]->name) && keyspace_is_replicated(s->keyspaces[i]))
            is_settled &= check_keyspace(&q, s->keyspaces[i], &found);
    m->replicas.schema_version = s->version;
    m->replicas.is_settled = is_settled;
    m->replicas.checked_us = env_mono_us(q.rq.env);
    request_done(&q);
    buf_done(&m->replicas.symptoms);
    m->replicas.symptoms = found;
}

/* During a ring change, new replicas are expected to lack rows. */
void co_fn replica_check(admin_request *q, int64_t max_age_us, buf *out)
{
    monitor *m = q->admin->monitor;
    const node *n = q->node;
    int64_t now_us = env_mono_us(n->home);
    bool is_due = !uuid_eq(m->replicas.schema_version, request_schema(q)->version) ||
                  (!m->replicas.is_settled && now_us - m->replicas.checked_us >= max_age_us);
    if (is_due && node_get_state(n) == NODE_NORMAL && n->ring->n_endpoints > 1 &&
        !transition_is_active(&n->ring->change) && !m->admin->stopping &&
        !background_is_running(&m->replicas.task)) {
        background_spawn(&m->replicas.task, check_keyspaces, m);
        background_join_until(&m->replicas.task, now_us + WAIT_US);
    }
    buf_bytes(out, buf_view(&m->replicas.symptoms));
}
