#include "runtime/sim/surprises.h"

#include <stdatomic.h>
#include <sys/mman.h>

#include "base/alloc.h"
#include "base/hash.h"
#include "base/must.h"
#include "runtime/random.h"

/* The linker defines these. They are weak, because a program may have no rare path. */
extern const rare_path first_path[] __asm__("__start_rare_paths") __attribute__((weak));
extern const rare_path paths_end[] __asm__("__stop_rare_paths") __attribute__((weak));

static struct {
    _Atomic uint64_t *hits;
    bool surprising;
    uint8_t *one_in; /* for each path, how rarely it happens in this run; 0: never */
    random_state random;
    void (*watcher)(void *arg, const rare_path *p);
    void *watcher_arg;
} state;

const rare_path *rare_paths_list(size_t *ret_n)
{
    *ret_n = (size_t)(paths_end - first_path);
    return first_path;
}

/* A run has one surprise in four, which then happens once in 4, 16 or 64 times. The choice depends
 * on the text, because the order of the paths differs between builds. */
static uint8_t choose_rarity(const rare_path *p, uint64_t seed)
{
    const uint64_t parts[] = {seed, hash_fast(bytes_str(p->text))};
    uint64_t choice = hash_fast(bytes_of(parts, sizeof parts)) % 12;
    return choice < 3 ? (uint8_t)(4u << 2 * choice) : 0;
}

static bool happens(const rare_path *p)
{
    unsigned one_in = state.surprising ? state.one_in[p - first_path] : 0;
    return one_in && random_below(&state.random, one_in) == 0;
}

static bool meet(const rare_path *p)
{
    if (p->is_surprise && !happens(p))
        return false;
    state.hits[p - first_path]++;
    if (p->is_surprise && state.watcher)
        state.watcher(state.watcher_arg, p);
    return true;
}

void rare_paths_count(void)
{
    size_t n;
    rare_paths_list(&n);
    state.hits = mmap(NULL, (n + 1) * sizeof *state.hits, PROT_READ | PROT_WRITE,
                      MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    must(state.hits != MAP_FAILED);
    state.one_in = xrealloc(state.one_in, n + 1);
    rare_path_hook = meet;
}

uint64_t rare_path_hits(const rare_path *p)
{
    return state.hits[p - first_path];
}

void surprises_start(uint64_t seed)
{
    must(state.hits);
    state.surprising = true;
    for (const rare_path *p = first_path; p < paths_end; p++)
        state.one_in[p - first_path] = choose_rarity(p, seed);
    random_seed(&state.random, seed);
}

void surprises_stop(void)
{
    state.surprising = false;
}

void surprises_watch(void (*fn)(void *arg, const rare_path *p), void *arg)
{
    state.watcher = fn;
    state.watcher_arg = arg;
}
