#include "tests/unit/coordinator/sweeps/sweep.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/hash.h"
#include "base/must.h"
#include "tests/sim/sim_test.h"

enum {
    OUTAGE_US = 10 * SECOND, /* longer than the timeouts and ring_delay */
    DENSE_MESSAGES = 2,      /* of each verb and direction; see is_chosen */
    DENSE_DISK_OPS = 16,     /* of each node and file name; likewise */
    TIMEOUT_MAX_MS = 60000,  /* a request that would wait longer is lost with its connection */
    COUNTERS = 4096,
    UNUSED_VERB = VERBS - 1,
};

/* Present in a build for scripts/coverage. */
extern void write_coverage(void) __asm__("__gcov_dump") __attribute__((weak));

typedef enum message_effect {
    LOSE,
    TRUNCATE,
    ANSWER_WITH_ERROR,
    STOP_SENDER,
    STOP_RECEIVER,
    KILL_SENDER,
} message_effect;

typedef struct message_fault {
    const char *name;
    bool of_reply;
    message_effect effect;
    bool lasts; /* it hits all such messages for OUTAGE_US */
} message_fault;

static const message_fault message_faults[] = {
    {"is lost", false, LOSE},
    {"and the next ones are lost", false, LOSE, true},
    {"is truncated", false, TRUNCATE},
    {"meets the stop of its sender", false, STOP_SENDER},
    {"meets the stop of its receiver", false, STOP_RECEIVER},
    {"is lost with its sender", false, KILL_SENDER},
    {"is truncated", true, TRUNCATE},
    {"is an error", true, ANSWER_WITH_ERROR},
    {"and the next ones are errors", true, ANSWER_WITH_ERROR, true},
    {"is lost with its sender", true, KILL_SENDER},
};

typedef struct disk_fault {
    const char *name;
    sim_op op;
    sim_fault_kind kind;
} disk_fault;

static const disk_fault disk_faults[] = {
    {"a read fails", SIM_READ, SIM_EIO},
    {"a read has a wrong bit", SIM_READ, SIM_FLIP},
    {"a write fails", SIM_APPEND, SIM_EIO},
    {"the disk is full", SIM_APPEND, SIM_ENOSPC},
};

typedef struct sweep {
    const char *scenario;
    unsigned stride;
    long only_case; /* -1: all */
    sweep_targets targets;
    bool is_child;
    unsigned cases, tried, failed;
    unsigned counts[COUNTERS]; /* by the hash of a kind of event */
    struct {
        const message_fault *fault;
        uint16_t verb;
        int64_t until_us;
    } outage;
} sweep;

/* ---- cases ---- */

static pid_t start_process(void)
{
    fflush(NULL);
    pid_t pid = fork();
    must(pid >= 0);
    return pid;
}

static bool succeeds(pid_t pid)
{
    int status;
    must(waitpid(pid, &status, 0) == pid);
    return status == 0;
}

/* Chooses the first events of a kind, and then ever fewer: those whose number is a power of two. */
static bool is_chosen(sweep *w, const char *kind, unsigned dense, unsigned *ret_number)
{
    unsigned n = *ret_number = ++w->counts[hash_fast(bytes_str(kind)) % COUNTERS];
    return n <= dense || (n & (n - 1)) == 0;
}

/* Returns true in the child, which is to cause the fault. */
static bool fork_case(testbed *t, const char *event, unsigned number, const char *fault)
{
    sweep *w = t->sweep;
    unsigned id = ++w->cases;
    if (w->only_case < 0 ? hash_fast(bytes_of(&id, sizeof id)) % w->stride : id != w->only_case)
        return false;
    pid_t pid = w->only_case < 0 ? start_process() : 0;
    if (pid == 0) {
        w->is_child = t->has_fault = true;
        sim_say(t->sim, "FAULT: %s, number %u: %s", event, number, fault);
        return true;
    }
    w->tried++;
    if (!succeeds(pid)) {
        fprintf(stderr, "%s %u has failed: %s, number %u: %s\n\n", w->scenario, id, event, number,
                fault);
        w->failed++;
    }
    return false;
}

