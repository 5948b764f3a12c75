/* grants.c: the statements for roles and permissions, which are the last step of a restore.
 *
 * A grant of the backup is run if the restore brings back its role or its resource, and the other
 * one is not in doubt. If both have lasted since the backup, it was revoked. Any other grant that
 * the cluster lacks is printed, and the operator decides.
 *
 * A role and its grants are one unit: it stays as it is, or becomes exactly the backup's. A new
 * role is created without a login and with UNFINISHED as its hash, and altered once it has its
 * grants. Until then, any restore of the whole backup treats it as missing.
 */
#include <sys/param.h>

#include "base/text.h"
#include "cql/auth/access.h"
#include "cql/auth/login.h"
#include "cql/schema/schema_text.h"
#include "model/schema/options/auth_replication.h"
#include "server/backup/restore/definitions.h"

#define UNFINISHED "unfinished restore"

/* How this cluster's role or resource relates to the backup's of the same name. */
typedef enum origin {
    MISSING,
    DOUBTFUL,
    COPIED,   /* not the object that was backed up, but made from it */
    LASTING,  /* the object that was backed up; it was never dropped */
    RESTORED, /* this restore brings it back */
} origin;

static bool is_whole(const planner *p)
{
    return !p->plan->job->order.keyspace;
}

static bool has_authorizer(const node *n)
{
    return node_requires_login(n) && strcmp(n->config->authorizer, "AllowAllAuthorizer") != 0;
}

int co_fn grants_begin(planner *p)
{
    backup_task *t = &p->plan->job->task;
    request rq = script_request(p->plan->job, p->arena, &t->err);
    const need superuser = {NEED_SUPERUSER, .refusal = "only superusers can restore the roles"};
    int r = access_check(t->node->cql, &rq, is_whole(p) ? &superuser : &(need){NEED_LOGIN}, 1);
    p->saved = roles_decode(t, p->plan->saved.roles);
    p->current = roles_decode(t, BYTES_EMPTY);
    if (r < 0 || !((is_whole(p) && p->plan->saved.roles.n) || has_authorizer(t->node)))
        return r;
    p->is_restricted = rq.user && access_is_restricted(t->node->cql, &rq);
    if (is_whole(p) && node_requires_login(t->node))
        r = cql_default_password_is_valid(t->node->cql, &rq, &p->has_default_password);
    return r < 0 ? r : roles_read_current(t, &p->current);
}

/* ---- the origin of a role ---- */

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

/* Returns how an existing role relates to the backup's role of that name, before the restore:
 * missing, the same, a copy, or doubtful. A password hash is salted, so only a copy of a role has
 * the same hash. */
static origin present_role(const planner *p, const char *name)
{
    const saved_role *saved = role_set_role(&p->saved, name);
    const saved_role *here = role_set_role(&p->current, name);
    if (!here || !saved)
        return here ? DOUBTFUL : MISSING;
    if (here->created_us / 1000 <= p->plan->roles_ms && p->plan->is_own)
        return LASTING;
    return *here->hash && !strcmp(here->hash, saved->hash) ? COPIED : DOUBTFUL;
}

static origin role_origin(const planner *p, const char *name)
{
    return is_restored(p, name) ? RESTORED : present_role(p, name);
}

/* Whether a role is a superuser after the restore. */
static bool is_superuser(const planner *p, const char *name)
{
    const saved_role *r = role_set_role(is_restored(p, name) ? &p->saved : &p->current, name);
    return r && r->superuser;
}

/* ---- the origin of a resource ---- */

static bool is_table(const resource *on)
{
    return on->root == ON_DATA && on->name && strcmp(on->name, ALL_TABLES) != 0;
}

/* The table that a resource names, or else all tables of its keyspace. */
static table_list tables_in(const schema *s, const resource *on, arena *a)
{
    const keyspace *ks = schema_keyspace(s, on->keyspace);
    if (!is_table(on))
        return ks ? keyspace_tables(s, ks) : (table_list){0};
    const table **t = arena_new(a, const table *);
    *t = schema_table(s, on->keyspace, on->name);
    return (table_list){.n = *t != NULL, .p = t};
}

