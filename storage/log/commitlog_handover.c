/* commitlog_handover.c: passes a stream's buffered records to the kernel.
 *
 * An append only fills the page cache, and takes less time than waking another thread. So the
 * worker makes it itself, once in each loop iteration. But the kernel blocks an append when the
 * disk is far behind, or the file system's journal is stalled. After one such append the stream is
 * slow for a while, and an I/O thread appends:
 *   - The buffer file is not used, because a store into it can block for the same reasons. A write
 *     becomes visible only after its append.
 *   - The first writer that waits starts the append, for all writers of that loop iteration.
 *   - While it runs, the stream takes no records.
 */
#include <sys/param.h>

#include "runtime/rare_path.h"
#include "storage/log/commitlog_internal.h"

enum {
    STALL_US = 50000,
    /* A stream stays slow for this multiple of a stall, so stalls take 1 % of a worker's time. */
    SLOW_FACTOR = 100,
    SLOW_MAX_US = 600000000,
    SURPRISE_STALL_US = 1000
};

typedef struct append_job {
    env *env;
    file *file;
    bytes records;
    int64_t stall_us; /* how long the kernel has blocked the append; 0: not for long */
} append_job;

/* Appends the records, and sets stall_us if the kernel blocked the thread for long. Preemption does
 * not count as blocking. */
static int append_records(void *arg, err_info *err)
{
    append_job *j = arg;
    const uint64_t blocked = env_blocked_count(j->env);
    const int64_t began_ns = env_tick_ns(j->env);
    const int r = file_append(j->file, j->records.p, j->records.n, err);
    const int64_t took_us = (env_tick_ns(j->env) - began_ns) / 1000;
    if (took_us >= STALL_US && env_blocked_count(j->env) != blocked)
        j->stall_us = took_us;
    return r;
}

/* Runs the append on an I/O thread. Returns ERR_CLOSED if the segment was given up meanwhile. */
static int co_fn append_on_io_thread(log_stream *s, append_job *j, err_info *err)
{
    log_segment *g = s->current;
    REACHED("an I/O thread appends to the commit log");
    s->appending = true;
    g->jobs++;
    int r = env_offload_job(s->env, POOL_IO, append_records, j, err);
    g->jobs--;
    s->appending = false;
    co_signal(s->env, &s->append_ended);
    if (g->given_up)
        r = ERR_CLOSED;
    log_stream_release_segment(s, g);
    return r;
}

/* Chooses whether the worker or an I/O thread makes the next append. Call it after a successful
 * append, with the time for which that append stalled. */
static void choose_thread(log_stream *s, int64_t stall_us)
{
    if (!stall_us && SURPRISE("the kernel blocks an append to the commit log"))
        stall_us = SURPRISE_STALL_US;
    if (__builtin_expect(!stall_us && !s->is_slow, 1)) {
        buffer_file_written(&s->copy, s->current->id, s->current->size);
        return;
    }
    const int64_t now_us = env_mono_us(s->env);
    s->slow_until_us = MAX(s->slow_until_us, now_us + MIN(stall_us * SLOW_FACTOR, SLOW_MAX_US));
    s->is_slow = now_us < s->slow_until_us;
    if (!s->is_slow)
        buffer_file_reset(&s->copy, s->current->id, s->current->size);
}

static int co_fn append_pending(log_stream *s, err_info *err)
{
    err_info why;
    append_job j = {s->env, s->current->file, buf_view(&s->pending)};
    const int r = s->is_slow ? append_on_io_thread(s, &j, &why) : append_records(&j, &why);
    if (r == 0) {
        s->current->written += s->pending.n;
        s->handed += s->pending.n;
        s->pending.n = 0;
        if (s->pending.cap > KEPT_MAX)
            buf_done(&s->pending);
        choose_thread(s, j.stall_us);
        return 0;
    }
    if (r == ERR_CLOSED)
        return err_set(err, ERR_IO, "the commit log could not be written");
    if (err)
        *err = why;
    if (r != ERR_NO_SPACE)
        return log_stream_fail(s, r, &why);
    s->torn = true;
    return log_stream_run_out_of_space(s, &why, err);
}

int co_fn log_stream_hand_over(log_stream *s, err_info *err)
{
    while (s->appending)
        co_wait(s->env, &s->append_ended, NO_DEADLINE);
    if (s->failed) {
        if (err)
            *err = s->why;
        return s->failed;
    }
    if (s->pending.n == 0)
        return 0;
    return s->torn ? log_stream_no_space(s, err) : append_pending(s, err);
}

int co_fn log_stream_wait_handed(log_stream *s, uint64_t mark, err_info *err)
{
    const bool is_sure =
        s->current && s->current->reserved && !s->failed && !s->torn && !s->is_slow;
    if (is_sure || s->handed >= mark)
        return 0;
    co_wait(s->env, &s->turn_ended, NO_DEADLINE);
    while (s->appending && s->handed < mark)
        co_wait(s->env, &s->append_ended, NO_DEADLINE);
    if (log_stream_lost(s, mark, err))
        return ERR_IO;
    return s->handed < mark ? log_stream_hand_over(s, err) : 0;
}
