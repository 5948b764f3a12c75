#include "coordinator/derived/build_state.h"

#include "coordinator/cluster/local_state.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/derived/index/indexes.h"

/* Precedes the state of an index whose kind says has_new_format. Earlier releases read it as a
 * build that is at its start, so either release rebuilds what the other has built. Entries that are
 * left over do no harm: a read compares the row. */
#define STATE_PREFIX BYTES_LIT("\2\0\0")

static bool has_state_prefix(bytes state)
{
    return state.n >= STATE_PREFIX.n && bytes_eq(bytes_of(state.p, STATE_PREFIX.n), STATE_PREFIX);
}

static bool needs_state_prefix(const index_def *ix)
{
    const index_kind *kind = index_kind_of(ix);
    return kind->has_new_format && kind->has_new_format(ix);
}

static bytes state_key(arena *a, const uuid *id)
{
    char text[UUID_TEXT];
    return bytes_str(arena_printf(a, "index %s", uuid_format(*id, text)));
}

int co_fn build_state_put(coordinator *c, const uuid *id, bytes state, err_info *err)
{
    arena a;
    const table *t;
    const schema *s = current_schema(c, c->home);
    const index_def *ix = coordinator_find_index(s, id, &t);
    arena_init(&a, 1024);
    if (state.p && ix && ix->column && needs_state_prefix(ix))
        state = arena_join(&a, STATE_PREFIX, state);
    mutation m = local_state_mutation(s, state_key(&a, id), state, env_now_us(c->home), &a);
    const mutation *list = &m;
    int r = storage_apply(c->storage, REQUEST(c->home, &a, err), &list, 1, WRITE_LOGGED);
    arena_done(&a);
    return r;
}

static int co_fn read_state(coordinator *c, arena *a, const uuid *id, bytes *ret, err_info *err)
{
    const cell *found;
    local_state from = {c->storage, current_schema(c, c->home), c->info->partitioner};
    int r = local_state_find(&from, REQUEST(c->home, a, err), state_key(a, id), &found);
    *ret = !found ? BYTES_NULL : found->value.p ? found->value : BYTES_EMPTY;
    return r;
}

int co_fn build_state_get(coordinator *c, arena *a, const uuid *id, bytes *ret, err_info *err)
{
    int r = read_state(c, a, id, ret, err);
    if (has_state_prefix(*ret))
        *ret = bytes_of(ret->p + STATE_PREFIX.n, ret->n - STATE_PREFIX.n);
    return r;
}

void co_fn build_state_invalidate(coordinator *c, const uuid *id, const char *name)
{
    err_info err = {0};
    if (build_state_put(c, id, BYTES_NULL, &err) < 0)
        log_error(c->home->log, "%s may lack the loaded rows: %s", name, err.text);
}

bool co_fn build_state_reset_outdated(coordinator *c, const table *t, const index_def *ix)
{
    arena a;
    err_info err = {0};
    bytes state = BYTES_NULL;
    arena_init(&a, 1024);
    if (needs_state_prefix(ix))
        read_state(c, &a, &ix->id, &state, &err);
    bool outdated = state.p && !has_state_prefix(state);
    arena_done(&a);
    if (!outdated)
        return false;
    log_info(c->home->log, "Rebuilding index %s, which an earlier release built", ix->name);
    if (build_state_put(c, &ix->id, BYTES_NULL, &err) < 0)
        log_error(c->home->log, "Failed to reset index %s; run nodetool rebuild_index %s %s %s: %s",
                  ix->name, t->keyspace, t->name, ix->name, err.text);
    return true;
}