/* Whether a table or keyspace of the schema `from` still exists in `to`. Only tables have ids, so a
 * keyspace has lasted if one of its tables has. */
static bool has_lasted(const schema *from, const schema *to, const resource *on, arena *a)
{
    const table_list tables = tables_in(from, on, a);
    for (unsigned i = 0; i < tables.n; i++)
        if (schema_table_by_id(to, &tables.p[i]->id))
            return true;
    return false;
}

static bool exists_in(const schema *s, const resource *on, arena *a)
{
    if (on->root == ON_FUNCTIONS && on->name)
        return keyspaces_find_routine(s, on, a).as;
    return is_table(on) ? schema_table(s, on->keyspace, on->name) != NULL
                        : schema_keyspace(s, on->keyspace) != NULL;
}

static origin resource_origin(const planner *p, const resource *on)
{
    const restore_plan *plan = p->plan;
    /* An unchanged role does not become a member of a restored one. */
    if (on->root == ON_ROLES && on->name)
        return is_restored(p, on->name) ? COPIED : present_role(p, on->name);
    if (!on->keyspace || keyspace_is_system(on->keyspace))
        return LASTING;
    if (!exists_in(p->after, on, p->arena))
        return MISSING;
    /* If the roles are older than the point in time, a DROP in between may have ended the grant. */
    if (plan->roles_ms < plan->job->order.at_ms &&
        !has_lasted(plan->at_backup, plan->source, on, p->arena))
        return DOUBTFUL;
    /* An interrupted run may have created the resource, or else dropped it and kept its grants. */
    const bool was_replaced = plan->resumes && plan->order.mode == RESTORE_REPLACE;
    if (!exists_in(plan->before, on, p->arena))
        return was_replaced ? COPIED : RESTORED;
    if (has_lasted(plan->source, plan->before, on, p->arena))
        return on->root == ON_FUNCTIONS && on->name ? COPIED : LASTING;
    const table_list tables = tables_in(p->after, on, p->arena);
    for (unsigned i = 0; i < tables.n; i++) {
        const table *t = access_owner(p->after, tables.p[i]);
        const table *saved = schema_table(plan->source, t->keyspace, t->name);
        if (!saved || !table_is_restored_from(plan, &(restore_target){saved->id}, &t->id))
            return DOUBTFUL;
    }
    return plan->resumes && !was_replaced ? RESTORED : COPIED;
}

/* ---- who can read a table ---- */

/* Returns the names of the roles that have a permission on the resource through `grants`, and the
 * names of their members. */
static map find_holders(const planner *p, const role_set *grants, permission wanted,
                        const resource *on)
{
    const resource_chain chain = resource_chain_of(on, p->arena);
    map found = {.arena = p->arena};
    for (unsigned i = 0; i < grants->n_facts; i++) {
        role_fact *f = grants->facts[i];
        if (f->kind == FACT_PERMISSIONS && f->mask & wanted &&
            resource_chain_has(&chain, f->object) &&
            (grants == &p->current || present_role(p, f->role) > DOUBTFUL))
            map_put(&found, bytes_str(f->role), f);
    }
    for (bool grew = true; grew;) {
        grew = false;
        for (unsigned i = 0; i < p->current.n_facts; i++) {
            role_fact *f = p->current.facts[i];
            if (f->kind == FACT_MEMBERSHIP && f->mask & IN_ROLES &&
                (map_get(&found, bytes_str(f->object)) || is_superuser(p, f->object)))
                grew |= !map_put(&found, bytes_str(f->role), f);
        }
    }
    return found;
}

static void name_readers(planner *p, const restore_target *x)
{
    const map readers =
        find_holders(p, &p->current, MAY_SELECT, &(resource){ON_DATA, x->keyspace, x->name});
    buf names = {0};
    const map_slot *s;
    for (size_t i = 0; (s = map_next(&readers, &i));) {
        const role_fact *f = s->value;
        if (role_origin(p, f->role) != MISSING && !is_superuser(p, f->role))
            buf_printf(&names, ", %s", f->role);
    }
    script_add(p->script, SCRIPT_NOTE, "Roles that can read %s.%s: the superusers%s", x->keyspace,
               x->name, buf_finish_str(&names, p->arena));
}

