/* capture.c: see capture.h. */
#include "coordinator/order/capture.h"

#include "coordinator/admit/admit.h"
#include "coordinator/replicate/replicate.h"
#include "coordinator/request/writes.h"
#include "model/cdc/changes.h"
#include "model/cdc/log_row.h"
#include "model/cdc/streams.h"
#include "runtime/rare_path.h"

enum { REWRITES_MAX = 3, MEMORY_PER_MUTATION_BYTE = 16 };

/* ---- the rows before the write ---- */

static consistency image_level(consistency cl)
{
    return cl == CL_ANY ? CL_ONE : cl == CL_ALL ? CL_QUORUM : cl;
}

/* False: the mutations write no row. */
static bool select_written(const change_source *from, arena *a, read_command *cmd)
{
    clustering_slice *slices = NULL;
    uint32_t n = 0;
    for (size_t i = 0; i < from->n; i++) {
        const mutation *m = from->mutations[i];
        cmd->with_static |= m->static_row != NULL;
        for (uint32_t k = 0; k < m->n_rows; k++) {
            slices = arena_grow(a, slices, n, sizeof *slices);
            slices[n++] = slice_of_row(m->rows[k].clustering, a);
        }
    }
    if (n)
        read_command_set_slices(cmd, slices, n, a);
    cmd->static_only = n == 0;
    return n || cmd->with_static;
}

/* Clients and their retry policies expect the errors of a write. */
static int as_write_error(int code, const write_request *w, err_info *err)
{
    if (code != ERR_READ_TIMEOUT && code != ERR_READ_FAILURE)
        return code;
    err->write_type = write_kind_name(w->kind);
    return err->code = code == ERR_READ_TIMEOUT ? ERR_WRITE_TIMEOUT : ERR_WRITE_FAILURE;
}

static int co_fn read_before(coordinator *c, request *rq, const write_request *w,
                             change_source *from)
{
    read_result *found;
    read_command cmd = read_command_for(c, rq, &from->base->id, from->mutations[0]->key);
    if (!select_written(from, rq->arena, &cmd))
        return 0;
    int r =
        coordinate_read(c, rq, &(read_request){from->base->in, &cmd, image_level(w->cl)}, &found);
    if (r == 0 && found->n_partitions)
        from->before = found->partitions;
    return as_write_error(r, w, rq->err);
}

/* ---- log mutations ---- */

static size_t count_same_partition(const mutation *const *ms, size_t n)
{
    size_t same = 1;
    while (same < n && uuid_eq(ms[same]->table, ms[0]->table) &&
           bytes_eq(ms[same]->key, ms[0]->key))
        same++;
    return same;
}

static int co_fn derive(coordinator *c, request *rq, const write_request *w, change_source *from,
                        mutation *ret)
{
    int r = cdc_has_images(&from->base->options.capture) ? read_before(c, rq, w, from) : 0;
    if (r < 0)
        return r;
    from->now_us = env_now_us(rq->env);
    from->random = env_random(rq->env);
    from->max_bytes = rq->arena->used + MEMORY_PER_MUTATION_BYTE * c->mutation_max;
    r = changes_to_log(from, rq->arena, ret, rq->err);
    return r < 0 ? r : request_yield(rq);
}

static int co_fn add_changes(coordinator *c, request *rq, const write_request *w,
                             write_request *log)
{
    schema *s = coordinator_schema(c, rq->env);
    int r = 0;
    for (size_t i = 0, n; i < w->n && r == 0; i += n) {
        n = count_same_partition(w->mutations + i, w->n - i);
        change_source from = {schema_table_by_id(s, &w->mutations[i]->table), w->mutations + i, n};
        if (!from.base || !from.base->options.capture.enabled)
            continue;
        mutation *m = arena_new(rq->arena, mutation);
        r = derive(c, rq, w, &from, m);
        if (r == 0 && m->n_rows)
            write_add(log, rq->arena, m, w->keyspaces[i]);
    }
    schema_unref(s);
    return r;
}

int co_fn capture_changes(coordinator *c, request *rq, write_request *w, consistency cl)
{
    if (!capture_may_apply(c, rq, w))
        return 0;
    write_request source = *w, *log = arena_new(rq->arena, write_request);
    source.cl = cl;
    log->cl = w->cl;
    log->kind = w->kind == WRITE_BATCH ? WRITE_UNLOGGED_BATCH : w->kind;
    int r = add_changes(c, rq, &source, log);
    if (r == 0)
        r = admit_size(c, rq, log->mutations, log->n);
    for (size_t i = 0; i < log->n && r == 0; i++)
        r = coordinate_check(c, rq, log->keyspaces[i], log->mutations[i]->key, cl);
    if (r == 0 && log->n)
        w->log = log;
    return r;
}

/* ---- lateness ---- */

static bool is_late(const write_request *log, int64_t now_us)
{
    for (size_t i = 0; i < log->n; i++)
        if (now_us - log_time_us(log->mutations[i]) > CDC_LATE_US)
            return true;
    return false;
}

/* Unavailable would tell the client that nothing was written. */
static int unconfirmed(request *rq, const write_request *log)
{
    REACHED("a change cannot be confirmed in the CDC log");
    rq->err->write_type = write_kind_name(log->kind);
    return coordinator_timeout(rq->err, ERR_WRITE_TIMEOUT, &(answer_count){log->cl, 0, 1, 0});
}

static int co_fn write_log(coordinator *c, request *rq, const write_request *log)
{
    int r = replicate(c, rq, log, &(decided_write){0});
    return r == ERR_UNAVAILABLE ? unconfirmed(rq, log) : r;
}

int co_fn capture_confirm(coordinator *c, request *rq, const write_request *w, consistency cl)
{
    const write_request *log = w->log;
    if (!log)
        return 0;
    write_request last = *log;
    bool met = log->cl == cl || log->cl == CL_ANY || log->cl == CL_ONE;
    int r = met ? 0 : write_log(c, rq, log);
    for (unsigned i = 0; r == 0 && is_late(&last, env_now_us(rq->env)); i++) {
        if (i == REWRITES_MAX)
            return unconfirmed(rq, log);
        REACHED("a late change is written to the CDC log again");
        const mutation **later = arena_array(rq->arena, const mutation *, log->n);
        for (size_t k = 0; k < log->n; k++)
            later[k] = log_postpone(log->mutations[k], env_now_us(rq->env), rq->arena);
        last.mutations = later;
        r = write_log(c, rq, &last);
    }
    return r;
}
