#include "model/index/named_analyzers.h"

#include <ctype.h>
#include <jansson.h>
#include <strings.h>

#include "base/formats/json_depth.h"

typedef struct named {
    const char *name;
    tokenizer tokenizer;
    term_filter filters[4]; /* up to FILTER_NONE */
    const char *stemmer;
} named;

static const named ANALYZERS[] = {
    {"standard", TOKENIZE_WORDS, {FILTER_LOWER}},
    {"english", TOKENIZE_WORDS, {FILTER_LOWER, FILTER_LUCENE_STOP_WORDS, FILTER_STEM}, "english"},
    {"simple", TOKENIZE_LETTERS, {FILTER_LOWER}},
    {"stop", TOKENIZE_LETTERS, {FILTER_LOWER, FILTER_LUCENE_STOP_WORDS}},
    {"whitespace", TOKENIZE_WHITESPACE},
    {"lowercase", TOKENIZE_NONE, {FILTER_LOWER}},
    {"keyword"},
    {NULL}};

static const named TOKENIZERS[] = {{"standard", TOKENIZE_WORDS},
                                   {"letter", TOKENIZE_LETTERS},
                                   {"whitespace", TOKENIZE_WHITESPACE},
                                   {"keyword"},
                                   {NULL}};

#define SNOWBALL "snowballporter"
static const named FILTERS[] = {{"lowercase", .filters = {FILTER_LOWER}},
                                {"uppercase", .filters = {FILTER_UPPER}},
                                {"asciifolding", .filters = {FILTER_ASCII}},
                                {"stop", .filters = {FILTER_LUCENE_STOP_WORDS}},
                                {"porterstem", .filters = {FILTER_STEM}, "porter"},
                                {SNOWBALL, .filters = {FILTER_STEM}, "english"},
                                {NULL}};

static const named CHARACTER_FILTERS[] = {{NULL}};

/* The analyzer that is being put together. */
typedef struct reading {
    analyzer an;
    term_filter *filters;
    arena *arena;
    err_info *err;
} reading;

static int refuse_malformed(const reading *x, const char *why)
{
    return err_set(x->err, ERR_CONFIG, "Invalid value for " INDEX_OPTION_ANALYZER ": %s", why);
}

static int add_named(reading *x, const char *kind, const named *all, const char *name)
{
    const char *known = "";
    for (; all->name && strcasecmp(all->name, name) != 0; all++)
        known = arena_add_to_message(x->arena, known, all->name);
    if (!all->name)
        return err_set(x->err, ERR_CONFIG, "Ilion has no %s '%.100s'. It has %s", kind, name,
                       *known ? known : "none");
    if (all->stemmer && x->an.stemmer)
        return refuse_malformed(x, "it has two stemmers");
    for (const term_filter *f = all->filters; *f; f++)
        *array_add(x->arena, x->filters, x->an.n_filters) = *f;
    x->an.filters = x->filters;
    x->an.tokenizer = all->tokenizer ? all->tokenizer : x->an.tokenizer;
    x->an.stemmer = all->stemmer ? all->stemmer : x->an.stemmer;
    return 0;
}

static int set_language(reading *x, const char *given)
{
    char *language = arena_strdup(x->arena, given);
    for (char *c = language; *c; c++)
        *c = (char)tolower((unsigned char)*c);
    x->an.stemmer = language;
    return analyzer_has_stemmer(language)
               ? 0
               : err_set(x->err, ERR_CONFIG, "Ilion has no stemmer for '%.100s'", given);
}

/* Adds a tokenizer or a filter, given as {"name": ..., "args": {...}}. */
static int add_step(reading *x, const char *kind, const named *all, json_t *step)
{
    const char *name, *key;
    json_t *args = NULL, *value;
    if (json_unpack(step, "{s:s, s?o !}", "name", &name, "args", &args) < 0 ||
        (args && !json_is_object(args)))
        return refuse_malformed(x, arena_printf(x->arena, "a %s is an object with a name", kind));
    int r = add_named(x, kind, all, name);
    json_object_foreach(args, key, value)
    {
        if (r < 0)
            break;
        r = !strcasecmp(name, SNOWBALL) && !strcmp(key, "language") && json_is_string(value)
                ? set_language(x, json_string_value(value))
                : err_set(x->err, ERR_CONFIG, "Ilion's %s '%s' has no argument '%.100s'", kind,
                          name, key);
    }
    return r;
}

static int add_steps(reading *x, const char *kind, const named *all, const json_t *steps)
{
    int r = steps && !json_is_array(steps) ? refuse_malformed(x, "filters must be in a list") : 0;
    for (size_t i = 0; i < json_array_size(steps) && r == 0; i++)
        r = add_step(x, kind, all, json_array_get(steps, i));
    return r;
}

static int add_object(reading *x, json_t *object)
{
    json_t *splitter = NULL, *filters = NULL, *of_characters = NULL;
    if (json_unpack(object, "{s?o, s?o, s?o !}", "tokenizer", &splitter, "filters", &filters,
                    "charFilters", &of_characters) < 0)
        return refuse_malformed(x, "its only keys are tokenizer, filters and charFilters");
    int r = splitter ? add_step(x, "tokenizer", TOKENIZERS, splitter) : 0;
    if (r == 0)
        r = add_steps(x, "character filter", CHARACTER_FILTERS, of_characters);
    return r < 0 ? r : add_steps(x, "filter", FILTERS, filters);
}

static int add_json(reading *x, const char *text)
{
    if (json_is_deeper(bytes_str(text), JSON_SAFE_DEPTH))
        return refuse_malformed(x, "its JSON is nested too deeply");
    json_error_t why;
    json_t *object = json_loads(text, JSON_REJECT_DUPLICATES, &why);
    const int r =
        object ? add_object(x, object)
               : refuse_malformed(x, arena_printf(x->arena, "its JSON is malformed at position %d",
                                                  why.position));
    json_decref(object);
    return r;
}

/* Lucene has an analyzer for each language. */
static int add_analyzer(reading *x, const char *name)
{
    reading language = *x;
    language.err = NULL;
    const int r = add_named(x, "analyzer", ANALYZERS, name);
    if (r == 0 || set_language(&language, name) < 0)
        return r;
    return err_set(x->err, ERR_CONFIG,
                   "Ilion has no analyzer '%s'. For its stemmer, use {\"tokenizer\": {\"name\": "
                   "\"standard\"}, \"filters\": [{\"name\": \"lowercase\"}, {\"name\": "
                   "\"snowballPorter\", \"args\": {\"language\": \"%s\"}}]}",
                   name, language.an.stemmer);
}

int named_analyzer_read(const char *value, arena *a, analyzer *ret, err_info *err)
{
    reading x = {.arena = a, .err = err};
    const bool is_json = value[strspn(value, " \t\r\n")] == '{';
    const int r = is_json ? add_json(&x, value) : add_analyzer(&x, value);
    if (r < 0)
        return r;
    if (!x.an.tokenizer && (x.an.stemmer || analyzer_has_filter(&x.an, FILTER_LUCENE_STOP_WORDS)))
        return refuse_malformed(&x, "stemming and stop words need a tokenizer other than keyword");
    x.an.composes = x.an.tokenizer || x.an.n_filters;
    x.an.straightens_apostrophes = x.an.tokenizer != TOKENIZE_NONE;
    *ret = x.an;
    return 0;
}
