#include "tests/unit/coordinator/sweeps/data.h"

#include "base/alloc.h"

enum { PARTITIONS = 8, PADDING_BYTES = 55000 };

void co_fn data_create(testbed *t, unsigned replication_factor)
{
    char *keyspace autofree = xprintf("CREATE KEYSPACE ks WITH replication = {'class': "
                                      "'NetworkTopologyStrategy', 'replication_factor': %u}",
                                      replication_factor);
    query_define(t->hosts, keyspace);
    query_define(t->hosts, "CREATE TABLE ks.t (k int, c int, v int, PRIMARY KEY (k, c))");
    for (unsigned i = 0; i < 2 * PARTITIONS; i++) {
        char *insert autofree =
            xprintf("INSERT INTO ks.t (k, c, v) VALUES (%u, %u, %u)", i / 2, i % 2, i / 2);
        query_insist(t->hosts, CL_ALL, insert);
    }
}

void co_fn data_enlarge(host *via)
{
    query_define(via, "ALTER TABLE ks.t ADD padding text");
    query_define(via, "ALTER TABLE ks.t WITH compression = {'enabled': false}");
    for (unsigned i = 0; i < 2 * PARTITIONS; i++) {
        char *update autofree = xprintf("UPDATE ks.t SET padding = '%*s' WHERE k = %u AND c = %u",
                                        PADDING_BYTES, "", i / 2, i % 2);
        query_insist(via, CL_QUORUM, update);
    }
}

void co_fn data_on_all(testbed *t, const char *path)
{
    EACH_MEMBER (t, h)
        nodetool_insist(h, path);
}

void co_fn data_write_without(host *absent, const char *statement)
{
    testbed *t = absent->testbed;
    host *via = &t->hosts[absent == t->hosts];
    host_stop(absent);
    data_on_all(t, "hints/disable");
    query_insist(via, CL_ONE, statement);
    testbed_sleep(t, 2 * (int64_t)SECOND); /* the write has timed out */
    data_on_all(t, "hints/enable");
    host_start(absent);
    testbed_await_ring(t, FOUNDERS);
}

void co_fn data_expect_everywhere(testbed *t, const char *query, const char *expected)
{
    EACH_MEMBER (t, h)
        query_expect(h, CL_ONE, query, expected);
}

void co_fn data_await_everywhere(testbed *t, const char *query, const char *expected)
{
    EACH_MEMBER (t, h)
        query_await(h, CL_ONE, query, expected);
}
