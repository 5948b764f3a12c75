#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/must.h"
#include "tools/stress/stress.h"
#include "tools/stress/zipfian.h"

#define NEW_KEYS 1000000000000

void stress_key(uint64_t key, uint8_t out[STRESS_KEY])
{
    memcpy(out, "key0000000000000", STRESS_KEY);
    for (int i = STRESS_KEY - 1; key; i--, key /= 10)
        out[i] = (uint8_t)('0' + key % 10);
}

/* ---- one request ---- */

static uint64_t next_key(stress_run *r, bool write)
{
    const stress_options *o = r->o;
    if (o->kind == STRESS_SCAN && write)
        return o->keys + env_random(r->env) % NEW_KEYS;
    if (o->sequential)
        return r->sent % o->keys;
    return o->zipfian ? zipfian_key(env_random(r->env), o->keys) : env_random(r->env) % o->keys;
}

bytes stress_value(const stress_connection *c)
{
    const stress_options *o = c->run->o;
    return bytes_of(o->distinct_values ? value_pool_draw(&c->run->values, c->run->env) : c->value,
                    o->value_bytes);
}

static bool is_write(stress_run *r)
{
    if (r->o->kind >= STRESS_MIXED)
        return env_random(r->env) % 100 >= r->o->read_percent;
    return r->o->kind == STRESS_WRITE;
}

static bool may_send(const stress_run *r)
{
    return r->o->operations ? r->sent < r->o->operations : env_mono_us(r->env) < r->until_us;
}

static void send_one(stress_connection *c, int64_t due_us)
{
    must(c->n_free);
    uint16_t tag = c->free_tags[--c->n_free];
    c->slots[tag] = (stress_slot){due_us, true};
    c->order[c->order_tail++ % c->run->o->in_flight] = tag;
    c->in_flight++;
    bool write = is_write(c->run);
    c->run->o->wire->put(c, write, next_key(c->run, write), tag);
    c->run->sent++;
}

uint16_t stress_oldest(stress_connection *c)
{
    return c->order[c->order_head++ % c->run->o->in_flight];
}

static void note_failure(stress_run *r, const err_info *e)
{
    if (!r->failed++)
        r->first_error = *e;
}

static int settle(stress_connection *c, uint16_t tag, bool failed, const err_info *e)
{
    stress_run *r = c->run;
    if (tag >= r->o->in_flight || !c->slots[tag].used)
        return ERR_PROTOCOL;
    int64_t due_us = c->slots[tag].due_us, now_us = env_mono_us(r->env);
    uint64_t us = (uint64_t)(now_us - due_us);
    c->slots[tag].used = false;
    c->free_tags[c->n_free++] = tag;
    c->in_flight--;
    r->answered++;
    if (failed)
        note_failure(r, e);
    histogram_record(&r->latency, us);
    histogram_record(&r->window, us);
    if (r->pauses)
        pauses_record(r->pauses, due_us, now_us);
    return 0;
}

static int take_answers(stress_connection *c, err_info *e)
{
    for (;;) {
        size_t used;
        uint16_t tag;
        bool failed;
        int r = c->run->o->wire->take(c, stream_input(c->stream), &used, &tag, &failed, e);
        if (r <= 0)
            return r;
        stream_consume(c->stream, used);
        arena_reset(&c->arena);
        r = settle(c, tag, failed, e);
        if (r < 0)
            return err_set(e, r, "received an unsolicited response");
    }
}

/* ---- a connection ---- */

/* Open loop: this connection's share of the rate, evenly spread. */
static int64_t next_due_us(const stress_connection *c)
{
    const stress_options *o = c->run->o;
    double gap_us = 1e6 * o->connections / o->rate;
    double gaps = (double)c->index / o->connections + (double)c->n_due;
    return c->run->started_us + (int64_t)(gaps * gap_us);
}

/* Sends what is due by now. */
static void send_due(stress_connection *c)
{
    while (may_send(c->run) && c->n_free && next_due_us(c) <= env_mono_us(c->run->env)) {
        send_one(c, next_due_us(c));
        c->n_due++;
    }
}

