#include "model/index/analyzer.h"

#include <libstemmer.h>
#include <stdlib.h>
#include <unicase.h>
#include <unictype.h>
#include <uninorm.h>
#include <unistr.h>
#include <uniwbrk.h>

#include "base/buf.h"
#include "base/must.h"
#include "base/unicode.h"
#include "model/index/stop_words.h"

/* ---- characters ---- */

/* Moves a result of libunistring into the arena. */
static bytes take_text(uint8_t *p, size_t n, arena *a)
{
    must(p);
    bytes text = arena_copy(a, bytes_of(p, n));
    free(p);
    return text;
}

static bytes compose(bytes text, arena *a)
{
    size_t n = 0;
    uint8_t *p = u8_normalize(UNINORM_NFC, text.p, text.n, NULL, &n);
    return take_text(p, n, a);
}

/* Of the characters that Unicode does not decompose. NULL: it has none. */
static const char *ascii_spelling(ucs4_t c)
{
    static const struct {
        ucs4_t character;
        char spelling[3];
    } spellings[] = {
        {U'ß', "ss"}, {U'ẞ', "SS"}, {U'æ', "ae"}, {U'Æ', "AE"}, {U'œ', "oe"}, {U'Œ', "OE"},
        {U'þ', "th"}, {U'Þ', "TH"}, {U'ø', "o"},  {U'Ø', "O"},  {U'ð', "d"},  {U'Ð', "D"},
        {U'đ', "d"},  {U'Đ', "D"},  {U'ħ', "h"},  {U'Ħ', "H"},  {U'ł', "l"},  {U'Ł', "L"},
        {U'ŋ', "n"},  {U'Ŋ', "N"},  {U'ŧ', "t"},  {U'Ŧ', "T"},  {U'ı', "i"},  {U'ə', "a"},
        {U'Ə', "A"},  {U'ƒ', "f"},  {U'Ƒ', "F"},  {U'‘', "'"},  {U'’', "'"},  {U'‚', "'"},
        {U'‹', "'"},  {U'›', "'"},  {U'“', "\""}, {U'”', "\""}, {U'„', "\""}, {U'«', "\""},
        {U'»', "\""}, {U'‐', "-"},  {U'‒', "-"},  {U'–', "-"},  {U'—', "-"},  {U'⁄', "/"}};
    for (unsigned i = 0; i < ARRAY_LEN(spellings); i++)
        if (spellings[i].character == c)
            return spellings[i].spelling;
    return NULL;
}

/* Appends the character without its accents. False if the rest is not ASCII. */
static bool put_ascii(buf *out, ucs4_t c)
{
    ucs4_t parts[UC_DECOMPOSITION_MAX_LENGTH];
    int tag, n = uc_decomposition(c, &tag, parts);
    bool done = true;
    if (c < 0x80)
        buf_u8(out, (uint8_t)c);
    else if (ascii_spelling(c))
        buf_str(out, ascii_spelling(c));
    else if (n < 0) /* an accent is dropped only from an ASCII character */
        done = uc_combining_class(c) && out->n && out->p[out->n - 1] < 0x80;
    for (int i = 0; i < n && done; i++)
        done = put_ascii(out, parts[i]);
    return done;
}

static bytes straighten_apostrophes(bytes text, arena *a)
{
    buf out = {0};
    for (size_t i = 0; i < text.n;) {
        ucs4_t c;
        i += (size_t)u8_mbtouc(&c, text.p + i, text.n - i);
        unicode_put(&out, c == U'’' || c == U'ʼ' || c == U'＇' ? '\'' : c);
    }
    return buf_finish(&out, a);
}

static bytes to_ascii(bytes text, arena *a)
{
    if (unicode_is_ascii(text))
        return text;
    buf out = {0};
    for (size_t i = 0; i < text.n;) {
        ucs4_t c;
        size_t before = out.n;
        i += (size_t)u8_mbtouc(&c, text.p + i, text.n - i);
        if (!uc_combining_class(c) && put_ascii(&out, c)) /* as in Cassandra, a lone accent stays */
            continue;
        out.n = before;
        unicode_put(&out, c);
    }
    return buf_finish(&out, a);
}

