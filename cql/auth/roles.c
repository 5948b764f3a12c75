/* Roles, as system_auth.roles has them. */
#include "coordinator/order/targets.h"
#include "coordinator/recovery/cleanup.h"
#include "cql/auth/auth.h"
#include "cql/modify/modify.h"
#include "cql/prepare.h"
#include "model/schema/options/auth_replication.h"

enum { NAME_BYTES_MAX = 65535 }; /* of a partition key */

static bool has_one_member(cql *q, env *e)
{
    ring *r = coordinator_ring(q->c, e);
    bool one = r->n_dcs == 1 && r->dcs[0].nodes == 1;
    ring_unref(r);
    return one;
}

/* Replaces a consistency level that would lock all roles out. A ring of one node cannot reach the
 * quorum of a higher replication factor. A local level cannot be met where the data center has no
 * replica, and SimpleStrategy promises none. */
static consistency usable_level(cql *q, env *e, consistency cl)
{
    if (has_one_member(q, e))
        return CL_ONE;
    if (cl != CL_LOCAL_QUORUM && cl != CL_LOCAL_ONE)
        return cl;
    schema *s = coordinator_schema(q->c, e);
    ring *r = coordinator_ring(q->c, e);
    const replication *rep = ring_replication(r, schema_keyspace(s, "system_auth"));
    const bool local = rep && rep->strategy == STRATEGY_NETWORK_TOPOLOGY &&
                       replication_in_dc(rep, r->endpoints[r->local].dc) > 0;
    ring_unref(r);
    schema_unref(s);
    return local ? cl : cl == CL_LOCAL_ONE ? CL_ONE : CL_QUORUM;
}

/* Whether the ring has given this data center two replicas that both have every role. */
static bool has_two_full_replicas(cql *q, env *e)
{
    schema *s = coordinator_schema(q->c, e);
    ring *r = coordinator_ring(q->c, e);
    const keyspace *ks = schema_keyspace(s, AUTH_KEYSPACE);
    const consistency write = q->auth->params.write;
    bool has = keyspace_follows_ring(ks) && (write == CL_EACH_QUORUM || write == CL_ALL) &&
               replication_in_dc(ring_replication(r, ks), r->endpoints[r->local].dc) == 2;
    for (unsigned i = 0; has && i < r->n_endpoints; i++)
        has = !r->endpoints[i].unstreamed;
    ring_unref(r);
    schema_unref(s);
    return has;
}

/* A quorum of two replicas is both. Either has every write, so logins outlast the other. */
static consistency level_of_read(cql *q, env *e)
{
    const consistency cl = usable_level(q, e, q->auth->params.read);
    return cl == CL_LOCAL_QUORUM && has_two_full_replicas(q, e) ? CL_LOCAL_ONE : cl;
}

/* The level of the read before a write needs no more replicas than the write. A local quorum has
 * all that was written at EACH_QUORUM, and a read cannot use ANY. */
static consistency level_before_write(cql *q, env *e)
{
    const consistency cl = q->auth->params.write;
    return usable_level(q, e, cl == CL_EACH_QUORUM ? CL_LOCAL_QUORUM : cl == CL_ANY ? CL_ONE : cl);
}

/* Gives a write a timestamp above all that it overwrites, which a faster clock may have dated. */
static int co_fn date_write(cql *q, request *rq, query *o, consistency cl)
{
    statement *s;
    int r = statement_new(q, rq, "", o->text, &s);
    if (r < 0)
        return r;
    exec x = {.q = q, .rq = *rq, .query = o, .s = s, .values = o->values, .n_values = o->n_values};
    int64_t newest = NO_TIMESTAMP;
    mutations all = {0};
    r = modify_run(s->modify, &x, &all);
    for (unsigned i = 0; i < all.n && r == 0; i++)
        r = targets_read(q->c, rq, &(targets){s->modify->table, &all.p[i], cl}, &newest);
    if (r == 0 && newest == INT64_MAX)
        r = err_set(rq->err, ERR_INVALID,
                    "Cannot change system_auth.%s: the row has data or a deletion with the "
                    "timestamp %lld, which no write can supersede",
                    s->modify->table->name, (long long)newest);
    statement_unref(s);
    const int64_t now_us = cql_next_timestamp(q, rq->env, 1);
    if (r == 0)
        o->timestamp_us = newest < now_us ? now_us : newest + 1;
    return r;
}

static query query_of(const char *text, auth_values values, consistency cl)
{
    return (query){.text = bytes_str(text),
                   .cl = cl,
                   .serial_cl = CL_SERIAL,
                   .n_values = values.n,
                   .values = values.at,
                   .timestamp_us = NO_TIMESTAMP};
}

/* `dating`: the level of the read before a write. */
static int co_fn run_query(cql *q, const request *rq, query o, consistency dating, cql_result *ret)
{
    request own = *rq;
    own.client = NULL;
    own.user = NULL;
    own.work = NULL;
    cql_client nobody = {0};
    cql_result unused;
    int r = *o.text.p == 'S' ? 0 : date_write(q, &own, &o, dating);
    return r < 0 ? r : cql_query(q, &own, &nobody, &o, ret ? ret : &unused);
}

