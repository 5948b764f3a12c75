#include "model/type/regexp.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <ctype.h>
#include <pcre2.h>

enum { STEPS_LEAST = 1000000, STEPS_PER_BYTE = 16, HEAP_MAX_KIB = 16 << 10 };
enum { STEP_BYTES = 64, CHECKPOINT_BYTES = 4 << 10 };
/* One item of a pattern cannot be interrupted. This many comparisons take about a second. */
enum { ITEM_COMPARISONS_MAX = 1 << 28 };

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
    bytes pattern;
    size_t position;
    size_t unchecked; /* the bytes that may have been scanned since the last checkpoint */
    int error;
} matching;

/* A repeated class compares each character with its properties and its characters beyond ASCII, one
 * after the other. */
static bool class_is_too_slow(const matching *m, const pcre2_callout_block *b)
{
    size_t left = b->subject_length - b->current_position, n = b->next_item_length, entries = 0;
    const uint8_t *item = m->pattern.p + b->pattern_position;
    if (n * left <= ITEM_COMPARISONS_MAX || item[0] != '[')
        return false;
    if (item[n - 1] == ']' && !memchr(item, '#', n)) /* no repeat, and no comment that hides one */
        return false;
    for (size_t i = 1; i < n; i++)
        entries += item[i] >= 0xc0 || (item[i - 1] == '\\' && isalpha(item[i])) ||
                   (item[i - 1] == '[' && item[i] == ':');
    return entries * left > ITEM_COMPARISONS_MAX;
}

/* At each regional indicator (half of a flag), \X counts those that directly precede it. */
static bool graphemes_are_too_slow(bytes pattern, bytes text)
{
    size_t run = 0, comparisons = 0;
    if (!pattern.n || !memmem(pattern.p, pattern.n, "\\X", 2))
        return false;
    for (size_t i = 0; i + 4 <= text.n; i += run ? 4 : 1) {
        run = text.p[i] == 0xf0 && text.p[i + 1] == 0x9f && text.p[i + 2] == 0x87 ? run + 1 : 0;
        comparisons += run;
    }
    return comparisons > ITEM_COMPARISONS_MAX;
}

/* PCRE2's own limit does not count the bytes that one item of the pattern scans. */
static int co_fn on_step(pcre2_callout_block *b, void *arg)
{
    matching *m = arg;
    size_t at = b->current_position;
    m->steps_left -= 1 + (int64_t)(at > m->position ? at - m->position : 0);
    m->position = at;
    m->unchecked +=
        STEP_BYTES + b->subject_length; /* an item that fails does not show how far it came */
    if (m->steps_left < 0 || class_is_too_slow(m, b)) {
        m->error = ERR_TOO_LARGE;
    } else if (m->unchecked >= CHECKPOINT_BYTES) {
        m->unchecked = 0;
        m->error = m->checkpoint(m->arg);
    }
    return m->error < 0 ? PCRE2_ERROR_CALLOUT : 0;
}

int co_fn regexp_match(bytes pattern, bytes compiled, bytes text, regexp_checkpoint *checkpoint,
                       const void *arg)
{
    if (graphemes_are_too_slow(pattern, text))
        return ERR_TOO_LARGE;
    arena a;
    arena_init(&a, 4096);
    matching m = {checkpoint, arg, STEPS_LEAST + STEPS_PER_BYTE * (int64_t)text.n, pattern};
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
