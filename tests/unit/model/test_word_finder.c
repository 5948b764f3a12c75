/* A word finder agrees with the analysis of the whole text, and analyzes little of it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

/* After those above. */
#include <cmocka.h>

#include "base/buf.h"
#include "base/must.h"
#include "model/index/named_analyzers.h"
#include "model/index/word_finder.h"
#include "tests/unit/test_main.h"

#define STEPS(tokenizer, filters)                                                                  \
    "{\"tokenizer\": {\"name\": \"" tokenizer "\"}, \"filters\": [" filters "]}"
#define STEP(name) "{\"name\": \"" name "\"}"
#define GERMAN "{\"name\": \"snowballPorter\", \"args\": {\"language\": \"german\"}}"

static const char *const ANALYZERS[] = {
    "english",
    "standard",
    "stop",
    "whitespace",
    STEPS("standard", STEP("porterstem")),
    STEPS("whitespace", STEP("snowballPorter") "," STEP("uppercase")),
    STEPS("standard", STEP("lowercase") "," GERMAN "," STEP("asciifolding"))};
static const char *const ROOTS[] = {
    "d",    "l",   "sk",   "id",         "ug",         "on",     "hop",    "happ",
    "poss", "rel", "geo",  "agr",        "Config",     "Y",      "the",    "'t",
    "x_1",  "4.2", "Über", "U\u0308ber", "stra\u00df", "\u093f", "\u212a", "\u65e5"};
static const char *const ENDINGS[] = {
    "",        "s",       "e",       "y",    "is",      "ies",     "ied",       "ying",
    "ing",     "eed",     "edly",    "ly",   "ily",     "ibility", "ibilities", "ibly",
    "ational", "ization", "ator",    "ency", "alism",   "ously",   "ivity",     "logy",
    "logist",  "icate",   "fulness", "'s",   "\u2019s", "s'",      "ungen",     "ue"};
static const char *const GAPS[] = {" ",  " ", "  ", "\n",     "\r\n", "\t",
                                   ", ", "-", ".",  "\u00a0", ""};

static analyzer analyzer_of(const char *option, arena *a)
{
    analyzer an;
    assert_int_equal(named_analyzer_read(option, a, &an, NULL), 0);
    return an;
}

static bytes word_at(size_t i, arena *a)
{
    return bytes_str(arena_printf(a, "%s%s", ROOTS[i % ARRAY_LEN(ROOTS)],
                                  ENDINGS[i / ARRAY_LEN(ROOTS) % ARRAY_LEN(ENDINGS)]));
}

static size_t draw(uint64_t *seed)
{
    *seed = *seed * 6364136223846793005 + 1442695040888963407;
    return *seed >> 33;
}

static bytes draw_text(uint64_t *seed, arena *a)
{
    buf text = {0};
    for (size_t n = 1 + draw(seed) % 12; n--;) {
        buf_bytes(&text, word_at(draw(seed), a));
        buf_str(&text, GAPS[draw(seed) % ARRAY_LEN(GAPS)]);
    }
    if (draw(seed) % 50 == 0)
        buf_u8(&text, 0xff);
    return buf_finish(&text, a);
}

static void check_finder(const analyzer *an, index_match match, bytes part, bytes text, arena *a)
{
    const text_terms all = analyzer_terms(an, text, a);
    word_finder *f = word_finder_new(an, match, part, a);
    bool expected = false;
    for (uint32_t i = 0; i < all.n; i++)
        expected |= text_matches(all.p[i], match, part);
    for (int round = 0; round < 2; round++) /* the second remembers the pieces */
        if (word_finder_finds(f, searched_text_new(an, text, a)) != expected)
            fail_msg("match %d of '%s' in '%s'", match, arena_str(a, part), arena_str(a, text));
}

static void each_word_is_found_by_its_stem(void **state)
{
    arena a;
    (void)state;
    arena_init(&a, 4096);
    for (size_t k = 0; k < ARRAY_LEN(ANALYZERS); k++, arena_reset(&a)) {
        const analyzer an = analyzer_of(ANALYZERS[k], &a);
        for (size_t i = 0; i < ARRAY_LEN(ROOTS) * ARRAY_LEN(ENDINGS); i++) {
            const bytes word = word_at(i, &a);
            const text_terms terms = analyzer_terms(&an, word, &a);
            for (size_t n = terms.n ? terms.p->n : 0; n; n--)
                check_finder(&an, n == terms.p->n ? INDEX_EQUAL : INDEX_PREFIX,
                             bytes_of(terms.p->p, n), word, &a);
        }
    }
    arena_done(&a);
}

static void a_finder_agrees_with_the_whole_analysis(void **state)
{
    static const index_match matches[] = {INDEX_EQUAL, INDEX_EQUAL, INDEX_PREFIX, INDEX_SUFFIX};
    uint64_t seed = 1;
    arena a;
    (void)state;
    arena_init(&a, 4096);
    for (size_t i = 0; i < 5000; i++, arena_reset(&a)) {
        const analyzer an = analyzer_of(ANALYZERS[i % ARRAY_LEN(ANALYZERS)], &a);
        const bytes text = draw_text(&seed, &a);
        const text_terms terms = analyzer_terms(&an, i % 2 ? text : draw_text(&seed, &a), &a);
        if (terms.n)
            check_finder(&an, matches[draw(&seed) % ARRAY_LEN(matches)],
                         terms.p[draw(&seed) % terms.n], text, &a);
    }
    arena_done(&a);
}

static void only_likely_pieces_are_analyzed(void **state)
{
    arena a;
    (void)state;
    arena_init(&a, 4096);
    const analyzer an = analyzer_of("english", &a);
    word_finder *f = word_finder_new(&an, INDEX_EQUAL, BYTES_LIT("repair"), &a);
    for (int i = 0; i < 100; i++) {
        const char *text = arena_printf(&a, "The repairman has %s disk %d of the cluster",
                                        i % 2 ? "Repaired" : "replaced", i);
        assert_int_equal(word_finder_finds(f, searched_text_new(&an, bytes_str(text), &a)), i % 2);
    }
    assert_int_equal(word_finder_analyzed_bytes(f), strlen("repairman") + strlen("Repaired"));
    arena_done(&a);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_word_is_found_by_its_stem),
                                       cmocka_unit_test(a_finder_agrees_with_the_whole_analysis),
                                       cmocka_unit_test(only_likely_pieces_are_analyzed)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
