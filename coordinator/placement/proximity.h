/* proximity.h: the dynamic snitch. It orders replicas by their recent read latency, with the local
 * data center first.
 *
 * A score is a mean latency. The order changes once per update_us, and only if a replica is worse
 * than a later one by more than the badness threshold, so small differences do not send all reads
 * to one node. All scores are cleared once per reset_us, which gives a slow replica another chance.
 *
 * Owner:  cluster/versions.h; each worker has its own. Thread: that worker.
 */
#pragma once
#include "gossip/ring.h"

typedef struct proximity_options {
    bool off;
    int64_t update_us, reset_us;
    double badness;
} proximity_options;

typedef struct proximity_score {
    float mean_us;   /* weighted towards the latest; 0: no sample */
    float ranked_us; /* mean_us at the last update */
} proximity_score;

typedef struct proximity {
    proximity_options options;
    const ring *ring; /* the worker's current ring, which `scores` is indexed by; borrowed */
    proximity_score *scores;
    int64_t update_us, reset_us; /* when each is due */
} proximity;

/* Call it before the worker releases its previous ring. NULL frees the scores. */
void proximity_set_ring(proximity *p, const ring *r);
/* Records a response time, or how long an endpoint has been silent. */
void proximity_record(proximity *p, const ring *r, uint16_t endpoint, int64_t us);
/* Whether the endpoint has recently been very slow to respond. */
bool proximity_is_silent(const proximity *p, const ring *r, uint16_t endpoint);
/* Sorts in place. The local data center's replicas come first, and stay first. */
void proximity_sort(proximity *p, const ring *r, int64_t now, uint16_t *list, unsigned n);