static bytes lower_ascii(bytes text, arena *a)
{
    uint8_t *lower = arena_alloc(a, text.n);
    for (size_t i = 0; i < text.n; i++)
        lower[i] = (uint8_t)(text.p[i] - 'A') < 26 ? text.p[i] | 0x20 : text.p[i];
    return bytes_of(lower, text.n);
}

/* Upper case comes first because some letters, such as sigma, have two lower-case forms. */
static bytes fold_lower(bytes text, arena *a)
{
    if (unicode_is_ascii(text))
        return lower_ascii(text, a);
    buf out = {0};
    for (size_t i = 0; i < text.n;) {
        ucs4_t c;
        i += (size_t)u8_mbtouc(&c, text.p + i, text.n - i);
        unicode_put(&out, uc_tolower(uc_toupper(c)));
    }
    return buf_finish(&out, a);
}

static bytes fold_upper(bytes text, arena *a)
{
    if (unicode_is_ascii(text))
        return lower_ascii(text, a);
    size_t n = 0;
    uint8_t *p = u8_toupper(text.p, text.n, NULL, NULL, NULL, &n);
    return fold_lower(take_text(p, n, a), a);
}

/* Applies the steps that precede tokenizing to valid text. */
static bytes prepare_text(const analyzer *an, bytes text, arena *a)
{
    const bool ascii = unicode_is_ascii(text);
    if (!ascii && an->composes)
        text = compose(text, a);
    if (!ascii && an->straightens_apostrophes)
        text = straighten_apostrophes(text, a);
    if (an->to_ascii)
        text = to_ascii(text, a);
    if (an->folding == FOLD_NONE)
        return text;
    return an->folding == FOLD_UPPER ? fold_upper(text, a) : fold_lower(text, a);
}

/* Returns the text unchanged if the filter is one of whole words. */
static bytes filter_characters(term_filter filter, bytes text, arena *a)
{
    switch (filter) {
    case FILTER_ASCII:
        return to_ascii(text, a);
    case FILTER_LOWER:
        return fold_lower(text, a);
    case FILTER_UPPER:
        return fold_upper(text, a);
    default:
        return text;
    }
}

bytes analyzer_normalize(const analyzer *an, bytes text, arena *a)
{
    if (!unicode_is_valid(text))
        return text;
    text = prepare_text(an, text, a);
    for (unsigned i = 0; i < an->n_filters; i++)
        text = filter_characters(an->filters[i], text, a);
    return text;
}

/* ---- terms ---- */

static void add_term(text_terms *all, bytes term, arena *a)
{
    all->p = arena_grow(a, all->p, all->n, sizeof *all->p);
    all->p[all->n++] = term;
}

static void split_at(bytes text, bytes delimiter, arena *a, text_terms *all)
{
    for (size_t i = 0; i < text.n;) {
        const uint8_t *found = memmem(text.p + i, text.n - i, delimiter.p, delimiter.n);
        size_t end = found ? (size_t)(found - text.p) : text.n;
        if (end > i)
            add_term(all, bytes_of(text.p + i, end - i), a);
        i = end + delimiter.n;
    }
}

static bool is_word(bytes segment)
{
    for (size_t i = 0; i < segment.n;) {
        ucs4_t c;
        i += (size_t)u8_mbtouc(&c, segment.p + i, segment.n - i);
        if (uc_is_alnum(c))
            return true;
    }
    return false;
}

/* At the word boundaries of Unicode Standard Annex 29. */
static void split_words(bytes text, arena *a, text_terms *all)
{
    char *breaks = arena_alloc(a, text.n);
    u8_wordbreaks(text.p, text.n, breaks);
    for (size_t start = 0, end = 1; end <= text.n; end++) {
        if (end < text.n && !breaks[end])
            continue;
        bytes segment = bytes_of(text.p + start, end - start);
        if (is_word(segment))
            add_term(all, segment, a);
        start = end;
    }
}

