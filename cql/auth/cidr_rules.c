/* ACCESS FROM CIDRS: the groups that a role is limited to, and the check of a client's address.
 *
 * A role's groups and their networks are read and cached with its permissions (rights.c). */
#include "cql/auth/users.h"

/* ---- figures ---- */

const char *const cidr_percentile_names[CIDR_PERCENTILES] = {"p50th", "p95th", "p99th", "p999th",
                                                             "max"};

static void count(auth *a, const char *name)
{
    pthread_mutex_lock(&a->lock);
    cidr_count *c = map_get(&a->cidr.counts, bytes_str(name));
    if (!c) {
        c = arena_new(&a->cidr.mem, cidr_count);
        c->name = arena_strdup(&a->cidr.mem, name);
        map_put(&a->cidr.counts, bytes_str(c->name), c);
    }
    c->value++;
    pthread_mutex_unlock(&a->lock);
}

static void count_access(auth *a, const request *rq, const cidr_groups *from, bool accepted)
{
    for (unsigned i = 0; i < from->n || i == 0; i++)
        count(a, arena_printf(rq->arena, "Number of CIDR accesses %s from CIDR group - %s",
                              accepted ? "accepted" : "rejected",
                              from->n ? from->at[i].name : "undefined"));
}

static void measure(auth *a, const request *rq, unsigned which, int64_t began_ns)
{
    estimated_histogram_add_shared(&a->cidr.latencies[which],
                                   (uint64_t)(env_tick_ns(rq->env) - began_ns));
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const cidr_count *)a)->name, ((const cidr_count *)b)->name);
}

cidr_figures cidr_get_figures(cql *q, arena *mem)
{
    static const double shares[CIDR_PERCENTILES] = {0.5, 0.95, 0.99, 0.999, 1};
    auth *a = q->auth;
    cidr_figures f = {
        .latencies = {[CIDR_CHECK] = {"CIDR checks latency (ns)"},
                      [CIDR_RELOAD] = {"CIDR groups cache reload latency (ns)"},
                      [CIDR_LOOKUP] = {"Lookup IP in CIDR groups cache latency (ns)"}}};
    const map_slot *s;
    pthread_mutex_lock(&a->lock);
    f.counts = arena_array(mem, cidr_count, a->cidr.counts.n + 1);
    for (size_t i = 0; (s = map_next(&a->cidr.counts, &i));)
        f.counts[f.n_counts++] = *(cidr_count *)s->value;
    pthread_mutex_unlock(&a->lock);
    for (unsigned i = 0; i < CIDR_LATENCIES; i++) {
        estimated_histogram h = {0};
        estimated_histogram_merge(&h, &a->cidr.latencies[i]);
        for (unsigned k = 0; k < CIDR_PERCENTILES; k++)
            f.latencies[i].ns[k] = (double)estimated_histogram_percentile(&h, shares[k]);
        if (i == CIDR_RELOAD)
            f.counts[f.n_counts++] =
                (cidr_count){"CIDR groups cache reload count", estimated_histogram_count(&h)};
    }
    qsort(f.counts, f.n_counts, sizeof *f.counts, by_name);
    return f;
}

/* ---- the check ---- */

int co_fn cidr_read_rule(cql *q, request *rq, const char *role, bool superuser, cidr_rule *ret)
{
    const auth_params *p = &q->auth->params;
    const bytes key = bytes_str(role);
    cql_result found;
    if (superuser && !p->cidr_for_superusers)
        return 0;
    int r = auth_query(q, rq, "SELECT cidr_groups FROM system_auth.cidr_permissions WHERE role = ?",
                       VALUE(key), &found);
    if (r == 0 && found.n_rows)
        ret->allowed = auth_texts_of(found.values[0], rq->arena, &ret->n_allowed);
    if (r < 0 || (!ret->n_allowed && p->cidr == CIDR_ENFORCE))
        return r;
    const int64_t began_ns = env_tick_ns(rq->env);
    r = cidr_groups_read(q, rq, &ret->groups);
    measure(q->auth, rq, CIDR_RELOAD, began_ns);
    return r;
}

/* Of "127.0.0.1:9042" or "[::1]:9042". */
static bytes address_of(const char *client)
{
    const bool bracket = *client == '[';
    return bytes_of(client + bracket, strcspn(client + bracket, bracket ? "%]" : ":"));
}

