/* A state that is kept gives the results and errors of one that is converted for each row, and its
 * cost, in steps of the machine, does not grow with its size. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>

#include "cql/java/kept_state.h"
#include "tests/unit/test_main.h"

enum { GROUPS = 3, ROWS = 400, KEYS = 60 };

/* The arguments are the state `s`, an int `i` and a blob `b`. */
typedef struct example {
    const char *state, *body;
} example;

static const char TALLY[] =
    "Integer n = (Integer) s.get(\"k\" + i); s.put(\"k\" + i, n == null ? 1 : n + 1); return s;";

static const example kept[] = {
    {"map<text, int>", TALLY},
    {"map<int, blob>", "s.putIfAbsent(i, b); s.remove(i / 2 + 7); return s;"},
    {"map<int, int>",
     "if (s == null) s = new HashMap<>(); s.put(i, s.size()); if (i == 5) return null; return s;"},
    {"map<int, int>", "for (int k = 0; k < i; k++) s.put(k * i % 97, s.getOrDefault(k, i)); if (i "
                      "== 9) s.clear(); return s;"},
    /* Each element is an object of its own. */
    {"map<int, int>", "if (s.containsKey(1) && s.get(1) == s.get(2)) s.put(-1, 0); Integer n = i + "
                      "1000; s.put(1, n); s.put(2, n); return s;"},
    {"map<int, frozen<list<int>>>",
     "List<Integer> l = s.get(i % 7); if (l == null) l = new ArrayList<>(); l.add(i); if (l.size() "
     "> 9) l.clear(); s.put(i % 5, l); return s;"},
    {"list<frozen<set<int>>>",
     "if (s.size() < 9) s.add(new HashSet<Integer>()); Set<Integer> e = s.get(i % s.size()); for "
     "(int first : e) { e.remove(first); break; } e.add(i); e.add(-i); return s;"},
    {"list<blob>",
     "if (s.isEmpty() || i % 3 == 0) s.add(b); else s.set(i % s.size(), b); return s;"},
    /* CQL changes these keys. */
    {"set<text>",
     "if (!s.contains(\"?\" + i)) s.add(\"\\ud800\" + i); else s.add(\"n\" + s.size()); return s;"},
    {"map<bigint, int>", "s.put((long) i, s.size()); if (i % 9 == 0) s.remove(3L); return s;"},
    /* These fail in some row, although a later one would repair the state. */
    {"map<int, int>", "s.put(0, i); if (i == 50) s.put(0, null); return s;"},
    {"list<ascii>",
     "if (s.isEmpty()) s.add(\"\"); s.set(0, i == 50 ? \"\\u00e9\" : \"e\"); return s;"},
    {"set<int>", "s.add(100 / (i - 50)); return s;"},
    {"set<int>",
     "s.add(i); while (i == 50) s.add(new ArrayList<Integer>(1 << 30).size()); return s;"},
    {"set<int>", "s.add(null); s.add(i); s.remove(null); return s;"},
};

static const example converted[] = {
    {"set<int>", "for (int first : s) { s.remove(first); break; } s.add(i); return s;"},
    {"map<int, text>", "s.put(i, \"\" + s); return s;"},
    {"map<int, int>", "Map<Integer, Integer> t = s; t.put(i, i); return s;"},
    {"map<int, int>", "s.keySet().remove(i); return s;"},
    {"list<int>", "s.add(i); s.remove(0); return s;"},
    {"set<decimal>", "s.add(new java.math.BigDecimal(i)); return s;"},
    {"int", "return s;"},
};

typedef struct subject {
    arena arena, row;
    err_info err;
    cql q;
    exec x;
    const char *body;
    const script *script;
} subject;

