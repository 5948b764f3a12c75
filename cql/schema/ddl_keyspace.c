/* CREATE, ALTER and DROP KEYSPACE. */
#include "coordinator/stream/readiness.h"
#include "cql/schema/ddl_foreign.h"
#include "model/schema/options/auth_replication.h"

int ddl_keyspace_exists(ddl_step *s, const char *name)
{
    int r = err_set(s->rq->err, ERR_EXISTS, "Cannot add existing keyspace \"%s\"", name);
    if (s->rq->err)
        snprintf(s->rq->err->keyspace, sizeof s->rq->err->keyspace, "%s", name);
    return r;
}

enum { OPTIONS_MAX = 1024 };

/* A map literal of plain values as options. */
int ddl_map_options(ddl_step *s, const char *property, const ast_term *t, options *ret)
{
    if (t->kind != AST_MAP)
        return err_set(s->rq->err, ERR_SYNTAX,
                       "Invalid value for property '%s'. It should be a map.", property);
    if (t->items.n / 2 > OPTIONS_MAX)
        return err_set(s->rq->err, ERR_INVALID, "Property '%s' exceeds the limit of %d entries",
                       property, OPTIONS_MAX);
    option *o = arena_array(s->rq->arena, option, t->items.n / 2 + 1);
    *ret = (options){0, o};
    for (uint32_t i = 0; i + 1 < t->items.n; i += 2) {
        const char *name = arena_str(s->rq->arena, t->items.at[i]->value);
        if (options_get(*ret, name))
            return err_set(s->rq->err, ERR_SYNTAX, "Multiple definition for property %s", name);
        o[ret->n++] = (option){name, arena_str(s->rq->arena, t->items.at[i + 1]->value)};
    }
    return 0;
}

int ddl_boolean(ddl_step *s, const char *property, const ast_term *t, bool *ret)
{
    if (bytes_eq_str_nocase(t->value, "true"))
        *ret = true;
    else if (bytes_eq_str_nocase(t->value, "false"))
        *ret = false;
    else
        return err_set(s->rq->err, ERR_SYNTAX,
                       "Invalid boolean value %.*s for '%s'. Positive values can be '1', 'true' or "
                       "'yes'. Negative values can be '0', 'false' or 'no'.",
                       (int)t->value.n, t->value.p, property);
    return 0;
}

int keyspace_properties(ddl_step *s, const ast_properties *props, keyspace_draft *k,
                        bool *ret_has_replication)
{
    *ret_has_replication = false;
    for (uint32_t i = 0; i < props->n; i++) {
        const ast_property *p = &props->at[i];
        const char *name = arena_str(s->rq->arena, p->name.name);
        int r;
        if (strcmp(name, "replication") == 0) {
            *ret_has_replication = true;
            r = foreign_read_replication(s, p->value, &k->replication);
        } else if (strcmp(name, "durable_writes") == 0) {
            r = ddl_boolean(s, name, p->value, &k->durable_writes);
        } else {
            r = foreign_property(s, name, p->value);
        }
        if (r < 0)
            return r;
    }
    return 0;
}

/* ---- replication ---- */

static const char FACTOR[] = "replication_factor";

static bool is_zero(const char *copies)
{
    char *end;
    return strtol(copies, &end, 10) == 0 && end != copies && !*end;
}

/* The options have room for it. */
static void add_missing(options *to, const char *name, const char *value)
{
    if (!options_get(*to, name))
        ((option *)to->p)[to->n++] = (option){name, value};
}

/* Copies that a statement leaves open in a data center (NULL: in all together): as many as the
 * keyspace had, else the default. */
static const char *open_factor(const ddl_step *s, options given, options old, const char *dc)
{
    const char *n = options_get(given, FACTOR);
    if (!n)
        n = options_get(old, FACTOR);
    const unsigned nodes = ring_count_nodes(s->d->ring, dc);
    return n ? n : arena_printf(s->rq->arena, "%d", cql_keyspace_factor(s->d->q, nodes));
}

/* {'class': 'NetworkTopologyStrategy', 'replication_factor': n} means n in every data centre that
 * there is now and that is not named; so does the class alone. Altering a keyspace by it changes
 * none that it has. */
static void add_data_centres(const ddl_step *s, options given, options old, options *to)
{
    for (unsigned i = 0; i < given.n; i++)
        if (strcmp(given.p[i].name, FACTOR) != 0)
            add_missing(to, given.p[i].name, given.p[i].value);
    if (given.n > 1 && !options_get(given, FACTOR))
        return;
    for (unsigned i = 0; i < old.n; i++)
        if (strcmp(old.p[i].name, FACTOR) != 0 && !is_zero(old.p[i].value))
            add_missing(to, old.p[i].name, old.p[i].value);
    for (unsigned i = 0; i < s->d->ring->n_endpoints; i++) {
        const char *dc = arena_strdup(s->rq->arena, s->d->ring->endpoints[i].dc);
        add_missing(to, dc, open_factor(s, given, old, dc));
    }
}

