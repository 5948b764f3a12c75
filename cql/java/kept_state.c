/* The state and the garbage of the calls share one block of memory. When that is full, the state is
 * converted to CQL and the block starts anew. So nothing is left to free between two rows. */
#include "cql/java/kept_state.h"

#include "cql/java/methods.h"
#include "cql/java/tree.h"

enum {
    BLOCK_LEAST = 8 << 10,
    BLOCK_MOST = MEMORY_MAX / 4,
    TOUCHES_LEAST = 16,
};

struct kept_state {
    const script *script;
    arena *arena;
    uint8_t *block;
    size_t size;
    size_t loaded, used; /* of the block: by the state when it was converted, and by now */
    value value;
    uint32_t identities;
    watch watch;
};

/* ---- which functions ---- */

static bool is_state(const node *x)
{
    return x && x->kind == N_LOCAL && x->local->slot == 0;
}

/* Removing from a list moves the elements that were touched. */
static bool is_watched(const method *f, const type *state)
{
    const bool removes = f->run == run_remove || f->run == run_remove_key || f->run == run_clear;
    return f->run == run_size || f->run == run_contains || f->run == run_get || f->run == run_put ||
           f->run == run_add || f->run == run_add_all || f->run == run_element ||
           (removes && state->kind != TYPE_LIST);
}

/* Whether the state appears other than in a return, a comparison or a call that is watched. */
static bool escapes(const node *x, const type *state)
{
    if (!x || is_state(x))
        return x;
    for (unsigned i = 0; i < x->n; i++) {
        const bool harmless = x->kind == N_RETURN || x->kind == N_SAME ||
                              (x->kind == N_CALL && i == 0 && is_watched(x->method, state));
        if (!(harmless && is_state(x->items[i])) && escapes(x->items[i], state))
            return true;
    }
    return false;
}

/* Whether CQL tells the same keys apart as Java does. */
static bool has_same_equality(const type *key)
{
    return !type_has_elements(key) && key->kind != TYPE_DECIMAL &&
           (class_of_cql(key) != C_BUFFER || key->kind == TYPE_BLOB);
}

bool kept_state_suits(const script *s)
{
    const type *t = s->function->returns;
    return type_is_collection(t) && (t->kind == TYPE_LIST || has_same_equality(t->args[0])) &&
           !escapes(s->body, t);
}

/* ---- after a call ---- */

/* Makes the element what the next call would get from CQL. False: that fails or gives null. Its
 * bytes are copied, because they may be those of the row. */
static bool co_fn renew(machine *m, const type *t, value *element)
{
    const bytes encoded = value_to_cql(m, t, *element);
    if (!encoded.p || !machine_reserve(m, encoded.n))
        return false;
    const value fresh = value_of_cql(m, t, arena_copy(m->arena, encoded));
    if (!fresh.id || m->stopped)
        return false;
    *element = fresh;
    return true;
}

static bool co_fn renew_key(machine *m, const type *t, entry *e)
{
    value key = e->key;
    if (!renew(m, t, &key) || !value_equal(m, key, e->key))
        return false;
    e->key = key;
    return true;
}

static bool co_fn renew_touched(machine *m, const type *t, value state, touch x)
{
    if (t->kind == TYPE_LIST)
        return renew(m, t->args[0], &state.list->at[x.index]);
    return (!x.is_new || renew_key(m, t->args[0], x.entry)) &&
           (t->kind == TYPE_SET || renew(m, t->args[1], &x.entry->value));
}

/* False: the result must be converted as a whole, which also reports what is wrong with it. */
static bool co_fn settle(kept_state *k, machine *m)
{
    const watch *w = &k->watch;
    bool settled = k->value.id && value_same(m->result, k->value) && w->n <= w->most;
    for (unsigned i = 0; settled && i < w->n; i++)
        settled =
            !m->arena->used && renew_touched(m, k->script->function->returns, k->value, w->at[i]);
    m->stopped = m->ended;
    return settled && !m->arena->used;
}

/* Leaves more space for garbage than the state takes, so that conversions get rarer as they get
 * dearer. A request that is short of memory does without. */
static void fit_block(kept_state *k)
{
    const memory_account *account = arena_account(k->arena);
    size_t size = BLOCK_LEAST;
    while (size < 2 * k->loaded && size < BLOCK_MOST)
        size *= 2;
    if (size <= k->size ||
        (account && (account_exceeds(account, 4 * size) || !account_fits(account, size))))
        return;
    k->block = arena_alloc(k->arena, size);
    k->size = size;
}

/* ---- the call ---- */

kept_state *kept_state_new(const script *s, arena *a)
{
    kept_state *k = arena_new(a, kept_state);
    *k = (kept_state){.script = s, .arena = a};
    fit_block(k);
    return k;
}

static size_t used_of(const kept_state *k, const arena *memory)
{
    return memory->used ? k->size + memory->used : (size_t)(memory->at - k->block);
}

/* A call that touches more elements than there are is no faster than a conversion. */
static void co_fn load(kept_state *k, machine *m, bytes encoded)
{
    k->value = value_of_cql(m, k->script->function->as.args[0], encoded);
    k->watch = (watch){0};
    if (k->value.id && !m->arena->used) {
        const unsigned most = TOUCHES_LEAST + value_size(k->value);
        k->watch = (watch){value_is_list(k->value) ? (void *)k->value.list : k->value.table,
                           arena_alloc(m->arena, most * sizeof(touch)), .most = most};
    }
    k->loaded = used_of(k, m->arena);
}

int co_fn kept_state_run(kept_state *k, exec *x, const bytes *args, bytes *ret)
{
    const bool was_kept = bytes_is_unset(args[0]);
    const size_t start = was_kept ? k->used : 0, garbage = was_kept ? start - k->loaded : 0;
    arena memory;
    arena_init(&memory, FIRST_MEMORY);
    memory.at = k->size ? k->block + start : NULL;
    memory.end = k->size ? k->block + k->size : NULL;
    machine m = machine_begin(k->script, x, &memory);
    m.memory_max -= k->size - garbage;
    m.identities = was_kept ? k->identities : 0;
    if (!was_kept)
        load(k, &m, args[0]);
    k->watch.n = 0;
    m.watch = &k->watch;
    m.locals[0] = k->value;
    machine_call(&m, args, 1);
    m.watch = NULL;
    const bool is_kept = !m.stopped && settle(k, &m);
    k->used = used_of(k, &memory);
    k->identities = m.identities;
    const int r = machine_end(&m, is_kept ? NIL : m.result, ret);
    if (is_kept)
        *ret = BYTES_UNSET;
    else if (r == 0)
        fit_block(k);
    return r;
}

int co_fn kept_state_value(const kept_state *k, exec *x, bytes *ret)
{
    arena memory;
    arena_init(&memory, FIRST_MEMORY);
    machine m = machine_begin(k->script, x, &memory);
    return machine_end(&m, k->value, ret);
}
