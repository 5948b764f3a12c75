#include "server/core/state.h"

#include <stdlib.h>
#include <sys/param.h>

#include "base/hash.h"
#include "base/must.h"
#include "coordinator/cluster/local_state.h"
#include "gossip/releases.h"

/* The newest, in the arena; NULL: there was never one. */
static int co_fn state_find(node *n, const char *key, arena *a, const cell **ret, err_info *err)
{
    must_be(n, NODE_MAGIC);
    local_state from = {n->storage, n->fixed, n->info.partitioner};
    return local_state_find(&from, REQUEST(n->home, a, err), bytes_str(key), ret);
}

int co_fn state_get(node *n, const char *key, arena *a, bytes *ret, err_info *err)
{
    const cell *value;
    int r = state_find(n, key, a, &value, err);
    *ret = r == 0 && value ? arena_copy(a, value->value) : BYTES_NULL;
    return r;
}

/* The last write must win, also when the clock was set back meanwhile. A write that failed counts
 * too: no read sees it, but it may be in the commit log. */
static int co_fn state_write(node *n, const char *key, bytes value, write_way way, err_info *err)
{
    arena a;
    const cell *old;
    arena_init(&a, 1024);
    int r = state_find(n, key, &a, &old, err);
    if (r == 0) {
        int64_t last_us = MAX(n->state_written_us, old ? old->timestamp : 0);
        int64_t at_us = n->state_written_us = MAX(env_now_us(n->home), last_us + 1);
        const mutation m = local_state_mutation(n->fixed, bytes_str(key), value, at_us, &a);
        const mutation *list = &m;
        r = storage_apply(n->storage, REQUEST(n->home, NULL, err), &list, 1, way);
    }
    arena_done(&a);
    return r;
}

int co_fn state_put(node *n, const char *key, bytes value, err_info *err)
{
    int r = state_write(n, key, value, WRITE_LOGGED, err);
    return r < 0 ? r : storage_sync(n->storage, err);
}

/* A node that has left a ring founded by mistake has an SSTable, but a new host id. */
void co_fn state_secure_identity(node *n)
{
    const uuid *id = &local_state_table(n->fixed)->id;
    storage_table_stats stats;
    storage_stats(n->storage, id, &stats);
    if (!stats.sstables || node_is_first_start(n))
        storage_flush(n->storage, id, &(err_info){0});
}

/* ---- who am I? ---- */

static int co_fn host_id(node *n, arena *a, err_info *err)
{
    const cell *saved;
    int r = state_find(n, "host_id", a, &saved, err);
    if (r < 0)
        return r;
    if (saved && saved->value.n == 16) {
        memcpy(n->host_id.b, saved->value.p, 16);
        n->first_start_us = saved->timestamp;
        return 0;
    }
    n->first_start_us = env_now_us(n->home);
    uint64_t second = env_random(n->home);
    n->host_id = uuid_random(env_random(n->home), second);
    return state_put(n, "host_id", uuid_bytes(&n->host_id), err);
}

/* Every release writes "gossip_generation". "release" repeats it with the version of the writer,
 * and is written first, so that it is behind only if an earlier release has run since. */
int co_fn state_save_generation(node *n, err_info *err)
{
    uint8_t out[5] = {[4] = (uint8_t)release_net_version(RELEASE_CURRENT)};
    put_be32(out, (uint32_t)n->generation);
    int r = state_write(n, "release", bytes_of(out, 5), WRITE_LOGGED, err);
    return r < 0 ? r : state_put(n, "gossip_generation", bytes_of(out, 4), err);
}

bool state_is_of_this_release(bytes generation, bytes release)
{
    return generation.n == 4 && release.n == 5 && get_be32(release.p) >= get_be32(generation.p) &&
           release.p[4] == release_net_version(RELEASE_CURRENT);
}

int co_fn state_last_release(node *n, arena *a, release_number *ret, err_info *err)
{
    bytes v = BYTES_NULL;
    int32_t generation;
    int r = state_last_generation(n, a, &generation, err);
    if (r == 0)
        r = state_get(n, "release", a, &v, err);
    *ret = v.n == 5     ? release_of_net_version(bytes_str(arena_printf(a, "%u", v.p[4])))
           : generation ? RELEASE_UNKNOWN
                        : RELEASE_CURRENT;
    return r;
}