int co_fn auth_query(cql *q, const request *rq, const char *text, auth_values values,
                     cql_result *ret)
{
    env *e = rq->env;
    const consistency cl =
        *text == 'S' ? level_of_read(q, e) : usable_level(q, e, q->auth->params.write);
    return run_query(q, rq, query_of(text, values, cl), level_before_write(q, e), ret);
}

int co_fn auth_write_anyway(cql *q, const request *rq, const char *text, auth_values values)
{
    const int r = auth_query(q, rq, text, values, NULL);
    return r == ERR_UNAVAILABLE ? run_query(q, rq, query_of(text, values, CL_ONE), CL_ONE, NULL)
                                : r;
}

/* ---- roles ---- */

static bool is_possible_name(bytes name)
{
    return name.n && name.n <= NAME_BYTES_MAX && !memchr(name.p, 0, name.n);
}

int role_check_name(const request *rq, bytes name)
{
    if (is_possible_name(name))
        return 0;
    if (!name.n)
        return err_set(rq->err, ERR_INVALID, "Role name can't be an empty string");
    if (name.n > NAME_BYTES_MAX)
        return err_set(rq->err, ERR_INVALID, "Key length of %zu is longer than maximum of %d",
                       name.n, NAME_BYTES_MAX);
    return err_set(rq->err, ERR_INVALID, "A role name cannot contain a zero byte");
}

#define ROLE "SELECT role, is_superuser, can_login, member_of FROM system_auth.roles"

static bool is_true(bytes value)
{
    return value.n == 1 && *value.p;
}

const char **auth_texts_of(bytes set, arena *a, unsigned *ret_n)
{
    elements it;
    bytes text;
    *ret_n = 0;
    if (!set.p || elements_open(type_set(a, type_native(TYPE_TEXT), false), set, &it, NULL) < 0)
        return NULL;
    const char **all = arena_array(a, const char *, it.left);
    while (elements_next(&it, &text))
        all[(*ret_n)++] = arena_str(a, text);
    return all;
}

bytes auth_set_of(const ast_terms *strings, arena *a)
{
    bytes *items = arena_array(a, bytes, strings->n);
    for (uint32_t i = 0; i < strings->n; i++)
        items[i] = strings->at[i]->value;
    return elements_build(a, type_set(a, type_native(TYPE_TEXT), false), items, strings->n);
}

static role role_of(const bytes *values, arena *a)
{
    role r = {.name = arena_str(a, values[0]),
              .superuser = is_true(values[1]),
              .login = is_true(values[2])};
    r.of = auth_texts_of(values[3], a, &r.n_of);
    return r;
}

int co_fn roles_read_all(cql *q, const request *rq, roles *ret)
{
    cql_result all;
    int r = auth_query(q, rq, ROLE, NO_VALUES, &all);
    if (r < 0)
        return r;
    *ret = (roles){0, arena_array(rq->arena, role, all.n_rows)};
    while (ret->n < all.n_rows) {
        ret->at[ret->n] = role_of(all.values + (size_t)all.n_columns * ret->n, rq->arena);
        ret->n++;
    }
    return 0;
}

/* Looks for the default role on all nodes when its replicas lack it, as just after a node has
 * joined without streaming. The read repairs the replicas. Returns true if `name` is the default
 * role and was found. */
static bool co_fn recover_default_role(cql *q, const request *rq, bytes name)
{
    read_result *found;
    return bytes_eq_str(name, DEFAULT_ROLE) &&
           roles_read_stored(q, REQUEST(rq->env, rq->arena, &(err_info){0}), name, true, &found) ==
               0 &&
           found->live_rows;
}

int co_fn role_read(cql *q, const request *rq, const char *name, role *ret)
{
    cql_result found;
    bytes key = bytes_str(name);
    *ret = (role){0};
    if (!is_possible_name(key))
        return 0;
    int r = auth_query(q, rq, ROLE " WHERE role = ?", VALUE(key), &found);
    if (r == 0 && !found.n_rows && recover_default_role(q, rq, key))
        r = auth_query(q, rq, ROLE " WHERE role = ?", VALUE(key), &found);
    if (r == 0 && found.n_rows)
        *ret = role_of(found.values, rq->arena);
    return r;
}

bool roles_have(const roles *all, const char *name)
{
    for (unsigned i = 0; i < all->n; i++)
        if (strcmp(all->at[i].name, name) == 0)
            return true;
    return false;
}

bool roles_have_superuser(const roles *all)
{
    for (unsigned i = 0; i < all->n; i++)
        if (all->at[i].superuser)
            return true;
    return false;
}

static int co_fn add_role(cql *q, const request *rq, const char *name, roles *to)
{
    role found;
    int r = role_read(q, rq, name, &found);
    if (r == 0 && found.name) {
        to->at = arena_grow(rq->arena, to->at, to->n, sizeof *to->at);
        to->at[to->n++] = found;
    }
    return r;
}

