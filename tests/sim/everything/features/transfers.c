/* transfers.c: transactions move money between accounts. Every read of all accounts must find the
 * same total, and no balance below zero. */
#include "tests/sim/everything/features/features.h"

enum { ACCOUNTS = 6, FIRST_BALANCE = 100 };

static void co_fn create(world *w, space *k, random_state *dice)
{
    char options[TABLE_OPTIONS_TEXT];
    QUERY(q, CL_ALL);
    query_insist(w, &q,
                 "CREATE TABLE IF NOT EXISTS %s.transfers (k int PRIMARY KEY, n int) %s AND "
                 "transactional_mode = 'full'",
                 k->name, draw_table_options(dice, options, sizeof options));
    AWAIT(w, world_schema_agrees(w));
    for (unsigned key = 0; key < ACCOUNTS; key++)
        query_insist(w, &q, "INSERT INTO %s.transfers (k, n) VALUES (%u, %d)", k->name, key,
                     FIRST_BALANCE);
}

#define READ_ALL "SELECT n FROM %s.transfers WHERE k IN (0, 1, 2, 3, 4, 5)"

static void co_fn check(world *w, const sim_query *q, const inspection *i)
{
    int total = 0, least = 0;
    for (size_t r = 0; r < q->rows.n_rows; r++) {
        int balance = (int)query_number(q, r, 0);
        total += balance;
        least = balance < least ? balance : least;
    }
    if (total != ACCOUNTS * FIRST_BALANCE || least < 0)
        world_fail(w, i && i->to_us ? "half-restored-transaction" : "not-serializable",
                   "%zu accounts have %d of %d%s through %s at %.3f s", q->rows.n_rows, total,
                   ACCOUNTS * FIRST_BALANCE, least < 0 ? ", and one is overdrawn" : "",
                   q->via->name, (double)q->end_us / SECOND);
}

static void co_fn inspect(world *w, const space *k, const inspection *i)
{
    (void)k;
    QUERY(q, CL_QUORUM, i->via);
    query_insist(w, &q, READ_ALL, i->keyspace);
    check(w, &q, i);
}

static void co_fn send_request(world *w, space *k)
{
    QUERY(q, CL_QUORUM);
    unsigned from = world_choose(w, ACCOUNTS), amount = 1 + world_choose(w, FIRST_BALANCE / 2);
    unsigned to = (from + 1 + world_choose(w, ACCOUNTS - 1)) % ACCOUNTS;
    if (world_choose(w, 5))
        query_run(
            w, &q,
            "BEGIN TRANSACTION LET x = (SELECT n FROM %s.transfers WHERE k = %u); IF x.n >= %u "
            "THEN UPDATE %s.transfers SET n -= %u WHERE k = %u; UPDATE %s.transfers SET n += "
            "%u WHERE k = %u; END IF COMMIT TRANSACTION",
            k->name, from, amount, k->name, amount, from, k->name, amount, to);
    else if (query_run(w, &q, READ_ALL, k->name))
        check(w, &q, NULL);
}

const feature feature_transfers = {"transfers",          35,
                                   .create = create,     .request = send_request,
                                   .gap_us = SECOND / 4, .uses_paxos = true,
                                   .inspect = inspect};
