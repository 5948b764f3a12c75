/* certificates.c: turns the expiring certificates that the nodes report into reasons of the
 * verdict.
 *
 * Nodes usually get their certificates together, so one reason covers many of them. */
#include <stdlib.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/map.h"
#include "base/unicode.h"
#include "server/admin/monitor/verdict/findings.h"

enum { NAMED_MAX = 3 }; /* certificates in the evidence of one reason */

/* The symptoms of one reason, the earliest expiry first. */
typedef struct expiring {
    unsigned n;
    symptom *at;
} expiring;

static int by_expiry(const void *left, const void *right)
{
    const symptom *a = left, *b = right;
    if (a->certificate.expires_s != b->certificate.expires_s)
        return a->certificate.expires_s < b->certificate.expires_s ? -1 : 1;
    return strcmp(a->node, b->node);
}

static expiring collect_expiring(const findings *f, bool are_expired, bool are_trusted)
{
    expiring found = {0};
    for (unsigned i = 0; i < f->symptoms.n; i++) {
        const symptom *s = &f->symptoms.at[i];
        if (s->kind != SYMPTOM_CERTIFICATE ||
            (s->certificate.stage >= EXPIRY_PAST) != are_expired ||
            (s->certificate.is_trusted != 0) != are_trusted)
            continue;
        found.at = arena_grow(&f->q->arena, found.at, found.n, sizeof *found.at);
        found.at[found.n++] = *s;
    }
    if (found.n)
        qsort(found.at, found.n, sizeof *found.at, by_expiry);
    return found;
}

static json_t *list_nodes(const findings *f, const expiring *x)
{
    map found = {.arena = &f->q->arena};
    for (unsigned i = 0; i < x->n; i++)
        map_put(&found, bytes_str(x->at[i].node), &x->at[i]);
    json_t *nodes = json_array();
    for (unsigned i = 0; i < f->ring->n_endpoints; i++)
        if (map_get(&found, bytes_str(f->ring->endpoints[i].address)))
            json_array_append_new(nodes, json_string(f->ring->endpoints[i].address));
    return nodes;
}

/* Returns the evidence that names the certificates. A certificate that several nodes or stores
 * share is named once. */
static const char *format_evidence(arena *a, const expiring *x, bool are_expired)
{
    map seen = {.arena = a};
    unsigned n = 0;
    buf text = {0};
    for (symptom *s = x->at; s < x->at + x->n; s++) {
        if (map_get(&seen, bytes_str(s->text)))
            continue;
        map_put(&seen, bytes_str(s->text), s);
        if (++n > NAMED_MAX)
            continue;
        buf_printf(&text, "%sOn node %s, %s in %s %s at %s.", text.n ? " " : "", s->node, s->text,
                   s->key.n ? unicode_valid_copy(a, s->key) : "a store",
                   are_expired ? "expired" : "expires",
                   clock_utc_text(a, "%Y-%m-%dT%H:%M:%SZ", (int64_t)s->certificate.expires_s));
    }
    if (n > NAMED_MAX)
        buf_str(&text, " The metric ilion_certificate_expiry_time_seconds lists the others.");
    return buf_finish_str(&text, a);
}

static void report_expiring(const findings *f, bool are_expired, bool are_trusted)
{
    arena *a = &f->q->arena;
    const expiring x = collect_expiring(f, are_expired, are_trusted);
    if (!x.n)
        return;
    uint64_t stage = EXPIRY_NEAR;
    for (unsigned i = 0; i < x.n; i++)
        stage = MAX(stage, x.at[i].certificate.stage);
    json_t *nodes = list_nodes(f, &x);
    const char *text =
        arena_printf(a, "A %scertificate %s on %s.", are_trusted ? "trusted " : "",
                     are_expired ? "has expired" : "expires soon", nodes_text(a, nodes));
    const char *evidence = format_evidence(a, &x, are_expired);
    const char *advice =
        are_trusted ? "Add its successor to the truststores, replace the certificates that it has "
                      "issued, and then remove it. Run nodetool reloadssl after each change."
                    : "Replace the keystore of each of these nodes, and run nodetool reloadssl "
                      "there. Peers cannot open connections that need an expired certificate.";
    const reason_words expired = {"certificate_expired", LEVEL_CRITICAL, text, evidence, advice};
    const reason_words soon = {"certificate_expiring",
                               stage >= EXPIRY_IMMINENT ? LEVEL_CRITICAL : LEVEL_WARNING, text,
                               evidence, advice};
    json_object_set_new(findings_put(f, are_expired ? &expired : &soon), "nodes", nodes);
}

void certificates_find(const findings *f)
{
    report_expiring(f, true, false);
    report_expiring(f, true, true);
    report_expiring(f, false, false);
    report_expiring(f, false, true);
}