static void drop_empty(options *o)
{
    unsigned n = 0;
    for (unsigned i = 0; i < o->n; i++)
        if (!is_zero(o->p[i].value))
            ((option *)o->p)[n++] = o->p[i];
    o->n = n;
}

/* As the schema keeps it: complete, with the full name of the class. */
static options complete_replication(const ddl_step *s, strategy class, options given, options old)
{
    unsigned most = given.n + old.n + s->d->ring->n_endpoints + 2;
    options to = {0, arena_array(s->rq->arena, option, most)};
    add_missing(&to, "class", replication_class(class));
    if (class == STRATEGY_NETWORK_TOPOLOGY) {
        add_data_centres(s, given, old, &to);
        drop_empty(&to);
        return to;
    }
    for (unsigned i = 0; i < given.n; i++)
        add_missing(&to, given.p[i].name, given.p[i].value);
    add_missing(&to, FACTOR, open_factor(s, given, old, NULL));
    return to;
}

static int find_strategy(options o, strategy *ret, err_info *err)
{
    const char *name = options_get(o, "class");
    if (!name)
        return err_set(err, ERR_CONFIG, "Missing replication strategy class");
    if (!strategy_from_name(name, ret))
        return replication_parse(&o, &(replication){0}, err); /* says so */
    if (*ret == STRATEGY_LOCAL)
        return err_set(err, ERR_INVALID,
                       "Unable to use given strategy class: LocalStrategy is reserved for internal "
                       "use.");
    return 0;
}

int keyspace_settle(const ddl_step *s, keyspace_draft *k, options old)
{
    strategy class;
    if (!ddl_name_is_valid(k->name))
        return err_set(s->rq->err, ERR_INVALID,
                       "Keyspace name must not be empty, more than 48 characters long, or contain "
                       "non-alphanumeric-underscore characters (got '%s')",
                       k->name);
    int r = find_strategy(k->replication, &class, s->rq->err);
    if (r < 0)
        return r;
    k->replication = complete_replication(s, class, k->replication, old);
    if (k->replication.n == 1)
        return err_set(s->rq->err, ERR_CONFIG,
                       "Configuration for at least one datacenter must be present");
    return replication_parse(&k->replication, &(replication){0}, s->rq->err);
}

/* Thrift's clients may name data centres that are yet to come. */
static int settle_known(const ddl_step *s, keyspace_draft *k, options old)
{
    int r = keyspace_settle(s, k, old);
    bool simple = options_get(k->replication, FACTOR);
    for (unsigned i = 1; r == 0 && !simple && i < k->replication.n; i++)
        if (!ring_has_dc(s->d->ring, k->replication.p[i].name))
            r = err_set(s->rq->err, ERR_CONFIG,
                        "Unrecognized strategy option {%s} passed to NetworkTopologyStrategy "
                        "for keyspace %s",
                        k->replication.p[i].name, k->name);
    return r;
}

/* How an altered replication comes into force. It needs no ring change if no row must move. */
static placed_by co_fn choose_placement(const ddl_step *s, const keyspace *ks,
                                        const replication *wanted)
{
    if (!ks->placed || s->d->ring->n_endpoints == 1)
        return PLACED_BY_STATEMENT;
    /* A minority may not know of all tables. */
    if ((s->now->reach.all || s->now->reach.majority) && !keyspace_tables(s->now->schema, ks).n)
        return PLACED_EMPTY;
    if (s->now->reach.all && coordinator_may_alter_at_once(s->d->q->c, s->rq, ks, wanted))
        return PLACED_EMPTY;
    return cql_changes_replication(s->d->q) ? PLACED_BY_CHANGE : PLACED_UNMOVED;
}

/* Warns the client if the ring change for a new replication must wait for nodes. */
static void warn_of_waiting(ddl_step *s, const keyspace *ks, const replication *to)
{
    const ring *r = s->d->ring;
    const char *down = readiness_list_down(r, s->rq->arena);
    err_info why = {0};
    if (readiness_check_majority(r, &why) < 0 ||
        readiness_check_replicas(r, ks, to, NULL, &why) < 0) {
        ddl_warn(s->d, "The new replication cannot come into force yet: %s", why.text);
        if (down)
            ddl_warn(
                s->d,
                "Keyspace %s keeps its old replication until enough of the nodes that are down "
                "are started or removed: %s",
                ks->name, down);
    } else if (down) {
        ddl_warn(s->d,
                 "The new replication of keyspace %s is not in force yet. The change first waits, "
                 "for up to cassandra.ring_delay_ms, for the nodes that are down: %s. It then goes "
                 "on without the writes that only they have. But if no live replica of a range is "
                 "complete, as after a renaming, it may wait until they are started or removed. "
                 "nodetool operations shows what it waits for",
                 ks->name, down);
    }
}

