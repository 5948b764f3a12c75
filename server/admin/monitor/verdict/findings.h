/* findings.h: the reasons for the health verdict: what is wrong, the evidence, and what to do.
 *
 * A partition key appears only in `partition` and `evidence`, and only for a caller who may see it.
 *
 * Thread: worker 0.
 */
#pragma once
#include "server/admin/monitor/symptom.h"
#include "server/admin/request/request.h"

/* The severity of a finding. A notice needs no attention, so it is listed apart from the reasons,
 * and leaves the verdict ok. */
typedef enum level { LEVEL_WARNING, LEVEL_CRITICAL, LEVEL_NOTICE, LEVELS } level;

/* The input and the output of every rule. */
typedef struct findings {
    admin_request *q;
    const ring *ring;
    const schema *schema;
    symptoms symptoms;       /* of the reports that count */
    bool only_own;           /* the reports of other nodes do not count */
    bool is_stored;          /* the reasons go into the journal, so they hide partition keys */
    json_t *reasons[LEVELS]; /* the arrays to which reasons are appended */
} findings;

typedef struct reason_words {
    const char *kind;
    level level;
    const char *text, *evidence, *advice; /* sentences; the evidence may be NULL */
} reason_words;
/* Appends a reason and returns it. The caller may fill its lists `nodes` and `keyspaces`. */
json_t *findings_put(const findings *f, const reason_words *words);
/* Returns the path on the management port of the runbook for a kind of problem, or NULL
 * (runbooks.c). */
const char *runbook_of(const char *kind);
/* Adds the statement and its client, which are a symptom's text and key. */
void findings_set_statement(const findings *f, json_t *reason, const symptom *s, uint64_t id);

/* Parts of sentences, in the arena. */
const char *count_text(arena *a, uint64_t n);
const char *size_text(arena *a, uint64_t n);
const char *duration_text(arena *a, uint64_t seconds);
const char *nodes_text(arena *a, const json_t *addresses); /* "node ADDRESS" or "3 nodes" */
/* Returns the reason that a node gossips for fetching rows (endpoint.is_owed). */
const char *owed_text(const node *n, const endpoint *e, arena *a);

typedef struct finding {
    /* The most severe symptom. A SYMPTOM_STATEMENT here is a wasteful statement, and its counts
     * cover the whole cluster. */
    const symptom *worst;
    const symptom *statement; /* the statement that causes the symptom, or NULL */
    json_t *nodes;            /* the affected addresses; the reason takes ownership */
} finding;
/* The symptom's table, if it has one, must exist. */
void findings_add(const findings *f, const finding *x);

/* The effective ownership of a data center's nodes, as shares of the ring. */
typedef struct imbalance {
    const endpoint *most, *least;
    double most_share, least_share, mean_share;
    json_t *keyspaces; /* the reason takes ownership */
} imbalance;
void findings_add_imbalance(const findings *f, const imbalance *x);

/* ---- rules of the table in verdict.c ---- */
void outcomes_find(const findings *f);
void outcomes_find_stalls(const findings *f);
void certificates_find(const findings *f);
void identity_services_find(const findings *f);
void security_find(const findings *f);
void causes_find(const findings *f);
void co_fn ownership_check(const findings *f);
