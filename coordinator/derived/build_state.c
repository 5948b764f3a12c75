#include "coordinator/derived/build_state.h"

#include "coordinator/cluster/local_state.h"
#include "coordinator/cluster/versions.h"

static bytes state_key(arena *a, const uuid *id)
{
    char text[UUID_TEXT];
    return bytes_str(arena_printf(a, "index %s", uuid_format(*id, text)));
}

int co_fn build_state_put(coordinator *c, const uuid *id, bytes state, err_info *err)
{
    arena a;
    const schema *s = current_schema(c, c->home);
    arena_init(&a, 1024);
    mutation m = local_state_mutation(s, state_key(&a, id), state, env_now_us(c->home), &a);
    const mutation *list = &m;
    int r = storage_apply(c->storage, REQUEST(c->home, &a, err), &list, 1,
                          state.p ? WRITE_LOGGED : WRITE_URGENT);
    arena_done(&a);
    return r;
}

int co_fn build_state_get(coordinator *c, arena *a, const uuid *id, bytes *ret, err_info *err)
{
    const cell *found;
    local_state from = {c->storage, current_schema(c, c->home), c->info->partitioner};
    int r = local_state_find(&from, REQUEST(c->home, a, err), state_key(a, id), &found);
    *ret = !found ? BYTES_NULL : found->value.p ? found->value : BYTES_EMPTY;
    return r;
}

void co_fn build_state_invalidate(coordinator *c, const uuid *id, const char *name)
{
    err_info err = {0};
    if (build_state_put(c, id, BYTES_NULL, &err) < 0)
        log_error(c->home->log, "%s may lack the loaded rows: %s", name, err.text);
}
