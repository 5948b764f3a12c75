#include "model/type/regexp.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

enum { STEPS_LEAST = 1000000, STEPS_PER_BYTE = 16, HEAP_MAX_KIB = 16 << 10 };
enum { STEP_BYTES = 64, CHECKPOINT_BYTES = 4 << 10 };

static void *allocate(size_t n, void *a)
{
    return arena_alloc(a, n);
}

static void release(void *p, void *a)
{
    (void)p, (void)a;
}

bytes regexp_compile(bytes pattern, arena *a)
{
    int error;
    size_t at, size;
    uint32_t flags = PCRE2_UTF | PCRE2_MATCH_INVALID_UTF | PCRE2_ANCHORED | PCRE2_ENDANCHORED |
                     PCRE2_AUTO_CALLOUT;
    pcre2_compile_context *c =
        pcre2_compile_context_create(pcre2_general_context_create(allocate, release, a));
    pcre2_set_parens_nest_limit(c, 16); /* the compiler recurses, on a coroutine's stack */
    const pcre2_code *code =
        pcre2_compile(pattern.n ? pattern.p : BYTES_EMPTY.p, pattern.n, flags, &error, &at, c);
    /* Without JIT the code is one block that has no pointers into itself. */
    return code && pcre2_pattern_info(code, PCRE2_INFO_SIZE, &size) == 0 ? bytes_of(code, size)
                                                                         : BYTES_NULL;
}

typedef struct matching {
    regexp_checkpoint *checkpoint;
    const void *arg;
    int64_t steps_left;
    size_t position;
    size_t unchecked; /* the bytes that may have been scanned since the last checkpoint */
    int error;
} matching;

/* PCRE2's own limit does not count the bytes that one item of the pattern scans. */
static int on_step(pcre2_callout_block *b, void *arg)
{
    matching *m = arg;
    size_t at = b->current_position;
    m->steps_left -= 1 + (int64_t)(at > m->position ? at - m->position : 0);
    m->position = at;
    m->unchecked +=
        STEP_BYTES + b->subject_length; /* an item that fails does not show how far it came */
    if (m->steps_left < 0) {
        m->error = ERR_TOO_LARGE;
    } else if (m->unchecked >= CHECKPOINT_BYTES) {
        m->unchecked = 0;
        m->error = m->checkpoint(m->arg);
    }
    return m->error < 0 ? PCRE2_ERROR_CALLOUT : 0;
}

int regexp_match(bytes compiled, bytes text, regexp_checkpoint *checkpoint, const void *arg)
{
    arena a;
    arena_init(&a, 4096);
    matching m = {checkpoint, arg, STEPS_LEAST + STEPS_PER_BYTE * (int64_t)text.n};
    pcre2_general_context *memory = pcre2_general_context_create(allocate, release, &a);
    pcre2_match_context *c = pcre2_match_context_create(memory);
    pcre2_set_callout(c, on_step, &m);
    pcre2_set_heap_limit(c, HEAP_MAX_KIB);
    int r = pcre2_match((const pcre2_code *)compiled.p, text.n ? text.p : BYTES_EMPTY.p, text.n, 0,
                        0, pcre2_match_data_create(1, memory), c);
    arena_done(&a);
    if (r >= 0 || r == PCRE2_ERROR_NOMATCH)
        return r >= 0;
    return m.error < 0 ? m.error : ERR_TOO_LARGE;
}
