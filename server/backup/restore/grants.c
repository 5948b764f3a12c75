/* grants.c: the statements for roles and permissions.
 *
 * A role and its grants are one unit: it stays as it is, or becomes exactly the backup's. A new
 * role is created without a login and with UNFINISHED as its hash, and altered once it has its
 * grants. Until then, any restore of the whole backup treats it as missing.
 */
#include "base/hash.h"
#include "cql/auth/access.h"
#include "cql/auth/auth.h"
#include "cql/auth/login.h"
#include "cql/schema/schema_text.h"
#include "server/backup/restore/definitions.h"

#define UNFINISHED "unfinished restore"

static bool is_whole(const planner *p)
{
    return !p->plan->job->order.keyspace;
}

static bool has_authorizer(const node *n)
{
    return node_requires_login(n) && strcmp(n->config->authorizer, "AllowAllAuthorizer") != 0;
}

void grants_warn(restore_plan *p)
{
    job *j = p->job;
    if (!j->order.keyspace && !p->saved.roles.n && node_requires_login(j->task.node))
        job_say(j, "Warning: backup %s has no roles and permissions, so none are restored",
                j->name);
    if (has_authorizer(j->task.node))
        return;
    const role_set saved = roles_decode(&j->task, p->saved.roles);
    bool has_grants = false;
    for (unsigned i = 0; i < saved.n_facts; i++)
        has_grants |= saved.facts[i]->kind == FACT_PERMISSIONS;
    if (has_grants)
        job_say(j, "Warning: this cluster checks no permissions, so the backup's grants and masks "
                   "have no effect. Set authenticator and authorizer as in the backup's cluster");
}

int co_fn grants_begin(planner *p)
{
    backup_task *t = &p->plan->job->task;
    request rq = script_request(p->plan->job, p->arena, &t->err);
    const need superuser = {NEED_SUPERUSER, .refusal = "only superusers can restore the roles"};
    int r = is_whole(p) ? access_check(t->node->cql, &rq, &superuser, 1) : 0;
    if (r < 0 || !p->plan->saved.roles.n || !(is_whole(p) || has_authorizer(t->node)))
        return r;
    p->saved = roles_decode(t, p->plan->saved.roles);
    if (is_whole(p) && node_requires_login(t->node))
        r = cql_default_password_is_valid(t->node->cql, &rq, &p->has_default_password);
    return r < 0 ? r : roles_read_current(t, &p->current);
}

static bool is_own_backup(const restore_plan *p)
{
    const ring *now = p->job->op.ring;
    const uuid cluster = p->manifest.cluster;
    bool is_own = !uuid_eq(cluster, (uuid){0}) && uuid_eq(cluster, p->job->task.node->cluster_id);
    for (unsigned i = 0; i < now->n_endpoints && !is_own; i++)
        is_own = manifest_host(&p->manifest, &now->endpoints[i].host_id);
    return is_own;
}

/* Every cluster begins with this role. The backup may have its default password. */
static bool stays_dropped(const planner *p, const char *name)
{
    return !strcmp(name, "cassandra") && p->current.n_roles && !role_set_role(&p->current, name);
}

/* Whether the role of this name becomes the backup's. */
static bool is_restored(const planner *p, const char *name)
{
    const saved_role *saved = role_set_role(&p->saved, name);
    const saved_role *here = role_set_role(&p->current, name);
    return is_whole(p) && saved && !stays_dropped(p, name) &&
           (!here || p->plan->order.mode == RESTORE_REPLACE || !strcmp(here->hash, UNFINISHED) ||
            (here->is_default &&
             (strcmp(here->hash, saved->hash) != 0 || !saved->login || !saved->superuser)));
}

/* Whether this cluster's role only has the name of the backup's: it is younger than the saved roles
 * or the backup is another cluster's, and no password shows that it was restored. */
static bool is_namesake(const planner *p, const char *name)
{
    const saved_role *saved = role_set_role(&p->saved, name),
                     *here = role_set_role(&p->current, name);
    return !saved || !here ||
           ((here->created_us / 1000 > p->plan->roles_ms || !is_own_backup(p->plan)) &&
            (!*here->hash || strcmp(here->hash, saved->hash) != 0));
}

static bool will_exist(const planner *p, const char *role)
{
    return role_set_role(&p->current, role) || is_restored(p, role);
}

