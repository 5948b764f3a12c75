#include "server/audit/audit.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/short_mutex.h"
#include "server/audit/archiver.h"
#include "server/audit/files.h"

enum {
    TICK_US = 1000000, /* of an idle or failing writer */
    GATHER_US = 2000,  /* entries that arrive in this time share a write */
    GATHER_BYTES = 64 << 10,
    RESERVE_BYTES = 1 << 20,
    REPORT_US = 10000000,
};

/* The requests of one worker that wait for room in the queue. */
typedef struct waiters {
    env *env;
    co_event retry;
    bool any; /* under the queue's lock */
} waiters;

typedef struct audit_state {
    const config *config;
    env *home;
    char *dir, *host;

    pthread_mutex_t lock; /* of this group; worker 0 alone changes `options` and `open` */
    audit_options options;
    arena options_memory;
    bool open;        /* the queue takes entries */
    buf queued;       /* lines that the writer has not taken yet */
    size_t weight;    /* their bytes, and those of `taken` */
    bool idle;        /* the writer wants to be woken by the next entry */
    waiters *blocked; /* by worker */
    uint64_t dropped, reported;
    int64_t report_due_us;

    /* Worker 0. */
    co_mutex switching; /* enabling and disabling */
    co_mutex writing;   /* `files` and `taken` */
    audit_files files;
    buf taken; /* lines on their way to the disk */
    bool failing, writer_runs;
    co_event wake, writer_ended;
    audit_archiver *archiver;
} audit_state;

/* ---- the queue ---- */

static void report_drops(audit_state *s, env *e, bool at_once)
{
    pthread_mutex_lock(&s->lock);
    uint64_t all = s->dropped, recent = all - s->reported;
    bool due = recent && (at_once || env_mono_us(e) >= s->report_due_us);
    if (due) {
        s->reported = all;
        s->report_due_us = env_mono_us(e) + REPORT_US;
    }
    pthread_mutex_unlock(&s->lock);
    if (due)
        log_warn(e->log,
                 "Dropped %llu audit log entries (%llu since the start): the disk fails or is too "
                 "slow (see audit_logging_options.max_queue_weight and block)",
                 (unsigned long long)recent, (unsigned long long)all);
}

static void wake_writer(void *arg)
{
    audit_state *s = arg;
    co_signal(s->home, &s->wake);
}

/* Under the lock. The last entry may overshoot the limit, so that entries of any size get in. */
static bool is_full(const audit_state *s, size_t reserve)
{
    return s->weight >= (uint64_t)s->options.max_queue_weight + reserve;
}

/* False: the queue is full, and the caller must wait and try again. */
static bool offer(audit_state *s, env *e, bytes line, bool may_wait)
{
    pthread_mutex_lock(&s->lock);
    bool full = s->open && is_full(s, may_wait ? 0 : RESERVE_BYTES);
    bool waits = full && may_wait && s->options.block, wakes = false;
    if (s->open && !full) {
        buf_bytes(&s->queued, line);
        s->weight += line.n;
        wakes = s->idle;
        s->idle = false;
    }
    s->dropped += full && !waits;
    pthread_mutex_unlock(&s->lock);
    if (wakes)
        env_post(s->home, wake_writer, s);
    if (full && !waits)
        report_drops(s, e, false);
    return !waits;
}

static bool must_wait(audit_state *s, waiters *w)
{
    pthread_mutex_lock(&s->lock);
    bool waits = s->open && s->options.block && is_full(s, 0);
    w->any |= waits;
    pthread_mutex_unlock(&s->lock);
    return waits;
}

void co_fn audit_wait_for_room(audit_log *l, env *e)
{
    waiters *w = &l->state->blocked[e->worker];
    while (must_wait(l->state, w))
        co_wait(e, &w->retry, NO_DEADLINE);
}

static void signal_waiters(void *arg)
{
    waiters *w = arg;
    co_signal(w->env, &w->retry);
}

/* After any change that may end a wait for room. */
static void wake_blocked(audit_state *s)
{
    for (waiters *w = s->blocked; w < s->blocked + s->home->workers; w++) {
        pthread_mutex_lock(&s->lock);
        bool any = w->any;
        w->any = false;
        pthread_mutex_unlock(&s->lock);
        if (any)
            env_post(w->env, signal_waiters, w);
    }
}

bool audit_accepts(audit_log *l, const audit_entry *e)
{
    audit_state *s = l->state;
    pthread_mutex_lock(&s->lock);
    bool accepted = s->open && audit_options_accept(&s->options, e);
    pthread_mutex_unlock(&s->lock);
    return accepted;
}

void co_fn audit_append(audit_log *l, env *e, const audit_entry *entry)
{
    buf line = {0};
    audit_entry_format(entry, l->state->host, &line);
    while (!offer(l->state, e, buf_view(&line), true))
        audit_wait_for_room(l, e);
    buf_done(&line);
}

void audit_append_now(audit_log *l, env *e, const audit_entry *entry)
{
    buf line = {0};
    audit_entry_format(entry, l->state->host, &line);
    offer(l->state, e, buf_view(&line), false);
    buf_done(&line);
}

