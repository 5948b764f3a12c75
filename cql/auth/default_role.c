/* The default superuser role, `cassandra`.
 *
 * The replicas of a key change with the replication of system_auth and with nodes that join without
 * streaming, so their answer does not prove that the role never existed. Its partition, the row or
 * the tombstone, is therefore kept on every node. Each node reads it from all nodes when it starts,
 * which repairs those that lack it. The tombstone is never purged, so a stale copy cannot revive a
 * dropped role. The role is created only if no node has any trace of any role.
 */
#include "base/hash.h"
#include "coordinator/recovery/cleanup.h"
#include "cql/auth/auth.h"
#include "model/read/repair.h"

enum { POLL_US = 1000000, STOP_POLL_US = 1000 };

/* ---- its password ---- */

static void note_default_password(auth *a, const password_hash *hash, bool matches)
{
    pthread_mutex_lock(&a->lock);
    a->default_password.hash = *hash;
    a->default_password.matches = matches;
    pthread_mutex_unlock(&a->lock);
}

static int co_fn is_default_password(auth *a, request *rq, const password_hash *hash, bool *ret)
{
    pthread_mutex_lock(&a->lock);
    const bool known = strcmp(a->default_password.hash.text, hash->text) == 0;
    *ret = a->default_password.matches;
    pthread_mutex_unlock(&a->lock);
    if (known)
        return 0;
    int r = hash_queue_enter(&a->hashing, rq, auth_ticket(a, rq, BYTES_LIT(DEFAULT_ROLE)));
    if (r < 0)
        return r;
    *ret = password_matches(rq->env, hash, BYTES_LIT(DEFAULT_PASSWORD), a->params.bcrypt_cost);
    hash_queue_leave(&a->hashing);
    note_default_password(a, hash, *ret);
    return 0;
}

int co_fn cql_default_password_is_valid(cql *q, request *rq, bool *ret)
{
    credentials stored;
    bool valid = false;
    int r = credentials_read(q, rq, BYTES_LIT(DEFAULT_ROLE), &stored);
    if (r == 0 && stored.can_login && *stored.hash.text)
        r = is_default_password(q->auth, rq, &stored.hash, &valid);
    if (r == 0)
        *ret = valid;
    return r;
}

/* ---- its row ---- */

/* The timestamps lose against every statement, and a configured password wins over the default. */
static int co_fn create(cql *q, request *rq)
{
    const char *configured = q->auth->params.initial_password;
    const bytes key = BYTES_LIT(DEFAULT_ROLE);
    const bytes password = bytes_str(configured ? configured : DEFAULT_PASSWORD);
    password_hash hash;
    int r = auth_make_hash(q->auth, rq, password,
                           configured ? PASSWORD_ANYWHERE : PASSWORD_LOCAL_ONLY, &hash);
    if (r < 0)
        return r;
    note_default_password(q->auth, &hash, bytes_eq_str(password, DEFAULT_PASSWORD));
    mutation m;
    row_builder b;
    schema *s = coordinator_schema(q->c, rq->env);
    row_builder_init(&b, schema_table(s, "system_auth", "roles"), rq->arena, &m, &key,
                     configured ? 1 : 0);
    row_builder_row(&b, NULL);
    row_builder_set_int(&b, "is_superuser", true);
    row_builder_set_int(&b, "can_login", true);
    row_builder_set_text(&b, "salted_hash", hash.text);
    r = roles_write_everywhere(q, rq, &m, CL_ALL);
    schema_unref(s);
    if (r == 0)
        log_info(rq->env->log, "Created default superuser role '" DEFAULT_ROLE "'");
    return r;
}

/* Writes the default role's partition to every node. Its tombstone gets the latest deletion time,
 * which no compaction ever reaches. */
static int co_fn spread(cql *q, request *rq, const read_result *stored, consistency cl)
{
    static const read_result nothing;
    mutations all = {0};
    schema *s = coordinator_schema(q->c, rq->env);
    const read_command command = {.table = schema_table(s, "system_auth", "roles")->id,
                                  .partitioner = coordinator_info(q->c)->partitioner};
    schema_unref(s);
    read_result_diff(&command, stored, &nothing, rq->arena, &all);
    if (!all.n)
        return 0;
    mutation *m = &all.p[0];
    if (!deletion_is_none(m->deletion))
        m->deletion.local_s = NO_DELETION_TIME - 1;
    return roles_write_everywhere(q, rq, m, cl);
}