static bool will_be_namesake(const planner *p, const char *role)
{
    return !is_restored(p, role) && is_namesake(p, role);
}

/* ---- resources ---- */

static const signature *find_signature(const keyspace *ks, const char *text, arena *a)
{
    for (unsigned i = 0; ks && i < ks->n_functions + ks->n_aggregates; i++) {
        const signature *as =
            i < ks->n_functions ? &ks->functions[i]->as : &ks->aggregates[i - ks->n_functions]->as;
        if (!strcmp(signature_text(as, a), text))
            return as;
    }
    return NULL;
}

static const char *data_text(const planner *p, const resource *on)
{
    if (!on->keyspace)
        return "ALL KEYSPACES";
    const char *ks = script_name(p->script, on->keyspace);
    if (!on->name || !strcmp(on->name, ALL_TABLES))
        return arena_printf(p->arena, "%sKEYSPACE %s", on->name ? "ALL TABLES IN " : "", ks);
    return arena_printf(p->arena, "TABLE %s.%s", ks, script_name(p->script, on->name));
}

/* NULL: the schema lacks the function. */
static const char *functions_text(const planner *p, const schema *s, const resource *on)
{
    if (!on->keyspace)
        return "ALL FUNCTIONS";
    if (!on->name)
        return arena_printf(p->arena, "ALL FUNCTIONS IN KEYSPACE %s",
                            script_name(p->script, on->keyspace));
    const signature *as = find_signature(schema_keyspace(s, on->keyspace), on->name, p->arena);
    return as ? arena_printf(p->arena, "FUNCTION %s",
                             signature_definition(on->keyspace, as, p->arena))
              : NULL;
}

/* As GRANT names it, or NULL. */
static const char *resource_cql(const planner *p, const schema *s, const resource *on)
{
    if (on->root == ON_DATA)
        return data_text(p, on);
    if (on->root == ON_FUNCTIONS)
        return functions_text(p, s, on);
    const char *noun = on->root == ON_ROLES ? "ROLE" : "MBEAN";
    return on->name ? arena_printf(p->arena, "%s %s", noun, script_string(p->script, on->name))
                    : arena_printf(p->arena, "ALL %sS", noun);
}

static void change_permissions(planner *p, const schema *s, const role_fact *f, unsigned mask,
                               bool grants)
{
    resource on;
    const char *text = resource_parse(f->object, p->arena, &on) ? resource_cql(p, s, &on) : NULL;
    if (text && (mask &= resource_permissions(&on)))
        script_add(p->script, SCRIPT_GRANT, "%s %s ON %s %s %s;", grants ? "GRANT" : "REVOKE",
                   permission_names(mask, p->arena), text, grants ? "TO" : "FROM",
                   script_string(p->script, f->role));
}

/* The part of a fact's mask that another set lacks. */
static unsigned lacking(const role_set *other, const role_fact *f)
{
    const role_fact *known = role_set_find(other, f);
    return f->mask & ~(known ? known->mask : 0);
}

/* ---- the right to read a table of the backup ---- */

/* What the requester's roles had on the table when the backup was taken. They do not count for a
 * point in time, which the requester could set to a moment before a REVOKE. */
static unsigned saved_rights(const planner *p, const request *rq, const resource *on)
{
    const resource_chain chain = resource_chain_of(on, p->arena);
    unsigned mask = 0;
    for (unsigned i = 0; i < p->saved.n_facts && !p->plan->job->order.at_ms; i++) {
        const role_fact *f = p->saved.facts[i];
        if (f->kind == FACT_PERMISSIONS && user_has_role(rq, f->role) && !is_namesake(p, f->role) &&
            resource_chain_has(&chain, f->object))
            mask |= f->mask;
    }
    return mask;
}

/* The narrowest resource that is still the backup's. Anyone who creates a table or a keyspace gets
 * all rights on it, so those on one that only has the same name do not count. */
static resource lasting_resource(const planner *p, const request *rq, const table *source)
{
    if (schema_table_by_id(p->before, &source->id))
        return (resource){ON_DATA, source->keyspace, source->name};
    const resource all = {ON_DATA};
    const table_list siblings = keyspace_tables(p->plan->source, source->in);
    bool keeps_keyspace = !access_has(p->plan->job->task.node->cql, rq, MAY_CREATE, &all);
    for (unsigned i = 0; i < siblings.n; i++)
        keeps_keyspace |= schema_table_by_id(p->before, &siblings.p[i]->id) != NULL;
    return keeps_keyspace ? (resource){ON_DATA, source->keyspace, ALL_TABLES} : all;
}