int co_fn roles_read_of(cql *q, const request *rq, const char *name, bool recursive, roles *ret)
{
    map seen = {0};
    *ret = (roles){0};
    map_put(&seen, bytes_str(name), ret);
    int r = add_role(q, rq, name, ret);
    for (unsigned i = 0; i < ret->n && r == 0 && (recursive || i == 0); i++) {
        const role from = ret->at[i];
        for (unsigned k = 0; k < from.n_of && r == 0; k++)
            if (!map_put(&seen, bytes_str(from.of[k]), ret))
                r = add_role(q, rq, from.of[k], ret);
    }
    map_done(&seen);
    return r;
}

/* ---- data centers ---- */

bytes role_network_key(const char *name, arena *a)
{
    return bytes_str(resource_name(&(resource){.root = ON_ROLES, .name = name}, a));
}

int co_fn role_read_datacenters(cql *q, const request *rq, const char *name, datacenters *ret)
{
    const bytes key = role_network_key(name, rq->arena);
    cql_result found;
    *ret = (datacenters){0};
    if (key.n > NAME_BYTES_MAX)
        return 0;
    int r = auth_query(q, rq, "SELECT dcs FROM system_auth.network_permissions WHERE role = ?",
                       VALUE(key), &found);
    if (r == 0 && found.n_rows)
        ret->at = auth_texts_of(found.values[0], rq->arena, &ret->n);
    return r;
}

/* ---- stored rows: CQL shows neither row markers nor deletions ---- */

/* system_auth as if every node of the ring were a replica. */
static const keyspace *everywhere_keyspace(cql *q, const request *rq, const keyspace *real)
{
    uint16_t *nodes = arena_array(rq->arena, uint16_t, RING_NODES_MAX);
    replication *all = arena_new(rq->arena, replication);
    keyspace *ks = arena_new(rq->arena, keyspace);
    ring *r = coordinator_ring(q->c, rq->env);
    *all = (replication){.strategy = STRATEGY_SIMPLE, .factor = RING_NODES_MAX};
    all->factor = (int)ring_replicas(r, all, BYTES_EMPTY, nodes);
    ring_unref(r);
    *ks = *real;
    ks->wanted = ks->placed = all;
    ks->placed_us = INT64_MAX; /* no ring change overrides it */
    return ks;
}

int co_fn roles_read_stored(cql *q, const request *rq, bytes key, bool everywhere,
                            read_result **ret)
{
    request own = *rq;
    own.work = NULL;
    schema *s = coordinator_schema(q->c, rq->env);
    const table *t = schema_table(s, "system_auth", "roles");
    const read_command command = {.table = t->id,
                                  .partitioner = coordinator_info(q->c)->partitioner,
                                  .key = key,
                                  .limit = 1,
                                  .partition_limit = UINT32_MAX,
                                  .now_s = env_now_us(rq->env) / 1000000};
    const read_request read = {.keyspace = everywhere ? everywhere_keyspace(q, rq, t->in) : t->in,
                               .command = &command,
                               .cl = everywhere ? CL_ALL : level_of_read(q, rq->env)};
    int r = coordinate_read(q->c, &own, &read, ret);
    schema_unref(s);
    return r;
}

int co_fn roles_write_everywhere(cql *q, const request *rq, const mutation *m, consistency cl)
{
    request own = *rq;
    schema *s = coordinator_schema(q->c, rq->env);
    const keyspace *ks = everywhere_keyspace(q, rq, schema_keyspace(s, "system_auth"));
    int r = coordinate_write(q->c, &own,
                             &(write_request){.mutations = &m, .keyspaces = &ks, .n = 1, .cl = cl});
    schema_unref(s);
    return r;
}

static bytes live_value(const row *r, const char *column_name, int64_t now_s)
{
    const cell *c = row_find(r, column_id_of(bytes_str(column_name)));
    return c && cell_is_live(c, now_s) ? c->value : BYTES_NULL;
}

static credentials credentials_of(const row *r, int64_t now_s, unsigned max_cost)
{
    credentials c = {.exists = true,
                     .can_login = is_true(live_value(r, "can_login", now_s)),
                     .created = r->live.timestamp};
    const bytes hash = live_value(r, "salted_hash", now_s);
    const unsigned cost = password_hash_cost(hash);
    if (cost && cost <= max_cost)
        memcpy(c.hash.text, hash.p, hash.n);
    else
        c.unusable_hash = hash.p != NULL;
    return c;
}

int co_fn credentials_read(cql *q, const request *rq, bytes name, credentials *ret)
{
    read_result *found;
    *ret = (credentials){0};
    if (!is_possible_name(name))
        return 0;
    int r = roles_read_stored(q, rq, name, false, &found);
    if (r == 0 && !found->n_partitions && recover_default_role(q, rq, name))
        r = roles_read_stored(q, rq, name, false, &found);
    if (r < 0 || !found->n_partitions || !found->partitions[0].n_rows)
        return r;
    const row *stored = found->partitions[0].rows[0];
    const int64_t now_s = env_now_us(rq->env) / 1000000;
    if (row_is_live(stored, now_s))
        *ret = credentials_of(stored, now_s, q->auth->params.max_bcrypt_cost);
    return 0;
}
