/* Checks names and passwords. */
#include "coordinator/recovery/cleanup.h"
#include "cql/auth/users.h"
#include "runtime/peers.h"

enum { THROTTLE_US = 10000000 };

/* ---- bcrypt, in turns ---- */

password_digest auth_digest(auth *a, env *e, bytes first, bytes second)
{
    pthread_mutex_lock(&a->lock);
    for (size_t i = 0; i < sizeof a->secret.b && !a->has_secret; i++)
        a->secret.b[i] = (uint8_t)env_random(e);
    a->has_secret = true;
    pthread_mutex_unlock(&a->lock);
    return password_digest_of(&a->secret, first, second.n ? second : BYTES_EMPTY);
}

static unsigned bucket_of(auth *a, env *e, bytes address, bytes name)
{
    const password_digest d = auth_digest(a, e, address, name);
    return get_be32(d.b) % HASH_BUCKETS;
}

hash_ticket auth_ticket(auth *a, const request *rq, bytes name)
{
    const char *client = rq->client ? rq->client : "", *port = strrchr(client, ':');
    const bytes address = bytes_of(client, port ? (size_t)(port - client) : strlen(client));
    return (hash_ticket){.address = bucket_of(a, rq->env, address, BYTES_EMPTY),
                         .name = bucket_of(a, rq->env, address, name)};
}

int co_fn auth_make_hash(auth *a, const request *rq, bytes password, password_reach reach,
                         password_hash *ret)
{
    int r = hash_queue_enter(&a->hashing, rq, auth_ticket(a, rq, bytes_str(user_name(rq->user))));
    if (r < 0)
        return r;
    r = password_make_hash(rq, password, a->params.bcrypt_cost, reach, ret);
    hash_queue_leave(&a->hashing);
    return r;
}

/* ---- one login ---- */

typedef struct login {
    cql *q;
    request *rq;
    const login_attempt *attempt;
    cached_login now; /* the credentials to check against, and the digest of the given password */
    external_role external;
    bool
        is_out_of_reach; /* the role's password works only on this machine, and the client is not */
} login;

static void use_credentials(login *l, const credentials *c)
{
    l->now.of = *c;
    l->now.digest =
        auth_digest(l->q->auth, l->rq->env, bytes_str(c->hash.text), l->attempt->password);
}

static bool was_verified(const login *l)
{
    const cached_login cached = users_recall(l->q->auth, l->attempt->name);
    return cached.of.exists && password_digest_eq(&cached.digest, &l->now.digest);
}

int login_cannot_authenticate(request *rq)
{
    const char *why = arena_strdup(rq->arena, rq->err->text);
    *rq->err = (err_info){0};
    return err_set(rq->err, ERR_ROLES_UNREADABLE, "Unable to perform authentication: %s", why);
}

int cql_login_client_error(const cql *q, const request *rq, int code)
{
    if (code != ERR_ROLES_UNREADABLE)
        return code;
    return q->auth->params.external || rq->identity ? ERR_UNAVAILABLE : ERR_BAD_CREDENTIALS;
}

/* The cache is only a fallback. A login from it could bind the connection to a role that another
 * node has dropped and created again, and the connection would lose its rights for good. */
static int co_fn find_credentials(login *l)
{
    auth *a = l->q->auth;
    const bytes name = l->attempt->name;
    const cached_login cached = users_recall(a, name);
    const bool falls_back = cached.of.exists && a->params.credentials_us;
    request own = *l->rq;
    use_credentials(l, &cached.of);
    if (falls_back && password_digest_eq(&cached.digest, &l->now.digest)) {
        l->now.retry_us = cached.retry_us;
        if (env_mono_us(own.env) < cached.retry_us)
            return 0;
        own.deadline = env_mono_us(own.env) + AUTH_PATIENCE_US;
    }
    credentials stored;
    if (credentials_read(l->q, &own, name, &stored) == 0) {
        users_compare(a, name, &stored);
        use_credentials(l, &stored);
        l->now.retry_us = 0;
        return 0;
    }
    if (!falls_back)
        return login_cannot_authenticate(l->rq);
    *own.err = (err_info){0};
    l->now.retry_us = env_mono_us(own.env) + a->params.credentials_us;
    return 0;
}

static bool is_remote(const login *l)
{
    return l->attempt->stream && !stream_peer_is_local(l->attempt->stream);
}

/* The advice depends only on what the client has sent, so it does not tell a guesser whether the
 * default password is still in use. */
static int wrong_password(const login *l)
{
    const bool is_default = bytes_eq_str(l->attempt->name, DEFAULT_ROLE) &&
                            bytes_eq_str(l->attempt->password, DEFAULT_PASSWORD);
    return err_set(l->rq->err, ERR_BAD_CREDENTIALS,
                   "Provided username %s and/or password are incorrect%s",
                   login_name_text(l->attempt->name, l->rq->arena),
                   is_default && is_remote(l)
                       ? ". The default password of a new cluster works only on a node's own "
                         "machine. Log in there, and set a password with ALTER ROLE"
                       : "");
}

/* During a turn of the hash queue. An unknown name takes as long as a known one. */
static int co_fn run_check(const login *l)
{
    const login_attempt *attempt = l->attempt;
    if (attempt->stream && stream_has_ended(attempt->stream))
        return err_set(l->rq->err, ERR_CLOSED,
                       "The connection was closed before the password was checked");
    return was_verified(l) || password_matches(l->rq->env, &l->now.of.hash, attempt->password,
                                               l->q->auth->params.bcrypt_cost)
               ? 0
               : wrong_password(l);
}