/* A restore that is resumed has passed this check before it replaced the table. */
int co_fn grants_check_source(planner *p, const table *source)
{
    backup_task *t = &p->plan->job->task;
    request rq = script_request(p->plan->job, p->arena, &t->err);
    int r = access_check(t->node->cql, &rq, &(need){NEED_LOGIN}, 1);
    bool has_passed = p->plan->resumes && p->plan->order.mode == RESTORE_REPLACE;
    if (r < 0 || has_passed || !access_is_restricted(t->node->cql, &rq))
        return r;
    const resource lasting = lasting_resource(p, &rq, source);
    const unsigned saved =
        saved_rights(p, &rq, &(resource){ON_DATA, source->keyspace, source->name});
    const permission needed[] = {MAY_SELECT, MAY_UNMASK};
    for (size_t i = 0; i < ARRAY_LEN(needed); i++)
        if (!(saved & needed[i]) && !access_has(t->node->cql, &rq, needed[i], &lasting))
            return err_set(&t->err, ERR_UNAUTHORIZED,
                           "table %s.%s of the backup was dropped or replaced, and the role had no "
                           "%s on it%s. Ask a superuser, or for that permission on %s",
                           source->keyspace, source->name, permission_name(needed[i]),
                           p->plan->job->order.at_ms ? " that covers a point in time" : "",
                           resource_text(&lasting, p->arena));
    return 0;
}

/* What a role and those granted to it may do with a resource. */
static unsigned rights_in(const role_set *all, const char *role, const resource *on, map *seen)
{
    const saved_role *r = role_set_role(all, role);
    const resource_chain chain = resource_chain_of(on, seen->arena);
    if (!r || map_put(seen, bytes_str(role), seen))
        return 0;
    unsigned mask = r->superuser ? ~0u : 0;
    for (const role_fact **f = all->facts; f < all->facts + all->n_facts; f++)
        if ((*f)->kind == FACT_MEMBERSHIP && !strcmp((*f)->role, role))
            mask |= rights_in(all, (*f)->object, on, seen);
        else if ((*f)->kind == FACT_PERMISSIONS && !strcmp((*f)->role, role) &&
                 resource_chain_has(&chain, (*f)->object))
            mask |= (*f)->mask;
    return mask;
}

/* A keyspace has no id, so the time of its definition or the id of a table must prove it. */
static bool is_saved_keyspace(const planner *p, const keyspace *here)
{
    const keyspace *saved = schema_keyspace(p->plan->source, here->name);
    const table_list tables = keyspace_tables(p->before, here);
    bool is_saved = saved && saved->wanted_us == here->wanted_us;
    for (unsigned i = 0; i < tables.n && !is_saved; i++) {
        const table *t = schema_table_by_id(p->plan->source, &tables.p[i]->id);
        is_saved = t && !strcmp(t->keyspace, here->name);
    }
    return is_saved;
}

/* The part of `mask` that the role had neither on the backup's table, nor has on `lasting`. */
static unsigned gained_rights(const planner *p, const char *role, unsigned mask, const resource *on,
                              const resource *lasting)
{
    mask &= ~rights_in(&p->current, role, lasting, &(map){.arena = p->arena});
    return is_namesake(p, role) ? mask
                                : mask & ~rights_in(&p->saved, role, on, &(map){.arena = p->arena});
}

/* A creator can log in, and has all permissions on its table or keyspace. Any other grant may be
 * the operator's preparation for this restore. */
