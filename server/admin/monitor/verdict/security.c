/* security.c: the reasons of the verdict that concern what protects the cluster. */
#include "model/schema/options/auth_replication.h"
#include "server/admin/monitor/monitor.h"
#include "server/admin/monitor/verdict/findings.h"
#include "server/core/protections.h"
#include "server/membership/secret/secret.h"

/* Members may differ for this long after the last start of a node with changed protections. */
enum { ROLLING_CHANGE_S = 3600 };

/* ---- members that differ ---- */

/* The nodes that have one value of a protection. */
typedef struct value_group {
    const char *value; /* NULL: the default */
    json_t *nodes;
} value_group;

static bool is_same_value(const char *a, const char *b)
{
    return a && b ? strcmp(a, b) == 0 : a == b;
}

/* Groups the reporting nodes by their value of a security setting. Returns the number of groups. */
static unsigned group_by_value(const findings *f, const protection *p, value_group **ret)
{
    arena *a = &f->q->arena;
    value_group *groups = NULL;
    unsigned n = 0;
    for (unsigned i = 0; i < f->symptoms.n; i++) {
        const symptom *s = &f->symptoms.at[i];
        if (s->kind != SYMPTOM_PROTECTIONS)
            continue;
        const char *value = protections_find(s->text, p, a);
        unsigned k = 0;
        while (k < n && !is_same_value(groups[k].value, value))
            k++;
        if (k == n)
            *array_add(a, groups, n) = (value_group){value, json_array()};
        json_array_append_new(groups[k].nodes, json_string(s->node));
    }
    *ret = groups;
    return n;
}

static bool has_address(const json_t *addresses, const json_t *address)
{
    for (size_t i = 0; i < json_array_size(addresses); i++)
        if (json_equal(json_array_get(addresses, i), address))
            return true;
    return false;
}

/* If the nodes differ in a security setting, appends a sentence to the evidence, and adds the nodes
 * outside the largest group to `outliers`. */
static void compare_protection(const findings *f, const protection *p, buf *evidence,
                               json_t *outliers)
{
    value_group *groups;
    const unsigned n = group_by_value(f, p, &groups);
    unsigned largest = 0;
    for (unsigned k = 1; k < n; k++)
        if (json_array_size(groups[k].nodes) > json_array_size(groups[largest].nodes))
            largest = k;
    if (n > 1)
        buf_printf(evidence, "%s%s is", evidence->n ? " " : "", p->key);
    for (unsigned k = 0; k < n; k++) {
        const json_t *nodes = groups[k].nodes;
        if (n > 1)
            buf_printf(evidence, " %s on %s%s",
                       groups[k].value ? groups[k].value
                       : p->is_private ? "not set"
                                       : "the default",
                       nodes_text(&f->q->arena, nodes), k + 1 < n ? "," : ".");
        for (size_t i = 0; k != largest && i < json_array_size(nodes); i++)
            if (!has_address(outliers, json_array_get(nodes, i)))
                json_array_append(outliers, json_array_get(nodes, i));
        json_decref(groups[k].nodes);
    }
}

/* Whether a node has recently started with changed security settings of this subject, such as
 * logins or encryption. */
static bool is_rolling_change(const findings *f, protection_subject subject)
{
    for (unsigned i = 0; i < f->symptoms.n; i++) {
        const symptom *s = &f->symptoms.at[i];
        if (s->kind == SYMPTOM_PROTECTIONS && s->protections.changed_subjects >> subject & 1 &&
            s->protections.age_s < ROLLING_CHANGE_S)
            return true;
    }
    return false;
}

/* Reports that the nodes' security settings differ in a subject, such as logins or encryption.
 * Takes ownership of `outliers`. */