/* ---- the writer ---- */

typedef struct write_job {
    audit_files *files;
    bytes lines;
    bool sync;
    int result;
    err_info err;
} write_job;

static void write_on_pool(void *arg)
{
    write_job *j = arg;
    j->result = audit_files_write(j->files, &j->lines, j->sync, &j->err);
}

static void take_queued(audit_state *s)
{
    pthread_mutex_lock(&s->lock);
    buf queued = s->queued;
    s->queued = (buf){0};
    pthread_mutex_unlock(&s->lock);
    if (s->taken.n) { /* behind those of a failed write */
        buf_bytes(&s->taken, buf_view(&queued));
        buf_done(&queued);
    } else {
        s->taken = queued;
    }
}

static void release_taken(audit_state *s, size_t n)
{
    if (n == s->taken.n)
        buf_done(&s->taken);
    else
        buf_shift(&s->taken, n);
    pthread_mutex_lock(&s->lock);
    s->weight -= n;
    pthread_mutex_unlock(&s->lock);
    wake_blocked(s);
}

static void note_result(audit_state *s, const write_job *j)
{
    if (j->result < 0 && !s->failing)
        log_error(s->home->log,
                  "Failed to write the audit log: %s. Retrying every second; when the queue is "
                  "full, %s",
                  j->err.text, s->options.block ? "requests wait" : "entries are dropped");
    else if (j->result == 0 && s->failing)
        log_info(s->home->log, "Writing the audit log works again");
    s->failing = j->result < 0;
}

/* Returns the bytes written. */
static size_t co_fn write_queued(audit_state *s, bool sync)
{
    co_lock(s->home, &s->writing);
    take_queued(s);
    int64_t rolled_us = s->files.rolled_us;
    write_job j = {.files = &s->files, .lines = buf_view(&s->taken), .sync = sync};
    env_offload(s->home, POOL_IO, write_on_pool, &j);
    size_t written = s->taken.n - j.lines.n;
    release_taken(s, written);
    note_result(s, &j);
    if (s->files.rolled_us != rolled_us)
        audit_archiver_wake(s->archiver);
    co_unlock(s->home, &s->writing);
    return written;
}

static bool become_idle(audit_state *s)
{
    pthread_mutex_lock(&s->lock);
    bool idle = s->idle = s->weight == 0;
    pthread_mutex_unlock(&s->lock);
    return idle;
}

static void co_fn run_writer(void *arg)
{
    audit_state *s = arg;
    while (s->open) {
        size_t written = write_queued(s, false);
        report_drops(s, s->home, false);
        if (written < GATHER_BYTES && written < (uint64_t)s->options.max_queue_weight / 2)
            env_sleep_us(s->home, GATHER_US);
        if (s->open && (s->failing || become_idle(s)))
            co_wait(s->home, &s->wake, env_mono_us(s->home) + TICK_US);
    }
    s->writer_runs = false;
    co_signal(s->home, &s->writer_ended);
}

/* ---- control ---- */

static void set_options(audit_state *s, const audit_options *o)
{
    arena memory, old = s->options_memory;
    arena_init_shared(&memory, 512);
    audit_options copy = audit_options_copy(o, &memory);
    pthread_mutex_lock(&s->lock);
    s->options = copy;
    s->options_memory = memory;
    pthread_mutex_unlock(&s->lock);
    arena_done(&old);
}

static void set_open(audit_log *l, bool open)
{
    pthread_mutex_lock(&l->state->lock);
    l->state->open = open;
    pthread_mutex_unlock(&l->state->lock);
    l->enabled = open;
    wake_blocked(l->state);
}

static void open_on_pool(void *arg)
{
    write_job *j = arg;
    j->result = audit_files_open(j->files, &j->err);
    if (j->result < 0)
        audit_files_close(j->files);
}

/* A log that is enabled takes new options even while its disk fails. */
static int co_fn open_files(audit_state *s, const audit_options *o, err_info *err)
{
    write_job j = {.files = &s->files};
    co_lock(s->home, &s->writing);
    s->files.roll_us = audit_options_roll_us(o);
    s->files.max_bytes = (uint64_t)o->max_log_size;
    s->files.archives = *o->archive_command;
    if (!s->open)
        env_offload(s->home, POOL_IO, open_on_pool, &j);
    co_unlock(s->home, &s->writing);
    if (j.result < 0)
        return err_set(err, j.result, "audit_logs_dir: %s", j.err.text);
    return 0;
}

static void log_enabled(const audit_state *s)
{
    const audit_options *o = &s->options;
    log_info(s->home->log,
             "Audit log is enabled: %s writes lines of JSON to %s/audit.log for "
             "keyspaces [%s] except [%s], categories [%s] except [%s], users [%s] except [%s]",
             o->logger, s->dir, o->included_keyspaces, o->excluded_keyspaces,
             o->included_categories, o->excluded_categories, o->included_users, o->excluded_users);
}

