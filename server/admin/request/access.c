/* access.c: which callers must log in to the management port, and what a role may do there.
 *
 * A caller that gives credentials acts as that role, even where no login is required. Without a
 * login, those who run the node may do everything, and all others may only look.
 */
#include "cql/auth/access.h"

#include "cql/auth/login.h"
#include "server/admin/request/audit.h"
#include "server/backup/backup.h"
#include "server/clients/logins.h"

/* ---- logging in ---- */

bool access_has_logins(const node *n)
{
    return node_requires_login(n) && n->config->admin_login != ADMIN_LOGIN_NEVER;
}

static bool is_monitoring(const admin_request *q)
{
    return q->endpoint && q->endpoint->permission == ADMIN_MONITOR;
}

static bool requires_login(const admin_request *q)
{
    int setting = q->node->config->admin_login;
    if (setting == ADMIN_LOGIN_ALWAYS)
        return true;
    if (is_monitoring(q))
        return false;
    return setting == ADMIN_LOGIN_EXCEPT_MONITORING || q->standing == PEER_REMOTE;
}

static peer_standing co_fn find_standing(admin_connection *c)
{
    if (!c->has_standing)
        c->standing = stream_peer_standing(c->stream);
    c->has_standing = true;
    return c->standing;
}

/* Logs a request in, unless too many logins are in progress. If `password` is NULL, `name` is the
 * identity of a certificate. Logins wait for system_auth, whose replicas may hang. The limit is
 * higher than the limit of the bcrypt queue, and each address has a few slots beyond it, so a flood
 * does not crowd out other clients. */
static int co_fn log_in(admin_request *q, bytes name, const bytes *password)
{
    enum { READING_MAX = 128, ASSURED = 4 };
    admin *a = q->admin;
    unsigned *own = &a->logins.by_address[q->connection->address_hash];
    q->login_name = arena_str(&q->arena, name);
    if (*own >= ASSURED && a->logins.n >= q->node->config->auth_max_pending_hashes + READING_MAX)
        return err_set(&q->err, ERR_OVERLOADED,
                       "%u logins are already in progress on the management port "
                       "(auth_max_pending_hashes + %d); retry later",
                       a->logins.n, READING_MAX);
    ++a->logins.n, ++*own;
    int r = password ? cql_attempt_login(q->node->cql, &q->rq,
                                         &(login_attempt){name, *password, q->connection->stream},
                                         &q->rq.user)
                     : certificate_login(q->node, &q->rq, name, &q->rq.user);
    --a->logins.n, --*own;
    if (cql_login_client_error(q->node->cql, &q->rq, r) == ERR_UNAVAILABLE)
        q->status = HTTP_STATUS_SERVICE_UNAVAILABLE;
    return r;
}

/* Returns the identity in the client's certificate. It is null unless
 * admin_encryption_options.certificate_logins makes the port ask for certificates. */
static bytes identity_of(admin_request *q)
{
    return certificate_identity(q->node, q->connection->stream, &q->arena);
}

/* Logs in with the request's password or certificate. A password takes precedence, because a
 * browser may send a certificate unasked. */
static int co_fn log_in_by_request(admin_request *q)
{
    const char *header = http_header(&q->http, "Authorization");
    const bytes identity = header ? BYTES_NULL : identity_of(q);
    bytes name, password;
    if (identity.p)
        return log_in(q, identity, NULL);
    if (!header)
        return err_set(&q->err, ERR_BAD_CREDENTIALS,
                       "The management port requires a role name and a password");
    if (!http_basic_credentials(&q->arena, header, &name, &password))
        return err_set(&q->err, ERR_BAD_CREDENTIALS,
                       "The Authorization header does not hold HTTP Basic credentials");
    return log_in(q, name, &password);
}

/* Appends to the error how an operator gets in while the node cannot read the roles. */
static void add_access_advice(admin_request *q)
{
    err_set(&q->err, q->err.code,
            "%s. Logins need the replicas of system_auth. To get in without them, %s"
            "run nodetool on the node's own machine without a username or a certificate, as "
            "root or the node's user",
            arena_strdup(&q->arena, q->err.text),
            q->node->config->admin_login == ADMIN_LOGIN_REMOTE
                ? ""
                : "restart the node with admin_login: remote, and ");
}

int co_fn access_authenticate(admin_request *q)
{
    bool has_credentials = http_header(&q->http, "Authorization") || identity_of(q).p;
    if (!is_monitoring(q) && !(has_credentials && access_has_logins(q->node)))
        q->standing = find_standing(q->connection);
    if (!access_has_logins(q->node) || (!has_credentials && !requires_login(q)))
        return 0;
    int r = log_in_by_request(q);
    if (r == ERR_ROLES_UNREADABLE)
        add_access_advice(q);
    return r;
}