int co_fn state_set_generation(node *n, int32_t generation, err_info *err)
{
    uint8_t out[4];
    n->generation = generation;
    env_signal_change(n->home);
    put_be32(out, (uint32_t)generation);
    int r = state_save_generation(n, err);
    if (r != ERR_NO_SPACE)
        return r;
    /* A full disk must not prevent a start. If this is lost, the next start has its clock. */
    gossiper_set(n->gossiper, STATE_CHECKPOINT, BYTES_LIT(CHECKPOINT_UNSAVED));
    return state_write(n, "gossip_generation", bytes_of(out, 4), WRITE_VOLATILE, err);
}

int co_fn state_last_generation(node *n, arena *a, int32_t *ret, err_info *err)
{
    bytes v;
    int r = state_get(n, "gossip_generation", a, &v, err);
    *ret = v.n == 4 ? (int32_t)get_be32(v.p) : 0;
    return r;
}

/* Start time in seconds, and always larger than the last one. It is stored only when the node
 * announces it: a refused start must not make an old data directory look current. */
static int co_fn generation(node *n, arena *a, err_info *err)
{
    int32_t last, now = (int32_t)(n->info.started_us / 1000000);
    int r = state_last_generation(n, a, &last, err);
    n->generation = now > last ? now : last + 1;
    return r;
}

/* Parses initial_token into sorted tokens. */
static int configured_tokens(const config *c, partitioner p, arena *a, bytes **ret, err_info *err)
{
    const config_list *given = &c->initial_token;
    bytes *tokens = arena_array(a, bytes, given->n + 1);
    for (size_t i = 0; i < given->n; i++) {
        int r = token_from_text(p, bytes_str(given->p[i]), a, &tokens[i], err);
        if (r < 0)
            return r;
    }
    qsort(tokens, given->n, sizeof *tokens, bytes_order);
    for (size_t i = 1; i < given->n && !c->allow_duplicate_tokens; i++)
        if (bytes_eq(tokens[i - 1], tokens[i]))
            return err_set(err, ERR_CONFIG,
                           "initial_token lists the token %s twice. List each token once, or start "
                           "with -Dcassandra.allow_duplicate_tokens=true",
                           token_to_text(p, tokens[i], a));
    *ret = tokens;
    return 0;
}

int state_check_initial_tokens(const config *c, partitioner p, err_info *err)
{
    arena a;
    bytes *tokens;
    arena_init(&a, 4096);
    int r = configured_tokens(c, p, &a, &tokens, err);
    arena_done(&a);
    return r;
}

/* The tokens of a first start: those of initial_token, or random ones. */
static int choose_tokens(node *n, arena *a, bytes **ret, unsigned *ret_n, err_info *err)
{
    const config *c = n->config;
    *ret_n = (unsigned)(c->initial_token.n ? (int64_t)c->initial_token.n : c->num_tokens);
    if (c->initial_token.n)
        return configured_tokens(c, n->info.partitioner, a, ret, err);
    bytes *tokens = arena_array(a, bytes, *ret_n);
    for (unsigned i = 0; i < *ret_n; i++) {
        uint64_t second = env_random(n->home);
        tokens[i] = token_random(n->info.partitioner, env_random(n->home), second, a);
    }
    qsort(tokens, *ret_n, sizeof *tokens, bytes_order);
    *ret = tokens;
    return 0;
}

/* The ring knows this node by them, and its data lie where they say: no configuration changes them.
 */
static int saved_tokens(node *n, bytes saved, arena *a, endpoint *ret, err_info *err)
{
    reader in = reader_of(saved);
    unsigned count = (unsigned)rd_vint(&in);
    bytes *list = count <= saved.n ? arena_array(a, bytes, count) : NULL;
    for (unsigned i = 0; list && i < count; i++)
        list[i] = rd_vbytes(&in);
    if (!list || in.bad)
        return err_set(err, ERR_CORRUPT, "system.ilion_state: the saved tokens are corrupt");
    if (count != n->config->num_tokens)
        return err_set(err, ERR_CONFIG, "Cannot change the number of tokens from %u to %lld", count,
                       (long long)n->config->num_tokens);
    ret->tokens = list;
    ret->n_tokens = count;
    return 0;
}