static void subject_init(subject *s, example e)
{
    static const char *names[] = {"s", "i", "b"};
    arena *a = &s->arena;
    *s = (subject){.body = e.body, .x = {.q = &s->q, .rq = {.arena = &s->row, .err = &s->err}}};
    arena_init(a, 4096);
    arena_init(&s->row, 4096);
    const type **types = arena_array(a, const type *, 3);
    assert_int_equal(type_parse_cql(a, bytes_str(e.state), NULL, &types[0], &s->err), 0);
    types[1] = type_native(TYPE_INT);
    types[2] = type_native(TYPE_BLOB);
    function_def *f = arena_new(a, function_def);
    *f = (function_def){.keyspace = "ks",
                        .as = {"f", 3, types},
                        .arg_names = names,
                        .returns = types[0],
                        .called_on_null = true,
                        .body = e.body};
    if (script_compile(f, a, &s->script, &s->err) < 0)
        fail_msg("%s: %s", e.body, s->err.text);
}

static void subject_done(subject *s)
{
    arena_done(&s->arena);
    arena_done(&s->row);
}

/* k NULL: converts the state. The row's bytes are overwritten afterwards. Returns the steps. */
static unsigned feed(subject *s, kept_state *k, bytes *state, unsigned i)
{
    static uint8_t row[4];
    bytes next, args[] = {*state, bytes_of(row, 4), bytes_of(row, 4)};
    put_be32(row, i);
    arena_reset(&s->row);
    s->x.script_steps = 0;
    int r = k ? kept_state_run(k, &s->x, args, &next) : script_run(s->script, &s->x, args, &next);
    assert_int_equal(r, s->err.code);
    *state = bytes_is_unset(next) ? next : arena_copy(&s->arena, next);
    put_be32(row, UINT32_MAX);
    return s->x.script_steps;
}

static void compare_group(subject *s, kept_state *k, unsigned short seed[3])
{
    bytes expected = BYTES_LIT("\0\0\0\0"), state = expected;
    s->err = (err_info){0};
    for (unsigned row = 0; row < ROWS && !s->err.code; row++) {
        const unsigned i = (unsigned)nrand48(seed) % KEYS;
        feed(s, NULL, &expected, i);
        const err_info expected_err = s->err;
        s->err = (err_info){0};
        feed(s, k, &state, i);
        assert_string_equal(s->err.text, expected_err.text);
        bytes got = state;
        if (bytes_is_unset(state) && !s->err.code)
            assert_int_equal(kept_state_value(k, &s->x, &got), 0);
        if (!s->err.code && (!bytes_eq(got, expected) || !got.p != !expected.p))
            fail_msg("%s: row %u differs", s->body, row);
    }
}

static void test_same_results(void **state)
{
    (void)state;
    unsigned short seed[3] = {1, 2, 3};
    for (size_t i = 0; i < ARRAY_LEN(kept); i++) {
        subject s;
        subject_init(&s, kept[i]);
        assert_true(kept_state_suits(s.script));
        kept_state *k = kept_state_new(s.script, &s.arena);
        for (unsigned group = 0; group < GROUPS; group++)
            compare_group(&s, k, seed);
        subject_done(&s);
    }
}

static void test_some_states_are_converted(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(converted); i++) {
        subject s;
        subject_init(&s, converted[i]);
        if (kept_state_suits(s.script))
            fail_msg("%s", converted[i].body);
        subject_done(&s);
    }
}

static unsigned count_steps(unsigned keys)
{
    subject s;
    unsigned steps = 0;
    bytes state = BYTES_LIT("\0\0\0\0");
    subject_init(&s, kept[0]);
    kept_state *k = kept_state_new(s.script, &s.arena);
    for (unsigned row = 0; row < 10000; row++)
        steps += feed(&s, k, &state, row % keys);
    assert_int_equal(s.err.code, 0);
    subject_done(&s);
    return steps;
}

static void test_cost_is_level(void **state)
{
    (void)state;
    assert_in_range(count_steps(1000), 1, count_steps(100) * 3 / 2);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_same_results),
                                       cmocka_unit_test(test_some_states_are_converted),
                                       cmocka_unit_test(test_cost_is_level)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
