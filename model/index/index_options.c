#include "model/index/index_options.h"

#include <strings.h>
#include <unistr.h>

#include "base/text.h"
#include "model/index/named_analyzers.h"
#include "model/schema/options/option_values.h"

#define ANALYZERS "org.apache.cassandra.index.sasi.analyzer."

/* ---- reading ---- */

bool index_options_are_sai(options o)
{
    const char *class = options_get(o, "class_name");
    return class &&
           (!strcasecmp(class, "sai") || !strcmp(text_short_class(class), "StorageAttachedIndex"));
}

static bool is_set(const index_def *ix, const char *name, const char *value)
{
    const char *given = options_get(ix->options, name);
    return given && !strcasecmp(given, value);
}

static bool names_analyzer(const index_def *ix, const char *name)
{
    const char *class = options_get(ix->options, "analyzer_class");
    return class && !strcmp(text_short_class(class), name);
}

static bool has_text(const index_def *ix)
{
    return type_is_text(index_term_type(ix)) ||
           (ix->target == INDEX_ENTRIES && type_is_text(ix->column->type->args[1]));
}

static tokenizer tokenizer_of(const index_def *ix)
{
    if (ix->target != INDEX_VALUE || !has_text(ix))
        return TOKENIZE_NONE;
    if (names_analyzer(ix, "DelimiterAnalyzer"))
        return TOKENIZE_DELIMITER;
    bool by_default = !options_get(ix->options, "analyzer_class") && is_set(ix, "analyzed", "true");
    return by_default || names_analyzer(ix, "StandardAnalyzer") ? TOKENIZE_WORDS : TOKENIZE_NONE;
}

static case_folding folding_of(const index_def *ix, bool words)
{
    if (is_set(ix, "case_sensitive", "true"))
        return FOLD_NONE;
    if (is_set(ix, "normalize_uppercase", "true") ||
        (words && is_set(ix, "tokenization_normalize_uppercase", "true")))
        return FOLD_UPPER;
    bool lower = is_set(ix, "case_sensitive", "false") ||
                 is_set(ix, "normalize_lowercase", "true") ||
                 (words && is_set(ix, "tokenization_normalize_lowercase", "true")) ||
                 (names_analyzer(ix, "StandardAnalyzer") &&
                  !is_set(ix, "tokenization_normalize_lowercase", "false"));
    return lower ? FOLD_LOWER : FOLD_NONE;
}

/* "de" of "de_CH". */
static const char *language_of(const index_def *ix, arena *a)
{
    const char *locale = options_get(ix->options, "tokenization_locale");
    char *language = arena_strdup(a, locale ? locale : "en");
    language[strcspn(language, "_-")] = 0;
    for (char *c = language; *c; c++)
        *c = (char)(*c >= 'A' && *c <= 'Z' ? *c | 0x20 : *c);
    return language;
}

/* Returns the option index_analyzer of an SAI index, or NULL. SASI has always stored the option,
 * without effect. */
static const char *named_analyzer_of(const index_def *ix)
{
    return index_options_are_sai(ix->options) ? options_get(ix->options, INDEX_OPTION_ANALYZER)
                                              : NULL;
}

bool index_has_named_analyzer(const index_def *ix)
{
    return named_analyzer_of(ix) != NULL;
}

bool index_options_analyze(const index_def *ix)
{
    return index_options_are_sai(ix->options) && (ix->analyzer || named_analyzer_of(ix));
}

static analyzer read_analyzer(const index_def *ix, arena *a)
{
    analyzer named;
    if (named_analyzer_of(ix) && named_analyzer_read(named_analyzer_of(ix), a, &named, NULL) == 0)
        return named;
    const char *delimiter = options_get(ix->options, "delimiter"), *language = language_of(ix, a);
    analyzer an = {.composes = is_set(ix, "normalize", "true"),
                   .to_ascii = is_set(ix, "ascii", "true"),
                   .tokenizer = tokenizer_of(ix)};
    bool words = an.tokenizer == TOKENIZE_WORDS;
    an.folding = folding_of(ix, words);
    an.like_only = words && names_analyzer(ix, "StandardAnalyzer");
    an.delimiter = analyzer_normalize(&an, bytes_str(delimiter && *delimiter ? delimiter : ","), a);
    term_filter *filters = arena_array(a, term_filter, 2);
    an.filters = filters;
    if (words && is_set(ix, "tokenization_skip_stop_words", "true") && !strcmp(language, "en"))
        filters[an.n_filters++] = FILTER_SASI_STOP_WORDS;
    if (words && is_set(ix, "tokenization_enable_stemming", "true") &&
        analyzer_has_stemmer(language)) {
        filters[an.n_filters++] = FILTER_STEM;
        an.stemmer = language;
    }
    return an;
}