/* Returns the narrowest resource at or above `on` that has lasted since the backup. A role that
 * creates a table or a keyspace gets all permissions on it, so permissions on one that only has the
 * same name prove nothing. */
static resource lasting_resource(const planner *p, const resource *on, bytes requester)
{
    const resource tables = {ON_DATA, on->keyspace, ALL_TABLES}, all = {ON_DATA};
    const map creators = find_holders(p, &p->current, MAY_CREATE, &all);
    if (has_lasted(p->plan->source, p->plan->before, on, p->arena))
        return *on;
    return !map_get(&creators, requester) ||
                   has_lasted(p->plan->source, p->plan->before, &tables, p->arena)
               ? tables
               : all;
}

/* Checks that the requester, and with has_owners each owner of the target, has the permission on
 * the narrowest resource at or above `on` that has existed since the backup, or had it in the
 * backup. The backup's permissions do not count for a point in time, which the requester could set
 * to a moment before a REVOKE. */
static int check_access(planner *p, permission needed, const resource *on, bool has_owners)
{
    job *j = p->plan->job;
    const bytes requester = bytes_str(j->requester);
    const resource lasting = lasting_resource(p, on, requester);
    const map has = find_holders(p, &p->current, needed, &lasting);
    const map had = find_holders(p, &p->saved, needed, on);
    const map gets = find_holders(p, &p->current, needed, on);
    const map owners = find_holders(p, &p->current, MAY_AUTHORIZE, on);
    if (!map_get(&has, requester) && (j->order.at_ms || !map_get(&had, requester)))
        return err_set(&j->task.err, ERR_UNAUTHORIZED,
                       "table %s.%s of the backup was dropped or replaced, and the role had no "
                       "%s on it%s. Ask a superuser, or for that permission on %s",
                       on->keyspace, on->name, permission_name(needed),
                       j->order.at_ms ? " that covers a point in time" : "",
                       resource_text(&lasting, p->arena));
    const map_slot *s;
    for (size_t i = 0; has_owners && (s = map_next(&owners, &i));) {
        const role_fact *f = s->value;
        if (map_get(&gets, s->key) && !map_get(&has, s->key) && !map_get(&had, s->key) &&
            !is_superuser(p, f->role))
            return err_set(&j->task.err, ERR_INVALID,
                           "role %s had no %s on the backup's table %s.%s, and would get it. Ask a "
                           "superuser, or restore into another keyspace with --as",
                           f->role, permission_name(needed), on->keyspace, on->name);
    }
    return 0;
}

/* A restore that is resumed has passed this check before it replaced the table. */
int grants_check_source(planner *p, const table *source, bool keeps_name)
{
    const resource on = {ON_DATA, source->keyspace, source->name};
    if (!p->is_restricted || (p->plan->resumes && p->plan->order.mode == RESTORE_REPLACE))
        return 0;
    int r = check_access(p, MAY_SELECT, &on, keeps_name);
    return r < 0 ? r : check_access(p, MAY_UNMASK, &on, keeps_name && source->n_masked);
}

/* ---- granting and revoking ---- */

/* Finds the resource that a fact (a permission, membership or identity) is about: for a membership
 * the granted role, and for an identity no particular role. Returns false for a CIDR group or a
 * malformed resource. */
static bool parse_object(const planner *p, const role_fact *f, resource *ret)
{
    *ret = (resource){ON_ROLES, .name = f->kind == FACT_MEMBERSHIP ? f->object : NULL};
    return f->kind == FACT_PERMISSIONS ? resource_parse(f->object, p->arena, ret)
                                       : f->kind != FACT_CIDR_GROUP;
}