int grants_check_namesakes(planner *p, const table *source)
{
    const keyspace *ks = schema_keyspace(p->before, source->keyspace);
    const resource on = {ON_DATA, source->keyspace, source->name};
    const resource lasting = ks && is_saved_keyspace(p, ks)
                                 ? (resource){ON_DATA, ks->name, ALL_TABLES}
                                 : (resource){ON_DATA};
    const resource_chain chain = resource_chain_of(&on, p->arena),
                         trusted = resource_chain_of(&lasting, p->arena);
    unsigned needed = MAY_SELECT;
    for (unsigned i = 0; i < source->n_columns; i++)
        needed |= source->columns[i].mask.call ? MAY_UNMASK : 0;
    for (unsigned i = 0; i < p->current.n_facts; i++) {
        const role_fact *f = p->current.facts[i];
        const saved_role *r = role_set_role(&p->current, f->role);
        resource by;
        if (!r || f->kind != FACT_PERMISSIONS || !resource_chain_has(&chain, f->object) ||
            resource_chain_has(&trusted, f->object) || is_restored(p, f->role) ||
            !resource_parse(f->object, p->arena, &by))
            continue;
        const unsigned gained = gained_rights(p, f->role, f->mask & needed, &on, &lasting);
        if (!gained)
            continue;
        const char *text = arena_printf(
            p->arena,
            "role %s had no %s on the backup's table %s.%s, and gets it by its permissions on %s, "
            "which may only have the name of the backup's",
            f->role, permission_names(gained, p->arena), on.keyspace, on.name, data_text(p, &by));
        if (r->login && f->mask == resource_permissions(&by))
            return err_set(&p->plan->job->task.err, ERR_INVALID,
                           "%s. Revoke them, or restore into another keyspace with --as", text);
        script_add(p->script, SCRIPT_NOTE, "Warning: %s", text);
    }
    return 0;
}

/* ---- which resources are the backup's ---- */

static bool becomes_saved_table(const planner *p, const table *here)
{
    const restore_order *o = &p->plan->order;
    const table *saved = schema_table(p->plan->source, here->keyspace, here->name);
    const char *base = here->view ? here->view->base_name : here->name;
    for (const restore_target *x = o->targets; x < o->targets + o->n; x++)
        if (!strcmp(x->keyspace, here->keyspace) && !strcmp(x->name, base) &&
            (o->mode == RESTORE_REPLACE || table_is_restored_from(p->plan, x, &here->id)))
            return true;
    return saved && uuid_eq(saved->id, here->id);
}

/* NULL: the keyspace lacks it. */
static const char *routine_text(const keyspace *ks, const char *name, arena *a)
{
    for (unsigned i = 0; ks && i < ks->n_functions; i++)
        if (!strcmp(signature_text(&ks->functions[i]->as, a), name))
            return function_definition(ks->name, ks->functions[i], a);
    for (unsigned i = 0; ks && i < ks->n_aggregates; i++)
        if (!strcmp(signature_text(&ks->aggregates[i]->as, a), name))
            return aggregate_definition(ks->name, ks->aggregates[i], a);
    return NULL;
}

/* An operator may create the keyspace first, to choose its replication. */
static bool becomes_saved_keyspace(const planner *p, const keyspace *here)
{
    const bool is_empty =
        !keyspace_tables(p->before, here).n && !here->n_functions && !here->n_aggregates;
    return is_empty || is_saved_keyspace(p, here);
}

/* Whether the resource is missing, will be replaced, or is provably the backup's. */
static bool is_grantable(const planner *p, const resource *on)
{
    const keyspace *ks = schema_keyspace(p->before, on->keyspace);
    if (!ks || schema_keyspace(p->plan->job->task.node->fixed, on->keyspace))
        return true;
    if (!on->name || (on->root == ON_DATA && !strcmp(on->name, ALL_TABLES)))
        return becomes_saved_keyspace(p, ks);
    if (on->root == ON_DATA) {
        const table *t = schema_table(p->before, on->keyspace, on->name);
        return !t || becomes_saved_table(p, t);
    }
    const char *here = routine_text(ks, on->name, p->arena);
    const char *saved =
        routine_text(schema_keyspace(p->plan->source, ks->name), on->name, p->arena);
    return !here || (saved && (p->plan->order.mode == RESTORE_REPLACE ||
                               (!strcmp(here, saved) && is_saved_keyspace(p, ks))));
}

/* A resumed restore finds what it has created itself. So each result is saved as a begun_table,
 * with a hash of the resource's name in place of the source. */