/* ---- messages ---- */

static bool contains(const verb verbs[SWEEP_VERBS_MAX], unsigned v)
{
    for (unsigned i = 0; i < SWEEP_VERBS_MAX; i++)
        if (verbs[i] == v)
            return true;
    return false;
}

static sim_member *member_at(testbed *t, const sim_node *n)
{
    for (host *h = t->hosts; h < t->hosts + MEMBERS; h++)
        if (h->member->host == n)
            return h->member;
    return NULL;
}

static const message_fault *choose_fault(testbed *t, const internode_frame *f)
{
    sweep *w = t->sweep;
    bool is_reply = f->flags & FRAME_REPLY;
    if (w->is_child)
        return env_mono_us(t->env) < w->outage.until_us && f->verb == w->outage.verb &&
                       is_reply == w->outage.fault->of_reply
                   ? w->outage.fault
                   : NULL;
    unsigned number;
    char event[64];
    if (!contains(w->targets.verbs, f->verb))
        return NULL;
    snprintf(event, sizeof event, "%s%s", is_reply ? "a reply to " : "", verb_name(f->verb));
    if (!is_chosen(w, event, DENSE_MESSAGES, &number))
        return NULL;
    for (size_t i = 0; i < ARRAY_LEN(message_faults); i++) {
        const message_fault *m = &message_faults[i];
        if (m->of_reply != is_reply || (m->effect == TRUNCATE && !f->body.n) ||
            !fork_case(t, event, number, m->name))
            continue;
        w->outage.fault = m;
        w->outage.verb = f->verb;
        w->outage.until_us = m->lasts ? env_mono_us(t->env) + OUTAGE_US : 0;
        return m;
    }
    return NULL;
}

static void co_fn stop_member(void *arg)
{
    sim_member_stop(arg);
}

static void kill_member(void *arg)
{
    sim_member_crash(arg, SIM_KILL);
}

static void pass_frame(testbed *t, sim_member *from, sim_member *to, internode_frame f, buf *out)
{
    buf error = {0};
    if (contains(t->sweep->targets.lost_verbs, f.verb))
        return;
    if (!(f.flags & FRAME_REPLY) && contains(t->sweep->targets.unknown_verbs, f.verb))
        f.verb = UNUSED_VERB;
    const message_fault *m = choose_fault(t, &f);
    if (m && m->effect == KILL_SENDER)
        sim_node_run(sim_home(t->sim), kill_member, from);
    if (m && m->effect == LOSE && f.timeout_ms > TIMEOUT_MAX_MS)
        sim_reset(from->host, to->host);
    if (m && (m->effect == LOSE || m->effect == KILL_SENDER))
        return;
    if (m && (m->effect == STOP_SENDER || m->effect == STOP_RECEIVER))
        sim_node_run(sim_home(t->sim), stop_member, m->effect == STOP_SENDER ? from : to);
    if (m && m->effect == TRUNCATE)
        f.body.n--;
    if (m && m->effect == ANSWER_WITH_ERROR) {
        error_body_encode(&(err_info){.code = ERR_IO, .text = "an injected error"}, &error);
        f.flags |= FRAME_ERROR;
        f.body = buf_view(&error);
    }
    internode_put_frame(out, &f);
    buf_done(&error);
}

/* Only the internode port connects two members. What is not a frame there is a handshake. */
static void tap_output(void *arg, sim_node *from, sim_node *to, bytes written, buf *out)
{
    testbed *t = arg;
    sim_member *sender = member_at(t, from), *receiver = member_at(t, to);
    internode_frame f;
    size_t size;
    while (sender && receiver && internode_read_frame(written, &f, &size, NULL) == 0) {
        pass_frame(t, sender, receiver, f, out);
        written = bytes_of(written.p + size, written.n - size);
    }
    buf_bytes(out, written);
}