/* When to look again though no answer has come. */
static int64_t wake_us(const stress_connection *c)
{
    const stress_run *r = c->run;
    if (!(r->o->rate > 0) || !c->n_free || !may_send(r))
        return NO_DEADLINE;
    int64_t due = next_due_us(c);
    return r->o->operations || due < r->until_us ? due : r->until_us;
}

static int co_fn drive(stress_connection *c, err_info *e)
{
    stress_run *r = c->run;
    for (;;) {
        int code = take_answers(c, e);
        if (code < 0)
            return code;
        if (r->o->rate > 0)
            send_due(c);
        else
            while (c->n_free && may_send(r))
                send_one(c, env_mono_us(r->env));
        stream_kick(c->stream);
        if (!c->in_flight && !may_send(r))
            return 0;
        code = stream_wait(c->stream, stream_input(c->stream).n + 1, wake_us(c));
        if (code < 0 && code != ERR_TIMEOUT)
            return err_set(e, code, "the server closed the connection");
    }
}

static void connection_init(stress_run *r, stress_connection *c, unsigned index)
{
    unsigned n = r->o->in_flight;
    *c = (stress_connection){.run = r, .index = index};
    c->slots = xzalloc(n * sizeof *c->slots);
    c->free_tags = xzalloc(n * sizeof *c->free_tags);
    c->order = xzalloc(n * sizeof *c->order);
    c->value = value_pool_draw(&r->values, r->env);
    for (unsigned i = 0; i < n; i++)
        c->free_tags[c->n_free++] = (uint16_t)i;
    arena_init(&c->arena, 4096);
}

static void connection_done(stress_connection *c)
{
    if (c->stream)
        stream_close(c->stream);
    free(c->slots);
    free(c->free_tags);
    free(c->order);
    arena_done(&c->arena);
    buf_done(&c->unwrapped);
}

static int co_fn connection_connect(stress_connection *c, err_info *e)
{
    const stress_options *o = c->run->o;
    return env_connect(c->run->env, o->hosts[c->index % o->n_hosts], o->port,
                       env_mono_us(c->run->env) + 10000000, &c->stream, e);
}

static void co_fn run_connection(void *arg)
{
    stress_connection *c = arg;
    stress_run *r = c->run;
    err_info e = {0};
    if (drive(c, &e) < 0)
        note_failure(r, &e);
    c->done = true;
    if (--r->open == 0)
        co_signal(r->env, &r->finished);
}

/* Open loop: a loop that slept until the next request is due would wake late, and count that as the
 * server's. */
static void co_fn stay_awake(void *arg)
{
    stress_run *r = arg;
    while (r->open)
        env_yield(r->env);
    r->awake = false;
}

/* ---- the whole run ---- */

static void print_window(stress_run *r, double seconds, uint64_t answered)
{
    fprintf(stderr, "%8.0f ops/s  p50 %llu us  p99 %llu us  max %llu us  total %llu  failed %llu\n",
            (double)answered / seconds, (unsigned long long)histogram_percentile(&r->window, 50),
            (unsigned long long)histogram_percentile(&r->window, 99),
            (unsigned long long)r->window.max_us, (unsigned long long)r->answered,
            (unsigned long long)r->failed);
    r->window = (histogram){0};
}

static void co_fn wait_and_report(stress_run *r)
{
    while (r->open) {
        uint64_t before = r->answered;
        int64_t from = env_mono_us(r->env);
        if (co_wait(r->env, &r->finished, from + 1000000) == ERR_TIMEOUT && !r->o->quiet)
            print_window(r, (double)(env_mono_us(r->env) - from) / 1e6, r->answered - before);
    }
}

static void print_latency(const char *prefix, const histogram *h)
{
    static const double percents[] = {50, 95, 99, 99.9, 99.99};
    printf("%smean_us %llu\n", prefix, (unsigned long long)(h->n ? h->sum_us / h->n : 0));
    for (unsigned i = 0; i < ARRAY_LEN(percents); i++)
        printf("%sp%g_us %llu\n", prefix, percents[i],
               (unsigned long long)histogram_percentile(h, percents[i]));
    printf("%smax_us %llu\n", prefix, (unsigned long long)h->max_us);
}