void grants_find_resources(planner *p)
{
    restore_plan *plan = p->plan;
    plan->grantable = (map){.arena = p->arena};
    for (unsigned i = 0; i < p->saved.n_facts; i++) {
        const role_fact *f = p->saved.facts[i];
        resource on;
        uuid key;
        if (f->kind != FACT_PERMISSIONS || map_get(&plan->grantable, bytes_str(f->object)) ||
            !resource_parse(f->object, p->arena, &on) || !on.keyspace)
            continue;
        hash_xxh128(bytes_str(f->object), key.b);
        if (!is_grantable(p, &on) && !(plan->resumes && map_get(&plan->begun, uuid_bytes(&key))))
            continue;
        map_put(&plan->grantable, bytes_str(f->object), plan);
        buf_bytes(&p->findings, uuid_bytes(&key));
        buf_bytes(&p->findings, uuid_bytes(&(uuid){0}));
        buf_vbytes(&p->findings, BYTES_EMPTY);
    }
}

/* ---- the grants on what was dropped ---- */

bool grants_exist(const planner *p, resource on)
{
    const char *name = resource_name(&on, p->arena);
    for (unsigned i = 0; i < p->current.n_facts; i++)
        if (p->current.facts[i]->kind == FACT_PERMISSIONS &&
            !strcmp(p->current.facts[i]->object, name))
            return true;
    return false;
}

/* The rehearsed schema lacks the virtual tables, whose keyspaces the backup lacks too. */
static bool resource_exists(const planner *p, const schema *after, const resource *on)
{
    if (!on->keyspace)
        return on->root != ON_ROLES || !on->name || will_exist(p, on->name);
    const keyspace *ks = schema_keyspace(after, on->keyspace);
    if (ddl_check_writable(on->keyspace, NULL) < 0 || (ks && !on->name))
        return true;
    if (!ks || on->root == ON_FUNCTIONS)
        return ks && find_signature(ks, on->name, p->arena);
    return !strcmp(on->name, ALL_TABLES) || schema_table(after, on->keyspace, on->name);
}

/* If the roles are older than the point in time, a DROP may have ended their grants on any resource
 * that has not lasted since the backup. A keyspace has no id, but its DROP deletes its partition of
 * system_schema.keyspaces. */
static bool may_be_replaced(const restore_plan *p, const resource *on)
{
    if (!on->keyspace || p->roles_ms >= p->job->order.at_ms ||
        ddl_check_writable(on->keyspace, NULL) < 0)
        return false;
    const keyspace *ks = schema_keyspace(p->at_backup, on->keyspace);
    if (!ks)
        return true;
    if (on->root == ON_DATA && on->name && strcmp(on->name, ALL_TABLES) != 0) {
        const table *t = schema_table(p->at_backup, ks->name, on->name);
        return !t || !schema_table_by_id(p->source, &t->id);
    }
    const table *keyspaces = schema_table(p->job->task.node->fixed, "system_schema", "keyspaces");
    for (const mutation *m = p->saved.rows.p; m < p->saved.rows.p + p->saved.rows.n; m++)
        if (uuid_eq(m->table, keyspaces->id) && bytes_eq_str(m->key, ks->name) &&
            m->deletion.timestamp >= ks->wanted_us)
            return true;
    return false;
}

/* Why a grant of the backup does not apply to its role and its resource here; NULL: it does. */
static const char *find_obstacle(const planner *p, const schema *after, const role_fact *f,
                                 const resource *on)
{
    if (!will_exist(p, f->role))
        return "the role does not exist";
    if (will_be_namesake(p, f->role))
        return "this cluster has another role of that name";
    if (may_be_replaced(p->plan, on))
        return "the resource was dropped or created after the backup";
    if (!resource_exists(p, after, on))
        return "the resource does not exist";
    bool is_other = on->keyspace
                        ? !map_get(&p->plan->grantable, bytes_str(f->object))
                        : on->root == ON_ROLES && on->name && will_be_namesake(p, on->name);
    return is_other ? "this cluster has another resource of that name" : NULL;
}

static void add_permissions(planner *p, const schema *after, const role_fact *f)
{
    resource on;
    unsigned mask = lacking(&p->current, f);
    if (!mask || !resource_parse(f->object, p->arena, &on))
        return;
    const char *why = find_obstacle(p, after, f, &on);
    if (why)
        script_add(p->script, SCRIPT_NOTE, "Left out: %s on %s for role %s, because %s",
                   permission_names(f->mask, p->arena), resource_text(&on, p->arena), f->role, why);
    else
        change_permissions(p, after, f, mask, true);
}

