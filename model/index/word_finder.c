#include "model/index/word_finder.h"

#include <endian.h>
#include <strings.h>
#include <sys/param.h>

#include "base/buf.h"
#include "base/unicode.h"

enum {
    KNOWN_PIECES = 64,
    KNOWN_PIECE_BYTES = 30,
    /* Each analysis has a fixed cost. So a text is analyzed as a whole after a few of its pieces,
     * and one more for each BYTES_PER_TRY of its length. */
    TRIES_MIN = 4,
    BYTES_PER_TRY = 64
};
#define CASE_BIT 0x20

struct searched_text {
    const analyzer *analyzer;
    arena *arena;
    bytes text;
    size_t tries; /* how many more pieces may be analyzed alone */
    bool has_all, has_foreign;
    text_terms all, foreign; /* the terms of the text, and of its pieces that are not ASCII */
};

typedef struct known_piece {
    uint8_t text[KNOWN_PIECE_BYTES];
    uint8_t n;
    bool has_term;
} known_piece;

struct word_finder {
    index_match match;
    bytes part;
    bytes clue;   /* how a matching word is likely to begin, in either case; empty: unknown */
    bool is_sure; /* each matching ASCII word begins so */
    arena *arena;
    known_piece *known; /* by their hashes; NULL until it is needed */
    uint64_t analyzed_bytes;
};

bool text_matches(bytes text, index_match match, bytes part)
{
    if (match == INDEX_EQUAL)
        return bytes_eq(text, part);
    if (!part.n || text.n < part.n)
        return !part.n;
    if (match == INDEX_CONTAINS)
        return memmem(text.p, text.n, part.p, part.n) != NULL;
    return !memcmp(text.p + (match == INDEX_SUFFIX ? text.n - part.n : 0), part.p, part.n);
}

/* ---- scanning, 16 bytes at a time ---- */

typedef uint8_t lanes __attribute__((vector_size(16)));

/* The bytes after the end of the text are zero. */
static inline lanes load_lanes(bytes text, size_t at)
{
    lanes whole, last = {0};
    if (at + sizeof whole <= text.n)
        return *(lanes *)memcpy(&whole, text.p + at, sizeof whole);
    memcpy(&last, text.p + at, text.n - at);
    return last;
}

/* Returns the position of the first lane that is not zero, or the number of lanes. */
static inline size_t find_set_lane(lanes all)
{
    uint64_t halves[2];
    memcpy(halves, &all, sizeof all);
    if (!(halves[0] | halves[1]))
        return sizeof all;
    return halves[0] ? (size_t)__builtin_ctzll(le64toh(halves[0])) / 8
                     : (size_t)__builtin_ctzll(le64toh(halves[1])) / 8 + 8;
}

/* Returns the first position from `at` on of a byte that is not ASCII, or text.n. */
static size_t find_foreign_byte(bytes text, size_t at)
{
    for (; at < text.n; at += sizeof(lanes)) {
        const size_t lane = find_set_lane(load_lanes(text, at) & 0x80);
        if (lane < sizeof(lanes))
            return at + lane;
    }
    return text.n;
}

/* Returns the first position from `at` on where the text may have the first and the last byte of
 * `part` in either case, or text.n. */
static size_t find_ends(bytes text, size_t at, bytes part)
{
    const uint8_t first = part.p[0] | CASE_BIT, last = part.p[part.n - 1] | CASE_BIT;
    for (; at + part.n <= text.n; at += sizeof(lanes)) {
        const size_t lane =
            find_set_lane((lanes)(((load_lanes(text, at) | CASE_BIT) == first) &
                                  ((load_lanes(text, at + part.n - 1) | CASE_BIT) == last)));
        if (lane < sizeof(lanes))
            return at + lane + part.n <= text.n ? at + lane : text.n;
    }
    return text.n;
}

/* ---- texts and their pieces ---- */

searched_text *searched_text_new(const analyzer *an, bytes text, arena *a)
{
    searched_text *t = arena_alloc(a, sizeof *t);
    *t = (searched_text){an, a, text, TRIES_MIN + text.n / BYTES_PER_TRY};
    if (!unicode_is_valid(text)) /* such a text is not split */
        searched_text_terms(t);
    return t;
}

text_terms searched_text_terms(searched_text *text)
{
    if (!text->has_all)
        text->all = analyzer_terms(text->analyzer, text->text, text->arena);
    text->has_all = true;
    return text->all;
}

static bool is_space(uint8_t c)
{
    return c == ' ' || c == '\n' || c == '\r' || c == '\t';
}

/* Returns the piece around a position. A combining mark belongs to the white space before it, so a
 * piece that may begin with one includes that. */
static bytes piece_at(bytes text, size_t at)
{
    size_t start = at, end = at + 1;
    while (start && !is_space(text.p[start - 1]))
        start--;
    for (const bool may_combine = text.p[start] >= 0x80;
         may_combine && start && is_space(text.p[start - 1]);)
        start--;
    while (end < text.n && !is_space(text.p[end]))
        end++;
    return bytes_of(text.p + start, end - start);
}

static size_t end_of_piece(bytes text, bytes piece)
{
    return (size_t)(piece.p - text.p) + piece.n;
}