static void print_result(const stress_run *r, double seconds)
{
    printf("operations %llu\nfailed %llu\nseconds %.3f\nops_per_second %.0f\n",
           (unsigned long long)r->answered, (unsigned long long)r->failed, seconds,
           (double)r->answered / seconds);
    print_latency("", &r->latency);
    if (!r->pauses)
        return;
    printf("longest_pause_us %lld\n", (long long)pauses_longest_us(r->pauses));
    print_latency("server_", pauses_server_latency(r->pauses));
}

static int co_fn set_up(stress_run *r, err_info *e)
{
    stress_connection c;
    connection_init(r, &c, 0);
    int code = connection_connect(&c, e);
    if (code == 0)
        code = r->o->wire->setup(r, &c, e);
    connection_done(&c);
    return code;
}

static int watch(stress_run *r, err_info *e)
{
    if (!r->o->watch)
        return 0;
    r->pauses = pauses_watch();
    return r->pauses ? 0
                     : err_set(e, ERR_INVALID, "-w needs real-time priority, as root has: %s",
                               strerror(errno));
}

static int co_fn open_all(stress_run *r, err_info *e)
{
    int code = r->o->setup ? set_up(r, e) : 0;
    for (unsigned i = 0; i < r->o->connections && code == 0; i++) {
        stress_connection *c = &r->connections[i];
        connection_init(r, c, i);
        code = connection_connect(c, e);
        if (code == 0)
            code = r->o->wire->open(c, e);
    }
    return code == 0 ? watch(r, e) : code;
}

/* Returns how many seconds it took. */
static double co_fn run_all(stress_run *r)
{
    r->started_us = env_mono_us(r->env);
    r->until_us = r->started_us + (int64_t)(r->o->seconds * 1e6);
    r->open = r->o->connections;
    for (unsigned i = 0; i < r->o->connections; i++)
        env_spawn(r->env, run_connection, &r->connections[i]);
    r->awake = r->o->rate > 0;
    if (r->awake)
        env_spawn(r->env, stay_awake, r);
    wait_and_report(r);
    while (r->awake)
        env_yield(r->env);
    return (double)(env_mono_us(r->env) - r->started_us) / 1e6;
}

static stress_run *run_free(stress_run *r)
{
    for (unsigned i = 0; i < r->o->connections; i++)
        if (r->connections[i].slots)
            connection_done(&r->connections[i]);
    free(r->connections);
    value_pool_done(&r->values);
    pauses_free(r->pauses);
    free(r);
    return NULL;
}

static stress_run *run_new(env *e, const stress_options *o)
{
    stress_run *r = xzalloc(sizeof *r); /* too large for a coroutine's stack */
    *r = (stress_run){.o = o, .env = e};
    r->connections = xzalloc(o->connections * sizeof *r->connections);
    value_pool_init(&r->values, e, o->value_bytes, o->json_values);
    co_event_init(&r->finished);
    return r;
}

void co_fn stress_run_all(env *e, const stress_options *o, int *ret_status)
{
    stress_run *r = run_new(e, o);
    err_info err = {0};
    int code = open_all(r, &err);
    if (code < 0)
        fprintf(stderr, "ilion-stress: %s\n", err.text);
    else
        print_result(r, run_all(r));
    if (r->failed)
        fprintf(stderr, "ilion-stress: %llu requests failed; the first: %s\n",
                (unsigned long long)r->failed, r->first_error.text);
    *ret_status = code < 0 || r->failed;
    run_free(r);
}

int co_fn stress_measure(env *e, const stress_options *o, stress_totals *ret, err_info *err)
{
    stress_run *r = run_new(e, o);
    int code = open_all(r, err);
    double seconds = code == 0 ? run_all(r) : 0;
    if (r->failed)
        code = err_set(err, ERR_IO, "%llu requests failed; the first: %s",
                       (unsigned long long)r->failed, r->first_error.text);
    if (code == 0)
        *ret = (stress_totals){r->answered, seconds};
    run_free(r);
    return code;
}