void grants_plan(planner *p, resource on)
{
    const char *name = resource_name(&on, p->arena);
    for (unsigned i = 0; i < p->saved.n_facts && has_authorizer(p->plan->job->task.node); i++) {
        const role_fact *f = p->saved.facts[i];
        if (f->kind == FACT_PERMISSIONS && !strcmp(f->object, name) && !is_restored(p, f->role))
            add_permissions(p, planner_schema(p), f);
    }
}

/* ---- what the restored roles have ---- */

/* The role's own row decides; role_members is only an index. */
static bool holds(const planner *p, const role_fact *f)
{
    const role_fact *saved = role_set_find(&p->saved, f);
    return saved && (saved->mask & IN_ROLES) && will_exist(p, f->object);
}

static void add_cidr_group(planner *p, const role_fact *f)
{
    const role_fact *here = role_set_find(&p->current, f);
    if (*f->value && *f->object &&
        (!here || (p->plan->order.mode == RESTORE_REPLACE && strcmp(here->value, f->value) != 0)))
        script_add(p->script, SCRIPT_ROLE_CHANGE,
                   "UPDATE system_auth.cidr_groups SET cidrs = %s WHERE cidr_group = %s;", f->value,
                   script_string(p->script, f->object));
}

/* A membership that exists widens no access, and an interrupted run may have granted it. */
static void add_membership(planner *p, const role_fact *f, const role_fact *here)
{
    if (!(here && (here->mask & IN_ROLES)) && will_be_namesake(p, f->object))
        script_add(p->script, SCRIPT_NOTE,
                   "Left out: the membership of role %s in %s, because this cluster has another "
                   "role of that name",
                   f->role, f->object);
    else if (!here || here->mask != (IN_ROLES | IN_ROLE_MEMBERS))
        script_add(p->script, SCRIPT_GRANT, "GRANT %s TO %s;", script_string(p->script, f->object),
                   script_string(p->script, f->role));
}

static void add_fact(planner *p, const schema *after, const role_fact *f)
{
    const role_fact *here = role_set_find(&p->current, f);
    const char *role = script_string(p->script, f->role);
    if (f->kind == FACT_PERMISSIONS)
        add_permissions(p, after, f);
    else if (f->kind == FACT_IDENTITY && !here)
        script_add(p->script, SCRIPT_GRANT, "ADD IDENTITY %s TO ROLE %s;",
                   script_string(p->script, f->object), role);
    else if (f->kind == FACT_MEMBERSHIP && holds(p, f))
        add_membership(p, f, here);
}

static void remove_fact(planner *p, const schema *after, const role_fact *f)
{
    const char *object = script_string(p->script, f->object);
    if (f->kind == FACT_PERMISSIONS)
        change_permissions(p, after, f, lacking(&p->saved, f), false);
    else if (f->kind == FACT_IDENTITY && !role_set_find(&p->saved, f))
        script_add(p->script, SCRIPT_GRANT, "DROP IDENTITY IF EXISTS %s;", object);
    else if (f->kind == FACT_MEMBERSHIP && !holds(p, f))
        script_add(p->script, SCRIPT_GRANT, "REVOKE %s FROM %s;", object,
                   script_string(p->script, f->role));
}

/* Whether a role that only has the name of the backup's is replaced, and gets rights by that. */
static bool is_promoted_namesake(const planner *p, const char *name)
{
    const saved_role *here = role_set_role(&p->current, name);
    if (!here || !is_restored(p, name) || !is_namesake(p, name))
        return false;
    bool gains = role_set_role(&p->saved, name)->superuser;
    for (const role_fact **f = p->saved.facts; f < p->saved.facts + p->saved.n_facts && !gains; f++)
        gains = !strcmp((*f)->role, name) && lacking(&p->current, *f);
    return gains;
}

/* The members of such a role, and those who may alter or grant it, lose that, as if it was dropped.
 * Superusers gain nothing, and the requester must remain one. */
static void detach_namesakes(planner *p, const schema *after)
{
    for (unsigned i = 0; i < p->current.n_facts; i++) {
        const role_fact *f = p->current.facts[i];
        resource on = {.root = ON_ROLES, .name = f->kind == FACT_MEMBERSHIP ? f->object : NULL};
        if ((f->kind == FACT_PERMISSIONS && !resource_parse(f->object, p->arena, &on)) ||
            on.root != ON_ROLES || !on.name || is_restored(p, f->role) ||
            !is_promoted_namesake(p, on.name) ||
            rights_in(&p->current, f->role, &on, &(map){.arena = p->arena}) == ~0u)
            continue;
        script_add(p->script, SCRIPT_NOTE,
                   "Role %s loses its %s role %s, which only had the name of the backup's", f->role,
                   f->kind == FACT_MEMBERSHIP ? "membership in" : "permissions on", on.name);
        remove_fact(p, after, f);
    }
}