/* ---- disks ---- */

/* The node and the path without its numbers, which name generations and tables. */
static void name_file(const host *h, const char *path, char *ret, size_t size)
{
    size_t n = (size_t)snprintf(ret, size, "on %s, ", sim_node_name(h->member->host));
    for (; *path && n + 1 < size; path++)
        if (!isdigit((unsigned char)*path))
            ret[n++] = *path;
    ret[n] = 0;
}

/* A file that has failed to open because of corruption stays closed until a restart. */
static void co_fn restart_later(void *arg)
{
    host *h = arg;
    testbed_sleep(h->testbed, OUTAGE_US);
    sim_member_stop(h->member);
}

static void cause_disk_fault(host *h, const disk_fault *f)
{
    sim_node_fault(h->member->host, f->kind, f->op, NULL, 1, 0);
    if (f->kind == SIM_FLIP)
        sim_node_run(sim_home(h->testbed->sim), restart_later, h);
}

static void watch_disk(void *arg, sim_op op, const char *path)
{
    host *h = arg;
    sweep *w = h->testbed->sweep;
    unsigned number;
    char event[160];
    if (w->is_child || (w->targets.path && !strstr(path, w->targets.path)))
        return;
    name_file(h, path, event, sizeof event);
    /* The storage engine's own sweeps fail each write to an SSTable. */
    unsigned dense = op == SIM_APPEND && strstr(path, "/data/") ? 0 : DENSE_DISK_OPS;
    if (!is_chosen(w, event, dense, &number) || (!dense && number > 1))
        return;
    for (const disk_fault *f = disk_faults; f < disk_faults + ARRAY_LEN(disk_faults); f++)
        if (f->op == op && !w->is_child && fork_case(h->testbed, event, number, f->name))
            cause_disk_fault(h, f);
}

/* ---- a sweep ---- */

void sweep_begin(testbed *t, const sweep_targets *targets)
{
    t->sweep->targets = *targets;
    memset(t->sweep->counts, 0, sizeof t->sweep->counts);
    sim_tap(t->sim, tap_output, t);
    for (unsigned i = 0; i < MEMBERS; i++)
        if (targets->disks >> i & 1)
            sim_node_watch(t->hosts[i].member->host, SIM_READ | SIM_APPEND, watch_disk,
                           &t->hosts[i]);
}

void sweep_end(testbed *t)
{
    sim_tap(t->sim, NULL, NULL);
    for (unsigned i = 0; i < MEMBERS; i++)
        sim_node_watch(t->hosts[i].member->host, 0, NULL, NULL);
}

/* ---- the program ---- */

static _Noreturn void run_scenario(const scenario *s, unsigned stride, long only_case)
{
    sweep w = {s->name, stride, only_case};
    testbed_run(s, &w, only_case >= 0);
    if (!w.is_child)
        printf("%s: tried %u of %u cases, %u failed\n", s->name, w.tried, w.cases, w.failed);
    fflush(stdout);
    if (write_coverage)
        write_coverage();
    _exit(!w.is_child && w.failed);
}

int sweep_main(int argc, char **argv, const scenario *scenarios)
{
    unsigned stride = argc > 1 ? (unsigned)strtoul(argv[1], NULL, 10) : 1, failed = 0, ran = 0;
    long only_case = argc > 3 ? strtol(argv[3], NULL, 10) : -1;
    for (const scenario *s = scenarios; s->name && stride; s++) {
        if (argc > 2 && strcmp(argv[2], s->name) != 0)
            continue;
        pid_t pid = start_process();
        if (pid == 0)
            run_scenario(s, stride * sim_stride(), only_case);
        ran++;
        if (!succeeds(pid)) {
            fprintf(stderr, "%s has failed\n\n", s->name);
            failed++;
        }
    }
    if (!ran)
        fprintf(stderr, "usage: %s [STRIDE [SCENARIO [CASE]]]\n", argv[0]);
    return failed || !ran;
}