/* Formats a resource as GRANT names it. Returns NULL for a function that the schema lacks. */
static const char *resource_cql(const planner *p, const resource *on)
{
    static const char *const nouns[] = {[ON_DATA] = "KEYSPACE",
                                        [ON_FUNCTIONS] = "FUNCTION",
                                        [ON_MBEANS] = "MBEAN",
                                        [ON_ROLES] = "ROLE"};
    arena *a = p->arena;
    if (!on->keyspace)
        return on->name
                   ? arena_printf(a, "%s %s", nouns[on->root], text_quote(p->arena, on->name, '\''))
                   : arena_printf(a, "ALL %sS", nouns[on->root]);
    const char *ks = script_name(p->script, on->keyspace);
    if (is_table(on))
        return arena_printf(a, "TABLE %s.%s", ks, script_name(p->script, on->name));
    if (on->root == ON_DATA)
        return arena_printf(a, "%sKEYSPACE %s", on->name ? "ALL TABLES IN " : "", ks);
    if (!on->name)
        return arena_printf(a, "ALL FUNCTIONS IN KEYSPACE %s", ks);
    const signature *as = keyspaces_find_routine(p->after, on, a).as;
    return as ? arena_printf(a, "FUNCTION %s", signature_definition(on->keyspace, as, a)) : NULL;
}

/* Returns the CQL statement that grants or revokes a permission, membership or identity, or NULL if
 * there is none. */
static const char *statement_of(const planner *p, const role_fact *f, const resource *on,
                                bool grants)
{
    const char *role = text_quote(p->arena, f->role, '\''),
               *what = text_quote(p->arena, f->object, '\'');
    if (f->kind == FACT_IDENTITY)
        return grants ? arena_printf(p->arena, "ADD IDENTITY %s TO ROLE %s;", what, role)
                      : arena_printf(p->arena, "DROP IDENTITY IF EXISTS %s;", what);
    if (f->kind == FACT_PERMISSIONS) {
        const char *text = resource_cql(p, on);
        const unsigned mask = f->mask & resource_permissions(on);
        if (!text || !mask)
            return NULL;
        what = arena_printf(p->arena, "%s ON %s", permission_names(mask, p->arena), text);
    }
    return arena_printf(p->arena, grants ? "GRANT %s TO %s;" : "REVOKE %s FROM %s;", what, role);
}

/* Describes a permission, membership or identity for a note to the operator. */
static const char *describe_fact(const planner *p, const role_fact *f, const resource *on)
{
    if (f->kind == FACT_PERMISSIONS)
        return arena_printf(p->arena, "%s on %s for role %s", permission_names(f->mask, p->arena),
                            resource_text(on, p->arena), f->role);
    return arena_printf(p->arena,
                        f->kind == FACT_MEMBERSHIP ? "the membership of role %s in %s"
                                                   : "for role %s, the identity %s",
                        f->role, f->object);
}

/* Adds the statement that grants or revokes a permission, membership or identity to the script, and
 * applies the change to p->current. */
static void change_fact(planner *p, const role_fact *f, const resource *on, bool grants)
{
    const char *text = statement_of(p, f, on, grants);
    if (text)
        script_add(p->script, SCRIPT_GRANT, "%s", text);
    if (grants)
        role_set_add(&p->current, *f);
    else
        role_set_find(&p->current, f)->mask &= ~f->mask;
}

static unsigned mask_in(const role_set *all, const role_fact *like)
{
    const role_fact *f = role_set_find(all, like);
    return f ? f->mask : 0;
}

/* Returns the bits of a permission, membership or identity that the backup has, or 0 if the backup
 * lacks it. For a membership, the role's own row decides; role_members is only an index. */
static unsigned saved_mask(const planner *p, const role_fact *f)
{
    const unsigned mask = mask_in(&p->saved, f);
    if (f->kind != FACT_MEMBERSHIP)
        return mask;
    return mask & IN_ROLES && role_origin(p, f->object) != MISSING ? IN_ROLES | IN_ROLE_MEMBERS : 0;
}

/* Whether the grants on a resource belong to this restore. A copy under another name has none. */
static bool is_selected(const planner *p, const resource *on)
{
    const job_order *o = &p->plan->job->order;
    if (is_whole(p) || !on->keyspace || strcmp(on->keyspace, o->keyspace) != 0)
        return is_whole(p);
    return (!o->as_keyspace || !strcmp(o->as_keyspace, o->keyspace)) &&
           (!o->as_table || !strcmp(o->as_table, o->table)) &&
           (!o->table || !is_table(on) || !strcmp(on->name, o->table));
}