/* The requester may be a superuser through a membership, so those of existing roles go last. */
static void remove_facts(planner *p, const schema *after, bool last)
{
    for (unsigned i = 0; i < p->current.n_facts; i++) {
        const role_fact *f = p->current.facts[i];
        const saved_role *here = role_set_role(&p->current, f->role);
        bool waits = f->kind == FACT_MEMBERSHIP && here && strcmp(here->hash, UNFINISHED) != 0;
        if (waits == last && is_restored(p, f->role))
            remove_fact(p, after, f);
    }
}

static void add_facts(planner *p, const schema *after)
{
    for (unsigned i = 0; i < p->saved.n_facts; i++) {
        const role_fact *f = p->saved.facts[i];
        if (f->kind == FACT_CIDR_GROUP)
            add_cidr_group(p, f);
        else if (is_restored(p, f->role))
            add_fact(p, after, f);
    }
}

/* ---- the roles themselves ---- */

/* " AND ACCESS TO ALL DATACENTERS", if the limit changes. */
static const char *access_clause(const planner *p, const char *word, const char *noun,
                                 const char *wanted, const char *present)
{
    if (!strcmp(wanted, present))
        return "";
    return *wanted ? arena_printf(p->arena, " AND ACCESS %s %s %s", word, noun, wanted)
                   : arena_printf(p->arena, " AND ACCESS %s ALL %s", word, noun);
}

static void alter_role(planner *p, const saved_role *r)
{
    static const saved_role created = {"", UNFINISHED, "", ""};
    const saved_role *here = role_set_role(&p->current, r->name);
    here = here ? here : &created;
    const char *dcs = access_clause(p, "TO", "DATACENTERS", r->datacenters, here->datacenters);
    const char *cidrs = access_clause(p, "FROM", "CIDRS", r->networks, here->networks);
    if (r->login && (!here->login || strcmp(r->hash, here->hash) != 0) && is_own_backup(p->plan))
        script_add(p->script, SCRIPT_NOTE,
                   "Warning: role %s can log in with the backup's password again", r->name);
    if (*dcs || *cidrs || strcmp(r->hash, here->hash) != 0 || r->login != here->login ||
        r->superuser != here->superuser)
        script_add(p->script, SCRIPT_ROLE_CHANGE,
                   "ALTER ROLE %s WITH HASHED PASSWORD = %s AND LOGIN = %s AND SUPERUSER = %s%s%s;",
                   script_string(p->script, r->name), script_string(p->script, r->hash),
                   r->login ? "true" : "false", r->superuser ? "true" : "false", dcs, cidrs);
}

/* At any moment, either the requester or the backup's superusers can run the restore again. */
enum { TURN_OTHERS, TURN_REQUESTER, TURN_DEMOTED, TURNS };
static unsigned turn_of(const planner *p, const saved_role *r)
{
    const saved_role *here = role_set_role(&p->current, r->name);
    const user *requester = p->plan->job->order.user;
    if (requester && !strcmp(user_name(requester), r->name))
        return TURN_REQUESTER;
    return here && here->superuser && !r->superuser ? TURN_DEMOTED : TURN_OTHERS;
}

static unsigned create_roles(planner *p)
{
    unsigned restored = 0;
    for (unsigned i = 0; i < p->saved.n_roles; i++) {
        const char *name = p->saved.roles[i]->name;
        restored += is_restored(p, name);
        if (stays_dropped(p, name))
            script_add(p->script, SCRIPT_NOTE,
                       "Left out: the default role %s, which this cluster has dropped", name);
        else if (!role_set_role(&p->current, name))
            script_add(p->script, SCRIPT_ROLE_CHANGE,
                       "CREATE ROLE %s WITH HASHED PASSWORD = '" UNFINISHED "';",
                       script_string(p->script, name));
    }
    return restored;
}

