/* monitor.h: what the dashboard knows about the cluster.
 *
 * Each node samples its own figures into its history (monitor.c). While a page polls, the serving
 * node collects a report from every node (reports.c). The overview (overview.c) and its health
 * summary (cluster_health.c) use only what has been collected; the graphs (series.c) merge the
 * nodes' histories. A report includes the node's symptoms (symptom.h), from which the summary gets
 * the causes of slowness (findings.h).
 *
 * Owner:  one per management port. Thread: worker 0.
 */
#pragma once
#include "base/map.h"
#include "server/admin/endpoints/handlers.h"
#include "server/admin/monitor/history.h"
#include "server/admin/monitor/saturation.h"

typedef struct monitor {
    admin *admin;
    background tasks;      /* that last, such as the sampler */
    background collecting; /* questions for the overview */
    /* This node. */
    sample latest;
    disk_figures commitlog_disk;
    unsigned pending_compactions;
    unsigned schema_disagreements; /* consecutive samples that saw one */
    history *history;              /* NULL: it does not sample */
    co_mutex history_lock;
    saturation saturation;
    buf huge_partitions; /* the symptoms that the last survey found */
    background survey;
    /* The cluster. */
    map sources; /* by address */
    int64_t watched_until_us;
    struct {
        bool valid;
        int64_t next_us; /* of the next check */
    } default_password;
    co_mutex merging; /* of histories, which takes up to 2.5 MiB */
} monitor;

monitor *monitor_new(admin *a);
void monitor_start_sampling(monitor *m);
/* Returns when its coroutines have ended. The port must be stopping. */
void co_fn monitor_stop(monitor *m);
monitor *monitor_free(monitor *m);

/* The endpoints that nodes call on each other, without a login. Their answers are binary. */
#define MONITOR_REPORT "report"
#define MONITOR_READINESS "readiness"
#define MONITOR_SAMPLES "samples"
const admin_endpoint *monitor_endpoint(const char *path); /* NULL: there is none */
/* Calls one on any node, this one included. The answer is in q->text. */
int co_fn monitor_ask(admin_request *q, const char *address, const char *path);

/* reports.c */
typedef enum contact {
    CONTACT_OK,
    CONTACT_PENDING,
    CONTACT_SILENT,
    CONTACT_DOWN,
    CONTACT_UNSUPPORTED
} contact;
enum { SILENT_AFTER_US = 2000000 };
int co_fn reports_handle(admin_request *q);
/* Asks the nodes for new reports, without waiting. */
void reports_collect(monitor *m);
/* Counts the node as silent until its next report. */
void reports_note_timeout(monitor *m, const char *address);
contact reports_contact(const monitor *m, const endpoint *e);
/* Sets `contact`, `age_ms` and `report` in a node's object. */
void reports_describe(const monitor *m, const endpoint *e, json_t *into);
/* Appends the symptoms of a node's current report. False: there is none, or it has none because the
 * node runs an earlier release. */
bool reports_get_symptoms(const monitor *m, const endpoint *e, arena *a, symptoms *to);
/* Whether a node that is up has not answered a question that was asked at since_us or later. */
bool reports_are_awaited(const monitor *m, int64_t since_us);
void reports_free(monitor *m);

/* readiness.c */
typedef struct readiness {
    int64_t started_us;   /* of the node's process */
    bool restarts, leads; /* it is about to restart; it leads a rolling restart */
    const char *obstacle; /* to a restart of any node; NULL: none */
} readiness;
int co_fn readiness_handle(admin_request *q);
/* Asks any node, this one included; the text is in q's arena. ERR_NOT_SUPPORTED: it runs an earlier
 * release. ERR_EXISTS: it does not answer. */
int co_fn readiness_ask(admin_request *q, const char *address, readiness *ret);

/* self_check.c: appends this node's encoded symptoms. */
void co_fn self_check(admin_request *q, buf *out);

/* series.c */
int co_fn series_handle_samples(admin_request *q);

/* cluster_health.c */
/* Whether a live node has another schema than this one. */
bool cluster_health_schema_differs(node *n, const endpoint *e);
/* nodes: the overview's, in the order of the ring's endpoints. */
json_t *co_fn cluster_health_json(admin_request *q, const ring *r, const json_t *nodes);