/* The cache answers a correct password at once, so a client could learn from the delay that a guess
 * is wrong, and leave without paying for bcrypt. After such an attempt, logins of that address and
 * name go through the queue for a while. */
static int co_fn check_password(const login *l)
{
    auth *a = l->q->auth;
    hash_ticket ticket = auth_ticket(a, l->rq, l->attempt->name);
    ticket.failures = l->attempt->failures;
    if (env_mono_us(l->rq->env) >= a->throttled_until_us[ticket.name] && was_verified(l))
        return 0;
    int r = hash_queue_enter(&a->hashing, l->rq, ticket);
    if (r == 0) {
        r = run_check(l);
        hash_queue_leave(&a->hashing);
    }
    if (r == ERR_CLOSED || r == ERR_OVERLOADED)
        a->throttled_until_us[ticket.name] = env_mono_us(l->rq->env) + THROTTLE_US;
    return r;
}

/* Its rights are read now, so that they are cached if system_auth fails before the first request.
 * Takes the reference to `who`. */
static int co_fn enter(cql *q, request *rq, user *who, user **ret)
{
    request own = *rq;
    own.user = who;
    int r =
        auth_load_rights(q, &own) < 0 ? login_cannot_authenticate(rq) : auth_check_address(q, &own);
    if (r < 0)
        user_unref(who);
    else
        *ret = who;
    return r;
}

static int refuse_role(request *rq, bytes name)
{
    return err_set(rq->err, ERR_BAD_CREDENTIALS, "%s is not permitted to log in",
                   login_name_text(name, rq->arena));
}

/* The client is not told that the role exists; the operator has to learn why it cannot log in. */
static void log_failure(const login *l)
{
    err_info why = *l->rq->err;
    request own = *l->rq;
    own.err = &why;
    if (l->now.of.unusable_hash)
        err_set(&why, ERR_BAD_CREDENTIALS,
                "Its salted_hash is not a bcrypt hash with a cost of at most %u "
                "(auth_max_bcrypt_cost)",
                l->q->auth->params.max_bcrypt_cost);
    else if (l->is_out_of_reach)
        err_set(&why, ERR_BAD_CREDENTIALS,
                "It has the default password, which works only on a node's own machine. Log in "
                "there, and set a password with ALTER ROLE");
    else if (l->external.refusal)
        err_set(&why, ERR_BAD_CREDENTIALS, "%s", l->external.refusal);
    cql_log_failed_login(l->q, &own, l->attempt->name);
}

static int co_fn enter_by_password(login *l, user **ret)
{
    const bytes name = l->attempt->name;
    l->is_out_of_reach = password_reach_of(&l->now.of.hash) == PASSWORD_LOCAL_ONLY && is_remote(l);
    if (l->is_out_of_reach) /* it gets the error and the delay of an unknown name */
        use_credentials(l, &(credentials){0});
    int r = check_password(l);
    if (r < 0)
        return r;
    return l->now.of.can_login
               ? enter(l->q, l->rq, users_enter(l->q->auth, l->rq->env, name, &l->now), ret)
               : refuse_role(l->rq, name);
}

/* Logs in as a role that an external service has admitted. The login is not cached, because that
 * cache lasts as long as a stored hash. */
static int co_fn enter_role(cql *q, request *rq, bytes name, const credentials *stored, user **ret)
{
    return stored->can_login ? enter(q, rq, cql_trust_role(q, rq->env, name, stored->created), ret)
                             : refuse_role(rq, name);
}

/* Logs in with a name and a password. A name that an external service refuses is treated like an
 * unknown name, so it gets the error and the delay of a wrong password. */
int co_fn cql_attempt_login(cql *q, request *rq, const login_attempt *attempt, user **ret)
{
    login l = {.q = q, .rq = rq, .attempt = attempt};
    rq->identity = NULL;
    int r = find_credentials(&l);
    if (r == 0 && q->auth->params.external && !credentials_have_password(&l.now.of))
        r = external_find_role(q, rq, attempt, &l.external);
    if (r == 0)
        r = l.external.name.p ? enter_role(q, rq, l.external.name, &l.external.stored, ret)
                              : enter_by_password(&l, ret);
    if (r < 0)
        log_failure(&l);
    if (l.external.is_undecided) /* only the log names the service's address and failure */
        err_set(rq->err, r, "The identity service is unavailable; retry later");
    return r;
}

/* ---- certificates ---- */

static int co_fn enter_identity(cql *q, request *rq, bytes identity, user **ret)
{
    const char *role;
    credentials stored;
    if (!identity.n)
        return err_set(rq->err, ERR_BAD_CREDENTIALS,
                       "Unable to extract Spiffe from the certificate");
    if (identity_read_role(q, rq, identity, &role) < 0)
        return login_cannot_authenticate(rq);
    if (!role)
        return err_set(rq->err, ERR_BAD_CREDENTIALS, "Certificate identity '%s' not authorized",
                       login_name_text(identity, rq->arena));
    const bytes name = bytes_str(role);
    if (credentials_read(q, rq, name, &stored) < 0)
        return login_cannot_authenticate(rq);
    return enter_role(q, rq, name, &stored, ret);
}

int co_fn cql_login_identity(cql *q, request *rq, bytes identity, user **ret)
{
    rq->identity = arena_str(rq->arena, identity);
    int r = enter_identity(q, rq, identity, ret);
    if (r < 0)
        cql_log_failed_login(q, rq, identity);
    return r;
}
