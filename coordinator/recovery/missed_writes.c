/* Repairs a node that has missed writes for which there are no hints, as after the hint window.
 *
 * The coordinator of such a write has recorded a gap (hint_store.h), and reports it when the node
 * is up. The node makes its ranges incomplete, so that fetch.c pulls what the other replicas have
 * received since. It serves reads meanwhile, because no quorum depends on those writes. */
#include <sys/param.h>

#include "base/log_history.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/hints/hints_internal.h"
#include "coordinator/recovery/recovery_internal.h"
#include "coordinator/repair/repair.h"
#include "gossip/messaging.h"
#include "runtime/rare_path.h"

enum {
    CHECK_US = 2000000,
    REPORT_TIMEOUT_US = 10000000,
    GONE_US = 60000000, /* a host that is absent from a ring this old has left */
};

/* ---- the node that has missed writes ---- */

/* Records that this node has missed writes, and returns when the record is durable. Only warns if
 * automatic repair is off. `age_s` says how long ago the first missed write began, and is 0 if that
 * is unknown. */
static int co_fn take_report(coordinator *c, const char *peer, uint64_t age_s, err_info *err)
{
    const int64_t now_s = env_now_us(c->home) / 1000000;
    if (!repair_automatic_options(c).enabled) {
        log_task(c->home->log, "repair", LOG_WARN,
                 "This node has missed writes for which /%s has no hints, and automatic repair is "
                 "off. Run nodetool repair",
                 peer);
        return 0;
    }
    REACHED("a node learns that it has missed writes without hints");
    log_task(c->home->log, "repair", LOG_INFO,
             "This node has missed writes for which /%s has no hints; fetching them from the other "
             "replicas",
             peer);
    holdings_lack_unhinted(c, age_s && age_s < (uint64_t)now_s ? now_s - (int64_t)age_s : 0);
    return holdings_save(c, err);
}

int co_fn recovery_handle_missed_writes(void *arg, request *rq, const message *q, buf *reply)
{
    reader in = reader_of(q->body);
    const uint64_t age_s = rd_vint(&in);
    (void)reply;
    return in.bad ? err_set(rq->err, ERR_PROTOCOL, "a malformed body: missed writes")
                  : take_report(arg, q->peer, age_s, rq->err);
}

/* ---- the coordinator of the missed writes ---- */

/* Whether the endpoint can fetch its missed writes now. It must be a live member that knows all
 * tables. No ring change may be running, because a report would interrupt its work. */
static bool can_fetch(coordinator *c, const ring *r, const endpoint *e)
{
    const bool knows_tables = e == &r->endpoints[r->local] ||
                              uuid_eq(e->schema_version, current_schema(c, c->home)->version);
    return e->alive && e->placed && knows_tables && !r->other;
}

/* Reports to the endpoint that it has missed writes since `since_s`. The message has an age in
 * place of a time, so the clocks need not agree. */
static int co_fn send_report(coordinator *c, const ring *r, const endpoint *e, int64_t since_s)
{
    const uint64_t age_s =
        since_s ? (uint64_t)MAX(env_now_us(c->home) / 1000000 - since_s + 1, 0) : 0;
    err_info why = {0};
    if (e == &r->endpoints[r->local])
        return take_report(c, e->address, age_s, &why);
    buf body = {0};
    bytes reply;
    arena a;
    arena_init(&a, 1024);
    request *rq = REQUEST(c->home, &a, &why);
    rq->deadline = env_mono_us(c->home) + REPORT_TIMEOUT_US;
    buf_vint(&body, age_s);
    const message q = {e->address, VERB_WRITES_MISSED, buf_view(&body), .host = &e->host_id};
    const int code = messaging_ask(c->messaging, rq, &q, &reply);
    buf_done(&body);
    arena_done(&a);
    return code;
}

/* Sleeps for a write timeout, and returns whether the gap has not grown meanwhile. The other
 * replicas then have the gap's writes, and any overload that caused the gap is over. */
static bool co_fn has_ended(coordinator *c, const uuid *host, const hint_gap *gap)
{
    return background_sleep_us(&c->tasks, c->timeouts.write_us) &&
           hint_store_get_gap(c->hints->store, host).writes == gap->writes;
}

/* Reports the gap to its host if that is possible now. Returns true if the report has arrived, or
 * the host has left the ring. */
static bool co_fn report_gap(coordinator *c, const uuid *host, const hint_gap *gap)
{
    ring *r = coordinator_ring(c, c->home);
    const int i = hints_find_endpoint(r, host);
    const bool is_done = i < 0 ? current_ring_is_known(c, c->home) &&
                                     env_mono_us(c->home) > c->holdings->ring_change_us + GONE_US
                               : can_fetch(c, r, &r->endpoints[i]) && has_ended(c, host, gap) &&
                                     send_report(c, r, &r->endpoints[i], gap->since_s) == 0;
    ring_unref(r);
    return is_done;
}

/* Reports each gap in the stored hints to the node that has missed those writes. */
static void co_fn report_gaps(void *arg)
{
    coordinator *c = arg;
    hint_store *store = c->hints->store;
    uuid host;
    for (size_t i = 0; hint_store_owes(store, i, &host, &(uint64_t){0}); i++) {
        const hint_gap gap = hint_store_get_gap(store, &host);
        if (gap.writes && report_gap(c, &host, &gap))
            hint_store_close_gap(store, &host, &gap);
    }
}

void missed_writes_start(coordinator *c)
{
    background_every(&c->tasks, CHECK_US, report_gaps, c);
}
