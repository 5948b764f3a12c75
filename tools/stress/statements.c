/* statements.c: see statements.h. */
#include "tools/stress/statements.h"

enum { SCAN_ROWS_MAX = 100, BATCH_STATEMENTS = 10, ELEMENTS = 5 };

static unsigned batch_size(const stress_options *o)
{
    return o->columns ? o->columns : BATCH_STATEMENTS;
}

/* The rows of one partition. The condition is on the first. */
static const char *batch_text(const stress_options *o, arena *a)
{
    buf text = {0};
    buf_str(&text, "BEGIN BATCH ");
    for (unsigned i = 0; i < batch_size(o); i++)
        buf_printf(&text, "UPDATE stress.batches SET value = ? WHERE key = ? AND item = %u%s; ", i,
                   i == 0 && o->conditional ? " IF EXISTS" : "");
    buf_str(&text, "APPLY BATCH");
    return buf_finish_str(&text, a);
}

statements statements_of(const stress_options *o, arena *a)
{
    switch (o->kind) {
    case STRESS_SERIES:
        return (statements){
            "CREATE TABLE IF NOT EXISTS stress.series (key text, at bigint, value blob, "
            "PRIMARY KEY (key, at)) WITH CLUSTERING ORDER BY (at DESC) AND "
            "default_time_to_live = 1800 AND compaction = {'class': "
            "'TimeWindowCompactionStrategy', 'compaction_window_unit': 'MINUTES', "
            "'compaction_window_size': 1}",
            "INSERT INTO stress.series (value, key, at) VALUES (?, ?, ?)",
            arena_printf(a, "SELECT at, value FROM stress.series WHERE key = ? LIMIT %u", o->rows)};
    case STRESS_COUNTER:
        return (statements){
            "CREATE TABLE IF NOT EXISTS stress.counters (key text PRIMARY KEY, n counter)",
            "UPDATE stress.counters SET n = n + 1 WHERE key = ?",
            "SELECT n FROM stress.counters WHERE key = ?"};
    case STRESS_COLLECTIONS:
        return (statements){
            "CREATE TABLE IF NOT EXISTS stress.collections (key text PRIMARY KEY, s1 set<text>, "
            "s2 set<text>, l list<text>, m1 map<text, text>, m2 map<text, text>)",
            "INSERT INTO stress.collections (s1, s2, l, m1, m2, key) VALUES (?, ?, ?, ?, ?, ?)",
            "SELECT s1, s2, l, m1, m2 FROM stress.collections WHERE key = ?"};
    case STRESS_BATCH:
        return (statements){"CREATE TABLE IF NOT EXISTS stress.batches (key text, item int, "
                            "value blob, PRIMARY KEY (key, item))",
                            batch_text(o, a),
                            "SELECT item, value FROM stress.batches WHERE key = ?"};
    case STRESS_TRANSFER:
        return (statements){
            "CREATE TABLE IF NOT EXISTS stress.accounts (key text PRIMARY KEY, balance bigint) "
            "WITH transactional_mode = 'full'",
            o->sequential ? "INSERT INTO stress.accounts (key, balance) VALUES (?, 1000000000)"
                          : "BEGIN TRANSACTION "
                            "LET a = (SELECT balance FROM stress.accounts WHERE key = ?); "
                            "SELECT a.balance; IF a.balance >= 1 THEN "
                            "UPDATE stress.accounts SET balance -= 1 WHERE key = ?; "
                            "UPDATE stress.accounts SET balance += 1 WHERE key = ?; "
                            "END IF COMMIT TRANSACTION",
            "SELECT balance FROM stress.accounts WHERE key = ?"};
    default:
        return (statements){
            "CREATE TABLE IF NOT EXISTS stress.standard (key text PRIMARY KEY, value blob)",
            o->conditional ? "UPDATE stress.standard SET value = ? WHERE key = ? IF EXISTS"
                           : "INSERT INTO stress.standard (value, key) VALUES (?, ?)",
            o->kind == STRESS_SCAN
                ? "SELECT key, value FROM stress.standard WHERE token(key) >= token(?) LIMIT ?"
                : "SELECT value FROM stress.standard WHERE key = ?"};
    }
}

/* ---- values ---- */

/* Later than that of every earlier append. */
static bytes append_time(stress_connection *c)
{
    stress_run *r = c->run;
    int64_t now_us = env_now_us(r->env);
    r->last_append_us = now_us > r->last_append_us ? now_us : r->last_append_us + 1;
    return arena_be(&c->arena, (uint64_t)r->last_append_us, 8);
}

static uint8_t *put_element(uint8_t *at, bytes element)
{
    put_be32(at, (uint32_t)element.n);
    return put_bytes(at + 4, element);
}

/* A set has names, a list has values, and a map has both. */
static bytes collection(stress_connection *c, bool names, bool values)
{
    uint8_t name[] = "name-0";
    size_t size = 4 + ELEMENTS * (8 + sizeof name + c->run->o->value_bytes);
    uint8_t *start = arena_alloc(&c->arena, size), *at = start + 4;
    put_be32(start, ELEMENTS);
    for (unsigned i = 0; i < ELEMENTS; i++, name[sizeof name - 2]++) {
        if (names)
            at = put_element(at, bytes_of(name, sizeof name - 1));
        if (values)
            at = put_element(at, stress_value(c));
    }
    return bytes_of(start, (size_t)(at - start));
}

static unsigned bind_write(stress_connection *c, bytes key, bytes *values)
{
    const stress_options *o = c->run->o;
    unsigned n = 0;
    if (o->kind == STRESS_COLLECTIONS) {
        values[n++] = collection(c, true, false);
        values[n++] = collection(c, true, false);
        values[n++] = collection(c, false, true);
        values[n++] = collection(c, true, true);
        values[n++] = collection(c, true, true);
    } else if (o->kind != STRESS_COUNTER) {
        values[n++] = stress_value(c);
    }
    values[n++] = key;
    if (o->kind == STRESS_SERIES)
        values[n++] = append_time(c);
    while (o->kind == STRESS_BATCH && n < 2 * batch_size(o)) {
        values[n++] = stress_value(c);
        values[n++] = key;
    }
    return n;
}

static unsigned bind_transfer(stress_connection *c, uint64_t from, bytes key, bytes *values)
{
    const stress_options *o = c->run->o;
    uint8_t *to = arena_alloc(&c->arena, STRESS_KEY);
    stress_key((from + 1 + env_random(c->run->env) % (o->keys - 1)) % o->keys, to);
    values[0] = values[1] = key;
    values[2] = bytes_of(to, STRESS_KEY);
    return o->sequential ? 1 : 3;
}

unsigned statements_bind(stress_connection *c, bool write, uint64_t key, bytes **ret)
{
    const stress_options *o = c->run->o;
    uint8_t *text = arena_alloc(&c->arena, STRESS_KEY);
    bytes *values = *ret = arena_alloc(&c->arena, (2 * batch_size(o) + ELEMENTS) * sizeof *values);
    stress_key(key, text);
    if (write && o->kind == STRESS_TRANSFER)
        return bind_transfer(c, key, bytes_of(text, STRESS_KEY), values);
    if (write)
        return bind_write(c, bytes_of(text, STRESS_KEY), values);
    values[0] = bytes_of(text, STRESS_KEY);
    if (o->kind != STRESS_SCAN)
        return 1;
    values[1] = arena_be(&c->arena, 1 + env_random(c->run->env) % SCAN_ROWS_MAX, 4);
    return 2;
}