int co_fn state_put_tokens(node *n, const bytes *tokens, unsigned count, err_info *err)
{
    buf out = {0};
    buf_vint(&out, count);
    for (unsigned i = 0; i < count; i++)
        buf_vbytes(&out, tokens[i]);
    int r = state_put(n, "tokens", buf_view(&out), err);
    buf_done(&out);
    return r;
}

static int co_fn tokens(node *n, arena *a, endpoint *ret, err_info *err)
{
    bytes v, *list = NULL;
    int r = state_get(n, "tokens", a, &v, err);
    if (r < 0)
        return r;
    if (v.n)
        return saved_tokens(n, v, a, ret, err);
    r = choose_tokens(n, a, &list, &ret->n_tokens, err);
    ret->tokens = list;
    bytes provisional = n->config->initial_token.n ? BYTES_EMPTY : BYTES_LIT("1");
    if (r == 0) /* synced with the tokens */
        r = state_write(n, STATE_TOKENS_PROVISIONAL, provisional, WRITE_LOGGED, err);
    return r < 0 ? r : state_put_tokens(n, list, ret->n_tokens, err);
}

/* Rows lie where the ring has placed this node: who changes that unaware loses sight of them. */
static int co_fn keep_place(node *n, const char *key, bool ignored, arena *a, err_info *err)
{
    bool dc = !strcmp(key, "dc");
    const char *now = dc ? n->config->dc : n->config->rack, *what = dc ? "data center" : "rack";
    bytes before;
    int r = state_get(n, key, a, &before, err);
    if (r < 0 || (before.p && bytes_eq_str(before, now)))
        return r;
    if (before.p && !ignored)
        return err_set(err, ERR_CONFIG,
                       "Cannot start node if snitch's %s (%s) differs from previous %s (%.*s). "
                       "Please fix the snitch configuration, decommission and rebootstrap this "
                       "node or use the flag -Dcassandra.ignore_%s=true.",
                       what, now, what, (int)before.n, before.p, key);
    return state_put(n, key, bytes_str(now), err);
}

int co_fn state_identity(node *n, arena *a, endpoint *ret, err_info *err)
{
    int r = tokens(n, a, ret, err); /* first: a configuration that does not fit changes nothing */
    if (r == 0)
        r = keep_place(n, "dc", n->config->ignore_dc, a, err);
    if (r == 0)
        r = keep_place(n, "rack", n->config->ignore_rack, a, err);
    if (r == 0)
        r = host_id(n, a, err);
    if (r == 0)
        r = generation(n, a, err);
    ret->host_id = n->host_id;
    ret->generation = n->generation;
    return r;
}

/* ---- what system_schema says of the system keyspaces ---- */

/* A scrub may have dropped some. */
static bool co_fn are_rows_stored(node *n, const mutations *ms, arena *a)
{
    for (const mutation *m = ms->p; m < ms->p + ms->n; m++) {
        read_result *found;
        const read_command cmd = {.table = m->table,
                                  .partitioner = n->info.partitioner,
                                  .key = m->key,
                                  .limit = UINT32_MAX,
                                  .partition_limit = UINT32_MAX};
        if (m->n_rows &&
            (storage_read(n->storage, REQUEST(n->home, a, &(err_info){0}), &cmd, &found) < 0 ||
             found->live_rows < m->n_rows))
            return false;
    }
    return true;
}

int co_fn state_system_schema(node *n, err_info *err)
{
    arena a;
    mutations ms = {0};
    buf all = {0};
    uint8_t digest[16];
    bytes last;
    schema *s = coordinator_schema(n->coordinator, n->home);
    arena_init(&a, 64 << 10);
    schema_put_system(s, &a, &ms);
    const mutation **list = mutations_list(&ms, &a);
    for (unsigned i = 0; i < ms.n; i++)
        mutation_encode(list[i], &all);
    hash_md5(buf_view(&all), digest);
    int r = state_get(n, "system_schema", &a, &last, err);
    if (r == 0 && !(bytes_eq(last, bytes_of(digest, 16)) && are_rows_stored(n, &ms, &a))) {
        r = storage_apply(n->storage, REQUEST(n->home, NULL, err), list, ms.n, WRITE_LOGGED);
        if (r == 0)
            r = state_put(n, "system_schema", bytes_of(digest, 16), err);
    }
    buf_done(&all);
    arena_done(&a);
    schema_unref(s);
    return r;
}
