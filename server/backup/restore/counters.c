/* counters.c: whether the backup's counters can be loaded into a table that has rows.
 *
 * A counter is the sum of one shard for each node, and a merge keeps the newer of two shards. Once
 * a counter has started again from zero, or comes from another table, the merged shards add up to a
 * value that it never had. So a table may only have shards that the backup has too.
 */
#include "coordinator/replicas/truncations.h"
#include "model/read/page_position.h"
#include "server/backup/restore/definitions.h"

enum { PAGE_ROWS = 5000, PAGE_BYTES = 1 << 20 };

/* A shard's clock is the time of its last increment. */
static bool is_newer(const row *r, int64_t since_us)
{
    for (uint32_t i = 0; r && i < r->n_cells; i++)
        if ((r->cells[i].flags & CELL_COUNTER) && counter_last_clock(r->cells[i].value) > since_us)
            return true;
    return false;
}

static bool has_newer(const read_result *page, int64_t since_us)
{
    bool found = false;
    for (const partition *p = page->partitions; p < page->partitions + page->n_partitions; p++) {
        found |= is_newer(p->static_row, since_us);
        for (uint32_t i = 0; i < p->n_rows; i++)
            found |= is_newer(p->rows[i], since_us);
    }
    return found;
}

/* All nodes are up, but there may be fewer than the replication factor. */
static int co_fn read_page(backup_task *t, request *rq, const table *of, const page_position *at,
                           read_result **ret)
{
    static const consistency levels[] = {CL_ALL, CL_QUORUM, CL_ONE};
    read_command command = read_command_for(t->node->coordinator, rq, &of->id, BYTES_NULL);
    command.with_static = table_has_static(of);
    command.limit = PAGE_ROWS;
    command.max_bytes = PAGE_BYTES;
    page_position_resume(at, &command);
    int r = ERR_UNAVAILABLE;
    for (size_t i = 0; i < ARRAY_LEN(levels) && r == ERR_UNAVAILABLE; i++)
        r = coordinate_read(t->node->coordinator, rq, &(read_request){of->in, &command, levels[i]},
                            ret);
    return r;
}

static int co_fn find_increment(backup_task *t, const table *of, int64_t since_us, bool *ret)
{
    page_position at = {0};
    arena scratch;
    int r = 1;
    arena_init(&scratch, 64 << 10);
    for (*ret = false; r > 0 && !*ret; arena_reset(&scratch)) {
        read_result *page;
        if ((r = task_check_stop(t)) < 0 ||
            (r = read_page(t, REQUEST(t->node->home, &scratch, &t->err), of, &at, &page)) < 0)
            break;
        *ret = has_newer(page, since_us);
        r = page_position_advance(&at, page, &t->err);
    }
    arena_done(&scratch);
    page_position_done(&at);
    return r < 0 ? r : 0;
}

static int read_creation(void *arg, request *rq, const schema_moment *now, mutations *ret)
{
    table_record *record = arg;
    (void)rq, (void)ret;
    *record = table_history_get(now->reach.history, &record->id);
    return 0;
}

/* A table that is younger than the backup has no increment of its own from before its creation.
 * That bound does not depend on the clocks of the backup's cluster. */
static int co_fn was_incremented(restore_plan *p, const table *of, bool *ret)
{
    backup_task *t = &p->job->task;
    int64_t at_ms = p->job->order.at_ms;
    int64_t backup_us = ((at_ms ? at_ms : p->manifest.frozen_ms) + 1) * 1000;
    table_record record = {of->id};
    int r = coordinate_schema_change(t->node->coordinator, TASK_REQUEST(t),
                                     &(schema_change){read_creation, &record});
    int64_t since_us = record.created_us > backup_us ? record.created_us : backup_us;
    return r < 0 ? r : find_increment(t, of, since_us, ret);
}

/* Checks that a counter table can take the backup's rows. Returns 1 if the table has continued to
 * count from the backup's values, and must stay as it is. That applies to the backup's own table,
 * and to one that the interrupted run has completed and opened. */
static int co_fn check_table(restore_plan *p, const restore_target *x, const table *live)
{
    backup_task *t = &p->job->task;
    bool is_source = uuid_eq(x->id, x->source);
    bool was_truncated =
        truncations_ballot_floor(t->node->coordinator, &x->id) > p->manifest.id.started_ms * 1000;
    bool differs = !is_source && !p->resumes && !table_is_restored_from(p, x, &x->id);
    int r = differs ? 0 : was_incremented(p, live, &differs);
    if (r < 0 || !differs)
        return r;
    bool was_opened = p->resumes && table_is_restored_from(p, x, &x->id) &&
                      live->restore.written_us && !live->restore.command;
    if ((is_source || was_opened) && !was_truncated)
        return 1;
    return err_set(&t->err, ERR_INVALID,
                   "table %s.%s has counters that do not come from this backup, and a merge would "
                   "give them values that they never had. Use --replace, or another name with --as",
                   x->keyspace, x->name);
}

int co_fn counters_check(restore_plan *p)
{
    const node *n = p->job->task.node;
    schema *s = coordinator_schema(n->coordinator, n->home);
    restore_order *o = &p->order;
    unsigned kept = 0;
    int r = 0;
    for (unsigned i = 0; i < o->n && r >= 0; i++) {
        const restore_target x = o->targets[i];
        const table *live = schema_table_by_id(s, &x.id);
        bool merges = o->mode != RESTORE_REPLACE && x.had_rows && live && table_is_counter(live);
        r = merges ? check_table(p, &x, live) : 0;
        if (r > 0)
            job_say(p->job,
                    "Table %s.%s is not loaded: its counters have continued from the backup's "
                    "values. Use --replace to set them back",
                    x.keyspace, x.name);
        else
            o->targets[kept++] = x;
    }
    o->n = kept;
    schema_unref(s);
    return r < 0 ? r : 0;
}
