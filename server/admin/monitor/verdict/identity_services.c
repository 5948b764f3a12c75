/* identity_services.c: turns the failures of the directory and the token keys that the nodes report
 * into reasons of the verdict. */
#include "base/map.h"
#include "base/unicode.h"
#include "server/admin/monitor/verdict/findings.h"

enum { NAMED_MAX = 3 }; /* failures in the evidence of one reason */

/* The failures of one service on all nodes. */
typedef struct outage {
    json_t *nodes;
    const char *evidence;
    bool stops_logins; /* on at least one node */
} outage;

/* Collects the failures of the directory, or of the token keys, on all nodes. A failure that
 * several nodes share is named once. */
static outage collect_outage(const findings *f, bool of_directory)
{
    arena *a = &f->q->arena;
    map nodes = {.arena = a}, failures = {.arena = a};
    outage found = {.nodes = json_array()};
    unsigned named = 0;
    buf evidence = {0};
    for (unsigned i = 0; i < f->symptoms.n; i++) {
        symptom *s = &f->symptoms.at[i];
        if (s->kind != SYMPTOM_IDENTITY_SERVICE ||
            (s->identity_service.is_directory != 0) != of_directory)
            continue;
        const char *failure = arena_printf(a, "%s: %s", unicode_valid_copy(a, s->key), s->text);
        found.stops_logins |= s->identity_service.stops_logins != 0;
        if (!map_put(&nodes, bytes_str(s->node), s))
            json_array_append_new(found.nodes, json_string(s->node));
        if (!map_put(&failures, bytes_str(failure), s) && ++named <= NAMED_MAX)
            buf_printf(&evidence, "%sOn node %s, %s.", evidence.n ? " " : "", s->node, failure);
    }
    found.evidence = buf_finish_str(&evidence, a);
    return found;
}

static void report_outage(const findings *f, bool of_directory, reason_words words)
{
    arena *a = &f->q->arena;
    const outage x = collect_outage(f, of_directory);
    if (!json_array_size(x.nodes)) {
        json_decref(x.nodes);
        return;
    }
    words.level = x.stops_logins ? LEVEL_CRITICAL : words.level;
    words.text = arena_printf(a, "%s on %s.", words.text, nodes_text(a, x.nodes));
    words.evidence = x.evidence;
    json_object_set_new(findings_put(f, &words), "nodes", x.nodes);
}

void identity_services_find(const findings *f)
{
    report_outage(f, true,
                  (reason_words){"directory_failing", LEVEL_WARNING,
                                 "A server of the directory cannot check passwords",
                                 .advice =
                                     "Restore the server, or correct ldap_options and restart the "
                                     "node. If search_dn is locked, unlock it, and run nodetool "
                                     "invalidatecredentialscache on these nodes."});
    report_outage(
        f, false,
        (reason_words){"token_keys_failing", LEVEL_WARNING, "The token keys cannot be loaded",
                       .advice = "Restore the issuer, or the keys_file or keys_command of "
                                 "jwt_options. Until then, only tokens of keys that were loaded "
                                 "before can log in."});
}
