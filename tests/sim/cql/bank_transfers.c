/* Clients move money between a few accounts, and read all balances. Every read must find the same
 * total, and no balance below zero. */
#include "tests/sim/cql/transactions.h"

static bool co_fn read_all(transactions *w, const sim_member *m)
{
    exchange e = {m, CL_ONE};
    buf_str(&e.text, "BEGIN TRANSACTION");
    for (unsigned k = 0; k < SERIAL_KEYS; k++) {
        buf_printf(&e.text, " LET r%u = (SELECT n FROM %s", k, key_table(k));
        key_where(k, &e.text);
        buf_str(&e.text, ");");
    }
    for (unsigned k = 0; k < SERIAL_KEYS; k++)
        buf_printf(&e.text, "%s r%u.n", k ? "," : " SELECT", k);
    buf_str(&e.text, "; COMMIT TRANSACTION");
    bool done = exchange_run(w, &e) == SERIAL_DONE;
    int total = 0;
    for (unsigned k = 0; done && k < SERIAL_KEYS; k++) {
        bytes value = e.response.rows.values[k];
        int balance = value.p ? (int32_t)get_be32(value.p) : -1;
        if (balance < 0)
            report_failure(w->report, "account %u has the balance %d", k, balance);
        total += balance;
    }
    if (done && total != SERIAL_KEYS * FIRST_BALANCE)
        report_failure(w->report, "the accounts have a total of %d", total);
    exchange_done(&e);
    return done;
}

static void co_fn transfer(transactions *w)
{
    exchange e = {.cl = CL_LOCAL_ONE};
    unsigned from = (unsigned)sim_choose(w->s, SERIAL_KEYS);
    unsigned to = (from + 1 + (unsigned)sim_choose(w->s, SERIAL_KEYS - 1)) % SERIAL_KEYS;
    unsigned amount = 1 + (unsigned)sim_choose(w->s, FIRST_BALANCE);
    buf_printf(&e.text, "BEGIN TRANSACTION LET x = (SELECT n FROM %s", key_table(from));
    key_where(from, &e.text);
    buf_printf(&e.text, "); IF x.n >= %u THEN UPDATE %s SET n -= %u", amount, key_table(from),
               amount);
    key_where(from, &e.text);
    buf_printf(&e.text, "; UPDATE %s SET n += %u", key_table(to), amount);
    key_where(to, &e.text);
    buf_str(&e.text, "; END IF COMMIT TRANSACTION");
    exchange_run(w, &e);
    exchange_done(&e);
}

static void co_fn step(transactions *w)
{
    if (sim_choose(w->s, 4))
        transfer(w);
    else
        read_all(w, NULL);
}

static void co_fn run(sim *s, uint64_t seed, sim_report *report)
{
    transactions_run(&(transactions){s, report, step, read_all}, seed, RING_FAULTY);
}

static void co_fn run_contention(sim *s, uint64_t seed, sim_report *report)
{
    transactions_run(&(transactions){s, report, step, read_all}, seed, RING_CALM);
}

static void co_fn run_power_failure(sim *s, uint64_t seed, sim_report *report)
{
    transactions_run(&(transactions){s, report, step, read_all}, seed, RING_BLACKOUT);
}

const workload workload_bank_transfers = {"bank-transfers",
                                          "transfers between accounts keep the total", run};
const workload workload_bank_contention = {
    "bank-contention", "many clients transfer between few accounts, and none times out",
    run_contention};
const workload workload_bank_power_failure = {
    "bank-power-failure", "transfers keep the total when all nodes lose power", run_power_failure};