/* Whether leaving out a permission, membership or identity is worth a note to the operator, because
 * it would add to the role's grants on the parents of the resource. Superusers have grants on all
 * that they created, and need none of them. */
static bool is_worth_reporting(const planner *p, role_fact f, const resource *on)
{
    const saved_role *saved = role_set_role(&p->saved, f.role);
    if (role_origin(p, f.role) == MISSING)
        return saved && !saved->superuser;
    const resource_chain chain = resource_chain_of(on, p->arena);
    for (unsigned i = 0; i < chain.n && f.kind == FACT_PERMISSIONS; i++) {
        f.object = arena_str(p->arena, chain.names[i]);
        f.mask &= ~mask_in(&p->current, &f);
    }
    return f.mask && (f.kind == FACT_IDENTITY || !is_superuser(p, f.role));
}

/* Whether any role has the identity. ADD IDENTITY then fails, and the restore leaves it out. */
static bool is_bound(const planner *p, const char *identity)
{
    for (unsigned i = 0; i < p->current.n_facts; i++) {
        const role_fact *f = p->current.facts[i];
        if (f->kind == FACT_IDENTITY && f->mask && !strcmp(f->object, identity))
            return true;
    }
    return false;
}

/* Warns that an identity is bound to its role again, because DROP IDENTITY may have ended a
 * person's or a program's access since the backup. A role that is new to another cluster has had no
 * access there, and gets no warning. */
static void warn_of_identity(planner *p, const role_fact *f)
{
    if ((p->plan->is_own || role_set_role(&p->current, f->role)) && !is_bound(p, f->object))
        script_add(p->script, SCRIPT_NOTE, "Warning: the identity %s is bound to role %s again",
                   f->object, f->role);
}

/* Restores a permission, membership or identity of the backup if the restore brings back its role
 * or its resource, and the other one is not in doubt. Otherwise leaves it out (see the top of this
 * file). The statements that are left to the operator go to `offered`. */
static void add_fact(planner *p, role_fact f, restore_script *offered)
{
    resource on;
    f.mask = saved_mask(p, &f) & ~mask_in(&p->current, &f);
    if (!f.mask || !parse_object(p, &f, &on) || !is_selected(p, &on) ||
        !(is_restored(p, f.role) || has_authorizer(p->plan->job->task.node)))
        return;
    const origin role = role_origin(p, f.role), object = resource_origin(p, &on);
    const origin least = MIN(role, object), most = MAX(role, object);
    if (least > DOUBTFUL && most == RESTORED) {
        if (f.kind == FACT_IDENTITY)
            warn_of_identity(p, &f);
        change_fact(p, &f, &on, true);
        return;
    }
    if (least == LASTING || (least == MISSING && most != RESTORED) ||
        !is_worth_reporting(p, f, &on))
        return;
    const char *const reasons[][2] = {
        [MISSING] = {"the resource does not exist", "the role does not exist"},
        [DOUBTFUL] = {"this cluster may have another resource of that name",
                      "this cluster may have another role of that name"},
        [COPIED] = {"it may have been revoked", "it may have been revoked"}};
    script_add(p->script, SCRIPT_NOTE, "Left out: %s, because %s", describe_fact(p, &f, &on),
               reasons[least][role == least || on.root == ON_ROLES]);
    const char *text = least == MISSING ? NULL : statement_of(p, &f, &on, true);
    if (text)
        script_add(offered, SCRIPT_NOTE, "%s", text);
}

static void add_cidr_group(planner *p, const role_fact *f)
{
    const role_fact *here = role_set_find(&p->current, f);
    if (is_whole(p) && *f->value && *f->object &&
        (!here || (p->plan->order.mode == RESTORE_REPLACE && strcmp(here->value, f->value) != 0)))
        script_add(p->script, SCRIPT_ROLE_CHANGE,
                   "UPDATE system_auth.cidr_groups SET cidrs = %s WHERE cidr_group = %s;", f->value,
                   text_quote(p->arena, f->object, '\''));
}

/* Whether --replace gives more rights to an existing role that may share only its name with the
 * backup's role. */
