/* data.h: the table that most scenarios use, ks.t (k int, c int, v int, PRIMARY KEY (k, c)). */
#pragma once
#include "tests/unit/coordinator/sweeps/testbed.h"

/* It has 8 partitions, with the rows c = 0 and c = 1, and v = k. */
#define DATA_QUERY "SELECT count(*), sum(v) FROM ks.t"
#define DATA_ANSWER "16 56"
#define DATA_VIEW                                                                                  \
    "CREATE MATERIALIZED VIEW IF NOT EXISTS ks.by_v AS SELECT * FROM ks.t "                        \
    "WHERE k IS NOT NULL AND c IS NOT NULL AND v IS NOT NULL PRIMARY KEY (v, k, c)"

void co_fn data_create(testbed *t, unsigned replication_factor);
/* Gives each row a large value, so that reading the table takes several pages. */
void co_fn data_enlarge(host *via);
/* Sends a POST to each enabled member. */
void co_fn data_on_all(testbed *t, const char *path);
/* Stops a member, writes through another, and starts it again. It gets no hints. */
void co_fn data_write_without(host *absent, const char *statement);
/* Each member prefers its own replica at ONE, so this reads all replicas without repairing them. */
void co_fn data_expect_everywhere(testbed *t, const char *query, const char *expected);
void co_fn data_await_everywhere(testbed *t, const char *query, const char *expected);
