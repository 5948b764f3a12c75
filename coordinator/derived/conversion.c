#include "coordinator/derived/conversion.h"

#include "coordinator/cluster/versions.h"
#include "coordinator/derived/build_state.h"
#include "coordinator/derived/index/indexes.h"
#include "coordinator/derived/index/old_index.h"
#include "storage/storage.h"

enum { POLL_US = 100000 };

static void log_failure(coordinator *c, const char *keyspace, const char *name, const err_info *why)
{
    log_error(c->home->log,
              "Failed to delete the files that an earlier release wrote for index %s.%s. The "
              "next start tries again; do not downgrade before it: %s",
              keyspace, name, why->text);
}

/* Writes no longer maintain the old table. So its build state goes first, and durably: after a
 * downgrade, the earlier release then builds the index again. Returns 1 if there is such a table,
 * and its former state. */
static int co_fn remove_state(coordinator *c, const index_def *ix, request *rq, bytes *ret_state)
{
    int r = build_state_get(c, rq->arena, &ix->id, ret_state, rq->err);
    if (r < 0 || (!ret_state->p && !storage_has_rows(c->storage, &ix->id)))
        return r;
    log_info(c->home->log, "Rebuilding index %s, which an earlier release built", ix->name);
    r = build_state_put(c, &ix->id, BYTES_NULL, rq->err);
    if (r == 0)
        r = storage_sync(c->storage, rq->err);
    return r < 0 ? r : 1;
}

static void keep_serving(coordinator *c, const index_def *ix)
{
    old_index *x = xmalloc(sizeof *x);
    *x = (old_index){c->old_indexes, ix->id, storage_mark_generation(c->storage), true};
    c->old_indexes = x;
}

void co_fn conversion_retire_old_index(coordinator *c, const table *t, const index_def *ix,
                                       bool is_starting)
{
    arena a;
    err_info err = {0};
    bytes state;
    arena_init(&a, 1024);
    int r = remove_state(c, ix, REQUEST(c->home, &a, &err), &state);
    if (r > 0 && is_starting && old_index_is_usable(ix, state))
        keep_serving(c, ix);
    else if (r > 0)
        r = storage_drop(c->storage, &ix->id, &err);
    if (r < 0)
        log_failure(c, t->keyspace, ix->name, &err);
    arena_done(&a);
}

/* Drops the table once its index has files, or is gone. */
static void co_fn drop_if_replaced(coordinator *c, old_index *x)
{
    char id[UUID_TEXT];
    const table *t;
    err_info err = {0};
    schema *s = coordinator_schema(c, c->home);
    const index_def *ix = coordinator_find_index(s, &x->id, &t);
    x->serves = ix && !coordinator_has_built(c, t, ix);
    if (!x->serves && storage_drop(c->storage, &x->id, &err) < 0)
        log_failure(c, ix ? t->keyspace : "", ix ? ix->name : uuid_format(x->id, id), &err);
    schema_unref(s);
}

static void co_fn drop_all(void *arg)
{
    coordinator *c = arg;
    for (bool has_more = true; has_more && background_sleep_us(&c->tasks, POLL_US);) {
        has_more = false;
        for (old_index *x = c->old_indexes; x; x = x->next) {
            if (x->serves)
                drop_if_replaced(c, x);
            has_more |= x->serves;
        }
    }
}

void conversion_start(coordinator *c)
{
    if (c->old_indexes)
        background_spawn(&c->tasks, drop_all, c);
}

void conversion_free(coordinator *c)
{
    for (old_index *x; (x = c->old_indexes); free(x))
        c->old_indexes = x->next;
}