const analyzer *index_options_analyzer(const index_def *ix, arena *a)
{
    analyzer *an = arena_new(a, analyzer);
    *an = read_analyzer(ix, a);
    bool acts = an->composes || an->to_ascii || an->folding || an->tokenizer || an->n_filters;
    return acts && has_text(ix) ? an : NULL;
}

/* ---- checking ---- */

/* The list has a space before and after each name. */
static bool is_among(const char *name, const char *list, arena *a)
{
    return !strchr(name, ' ') && strstr(list, arena_printf(a, " %s ", name));
}

#define GENERAL " class_name target mode "
#define SAI_FOLDING " case_sensitive normalize ascii "
#define SAI_ANALYSIS SAI_FOLDING INDEX_OPTION_ANALYZER " "
#define SAI_VECTORS                                                                                \
    " similarity_function optimize_for maximum_node_connections construction_beam_width "
#define SASI_CASE " normalize_lowercase normalize_uppercase "
#define SASI_WORDS " tokenization_normalize_lowercase tokenization_normalize_uppercase "
#define SASI_LANGUAGE " tokenization_enable_stemming tokenization_skip_stop_words "

static bool is_key(const column *c)
{
    return c->kind == COLUMN_PARTITION || c->kind == COLUMN_CLUSTERING;
}

static int check_booleans(const index_def *ix, arena *a, err_info *err)
{
    for (unsigned i = 0; i < ix->options.n; i++) {
        const option *o = &ix->options.p[i];
        if (!is_among(o->name,
                      SAI_FOLDING SASI_CASE SASI_WORDS SASI_LANGUAGE "analyzed is_literal ", a))
            continue;
        if (!*o->value)
            return err_set(err, ERR_INVALID, "Empty value for boolean option '%s'", o->name);
        if (!option_is_boolean(o->value))
            return err_set(err, ERR_INVALID, "Illegal value for boolean option '%s': %s", o->name,
                           o->value);
    }
    return 0;
}

/* The options whose names are, or are not, in a list. */
static options choose(options all, const char *list, bool among, arena *a)
{
    option *chosen = arena_array(a, option, all.n);
    unsigned n = 0;
    for (unsigned i = 0; i < all.n; i++)
        if (is_among(all.p[i].name, list, a) == among)
            chosen[n++] = all.p[i];
    return (options){n, chosen};
}

static int check_named_analyzer(const index_def *ix, arena *a, err_info *err)
{
    analyzer an;
    if (choose(ix->options, SAI_FOLDING, true, a).n)
        return err_set(err, ERR_INVALID,
                       "Cannot specify case_sensitive, normalize or ascii together with "
                       "index_analyzer. Use its filters lowercase and asciifolding");
    if (named_analyzer_read(named_analyzer_of(ix), a, &an, err) < 0)
        return ERR_CONFIG;
    return an.tokenizer && ix->target != INDEX_VALUE
               ? err_set(err, ERR_INVALID,
                         "An index_analyzer with a tokenizer needs a text column, not a collection")
               : 0;
}

static int check_sai(const index_def *ix, arena *a, err_info *err)
{
    options unknown = choose(ix->options, GENERAL SAI_ANALYSIS SAI_VECTORS, false, a);
    options analysis = choose(ix->options, SAI_ANALYSIS, true, a);
    const char *type_name = type_cql_name(a, index_term_type(ix)), *found = "";
    if (unknown.n)
        return err_set(err, ERR_CONFIG,
                       "Properties specified %s are not understood by StorageAttachedIndex",
                       option_names(a, unknown));
    if (ix->column->type->kind != TYPE_VECTOR && choose(ix->options, SAI_VECTORS, true, a).n)
        return err_set(err, ERR_INVALID, "CQL type %s cannot have vector options", type_name);
    for (unsigned i = 0; i < analysis.n; i++)
        found = arena_printf(a, "%s%s'%s': '%s'", found, i ? ", " : "", analysis.p[i].name,
                             analysis.p[i].value);
    if (analysis.n && is_key(ix->column))
        return err_set(err, ERR_INVALID,
                       "Analysis options are not supported on primary key columns, but found {%s}",
                       found);
    if (analysis.n && !has_text(ix))
        return err_set(err, ERR_INVALID, "CQL type %s cannot be analyzed.", type_name);
    return named_analyzer_of(ix) ? check_named_analyzer(ix, a, err) : 0;
}