int co_fn access_require_role(admin_request *q)
{
    if (q->rq.user || !node_requires_login(q->node))
        return 0;
    int r = log_in_by_request(q);
    if (r == 0)
        admin_audit_login(q);
    return r;
}

/* ---- permissions ---- */

#define ONLY_OPERATORS "only root, the node's user and the members of its group can do this"

bool access_only_looks(const admin_request *q)
{
    return !q->rq.user && q->standing != PEER_OPERATOR &&
           q->node->config->admin_login != ADMIN_LOGIN_NEVER;
}

static int refuse_looker(admin_request *q)
{
    if (access_has_logins(q->node))
        return err_set(&q->err, ERR_BAD_CREDENTIALS, "Without a login, " ONLY_OPERATORS);
    return err_set(&q->err, ERR_UNAUTHORIZED,
                   "This node has no passwords, so " ONLY_OPERATORS
                   ", on its own machine. %s, or set authenticator: PasswordAuthenticator and log "
                   "in. With admin_login: never, anybody who reaches the port can manage the node",
                   q->standing == PEER_REMOTE ? "Do it there" : "Use sudo");
}

/* An anonymous caller gets this far only if it needs no login. Unless it may only look, it has
 * every permission. */
static int co_fn check(admin_request *q, need n)
{
    if (access_only_looks(q) && n.kind != NEED_NOTHING)
        return refuse_looker(q);
    if (!q->rq.user && n.kind != NEED_UNDECLARED)
        n.kind = NEED_NOTHING;
    int r = access_check(q->node->cql, &q->rq, &n, 1);
    if (r < 0 && r != ERR_UNAUTHORIZED) /* system_auth cannot be read */
        q->status = HTTP_STATUS_SERVICE_UNAVAILABLE;
    return r;
}

static need on_mbeans(permission p)
{
    return (need){.kind = NEED_PERMISSION, .permission = p, .on = {ON_MBEANS}};
}

static need on_table(permission p, const char *keyspace, const char *table)
{
    return (need){.kind = NEED_PERMISSION, .permission = p, .on = {ON_DATA, keyspace, table}};
}

static need superuser(const char *refusal)
{
    return (need){.kind = NEED_SUPERUSER, .refusal = refusal};
}

/* Without an authorizer nothing can be granted, yet an application's role must not stop nodes. */
static need to_act(const admin_request *q, permission p)
{
    if (strcmp(q->node->config->authorizer, "AllowAllAuthorizer") != 0)
        return on_mbeans(p);
    return superuser("With AllowAllAuthorizer, only superusers can change a node through the "
                     "management port");
}

/* A grant on ALL MBEANS includes it. */
static need to_act_on(const admin_request *q, permission p, const char *mbean)
{
    need n = to_act(q, p);
    n.on.name = mbean;
    return n;
}

/* No GET changes the node. */
static need to_look(const admin_request *q)
{
    return !q->rq.user && strcmp(q->endpoint->method, "GET") == 0 ? (need){.kind = NEED_NOTHING}
                                                                  : on_mbeans(MAY_SELECT);
}

/* admin_login: never does not open it. */
static int co_fn check_secret(admin_request *q)
{
    if (!q->rq.user && q->standing != PEER_OPERATOR)
        return err_set(&q->err, access_has_logins(q->node) ? ERR_BAD_CREDENTIALS : ERR_UNAUTHORIZED,
                       "Without a superuser's login, " ONLY_OPERATORS ", on the node's machine");
    return check(q, superuser("Only superusers can access the cluster's secret"));
}

int co_fn access_check_node(admin_request *q)
{
    switch (q->endpoint->permission) {
    case ADMIN_PUBLIC:
    case ADMIN_MONITOR:
        return check(q, (need){.kind = NEED_NOTHING});
    case ADMIN_READ:
        return check(q, to_look(q));
    case ADMIN_READ_DATA:
        return check(q, on_mbeans(MAY_SELECT));
    case ADMIN_MODIFY:
        return check(q, to_act(q, MAY_MODIFY));
    case ADMIN_EXECUTE:
    case ADMIN_LOAD_DATA:
        return check(q, to_act(q, MAY_EXECUTE));
    case ADMIN_BACKUP:
        return check(q, to_act_on(q, MAY_EXECUTE, "backup"));
    case ADMIN_DELETE_BACKUP:
        return check(q, to_act_on(q, MAY_MODIFY, "backup"));
    case ADMIN_RESTORE:
        return check(q, to_act_on(q, MAY_EXECUTE, "restore"));
    case ADMIN_SECRET:
        return check_secret(q);
    case ADMIN_UNDECLARED:
        break;
    }
    return check(q, (need){.kind = NEED_UNDECLARED});
}