/* Splits the text into runs of letters, or into runs of characters other than white space. */
static void split_runs(const analyzer *an, bytes text, arena *a, text_terms *all)
{
    for (size_t start = 0, end = 0; end <= text.n;) {
        ucs4_t c = ' ';
        const size_t size = end < text.n ? (size_t)u8_mbtouc(&c, text.p + end, text.n - end) : 1;
        const bytes run = bytes_of(text.p + start, end - start);
        end += size;
        if (an->tokenizer == TOKENIZE_LETTERS ? uc_is_general_category(c, UC_LETTER)
                                              : !uc_is_space(c))
            continue;
        if (run.n)
            add_term(all, run, a);
        start = end;
    }
}

static void stem_terms(const char *language, arena *a, text_terms *all)
{
    struct sb_stemmer *stemmer = sb_stemmer_new(language, NULL);
    must(stemmer);
    for (uint32_t i = 0; i < all->n; i++) {
        if (all->p[i].n > 255) /* no word of a language, and slow to stem */
            continue;
        const sb_symbol *stem = sb_stemmer_stem(stemmer, all->p[i].p, (int)all->p[i].n);
        must(stem);
        if (sb_stemmer_length(stemmer))
            all->p[i] = arena_copy(a, bytes_of(stem, (size_t)sb_stemmer_length(stemmer)));
    }
    sb_stemmer_delete(stemmer);
}

static bool drops_stop_words(term_filter filter)
{
    return filter == FILTER_LUCENE_STOP_WORDS || filter == FILTER_SASI_STOP_WORDS;
}

static void drop_stop_words(stop_list list, text_terms *all)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < all->n; i++)
        if (!stop_list_has(list, all->p[i]))
            all->p[n++] = all->p[i];
    all->n = n;
}

static void filter_terms(const analyzer *an, term_filter filter, arena *a, text_terms *all)
{
    if (filter == FILTER_STEM)
        stem_terms(an->stemmer, a, all);
    else if (drops_stop_words(filter))
        drop_stop_words(filter == FILTER_SASI_STOP_WORDS ? STOP_SASI : STOP_LUCENE, all);
    else
        for (uint32_t i = 0; i < all->n; i++)
            all->p[i] = filter_characters(filter, all->p[i], a);
}

text_terms analyzer_terms(const analyzer *an, bytes text, arena *a)
{
    text_terms all = {0};
    if (an->tokenizer == TOKENIZE_NONE || !unicode_is_valid(text)) {
        add_term(&all, analyzer_normalize(an, text, a), a);
        return all;
    }
    text = prepare_text(an, text, a);
    if (an->tokenizer == TOKENIZE_DELIMITER)
        split_at(text, an->delimiter, a, &all);
    else if (an->tokenizer == TOKENIZE_WORDS)
        split_words(text, a, &all);
    else
        split_runs(an, text, a, &all);
    for (unsigned i = 0; i < an->n_filters && all.n; i++)
        filter_terms(an, an->filters[i], a, &all);
    return all;
}

/* ---- properties ---- */

bool analyzer_has_filter(const analyzer *an, term_filter filter)
{
    for (unsigned i = 0; i < an->n_filters; i++)
        if (an->filters[i] == filter)
            return true;
    return false;
}

bool analyzer_ignores_case(const analyzer *an)
{
    return an->folding || analyzer_has_filter(an, FILTER_LOWER) ||
           analyzer_has_filter(an, FILTER_UPPER);
}

analyzer analyzer_keeping_stop_words(const analyzer *an, arena *a)
{
    term_filter *filters = arena_array(a, term_filter, an->n_filters);
    analyzer keeping = *an;
    keeping.filters = filters;
    keeping.n_filters = 0;
    for (unsigned i = 0; i < an->n_filters; i++)
        if (!drops_stop_words(an->filters[i]))
            filters[keeping.n_filters++] = an->filters[i];
    return keeping;
}

bool analyzer_has_stemmer(const char *language)
{
    struct sb_stemmer *stemmer = sb_stemmer_new(language, NULL);
    bool found = stemmer != NULL;
    sb_stemmer_delete(stemmer);
    return found;
}
