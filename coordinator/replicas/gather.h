/* gather.h: one question to several replicas, and what became of it with each of them.
 *
 * This node is a replica like the others: what it does itself runs on a coroutine of its own, so a
 * slow disk here holds up nobody whom the others' answers are enough for.
 *
 * Who asks waits as long as it needs to and then leaves; the gather lives on until every replica
 * has answered or the deadline is over. Then `settled` hears who was down, refused, or never
 * answered.
 *
 * A replica that cannot be reached, or whose connection broke, may be back before the deadline:
 * those who insist ask it again until then, as long as they wait. So what is asked must be harmless
 * when it is done twice, and whoever waits for a node that has just died waits out the timeout, as
 * with one that is silent. A replica that answers with an error has failed for good.
 *
 * Owner:   its asker, until gather_leave. Thread: one worker. Suspend: gather_wait and _wait_all.
 */
#pragma once
#include "coordinator/internal.h"
#include "gossip/messaging.h"

typedef enum reply_state {
    REPLY_PENDING,
    REPLY_LOST, /* to be asked again; counts as pending */
    REPLY_ANSWERED,
    REPLY_FAILED, /* it said that it cannot */
    REPLY_MISSED  /* it was down, could not be reached, or did not answer in time */
} reply_state;

typedef struct gather_reply {
    message_wait wait;
    struct gather *of;
    uint16_t endpoint; /* in the ring */
    verb verb;
    reply_state state;
    int64_t asked_us;
    const struct gather_reply *through; /* who was asked to pass it on; NULL: nobody */
    int code;                           /* why it has failed */
    bool hinted;                        /* hints.h */
    bytes question;
    bytes body;        /* what a replica answered */
    read_result *data; /* of this node, to a read; lives as long as `here` */
} gather_reply;

typedef struct gather {
    int magic;
    coordinator *c;
    env *env;
    ring *ring; /* a reference */
    int64_t begun_us, deadline;
    const char *client;
    struct trace *trace;               /* a reference */
    bool insist;                       /* false at first */
    bool timed;                        /* proximity hears how long answers took; false at first */
    int64_t since_us;                  /* of its messages; 0 at first */
    consistency cl;                    /* likewise; ANY at first */
    void (*settled)(struct gather *g); /* NULL at first; must not suspend */
    bool left;                         /* nobody waits any more */
    int64_t again_us;                  /* when those lost are asked again */
    int64_t direct_us; /* when those asked through a silent one are asked themselves; 0: never */
    co_event changed;
    unsigned n, cap, pending, lost, answered, failed, missed;
    gather_reply **replies; /* in the order asked */
    arena memory; /* of all of this, itself included; holds a reference to the request's account */
    arena here;   /* of this node's answer */
    err_info *why_here; /* why this node failed, if it did */
} gather;

/* r: whose endpoints are asked; a reference is taken. */
gather *gather_new(coordinator *c, const request *rq, ring *r, int64_t deadline);
/* The question must live as long as the gather (gather_keep). One that cannot be sent counts as
 * lost or, without insist, as missed at once. */
void gather_ask(gather *g, uint16_t endpoint, verb v, bytes question);
/* The same of several in one other data centre, as one message that one of them passes on. */
void gather_ask_far(gather *g, const uint16_t *endpoints, unsigned n, verb v, bytes question);
/* A replica that is down: nothing is sent, but `settled` will know of it. */
void gather_miss(gather *g, uint16_t endpoint, verb v, bytes question);
/* Copies into the gather's memory and empties the buffer. */
bytes gather_keep(gather *g, buf *question);
/* Proximity hears how long a replica has taken until now. */
void gather_time(const gather_reply *r);
/* Waits until anything has changed since the last call (an answer, a loss or a failure), or the
 * time has come (ERR_TIMEOUT). Returns at once with ERR_CLOSED when nothing is pending. */
int co_fn gather_wait(gather *g, int64_t until);
/* Until nothing is pending, or the deadline (ERR_TIMEOUT). */
int co_fn gather_wait_all(gather *g);
/* Writes into the request's error which replicas have failed, for clients that want to know. */
void gather_tell_failed(const gather *g, request *rq);
/* Appends to an error's message which replicas have no space left. Returns the error's code. */
int gather_explain(const gather *g, err_info *err);
/* The asker has what it needs; nothing of the gather may be used by it any more. NULL is fine. */
void gather_leave(gather *g);

/* ---- all gathers of the node ---- */
struct gathers *gathers_new(const env *home);
struct gathers *gathers_free(struct gathers *all, const env *home); /* none may be open */
unsigned gathers_open(const coordinator *c, const env *e);          /* on that worker */
/* Waits until no worker has an open gather. Worker 0. */
void co_fn gathers_drain(coordinator *c);