/* Without a ring change, the new replicas would lack the roles, and logins would fail. */
static void plan_replication(planner *p, const schema *after)
{
    job *j = p->plan->job;
    keyspace wanted = *schema_keyspace(p->plan->source, "system_auth");
    const replication *usual = schema_keyspace(j->task.node->fixed, wanted.name)->wanted;
    const replication *here = schema_keyspace(after, wanted.name)->wanted;
    if (!wanted.placed || wanted.placed->strategy == STRATEGY_LOCAL || !here ||
        !replication_equal(here, usual))
        return;
    replication adapted;
    wanted.replication = restore_adapt_replication(j, &wanted, p->arena);
    if (replication_parse(&wanted.replication, &adapted, NULL) < 0 ||
        replication_equal(&adapted, usual))
        return;
    const char *text = keyspace_definition(&wanted, p->arena) + strlen("CREATE");
    if (j->op.ring->n_endpoints == 1 || cql_changes_replication(j->task.node->cql))
        script_add(p->script, SCRIPT_SCHEMA_CHANGE, "ALTER%s", text);
    else
        script_add(p->script, SCRIPT_NOTE,
                   "Left out, because it needs a repair without auto_replication_change: ALTER%s",
                   text);
}

static bool will_be_superuser(const planner *p, const char *name)
{
    const saved_role *r = role_set_role(is_restored(p, name) ? &p->saved : &p->current, name);
    return r && r->superuser;
}

/* A new cluster's default role must not outlive the restore of a cluster that had dropped it. */
static void drop_default_role(planner *p)
{
    const saved_role *here = role_set_role(&p->current, "cassandra");
    bool has_other_superuser = false;
    if (!here || !(here->is_default || p->has_default_password) || !p->saved.n_roles ||
        role_set_role(&p->saved, here->name))
        return;
    for (unsigned i = 0; i < p->saved.n_roles; i++)
        has_other_superuser |= will_be_superuser(p, p->saved.roles[i]->name);
    if (has_other_superuser)
        script_add(p->script, SCRIPT_ROLE_CHANGE, "DROP ROLE IF EXISTS cassandra;");
    script_add(p->script, SCRIPT_NOTE, "%s",
               has_other_superuser
                   ? "The default role cassandra is dropped, because the backup lacks it"
                   : "Warning: the backup lacks the role cassandra, which keeps its default "
                     "password here. It is the only superuser, so change that password");
}

/* Access to all data centers would be more than the role had, so that is left to the operator. */
static void warn_of_data_centers(planner *p, const saved_role *r)
{
    const ring *now = p->plan->job->op.ring;
    for (unsigned i = 0; i < now->n_dcs; i++)
        if (!*r->datacenters || strstr(r->datacenters, script_string(p->script, now->dcs[i].name)))
            return;
    script_add(p->script, SCRIPT_NOTE,
               "Warning: role %s has access only to the data centers %s, which this cluster lacks. "
               "Change that with ALTER ROLE ... WITH ACCESS TO DATACENTERS",
               r->name, r->datacenters);
}

unsigned grants_plan_roles(planner *p, const schema *after)
{
    plan_replication(p, after);
    unsigned restored = create_roles(p);
    detach_namesakes(p, after);
    remove_facts(p, after, false);
    add_facts(p, after);
    for (unsigned turn = 0; turn < TURNS; turn++)
        for (unsigned i = 0; i < p->saved.n_roles; i++)
            if (is_restored(p, p->saved.roles[i]->name) && turn_of(p, p->saved.roles[i]) == turn) {
                alter_role(p, p->saved.roles[i]);
                warn_of_data_centers(p, p->saved.roles[i]);
            }
    remove_facts(p, after, true);
    drop_default_role(p);
    return restored;
}

/* The node runs the statements for a superuser, whose own role may be among those that change. */
int co_fn grants_restore_roles(restore_plan *plan)
{
    job *j = plan->job;
    restore_script script = {j, .as_node = true};
    planner p = {plan, &script, &j->task.arena};
    int r = is_whole(&p) ? grants_begin(&p) : 0;
    if (r < 0 || !is_whole(&p))
        return r;
    schema *now = coordinator_schema(j->task.node->coordinator, j->task.node->home);
    unsigned restored = grants_plan_roles(&p, now);
    schema_unref(now);
    if ((r = script_execute(&script)) == 0 && restored)
        job_say(j, "Restored %u role%s", restored, restored == 1 ? "" : "s");
    return r;
}