json_t *co_fn access_refusal_json(admin_request *q, permission p)
{
    return check(q, to_act(q, p)) < 0 ? json_string(q->err.text) : json_null();
}

/* Keys, statements and log lines are shown without masks. NULL: any keyspace or table. */
static int co_fn check_masks(admin_request *q, const char *keyspace, const char *name)
{
    schema *s = coordinator_schema(q->node->coordinator, q->rq.env);
    int r = 0;
    for (unsigned i = 0; i < s->n_tables && r == 0; i++) {
        const table *t = s->tables[i], *owner = access_owner(s, t);
        if (owner->n_masked && (!keyspace || strcmp(keyspace, t->keyspace) == 0) &&
            (!name || strcmp(name, t->name) == 0))
            r = check(q, on_table(MAY_UNMASK, owner->keyspace, owner->name));
    }
    schema_unref(s);
    return r;
}

/* As in CQL, a view or a CDC log needs SELECT on its base table. NULL: any keyspace or table. */
static need to_read(const admin_request *q, const char *keyspace, const char *name)
{
    schema *s = coordinator_schema(q->node->coordinator, q->rq.env);
    const table *t = name ? schema_table(s, keyspace, name) : NULL;
    if (t && q->node->config->protect_indirect_reads)
        name = arena_strdup(q->rq.arena, access_owner(s, t)->name);
    schema_unref(s);
    return on_table(MAY_SELECT, keyspace, name);
}

static int co_fn check_reading(admin_request *q)
{
    const char *keyspace = request_param(q, "keyspace");
    const char *table = keyspace ? request_param(q, "table") : NULL;
    int r = check(q, to_read(q, keyspace, table));
    return r < 0 ? r : check_masks(q, keyspace, table);
}

bool access_may_read(const admin_request *q, const char *keyspace, const char *table)
{
    const need n = to_read(q, keyspace, table);
    return !q->rq.user || access_has(q->node->cql, &q->rq, n.permission, &n.on);
}

/* A directory may hold the files of any table, such as the password hashes. */
static int co_fn check_loading(admin_request *q)
{
    table_list tables;
    if (request_param(q, "directory"))
        return check(q, superuser("Only superusers can load SSTables from a directory other than "
                                  "the table's upload directory"));
    int r = request_tables(q, &tables);
    for (unsigned i = 0; i < tables.n && r == 0; i++)
        r = check(q, keyspace_is_system(tables.p[i]->keyspace)
                         ? superuser("Only superusers can load SSTables into a system keyspace")
                         : on_table(MAY_MODIFY, tables.p[i]->keyspace, tables.p[i]->name));
    return r;
}

/* The caller may later read the rows under another name, or in a table without masks. */
static int co_fn check_restoring(admin_request *q)
{
    job_order o;
    int r = request_restore_order(q, &o);
    if (r == 0 && o.abandons)
        return check(q, superuser("Only superusers can abandon a restore"));
    if (r < 0 || !o.keyspace)
        return r < 0 ? r
                     : check(q, superuser("Only superusers can restore a whole backup, which "
                                          "includes the roles. Name a keyspace or a table"));
    const char *keyspace = o.as_keyspace ? o.as_keyspace : o.keyspace;
    const char *table = o.as_table ? o.as_table : o.table;
    const need all[] = {
        on_table(MAY_SELECT, o.keyspace, o.table), on_table(MAY_UNMASK, o.keyspace, o.table),
        on_table(MAY_CREATE, keyspace, NULL), on_table(MAY_MODIFY, keyspace, table)};
    for (size_t i = 0; i < sizeof all / sizeof *all && r == 0; i++)
        r = check(q, all[i]);
    return r == 0 && o.mode == RESTORE_REPLACE ? check(q, on_table(MAY_DROP, keyspace, table)) : r;
}

int co_fn access_check_params(admin_request *q)
{
    admin_permission p = q->endpoint->permission;
    if (request_param(q, "archive_command")) /* it runs with access to all of the node's files */
        return check(q, superuser("Only superusers can set an archive command"));
    if (p == ADMIN_BACKUP && request_flag(q, "take_over")) /* it ends another cluster's backups */
        return check(q, to_act_on(q, MAY_MODIFY, "backup"));
    if (p == ADMIN_RESTORE)
        return check_restoring(q);
    return p == ADMIN_READ_DATA ? check_reading(q) : p == ADMIN_LOAD_DATA ? check_loading(q) : 0;
}