static int check_mode(const index_def *ix, err_info *err)
{
    const char *mode = options_get(ix->options, "mode");
    bool sparse = is_set(ix, "mode", "SPARSE");
    if (mode && !sparse && !is_set(ix, "mode", "PREFIX") && !is_set(ix, "mode", "CONTAINS"))
        return err_set(err, ERR_CONFIG, "Incorrect index mode: %s", mode);
    if (sparse && has_text(ix) && !is_set(ix, "is_literal", "false"))
        return err_set(err, ERR_CONFIG, "SPARSE mode is only supported on non-literal columns.");
    return 0;
}

static int check_analyzer_class(const index_def *ix, arena *a, err_info *err)
{
    const char *class = options_get(ix->options, "analyzer_class");
    const char *name = class ? option_class_short(ANALYZERS, class) : "NoOpAnalyzer";
    if (!strcmp(name, "NoOpAnalyzer"))
        return 0;
    if (!is_among(name, " NonTokenizingAnalyzer StandardAnalyzer DelimiterAnalyzer ", a))
        return err_set(err, ERR_CONFIG, "Invalid analyzer class option specified [%s]", class);
    return has_text(ix) ? 0
                        : err_set(err, ERR_CONFIG, "%s does not support type %s", name,
                                  type_cql_name(a, index_term_type(ix)));
}

static int check_sasi(const index_def *ix, arena *a, err_info *err)
{
    const char *delimiter = options_get(ix->options, "delimiter");
    if (check_mode(ix, err) < 0 || check_analyzer_class(ix, a, err) < 0)
        return ERR_CONFIG;
    if (options_get(ix->options, "case_sensitive") && choose(ix->options, SASI_CASE, true, a).n)
        return err_set(err, ERR_CONFIG,
                       "case_sensitive option cannot be specified together with either "
                       "normalize_lowercase or normalize_uppercase");
    if (delimiter && u8_mbsnlen((const uint8_t *)delimiter, strlen(delimiter)) != 1)
        return err_set(err, ERR_CONFIG, "Only single character delimiters supported, was %s",
                       delimiter);
    return 0;
}

static bool has_effect(const index_def *ix, const analyzer *an, const option *o, arena *a)
{
    bool on = option_is_true(o->value), words = an->tokenizer == TOKENIZE_WORDS;
    if (!strcmp(o->name, "mode"))
        return !index_options_are_sai(ix->options);
    if (is_among(o->name, SAI_VECTORS INDEX_OPTION_ANALYZER " ", a))
        return index_options_are_sai(ix->options);
    if (is_among(o->name, GENERAL "is_literal ", a))
        return true;
    if (is_among(o->name, SAI_FOLDING SASI_CASE "analyzed ", a))
        return has_text(ix);
    if (!strcmp(o->name, "analyzer_class"))
        return an->tokenizer || names_analyzer(ix, "NonTokenizingAnalyzer") ||
               names_analyzer(ix, "NoOpAnalyzer");
    if (!strcmp(o->name, "delimiter"))
        return an->tokenizer == TOKENIZE_DELIMITER;
    if (!strcmp(o->name, "tokenization_enable_stemming"))
        return !on || an->stemmer;
    if (!strcmp(o->name, "tokenization_skip_stop_words"))
        return !on || analyzer_has_filter(an, FILTER_SASI_STOP_WORDS);
    if (is_among(o->name, SASI_WORDS, a))
        return !on || (words && an->folding);
    return words && !strcmp(o->name, "tokenization_locale");
}

static const char *warning_of(const index_def *ix, arena *a)
{
    analyzer an = read_analyzer(ix, a);
    option *idle = arena_array(a, option, ix->options.n);
    unsigned n = 0;
    for (unsigned i = 0; i < ix->options.n; i++)
        if (!has_effect(ix, &an, &ix->options.p[i], a))
            idle[n++] = ix->options.p[i];
    const char *keys = is_key(ix->column) && index_options_analyzer(ix, a)
                           ? "Index options have no effect where a query selects rows by their "
                             "primary key."
                           : NULL;
    return n ? arena_printf(a, "%s%sThe index options %s have no effect on this index.",
                            keys ? keys : "", keys ? " " : "", option_names(a, (options){n, idle}))
             : keys;
}

int index_options_check(const index_def *ix, arena *a, const char **ret_warning, err_info *err)
{
    int r = index_options_are_sai(ix->options) ? check_sai(ix, a, err) : check_sasi(ix, a, err);
    if (r == 0)
        r = check_booleans(ix, a, err);
    if (r == 0)
        *ret_warning = warning_of(ix, a);
    return r;
}