static bool is_promoted(const planner *p, const char *name)
{
    if (present_role(p, name) != DOUBTFUL || !is_restored(p, name) ||
        role_set_role(&p->current, name)->superuser)
        return false;
    bool gains = is_superuser(p, name);
    for (role_fact **f = p->saved.facts; f < p->saved.facts + p->saved.n_facts && !gains; f++)
        gains = !strcmp((*f)->role, name) && (*f)->mask & ~mask_in(&p->current, *f);
    return gains;
}

/* Revokes the memberships in each promoted role (is_promoted), and the permissions on it, as if the
 * role had been dropped. Superusers keep theirs, because they gain nothing. So does the requester,
 * who must remain a superuser. */
static void detach_promoted(planner *p)
{
    const char *requester = p->plan->job->requester;
    for (unsigned i = 0; i < p->current.n_facts; i++) {
        const role_fact f = *p->current.facts[i];
        resource on;
        if (!parse_object(p, &f, &on) || on.root != ON_ROLES || !on.name ||
            is_restored(p, f.role) || !is_promoted(p, on.name) || is_superuser(p, f.role) ||
            (requester && !strcmp(requester, f.role)))
            continue;
        script_add(p->script, SCRIPT_NOTE,
                   "Role %s loses its %s role %s, which may only have had the name of the backup's",
                   f.role, f.kind == FACT_MEMBERSHIP ? "membership in" : "permissions on", on.name);
        change_fact(p, &f, &on, false);
    }
}

/* Revokes from the restored roles what the backup lacks. The requester may be a superuser through a
 * membership, so the memberships of existing roles are revoked only in the `last` call. */
static void remove_facts(planner *p, bool last)
{
    for (unsigned i = 0; i < p->current.n_facts; i++) {
        role_fact f = *p->current.facts[i];
        const saved_role *here = role_set_role(&p->current, f.role);
        bool waits = f.kind == FACT_MEMBERSHIP && here && strcmp(here->hash, UNFINISHED) != 0;
        resource on;
        if (waits != last || !is_restored(p, f.role) || !(f.mask &= ~saved_mask(p, &f)) ||
            !parse_object(p, &f, &on))
            continue;
        if (f.kind != FACT_PERMISSIONS || !is_superuser(p, f.role))
            script_add(p->script, SCRIPT_NOTE, "Removed: %s, which the backup lacks",
                       describe_fact(p, &f, &on));
        change_fact(p, &f, &on, false);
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
    if (r->login && (!here->login || strcmp(r->hash, here->hash) != 0) && p->plan->is_own)
        script_add(p->script, SCRIPT_NOTE, "Warning: role %s can log in with %s again", r->name,
                   *r->hash ? "the backup's password" : "its identities");
    if (!*dcs && !*cidrs && !strcmp(r->hash, here->hash) && r->login == here->login &&
        r->superuser == here->superuser)
        return;
    if (strcmp(here->hash, UNFINISHED) != 0)
        script_add(p->script, SCRIPT_NOTE, "Role %s %s options", r->name,
                   *r->hash      ? "gets the backup's password and"
                   : *here->hash ? "loses its password, and gets the backup's"
                                 : "gets the backup's");
    script_add(p->script, SCRIPT_ROLE_CHANGE,
               "ALTER ROLE %s WITH HASHED PASSWORD = %s AND LOGIN = %s AND SUPERUSER = %s%s%s;",
               text_quote(p->arena, r->name, '\''), text_quote(p->arena, r->hash, '\''),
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
                       text_quote(p->arena, name, '\''));
    }
    return restored;
}

/* Restores a replication of system_auth that an operator has set, unless one has set it here too.
 * Without a ring change, the new replicas would lack the roles, and logins would fail. */
