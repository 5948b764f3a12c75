/* index_waiting.c: see index_waiting.h. */
#include "coordinator/index/index_waiting.h"

#include "base/must.h"
#include "storage/storage.h"

enum { LOOK_US = 2000 };

/* ---- what is built ---- */

static int find_waiting(const coordinator *c, const uuid *id)
{
    for (size_t i = 0; i < c->indexes.waiting.n; i++)
        if (uuid_eq(c->indexes.waiting.p[i].id, *id))
            return (int)i;
    return -1;
}

bool coordinator_has_built(coordinator *c, const index_def *ix)
{
    if (!atomic_load(&c->indexes.n_waiting))
        return ix->column;
    pthread_mutex_lock(&c->lock);
    int at = find_waiting(c, &ix->id);
    bool built = ix->column && (at < 0 || c->indexes.waiting.p[at].serves);
    pthread_mutex_unlock(&c->lock);
    return built;
}

bool coordinator_has_built_view(coordinator *c, const table *view)
{
    pthread_mutex_lock(&c->lock);
    bool built = find_waiting(c, &view->id) < 0;
    pthread_mutex_unlock(&c->lock);
    return built;
}

void index_waiting_add(coordinator *c, const uuid *id, bool serves)
{
    unbuilt_index x = {.id = *id, .serves = serves, .followed = serves};
    pthread_mutex_lock(&c->lock);
    int at = find_waiting(c, id);
    if (at >= 0)
        c->indexes.waiting.p[at].again = true;
    else
        vec_push(&c->indexes.waiting, x);
    atomic_store(&c->indexes.n_waiting, (unsigned)c->indexes.waiting.n);
    pthread_mutex_unlock(&c->lock);
}

void index_waiting_drop(coordinator *c, const uuid *id)
{
    pthread_mutex_lock(&c->lock);
    int at = find_waiting(c, id);
    if (at >= 0)
        c->indexes.waiting.p[at] = c->indexes.waiting.p[--c->indexes.waiting.n];
    atomic_store(&c->indexes.n_waiting, (unsigned)c->indexes.waiting.n);
    pthread_mutex_unlock(&c->lock);
}

void index_waiting_follow(coordinator *c, const uuid *view)
{
    pthread_mutex_lock(&c->lock);
    int at = find_waiting(c, view);
    if (at >= 0)
        c->indexes.waiting.p[at].followed = true;
    pthread_mutex_unlock(&c->lock);
}

bool index_waiting_is_followed(coordinator *c, const uuid *view)
{
    if (!atomic_load(&c->indexes.n_waiting))
        return true;
    pthread_mutex_lock(&c->lock);
    int at = find_waiting(c, view);
    bool followed = at < 0 || c->indexes.waiting.p[at].followed;
    pthread_mutex_unlock(&c->lock);
    return followed;
}

int co_fn indexes_await(coordinator *c, request *rq, const index_def *ix)
{
    int64_t begun = env_mono_us(rq->env);
    int64_t until = begun + (coordinator_deadline(rq, c->range_timeout_us) - begun) / 2;
    while (!coordinator_has_built(c, ix)) {
        if (env_mono_us(rq->env) >= until)
            return err_set(rq->err, ERR_IO, "The secondary index '%s' is not yet available",
                           ix->name);
        env_sleep_us(rq->env, LOOK_US);
    }
    return 0;
}

bool index_waiting_again(coordinator *c, const uuid *id, bool again)
{
    pthread_mutex_lock(&c->lock);
    int at = find_waiting(c, id);
    bool before = at >= 0 && c->indexes.waiting.p[at].again;
    if (at >= 0)
        c->indexes.waiting.p[at].again = again;
    pthread_mutex_unlock(&c->lock);
    return before;
}

/* ---- what this node remembers: rows of system.ilion_state ---- "index <id>": empty: built; else
 * the position that the build has come to. ---- */

/* Precedes the state of an index with long forms, whose entries earlier releases derive in another
 * way. They read it as a build that is at its start, so either release rebuilds what the other has
 * built. Entries that are left over do no harm: a read compares the row. */
#define STATE_PREFIX BYTES_LIT("\2\0\0")

static bool has_state_prefix(bytes state)
{
    return state.n >= STATE_PREFIX.n && bytes_eq(bytes_of(state.p, STATE_PREFIX.n), STATE_PREFIX);
}

static bytes state_key(arena *a, const uuid *id)
{
    char text[UUID_TEXT];
    return bytes_str(arena_printf(a, "index %s", uuid_format(*id, text)));
}

static const table *state_table(coordinator *c)
{
    const table *t = schema_table(c->workers[c->home->worker].schema, "system", "ilion_state");
    must(t);
    return t;
}

int co_fn index_state_put(coordinator *c, const uuid *id, bytes value, err_info *err)
{
    arena a;
    mutation m;
    row_builder b;
    const mutation *list = &m;
    int64_t now = env_now_us(c->home);
    arena_init(&a, 1024);
    bytes key = state_key(&a, id);
    row_builder_init(&b, state_table(c), &a, &m, &key, now);
    if (value.p) {
        const table *t;
        const index_def *ix = coordinator_find_index(c->workers[c->home->worker].schema, id, &t);
        if (ix && ix->column && index_has_long_forms(ix))
            value = arena_join(&a, STATE_PREFIX, value);
        row_builder_row(&b, NULL);
        row_builder_set(&b, "value", value);
    } else {
        m.deletion = (deletion){now, (int32_t)(now / 1000000)};
    }
    int r = storage_apply(c->storage, REQUEST(c->home, &a, err), &list, 1, WRITE_LOGGED);
    arena_done(&a);
    return r;
}

static int co_fn read_state(coordinator *c, arena *a, const uuid *id, bytes *ret, err_info *err)
{
    const table *t = state_table(c);
    read_result *found;
    read_command cmd = {.table = t->id,
                        .partitioner = c->info->partitioner,
                        .key = state_key(a, id),
                        .limit = 1,
                        .partition_limit = 1,
                        .now_s = env_now_us(c->home) / 1000000};
    int r = storage_read(c->storage, REQUEST(c->home, a, err), &cmd, &found);
    const cell *value =
        r == 0 && found->live_rows
            ? row_find(found->partitions[0].rows[0], table_column(t, BYTES_LIT("value"))->id)
            : NULL;
    *ret = value ? value->value.p ? value->value : BYTES_EMPTY : BYTES_NULL;
    return r;
}

int co_fn index_state_get(coordinator *c, arena *a, const uuid *id, bytes *ret, err_info *err)
{
    int r = read_state(c, a, id, ret, err);
    if (has_state_prefix(*ret))
        *ret = bytes_of(ret->p + STATE_PREFIX.n, ret->n - STATE_PREFIX.n);
    return r;
}

bool co_fn index_state_forget_outdated(coordinator *c, const index_def *ix)
{
    arena a;
    err_info err = {0};
    bytes state = BYTES_NULL;
    arena_init(&a, 1024);
    if (index_has_long_forms(ix))
        read_state(c, &a, &ix->id, &state, &err);
    bool outdated = state.p && !has_state_prefix(state);
    arena_done(&a);
    if (!outdated)
        return false;
    log_info(c->home->log, "Rebuilding index %s, which an earlier release built", ix->name);
    if (index_state_put(c, &ix->id, BYTES_NULL, &err) < 0)
        log_error(c->home->log, "Failed to reset index %s; run nodetool rebuild_index: %s",
                  ix->name, err.text);
    return true;
}