static int co_fn switch_on(audit_log *l, const audit_options *o, err_info *err)
{
    audit_state *s = l->state;
    int r = open_files(s, o, err);
    if (r < 0)
        return r;
    set_options(s, o);
    set_open(l, true);
    audit_archiver *old = s->archiver;
    s->archiver = NULL;
    audit_archiver_stop(old);
    s->archiver = audit_archiver_start(s->home, s->dir, o->archive_command, o->max_archive_retries);
    if (!s->writer_runs) {
        s->writer_runs = true;
        env_spawn(s->home, run_writer, s);
    }
    log_enabled(s);
    return 0;
}

static void drop_unwritten(audit_state *s)
{
    uint64_t lines = 0;
    for (size_t i = 0; i < s->taken.n; i++)
        lines += s->taken.p[i] == '\n';
    release_taken(s, s->taken.n);
    pthread_mutex_lock(&s->lock);
    s->dropped += lines;
    pthread_mutex_unlock(&s->lock);
    report_drops(s, s->home, true);
}

static void co_fn switch_off(audit_log *l)
{
    audit_state *s = l->state;
    if (!s->open)
        return;
    set_open(l, false);
    co_signal(s->home, &s->wake);
    while (s->writer_runs)
        co_wait(s->home, &s->writer_ended, NO_DEADLINE);
    write_queued(s, true);
    drop_unwritten(s);
    audit_files_close(&s->files);
    s->failing = false;
    s->archiver = audit_archiver_stop(s->archiver);
    log_info(s->home->log, "Audit log is disabled");
}

int co_fn audit_enable(audit_log *l, const audit_options *o, err_info *err)
{
    audit_state *s = l->state;
    int r = audit_options_check(o, err);
    if (r < 0)
        return r;
    co_lock(s->home, &s->switching);
    if (audit_options_name_logger(o, "NoOpAuditLogger")) {
        switch_off(l);
        set_options(s, o);
        log_warn(s->home->log, "No audit log is written: the logger is NoOpAuditLogger");
    } else {
        r = switch_on(l, o, err);
    }
    co_unlock(s->home, &s->switching);
    return r;
}

void co_fn audit_disable(audit_log *l)
{
    co_lock(l->state->home, &l->state->switching);
    switch_off(l);
    co_unlock(l->state->home, &l->state->switching);
}

void co_fn audit_flush(audit_log *l)
{
    audit_state *s = l->state;
    co_lock(s->home, &s->switching);
    if (s->open)
        write_queued(s, true);
    co_unlock(s->home, &s->switching);
}

int co_fn audit_start(audit_log *l, err_info *err)
{
    if (!l->state->config->audit_enabled)
        return 0;
    arena a;
    err_info why = {0};
    arena_init(&a, 512);
    audit_options o = audit_options_configured(l->state->config, &a);
    int r = audit_enable(l, &o, &why);
    arena_done(&a);
    return r < 0 ? err_set(err, ERR_CONFIG, "audit_logging_options.%s", why.text) : 0;
}

audit_status audit_get_status(audit_log *l, arena *a)
{
    audit_state *s = l->state;
    audit_status status = {.options = audit_options_copy(&s->options, a), .dir = s->dir};
    pthread_mutex_lock(&s->lock);
    status.dropped = s->dropped;
    pthread_mutex_unlock(&s->lock);
    return status;
}

/* ---- life ---- */

static char *directory_of(const config *c)
{
    if (c->audit_logs_dir && *c->audit_logs_dir)
        return xstrdup(c->audit_logs_dir);
    return c->logdir ? xprintf("%s/audit", c->logdir) : xprintf("%s/logs/audit", c->home);
}

void audit_init(audit_log *l, const config *c, env *home)
{
    audit_state *s = l->state = xzalloc(sizeof *s);
    s->config = c;
    s->home = home;
    s->dir = directory_of(c);
    s->host = xprintf(strchr(c->broadcast_address, ':') ? "[%s]:%d" : "%s:%d", c->broadcast_address,
                      (int)c->storage_port);
    s->files = (audit_files){.env = home, .dir = s->dir};
    short_mutex_init(&s->lock);
    s->blocked = xzalloc(home->workers * sizeof *s->blocked);
    for (unsigned i = 0; i < home->workers; i++) {
        s->blocked[i].env = home->peers[i];
        co_event_init(&s->blocked[i].retry);
    }
    arena_init_shared(&s->options_memory, 512);
    s->options = audit_options_configured(c, &s->options_memory);
    co_mutex_init(&s->switching);
    co_mutex_init(&s->writing);
    co_event_init(&s->wake);
    co_event_init(&s->writer_ended);
}

void audit_done(audit_log *l)
{
    audit_state *s = l->state;
    if (!s)
        return;
    buf_done(&s->queued); /* a simulated crash leaves these behind */
    buf_done(&s->taken);
    arena_done(&s->options_memory);
    pthread_mutex_destroy(&s->lock);
    free(s->blocked);
    free(s->dir);
    free(s->host);
    free(s);
    l->state = NULL;
}