static void plan_replication(planner *p)
{
    job *j = p->plan->job;
    keyspace wanted = *schema_keyspace(p->plan->source, "system_auth");
    const replication *usual = schema_keyspace(j->task.node->fixed, wanted.name)->wanted;
    if (!wanted.placed || wanted.placed->strategy == STRATEGY_LOCAL ||
        keyspace_follows_ring(&wanted) ||
        !keyspace_follows_ring(schema_keyspace(p->after, wanted.name)))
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

/* A new cluster's default role must not outlive the restore of a cluster that had dropped it. */
static void drop_default_role(planner *p)
{
    const saved_role *here = role_set_role(&p->current, "cassandra");
    bool has_other_superuser = false;
    if (!here || !(here->is_default || p->has_default_password) || !p->saved.n_roles ||
        role_set_role(&p->saved, here->name))
        return;
    for (unsigned i = 0; i < p->saved.n_roles; i++)
        has_other_superuser |= is_superuser(p, p->saved.roles[i]->name);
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
        if (!*r->datacenters ||
            strstr(r->datacenters, text_quote(p->arena, now->dcs[i].name, '\'')))
            return;
    script_add(p->script, SCRIPT_NOTE,
               "Warning: role %s has access only to the data centers %s, which this cluster lacks. "
               "Change that with ALTER ROLE ... WITH ACCESS TO DATACENTERS",
               r->name, r->datacenters);
}

/* ---- the plan ---- */

static void alter_roles(planner *p)
{
    for (unsigned turn = 0; turn < TURNS; turn++)
        for (unsigned i = 0; i < p->saved.n_roles; i++)
            if (is_restored(p, p->saved.roles[i]->name) && turn_of(p, p->saved.roles[i]) == turn) {
                alter_role(p, p->saved.roles[i]);
                warn_of_data_centers(p, p->saved.roles[i]);
            }
}

/* Adds notes on which roles can read the restored tables. */
static void describe_access(planner *p)
{
    const job *j = p->plan->job;
    bool has_grants = false;
    for (unsigned i = 0; i < p->saved.n_facts; i++)
        has_grants |= p->saved.facts[i]->kind == FACT_PERMISSIONS;
    if (is_whole(p) && !p->plan->saved.roles.n && node_requires_login(j->task.node))
        script_add(p->script, SCRIPT_NOTE,
                   "Warning: backup %s has no roles and permissions, so none are restored",
                   j->name);
    if (has_grants && !has_authorizer(j->task.node))
        script_add(p->script, SCRIPT_NOTE,
                   "Warning: this cluster checks no permissions, so the backup's grants and masks "
                   "have no effect. Set authenticator and authorizer as in the backup's cluster");
    for (unsigned i = 0; i < p->plan->order.n && has_authorizer(j->task.node) && !p->is_restricted;
         i++)
        name_readers(p, &p->plan->order.targets[i]);
}

unsigned grants_plan(planner *p)
{
    restore_script offered = {p->plan->job};
    unsigned restored = 0;
    if (is_whole(p)) {
        plan_replication(p);
        restored = create_roles(p);
        detach_promoted(p);
        remove_facts(p, false);
    }
    for (unsigned i = 0; i < p->saved.n_facts; i++)
        if (p->saved.facts[i]->kind == FACT_CIDR_GROUP)
            add_cidr_group(p, p->saved.facts[i]);
        else
            add_fact(p, *p->saved.facts[i], &offered);
    if (is_whole(p)) {
        alter_roles(p);
        remove_facts(p, true);
        drop_default_role(p);
    }
    describe_access(p);
    if (offered.n)
        script_add(p->script, SCRIPT_NOTE,
                   "To grant what was left out, check these statements and run them:");
    for (unsigned i = 0; i < offered.n; i++)
        script_add(p->script, SCRIPT_NOTE, "%s", offered.steps[i].statement.text);
    return restored;
}

/* Restores the roles and permissions. For a superuser, the statements run with the node's rights,
 * because the requester's own role may be among those that change. */
int co_fn grants_restore_roles(restore_plan *plan)
{
    job *j = plan->job;
    restore_script script = {j, .as_node = !j->order.keyspace};
    planner p = {plan, &script, &j->task.arena};
    int r = grants_begin(&p);
    if (r < 0)
        return r;
    schema *now = coordinator_schema(j->task.node->coordinator, j->task.node->home);
    p.after = now;
    unsigned restored = grants_plan(&p);
    schema_unref(now);
    if ((r = script_execute(&script)) == 0 && restored)
        job_say(j, "Restored %u role%s", restored, restored == 1 ? "" : "s");
    return r;
}