static void report_difference(const findings *f, protection_subject subject, const char *evidence,
                              json_t *outliers)
{
    static const char *const names[] = {[PROTECTS_LOGINS] = "logins",
                                        [PROTECTS_PERMISSIONS] = "permissions",
                                        [PROTECTS_ENCRYPTION] = "encryption",
                                        [PROTECTS_AUDIT_LOGS] = "audit logs",
                                        [PROTECTS_BACKUPS] = "backups"};
    const char *text = arena_printf(&f->q->arena, "The nodes differ in their %s.", names[subject]);
    reason_words words = {"protection_differs", LEVEL_WARNING, text, evidence,
                          "Copy these settings from a node that is set up correctly, and restart "
                          "the others. Until then, the weakest node decides what is protected."};
    if (is_rolling_change(f, subject)) {
        words.level = LEVEL_NOTICE;
        words.advice =
            "Finish the rolling change, or undo it if it was a mistake. Until then, the weakest "
            "node decides what is protected. This becomes a warning an hour after the last "
            "node has started with changed settings.";
    }
    json_object_set_new(findings_put(f, &words), "nodes", outliers);
}

/* Reports each subject, such as logins or encryption, in which the nodes' security settings
 * differ. */
static void find_differences(const findings *f)
{
    for (const protection *p = protections; p->key;) {
        const protection_subject subject = p->subject;
        json_t *outliers = json_array();
        buf evidence = {0};
        for (; p->key && p->subject == subject; p++)
            compare_protection(f, p, &evidence, outliers);
        const char *text = buf_finish_str(&evidence, &f->q->arena);
        if (*text)
            report_difference(f, subject, text, outliers);
        else
            json_decref(outliers);
    }
}

/* ---- logins ---- */

/* Warns if an operator has left system_auth one replica in a ring that could hold the usual number.
 */
static void find_unreplicated_roles(const findings *f)
{
    enum { USUAL_FACTOR = 3 };
    const keyspace *ks = schema_keyspace(f->schema, "system_auth");
    const replication *rep = ring_replication(f->ring, ks);
    unsigned members = 0;
    for (unsigned i = 0; i < f->ring->n_endpoints; i++)
        members += f->ring->endpoints[i].placed;
    if (!node_requires_login(f->q->node) || !rep || replication_total(rep) != 1 ||
        members < USUAL_FACTOR || keyspace_awaits_replication(ks) || keyspace_follows_ring(ks))
        return;
    json_t *reason = findings_put(
        f,
        &(reason_words){
            "roles_unreplicated", LEVEL_WARNING, "Each role is stored on only one node.",
            .advice = "Logins fail while that node is down, and the role is lost with its disk. "
                      "Give system_auth three replicas in each data center with ALTER KEYSPACE."});
    json_array_append_new(json_object_get(reason, "keyspaces"), json_string("system_auth"));
}

/* The password is checked only while a client asks for the verdict. */
static void find_default_password(const findings *f)
{
    if (f->q->admin->monitor->default_password.valid && !f->is_stored)
        findings_put(f, &(reason_words){"default_password", LEVEL_WARNING,
                                        "The superuser cassandra has the default password.",
                                        .advice = "Change it with ALTER ROLE, or create another "
                                                  "superuser and drop this one."});
}

/* ---- the storage port ---- */

static void find_open_storage_port(const findings *f)
{
    const char *member;
    const secret_gap gap = secret_find_gap(f->q->node, &member);
    reason_words words = {
        "peers_unauthenticated", LEVEL_WARNING,
        "Any machine that reaches the storage port can join without a password.",
        arena_printf(&f->q->arena, "This node waits for %s.", member),
        "The port closes by itself once every member is up and runs this release with passwords, "
        "and no two differ in cluster_secret. Remove a member that will not return."};
    if (gap == SECRET_NOT_REQUIRED) {
        words.evidence = "cassandra.yaml names AllowAllInternodeAuthenticator.";
        words.advice = "Remove internode_authenticator from every node, and restart them.";
    } else if (gap == SECRET_CHANGING) {
        words.level = LEVEL_NOTICE;
        words.text = "The cluster's former secret is still accepted.";
        words.advice = "Restart every member with the same cluster_secret. Remove a member that "
                       "will not return.";
    }
    if (gap != SECRET_NO_GAP)
        findings_put(f, &words);
}

static void find_refused_network(const findings *f)
{
    if (config_refuses_network(f->q->node->config))
        findings_put(f, &(reason_words){"network_refused", LEVEL_WARNING,
                                        "This node refuses other machines.",
                                        .advice = "It " CONFIG_PRIVATE_TEXT "."});
}

void security_find(const findings *f)
{
    find_differences(f);
    find_default_password(f);
    find_open_storage_port(f);
    find_refused_network(f);
    find_unreplicated_roles(f);
}