/* Gives all nodes the newest state of the role that any of them has. *ret_found: some node has a
 * trace of this role or of another one. */
static int co_fn reconcile(cql *q, request *rq, bool *ret_found)
{
    read_result *stored;
    int r = roles_read_stored(q, rq, BYTES_LIT(DEFAULT_ROLE), true, &stored);
    if (r == 0 && !stored->n_partitions)
        r = roles_read_stored(q, rq, BYTES_NULL, true, &stored);
    else if (r == 0 && !deletion_is_none(stored->partitions[0].deletion))
        r = spread(q, rq, stored, CL_ALL); /* an earlier release may have written the tombstone */
    if (r == 0)
        *ret_found = stored->n_partitions > 0;
    return r;
}

/* A node that misses this write catches up when it starts or the replication changes. */
void co_fn default_role_follow(cql *q, const request *rq, const char *name)
{
    err_info ignored = {0};
    request *own = REQUEST(rq->env, rq->arena, &ignored);
    read_result *stored;
    if (strcmp(name, DEFAULT_ROLE) == 0 &&
        roles_read_stored(q, own, BYTES_LIT(DEFAULT_ROLE), false, &stored) == 0)
        spread(q, own, stored, CL_ONE);
}

/* ---- at the start, and in the background ---- */

typedef struct keeper {
    cql *q;
    env *env;
    bool settled;      /* all nodes had the same partition... */
    uint64_t layout;   /* ...under this layout_hash */
    bool created_here; /* perhaps before this node had met the rest of its ring */
    bool reported_delay, checked_password;
} keeper;

static uint64_t layout_hash(const keeper *k, arena *a)
{
    schema *s = coordinator_schema(k->q->c, k->env);
    ring *r = coordinator_ring(k->q->c, k->env);
    const options o = schema_keyspace(s, "system_auth")->replication;
    /* A coordinator-only node gets its copy when it joins. */
    uint64_t hash = (k->created_here ? r->n_tokens : 0) + r->endpoints[r->local].placed;
    for (unsigned i = 0; i < o.n; i++)
        hash += hash_fast(bytes_str(arena_printf(a, "%s=%s", o.p[i].name, o.p[i].value)));
    ring_unref(r);
    schema_unref(s);
    return hash;
}

static void co_fn settle_role(keeper *k, request *rq)
{
    const uint64_t layout = layout_hash(k, rq->arena);
    bool found;
    if (k->settled && layout == k->layout)
        return;
    int r = reconcile(k->q, rq, &found);
    if (r == 0 && !found) {
        k->created_here = true;
        r = create(k->q, rq);
    }
    k->settled = r == 0;
    k->layout = layout;
    if (r < 0 && !k->reported_delay)
        log_info(k->env->log, "The check of the default role waits until all nodes are up: %s",
                 rq->err->text);
    k->reported_delay = r < 0;
}

/* Repeated until the role has settled, because it may not be visible before. */
static void co_fn check_password(keeper *k, request *rq)
{
    bool valid;
    if (k->checked_password || cql_default_password_is_valid(k->q, rq, &valid) < 0)
        return;
    k->checked_password = valid || k->settled;
    if (valid)
        log_warn(k->env->log,
                 "The superuser '" DEFAULT_ROLE "' still has the default password. Change it with "
                 "ALTER ROLE, or create another superuser and drop this one");
}

static void co_fn keep_once(void *arg)
{
    keeper *k = arg;
    arena a;
    err_info err = {0};
    arena_init(&a, 1024);
    settle_role(k, REQUEST(k->env, &a, &err));
    err = (err_info){0};
    check_password(k, REQUEST(k->env, &a, &err));
    arena_done(&a);
}

/* Periodically checks the default role's replicas and its password (keep_once), until the node
 * stops. */
static void co_fn keep(void *arg)
{
    keeper k = *(keeper *)arg;
    while (background_sleep(&k.q->auth->tasks, env_period_end(k.env, POLL_US)))
        keep_once(&k);
}

void co_fn cql_start_logins(cql *q, env *e)
{
    keeper k = {.q = q, .env = e};
    background *tasks = &q->auth->tasks;
    background_init(tasks, e);
    background_run(tasks, keep_once, &k);
    background_spawn(tasks, keep, &k);
}

void co_fn cql_stop_logins(cql *q, env *e)
{
    auth *a = q->auth;
    if (a->tasks.env)
        background_stop(&a->tasks);
    while (a->refreshes)
        env_sleep_us(e, STOP_POLL_US);
}