static bool allows(const cidr_rule *rule, const cidr_groups *from)
{
    bool found = !rule->n_allowed;
    for (unsigned i = 0; i < rule->n_allowed && !found; i++)
        found = cidr_groups_find(from, rule->allowed[i]);
    return found;
}

/* MONITOR logs at most one line a minute for a role. */
static void log_access(const request *rq, bytes ip, const cidr_groups *from, bool allowed)
{
    enum { PERIOD_US = 60000000 };
    _Atomic int64_t *next_us = &rq->user->cidr_log_us[allowed];
    const int64_t now_us = env_mono_us(rq->env);
    if (now_us < *next_us)
        return;
    *next_us = now_us + PERIOD_US;
    const char *text = arena_printf(rq->arena, "Role %s accessed from %sIP %.*s, CIDR group %s",
                                    login_name_text(bytes_str(rq->user->name), rq->arena),
                                    allowed ? "" : "unauthorized ", (int)ip.n, ip.p,
                                    cidr_groups_text(from, rq->arena));
    if (allowed)
        log_info(rq->env->log, "%s", text);
    else
        log_warn(rq->env->log, "%s", text);
}

int cidr_check(auth *a, const request *rq, const cidr_rule *rule, bool at_login)
{
    const bool enforces = a->params.cidr == CIDR_ENFORCE;
    if (!rq->client || (enforces ? !rule->n_allowed : !at_login))
        return 0;
    const int64_t began_ns = env_tick_ns(rq->env);
    const bytes ip = address_of(rq->client);
    cidr address;
    cidr_groups from = {0};
    if (cidr_parse_address(ip, &address))
        from = cidr_groups_of(&rule->groups, &address, rq->arena);
    const bool allowed = allows(rule, &from);
    if (allowed && !at_login)
        return 0;
    measure(a, rq, CIDR_LOOKUP, began_ns);
    count_access(a, rq, &from, allowed || !enforces);
    measure(a, rq, CIDR_CHECK, began_ns);
    if (!enforces)
        log_access(rq, ip, &from, allowed);
    return allowed || !enforces
               ? 0
               : err_set(rq->err, at_login ? ERR_BAD_CREDENTIALS : ERR_UNAUTHORIZED,
                         "You do not have access from this IP %.*s", (int)ip.n, ip.p);
}

/* ---- CREATE, ALTER and DROP ROLE ---- */

int co_fn cidr_check_options(exec *x, const ast_role *ast)
{
    arena *a = x->rq.arena;
    cidr_groups known, unknown = {0, arena_array(a, cidr_group, ast->cidrs.n + 1)};
    if (ast->all_cidrs && ast->cidrs.n)
        return err_set(x->rq.err, ERR_SYNTAX,
                       "ACCESS FROM ALL CIDRS cannot be combined with a list of CIDR groups");
    int r = cidr_groups_read(x->q, &x->rq, &known);
    for (uint32_t i = 0; r == 0 && i < ast->cidrs.n; i++) {
        const bytes name = ast->cidrs.at[i]->value;
        if (memchr(name.p, 0, name.n) || !cidr_groups_find(&known, arena_str(a, name)))
            unknown.at[unknown.n++].name = arena_str(a, name);
    }
    if (unknown.n)
        return err_set(x->rq.err, ERR_INVALID,
                       "Invalid CIDR group(s): %s. Available CIDR Groups are: %s",
                       cidr_groups_text(&unknown, a), cidr_groups_text(&known, a));
    if (r == 0 && ast->cidrs.n && x->q->auth->params.cidr != CIDR_ENFORCE)
        exec_warn(x, "Roles can log in from every address unless cidr_authorizer is "
                     "CassandraCIDRAuthorizer with cidr_authorizer_mode: ENFORCE");
    return r;
}

/* The empty set means all addresses. */
int co_fn cidr_write_rule(exec *x, const ast_role *ast)
{
    const bytes values[] = {auth_set_of(&ast->cidrs, x->rq.arena), ast->name};
    return auth_query(x->q, &x->rq,
                      "UPDATE system_auth.cidr_permissions SET cidr_groups = ? WHERE role = ?",
                      VALUES(values), NULL);
}

int co_fn cidr_drop_rule(exec *x, const char *role)
{
    const bytes key = bytes_str(role);
    return auth_query(x->q, &x->rq, "DELETE FROM system_auth.cidr_permissions WHERE role = ?",
                      VALUE(key), NULL);
}
