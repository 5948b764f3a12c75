/* slow_queries.h: requests that took longer than slow_query_log_timeout on this coordinator.
 *
 * A front end asks slow_query_is_due after each request, and describes the request only then. Under
 * overload every request is slow, so at most SLOW_QUERIES_BURST are recorded in each period of
 * SLOW_QUERIES_PERIOD_US, and the rest are counted. The log shows no values of a statement, and
 * nothing shows a password. Schema changes are slow by nature: they are logged, but not listed.
 *
 * Owner: the node. Thread: any worker.
 */
#pragma once
#include "base/recent.h"
#include "runtime/request.h"

enum { SLOW_QUERIES_BURST = 50, SLOW_QUERIES_PERIOD_US = 5000000 };

typedef struct slow_queries slow_queries;
struct node;

/* Texts are valid UTF-8 and may be empty. */
typedef struct slow_query {
    int64_t at_us, took_us;
    const char *protocol, *consistency, *error; /* static; the last two may be NULL */
    uint64_t statement_id;                      /* of its shape; 0: it has none */
    uuid trace;                                 /* zeros: it was not traced */
    char client[64], user[128], keyspace[64], table[256];
    char statement[1024];   /* with ? for each literal */
    char with_values[1024]; /* empty if it may concern a password or a system keyspace */
} slow_query;

typedef struct slow_request {
    const char *protocol, *consistency; /* static */
    const char *keyspace;               /* of the session */
    const char *call;                   /* a description that contains no values, or NULL */
    bytes cql;                          /* its statement in CQL 3, or null */
    int64_t began_us;                   /* env_mono_us */
    int result;
    bytes table; /* of a call, in the session's keyspace; or null */
} slow_request;

slow_queries *slow_queries_new(struct node *n, int64_t timeout_ms);
slow_queries *slow_queries_free(slow_queries *s);
/* A timeout of 0 turns the slow query log off. */
void slow_queries_set_timeout(slow_queries *s, int64_t ms);
int64_t slow_queries_timeout_ms(const slow_queries *s);

/* Copies of the recent slow_query entries; returns their number. */
unsigned slow_queries_list(slow_queries *s, arena *a, const void *ret[RECENT_MAX]);
/* Returns the number of slow queries since the start, including those that were not recorded. */
uint64_t slow_queries_total(const slow_queries *s);

bool slow_query_is_due(const slow_queries *s, env *e, int64_t began_us);
void slow_query_record(slow_queries *s, const request *rq, const slow_request *what)
    __attribute__((cold));