int keyspace_put_altered(ddl_step *s, const keyspace *old, const keyspace_draft *k)
{
    altered_keyspace wanted = {k->name};
    schema_edit e = {s->now->schema, s->rq->arena, s->out, s->now->timestamp_us};
    int r = replication_parse(&k->replication, &wanted.replication, s->rq->err);
    if (r < 0)
        return r;
    s->d->suits_minority = true;
    schema_put_keyspace(e.schema, k, e.timestamp, e.arena, e.out);
    const placed_by how = choose_placement(s, old, &wanted.replication);
    if (how != PLACED_BY_CHANGE) {
        if (how != PLACED_BY_STATEMENT ||
            old->placed != old->wanted) /* or that would stay in force */
            schema_put_placed(&e, k->name, &wanted.replication, how);
        return 0;
    }
    if (!transition_add_altered(arena_new(e.arena, transition), &wanted))
        return err_set(s->rq->err, ERR_INVALID,
                       "The names of the data centers are too long: the replication of a keyspace "
                       "is limited to %d bytes",
                       TRANSITION_ALTERED_BYTES);
    e.timestamp = old->placed_us;
    const bool moves = !replication_equal(old->placed, &wanted.replication);
    if (moves || keyspace_follows_ring(old)) /* the ring may be moving it right now */
        schema_put_placed(&e, k->name, old->placed, old->placed_by);
    if (moves)
        warn_of_waiting(s, old, &wanted.replication);
    return 0;
}

/* A replication that follows the ring is not written again, which would make it the operator's. */
static void put_durable_writes(ddl_step *s, const keyspace *old, const keyspace_draft *k)
{
    keyspace_draft changed = *k;
    if (keyspace_follows_ring(old))
        changed.replication = (options){0};
    schema_put_keyspace(s->now->schema, &changed, s->now->timestamp_us, s->rq->arena, s->out);
}

/* ---- statements ---- */

int ddl_create_keyspace(ddl_step *s)
{
    const ast_keyspace *ast = s->d->ast->keyspace;
    keyspace_draft k = {.name = arena_str(s->rq->arena, ast->name.name), .durable_writes = true};
    bool has;
    int r = ddl_check_writable(k.name, s->rq->err);
    if (r < 0 || (r = keyspace_properties(s, &ast->properties, &k, &has)) < 0)
        return r;
    if (schema_keyspace(s->now->schema, k.name))
        return ast->if_not_exists ? 0 : ddl_keyspace_exists(s, k.name);
    if ((r = settle_known(s, &k, (options){0})) < 0)
        return r;
    schema_put_keyspace(s->now->schema, &k, s->now->timestamp_us, s->rq->arena, s->out);
    ddl_report(s, "CREATED", "KEYSPACE", k.name, "");
    return 0;
}

int ddl_alter_keyspace(ddl_step *s)
{
    const ast_keyspace *ast = s->d->ast->alter_keyspace;
    const char *name = arena_str(s->rq->arena, ast->name.name);
    int r = strcmp(name, "system_auth") && strcmp(name, "system_traces") &&
                    strcmp(name, "system_distributed")
                ? ddl_check_writable(name, s->rq->err)
                : 0;
    const keyspace *old;
    if (r < 0 || (r = ddl_find_keyspace(s, name, ast->if_exists, &old)) < 0 || !old)
        return r;
    keyspace_draft k = {name, old->durable_writes, old->replication};
    bool has;
    if ((r = keyspace_properties(s, &ast->properties, &k, &has)) < 0)
        return r;
    if (!has)
        put_durable_writes(s, old, &k);
    else if ((r = settle_known(s, &k, old->replication)) < 0 ||
             (r = keyspace_put_altered(s, old, &k)) < 0)
        return r;
    ddl_report(s, "UPDATED", "KEYSPACE", name, "");
    return 0;
}

int ddl_remove_keyspace(ddl_step *s, const char *name, bool if_exists)
{
    const keyspace *ks;
    int r = ddl_check_writable(name, s->rq->err);
    if (r < 0 || (r = ddl_find_keyspace(s, name, if_exists, &ks)) < 0 || !ks)
        return r;
    if ((r = ddl_pause_to_drop(s, name, NULL)) < 0)
        return r;
    schema_drop_keyspace(s->now->schema, name, s->now->timestamp_us, s->now->now_s, s->rq->arena,
                         s->out);
    ddl_report(s, "DROPPED", "KEYSPACE", name, "");
    return 0;
}

int ddl_drop_keyspace(ddl_step *s)
{
    const ast_drop *ast = s->d->ast->drop_keyspace;
    return ddl_remove_keyspace(s, arena_str(s->rq->arena, ast->name.name), ast->if_exists);
}
