/* overview.c: the dashboard's first screen, from what has been collected. */
#include <sys/param.h>

#include "cql/auth/login.h"
#include "server/admin/monitor/monitor.h"
#include "server/backup/backup.h"

enum {
    WATCHED_US = 10000000,  /* after a poll, a page counts as open */
    FIRST_WAIT_US = 250000, /* a page that opens waits for fresh reports */
    PASSWORD_EVERY_US = 4000000,
    PASSWORD_READ_US = 2000000,
    DIAGNOSIS_WAIT_US = 3000000,
    BACKUPS_EVERY_US = 30000000,
};

/* If system_auth cannot be read, the last finding stays. */
static void co_fn check_password(void *arg)
{
    monitor *m = arg;
    admin_request q;
    request_init(&q, m->admin);
    q.rq.deadline = env_mono_us(q.rq.env) + PASSWORD_READ_US;
    cql_default_password_is_valid(q.node->cql, &q.rq, &m->default_password.valid);
    m->default_password.next_us = env_mono_us(q.rq.env) + PASSWORD_EVERY_US;
    env_signal_change(q.rq.env);
    request_done(&q);
}

static void co_fn refresh(monitor *m)
{
    const node *n = m->admin->node;
    int64_t now = env_mono_us(n->home);
    bool was_watched = now < m->watched_until_us;
    m->watched_until_us = now + WATCHED_US;
    reports_collect(m);
    backups_check_presence(n->backups, BACKUPS_EVERY_US);
    if (node_requires_login(n) && node_is_steady(n) && now >= m->default_password.next_us) {
        m->default_password.next_us = NO_DEADLINE;
        background_spawn(&m->collecting, check_password, m);
    }
    if (!was_watched)
        background_join_until(&m->collecting, now + FIRST_WAIT_US);
}

static void describe(const monitor *m, const endpoint *e, json_t *into)
{
    char id[UUID_TEXT];
    json_object_set_new(into, "release_version", json_string(e->release_version));
    json_object_set_new(into, "schema_version", json_string(uuid_format(e->schema_version, id)));
    reports_describe(m, e, into);
}

int co_fn admin_overview(admin_request *q)
{
    node *n = q->node;
    refresh(q->admin->monitor);
    int result = admin_status(q); /* lists the endpoints of the request's ring in order */
    if (result < 0)
        return result;
    const ring *r = request_ring(q);
    json_t *nodes = json_object_get(q->json, "nodes");
    for (unsigned i = 0; i < r->n_endpoints; i++)
        describe(q->admin->monitor, &r->endpoints[i], json_array_get(nodes, i));
    verdict_describe_hints(q, nodes);
    json_t *head = json_pack("{s:s, s:s, s:I, s:o}", "cluster_name", n->info.cluster_name, "local",
                             r->endpoints[r->local].address, "now_ms",
                             (json_int_t)(env_now_us(n->home) / 1000), "verdict", verdict_json(q));
    json_object_update_new(head, q->json);
    q->json = head;
    return 0;
}

/* A node is asked at most once a second, so this may have to wait before it can ask. */
static void co_fn await_new_reports(monitor *m)
{
    env *home = m->admin->home;
    int64_t since_us = env_mono_us(home), until = since_us + DIAGNOSIS_WAIT_US;
    backups *b = m->admin->node->backups;
    backups_check_presence(b, 0);
    refresh(m);
    while (!m->admin->stopping && env_mono_us(home) < until &&
           (reports_are_awaited(m, since_us) || backups_get_health(b).is_checking ||
            m->default_password.next_us == NO_DEADLINE)) {
        const int64_t next_question_us = reports_collect(m);
        env_await_change(home, MIN(until, next_question_us));
    }
}

int co_fn admin_diagnosis(admin_request *q)
{
    monitor *m = q->admin->monitor;
    await_new_reports(m);
    const ring *r = request_ring(q);
    json_t *missing = json_array();
    for (const endpoint *e = r->endpoints; e < r->endpoints + r->n_endpoints; e++)
        if (!reports_get_symptoms(m, e, &q->arena, &(symptoms){0}))
            json_array_append_new(missing, json_string(e->address));
    q->json = verdict_json(q);
    json_object_set_new(q->json, "missing", missing);
    return 0;
}