/* Returns the pieces that are not ASCII, each on a line, or null if there are none. */
static bytes join_foreign_pieces(bytes text, arena *a)
{
    buf joined = {0};
    for (size_t at = 0; (at = find_foreign_byte(text, at)) < text.n;) {
        const bytes piece = piece_at(text, at);
        buf_bytes(&joined, piece);
        buf_u8(&joined, '\n');
        at = end_of_piece(text, piece);
    }
    return joined.n ? buf_finish(&joined, a) : BYTES_NULL;
}

/* ---- clues ---- */

static bool ends_with(bytes text, const char *ending)
{
    const size_t n = strlen(ending);
    return text.n >= n && !strncasecmp((const char *)text.p + text.n - n, ending, n);
}

/* Returns how many last letters of an English stem may differ from its word, as in "happi",
 * "hope" of "hoping", "sky" of "skies", "die" of "dying", and "possibl" of "possibility". */
static size_t count_changed_letters(bytes stem)
{
    if (ends_with(stem, "ble") || ends_with(stem, "ie"))
        return 2;
    return ends_with(stem, "e") || ends_with(stem, "i") || ends_with(stem, "y") ||
           ends_with(stem, "bl");
}

static bool stems_english(const analyzer *an)
{
    return !strcmp(an->stemmer, "english") || !strcmp(an->stemmer, "en") ||
           !strcmp(an->stemmer, "porter");
}

word_finder *word_finder_new(const analyzer *an, index_match match, bytes part, arena *a)
{
    word_finder *f = arena_alloc(a, sizeof *f);
    *f = (word_finder){match, part, .arena = a};
    if (an->tokenizer == TOKENIZE_DELIMITER || (match != INDEX_EQUAL && match != INDEX_PREFIX))
        return f;
    f->clue = part;
    f->is_sure = !an->stemmer || stems_english(an);
    for (size_t n = an->stemmer ? count_changed_letters(f->clue) : 0; n && f->clue.n > 1; n--)
        f->clue.n--;
    return f;
}

/* ---- finding ---- */

static bool is_among(const word_finder *f, text_terms terms)
{
    for (uint32_t i = 0; i < terms.n; i++)
        if (text_matches(terms.p[i], f->match, f->part))
            return true;
    return false;
}

static text_terms analyze(word_finder *f, const searched_text *t, bytes pieces)
{
    f->analyzed_bytes += pieces.n;
    return analyzer_terms(t->analyzer, pieces, t->arena);
}

static bool is_in_whole(word_finder *f, searched_text *t)
{
    f->analyzed_bytes += t->has_all ? 0 : t->text.n;
    return is_among(f, searched_text_terms(t));
}

static bool is_in_foreign_pieces(word_finder *f, searched_text *t)
{
    const bytes pieces = t->has_foreign ? BYTES_NULL : join_foreign_pieces(t->text, t->arena);
    if (pieces.p)
        t->foreign = analyze(f, t, pieces);
    t->has_foreign = true;
    return is_among(f, t->foreign);
}

static known_piece *slot_of_piece(word_finder *f, bytes piece)
{
    size_t hash = 0;
    for (size_t i = 0; i < piece.n; i++)
        hash = 31 * hash + piece.p[i];
    if (!f->known)
        f->known = arena_array(f->arena, known_piece, KNOWN_PIECES);
    return &f->known[hash % KNOWN_PIECES];
}

static bool is_in_piece(word_finder *f, searched_text *t, bytes piece)
{
    known_piece *known = piece.n <= KNOWN_PIECE_BYTES ? slot_of_piece(f, piece) : NULL;
    if (known && bytes_eq(bytes_of(known->text, known->n), piece))
        return known->has_term;
    t->tries -= MIN(1 + piece.n / BYTES_PER_TRY, t->tries);
    const bool has_term = is_among(f, analyze(f, t, piece));
    if (known) {
        *known = (known_piece){.n = (uint8_t)piece.n, .has_term = has_term};
        memcpy(known->text, piece.p, piece.n);
    }
    return has_term;
}

static bool begins_with_clue(const word_finder *f, bytes text, size_t at)
{
    for (size_t i = 0; i < f->clue.n; i++)
        if ((text.p[at + i] ^ f->clue.p[i]) & ~CASE_BIT)
            return false;
    const uint8_t before = at ? text.p[at - 1] | CASE_BIT : 0;
    return (before < 'a' || before > 'z') && !is_space(text.p[at]);
}

/* Returns the first piece from `at` on in which a word may begin with the clue, or null. */
static bytes next_likely_piece(const word_finder *f, bytes text, size_t at)
{
    for (; (at = find_ends(text, at, f->clue)) < text.n; at++)
        if (begins_with_clue(f, text, at))
            return piece_at(text, at);
    return BYTES_NULL;
}

bool word_finder_finds(word_finder *f, searched_text *text)
{
    if (text->has_all || !f->clue.n)
        return is_in_whole(f, text);
    for (bytes piece = next_likely_piece(f, text->text, 0); piece.p;
         piece = next_likely_piece(f, text->text, end_of_piece(text->text, piece))) {
        if (!text->tries)
            return is_in_whole(f, text);
        if (is_in_piece(f, text, piece))
            return true;
    }
    return f->is_sure ? is_in_foreign_pieces(f, text) : is_in_whole(f, text);
}

uint64_t word_finder_analyzed_bytes(const word_finder *f)
{
    return f->analyzed_bytes;
}
