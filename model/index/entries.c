#include "model/index/entries.h"

#include "base/hash.h"
#include "base/must.h"

/* ---- values ---- */

static void add_value(index_values *all, arena *a, index_value v)
{
    all->p = arena_grow(a, all->p, all->n, sizeof *all->p);
    all->p[all->n++] = v;
}

static bool was_dropped(const table *t, const cell *c)
{
    for (unsigned i = 0; i < t->n_dropped; i++)
        if (t->dropped[i].id == c->column && c->timestamp <= t->dropped[i].dropped_us)
            return true;
    return false;
}

static liveness liveness_of_cell(const cell *c)
{
    bool expires = c->flags & CELL_EXPIRING;
    return (liveness){c->timestamp, expires ? c->ttl_s : NO_TTL,
                      expires ? c->local_s : NO_DELETION_TIME};
}

/* Of a collection that is not frozen. Paths are forms already. */
static index_value member_of_cell(const index_def *ix, const cell *c, arena *a)
{
    const type *t = ix->column->type;
    index_value v = {.live = liveness_of_cell(c)};
    if (ix->target == INDEX_KEYS || t->kind == TYPE_SET)
        v.form = c->path;
    else if (ix->target == INDEX_ENTRIES)
        v.form = arena_join(a, c->path, type_key_form(t->args[1], c->value, a));
    else
        v.form = type_key_form(t->args[t->kind == TYPE_MAP], c->value, a);
    return v;
}

/* ---- analysis ---- */

/* Reads the form of one value, and returns it normalized if it is text. */
static bytes normalize_part(const index_def *ix, const type *t, reader *r, arena *a)
{
    reader start = *r;
    bytes value = type_key_decode(t, r, false, a);
    if (!r->bad && value.p && type_is_text(t))
        return type_key_form(t, analyzer_normalize(ix->analyzer, value, a), a);
    return rd_take(&start, rd_left(&start) - rd_left(r));
}

bool index_maps_addresses(const index_def *ix)
{
    return ix->column->type->kind == TYPE_INET && index_options_are_sai(ix->options);
}

bytes index_map_address(bytes address, arena *a)
{
    return address.n == 4 ? arena_join(a, BYTES_LIT("\0\0\0\0\0\0\0\0\0\0\xff\xff"), address)
                          : address;
}

/* Converts a value's key form to the one that the index orders by (index_maps_addresses). A bound
 * of a range may be empty, or have further bytes. */
static bytes map_form(const index_def *ix, bytes form, arena *a)
{
    if (!form.n || !index_maps_addresses(ix))
        return form;
    reader r = reader_of(form);
    const bytes address = index_map_address(type_key_decode(ix->column->type, &r, false, a), a);
    return r.bad ? form
                 : arena_join(a, type_key_form(ix->column->type, address, a),
                              rd_take(&r, rd_left(&r)));
}

static void add_analyzed(index_values *all, const index_def *ix, index_value v, arena *a)
{
    if (!ix->analyzer) {
        v.form = map_form(ix, v.form, a);
        add_value(all, a, v);
        return;
    }
    const type *t = index_term_type(ix);
    reader r = reader_of(v.form);
    if (ix->target == INDEX_ENTRIES) {
        bytes key = normalize_part(ix, t, &r, a);
        v.form = arena_join(a, key, normalize_part(ix, ix->column->type->args[1], &r, a));
        add_value(all, a, v);
        return;
    }
    text_terms terms = analyzer_terms(ix->analyzer, type_key_decode(t, &r, false, a), a);
    for (uint32_t i = 0; i < terms.n; i++) {
        v.form = type_key_form(t, terms.p[i], a);
        add_value(all, a, v);
    }
}

index_values index_analyze(const index_def *ix, bytes form, arena *a)
{
    index_values all = {0};
    add_analyzed(&all, ix, (index_value){.form = form}, a);
    return all;
}

/* ---- rows ---- */

/* The values of a row, while they are collected. */
typedef struct collected {
    index_values values;
    bool keeps_text; /* for an index with a tokenizer: the "form" is the text, without analysis */
} collected;

/* Of a column that is one value: that value, or the indexed members of a frozen collection. */
static void add_whole(collected *to, const index_def *ix, bytes value, liveness live, arena *a)
{
    index_values *all = &to->values;
    const type *t = ix->column->type;
    elements it;
    bytes first, last;
    if (to->keeps_text) {
        add_value(all, a, (index_value){value, live});
        return;
    }
    if (ix->target == INDEX_VALUE) {
        add_analyzed(all, ix, (index_value){type_key_form(t, value, a), live}, a);
        return;
    }
    if (elements_open(t, value, &it, NULL) < 0)
        return;
    while (elements_next(&it, &first)) {
        last = first;
        if (t->kind == TYPE_MAP && !elements_next(&it, &last))
            return;
        bytes form = index_form(ix, first, ix->target == INDEX_KEYS ? first : last, a);
        add_analyzed(all, ix, (index_value){form, live}, a);
    }
}

static void add_cells(collected *to, const table *t, const index_def *ix, const row *r, arena *a)
{
    const cell *c = row_find(r, ix->column->id), *end = r->cells + r->n_cells;
    for (; c && c < end && c->column == ix->column->id; c++) {
        if (c->flags & CELL_TOMBSTONE || was_dropped(t, c))
            continue;
        if (type_is_multicell(ix->column->type))
            add_analyzed(&to->values, ix, member_of_cell(ix, c, a), a);
        else
            add_whole(to, ix, c->value, liveness_of_cell(c), a);
    }
}

/* The newest that makes the row live, or did; NO_TIMESTAMP: nothing does. */
static int64_t newest_content(const row *r)
{
    int64_t newest = r->live.timestamp;
    for (uint32_t i = 0; i < r->n_cells; i++) {
        const cell *c = &r->cells[i];
        if (c->column != COLUMN_RAW_CLUSTERING && !(c->flags & CELL_TOMBSTONE) &&
            c->timestamp > newest)
            newest = c->timestamp;
    }
    return newest;
}

/* Other things of the row may live longer than the newest: such entries never expire. */
static void add_key_part(collected *to, const table *t, const index_def *ix, bytes key,
                         const row *r, arena *a)
{
    const column *c = ix->column;
    bool partition = c->kind == COLUMN_PARTITION;
    bytes *parts = arena_array(a, bytes, partition ? t->n_partition : t->n_clustering);
    int64_t timestamp = newest_content(r);
    if (timestamp == NO_TIMESTAMP)
        return;
    if (partition && t->n_partition == 1)
        parts[0] = key;
    else if (partition ? partition_key_split(key, t->n_partition, parts) < 0
                       : !r->clustering.p ||
                             clustering_decode(&t->clustering, r->clustering, a, parts) < 0)
        return;
    if (parts[c->position].p)
        add_whole(to, ix, parts[c->position], (liveness){timestamp, NO_TTL, NO_DELETION_TIME}, a);
}

static index_values collect_values(const index_def *ix, const searched_row *r, bool keeps_text)
{
    collected all = {.keeps_text = keeps_text};
    must(ix->column);
    if (ix->column->kind == COLUMN_PARTITION || ix->column->kind == COLUMN_CLUSTERING)
        add_key_part(&all, r->table, ix, r->key, r->row, r->arena);
    else if ((ix->column->kind == COLUMN_STATIC) == !r->row->clustering.p)
        add_cells(&all, r->table, ix, r->row, r->arena);
    return all.values;
}

index_values index_values_of(const table *t, const index_def *ix, bytes key, const row *r, arena *a)
{
    return collect_values(ix, &(searched_row){t, key, r, .arena = a}, false);
}

/* ---- searches ---- */

const index_def *index_of_clause(const table *t, const index_clause *clause)
{
    for (unsigned i = 0; t && i < t->n_indexes; i++) {
        const index_def *ix = &t->indexes[i];
        if (uuid_eq(ix->shared_id, clause->id))
            return ix->column && (ix->ordered || clause->match == INDEX_EQUAL) ? ix : NULL;
    }
    return NULL;
}

index_clause index_clause_equal(const index_def *ix, bytes key, bytes value, arena *a)
{
    return (index_clause){.id = ix->shared_id, .value = index_form(ix, key, value, a)};
}

index_clause index_clause_like(const index_def *ix, bytes pattern, arena *a)
{
    bool open = pattern.n && pattern.p[0] == '%';
    bool more = pattern.n > 1u && pattern.p[pattern.n - 1] == '%';
    if (!open && !more)
        return index_clause_equal(ix, BYTES_NULL, pattern, a);
    bytes part = bytes_of(pattern.p + open, pattern.n - open - more);
    return (index_clause){.id = ix->shared_id,
                          .match = !open  ? INDEX_PREFIX
                                   : more ? INDEX_CONTAINS
                                          : INDEX_SUFFIX,
                          .value = part};
}

/* 'the%' must find "theory", although "the" is a stop word. */
static text_terms pattern_terms(const index_def *ix, bytes text, arena *a)
{
    analyzer plain = analyzer_keeping_stop_words(ix->analyzer, a);
    text_terms terms = analyzer_terms(ix->analyzer, text, a);
    if (!terms.n)
        terms = analyzer_terms(&plain, text, a);
    plain.tokenizer = TOKENIZE_NONE;
    return terms.n ? terms : analyzer_terms(&plain, text, a);
}

static text_terms clause_terms(const index_def *ix, const index_clause *q, arena *a)
{
    if (ix->analyzer && q->match > INDEX_RANGE)
        return pattern_terms(ix, q->value, a);
    index_values all = q->match == INDEX_EQUAL
                           ? index_analyze(ix, q->value, a)
                           : (index_values){1, &(index_value){map_form(ix, q->value, a)}};
    text_terms terms = {all.n, arena_array(a, bytes, all.n)};
    for (uint32_t i = 0; i < all.n; i++)
        terms.p[i] = all.p[i].form;
    return terms;
}

/* What terms are compared with: the form, or for a pattern the text. */
static bytes compared(const index_def *ix, const index_search *s, bytes form, arena *a)
{
    reader r = reader_of(form);
    return s->match <= INDEX_RANGE ? form : type_key_decode(index_term_type(ix), &r, false, a);
}

static word_finder **make_finders(const index_def *ix, const index_search *s, arena *a)
{
    word_finder **all = arena_array(a, word_finder *, s->n);
    for (uint32_t i = 0; i < s->n; i++) {
        reader r = reader_of(s->terms[i]);
        const bytes text = s->match == INDEX_EQUAL
                               ? type_key_decode(index_term_type(ix), &r, false, a)
                               : s->terms[i];
        all[i] = word_finder_new(ix->analyzer, s->match, text, a);
    }
    return all;
}

index_search index_search_of(const index_def *ix, const index_clause *q, arena *a)
{
    text_terms terms = clause_terms(ix, q, a);
    for (uint32_t i = 1; i < terms.n; i++) {
        bytes term = terms.p[i];
        if (term.n > terms.p[0].n)
            terms.p[i] = terms.p[0], terms.p[0] = term;
    }
    bool cut = terms.n > INDEX_TERMS_MAX;
    index_search s = {q->match, cut ? INDEX_TERMS_MAX : terms.n, terms.p, map_form(ix, q->to, a),
                      cut};
    if (index_tokenizes(ix) && s.match != INDEX_RANGE)
        s.finders = make_finders(ix, &s, a);
    return s;
}

static bool term_matches(const index_search *s, bytes term, bytes value)
{
    if (s->match == INDEX_RANGE)
        return bytes_cmp(value, term) >= 0 && (!s->to.p || bytes_cmp(value, s->to) < 0);
    return text_matches(value, s->match, term);
}

bool index_form_matches(const index_def *ix, const index_search *s, bytes form, arena *a)
{
    return term_matches(s, s->terms[0], compared(ix, s, form, a));
}

typedef struct searched_column {
    struct searched_column *next;
    const index_def *index;
    searched_text *text; /* NULL: the row has no live value */
} searched_column;

static searched_text *find_text(const index_def *ix, searched_row *r)
{
    for (const searched_column *c = r->columns; c; c = c->next)
        if (c->index == ix)
            return c->text;
    const index_values stored = collect_values(ix, r, true);
    searched_column *c = arena_new(r->arena, searched_column);
    *c = (searched_column){r->columns, ix};
    if (stored.n && liveness_is_live(stored.p->live, r->now_s))
        c->text = searched_text_new(ix->analyzer, stored.p->form, r->arena);
    r->columns = c;
    return c->text;
}

static bool has_words(const index_search *s, searched_text *text)
{
    for (uint32_t i = 0; i < s->n; i++)
        if (!word_finder_finds(s->finders[i], text))
            return false;
    return s->n || !searched_text_terms(text).n;
}

/* For a search that has one term, and compares whole values. */
static bool has_value(const index_def *ix, const index_search *s, const searched_row *r)
{
    index_def used = *ix;
    used.analyzer = s->match == INDEX_RANGE ? NULL : ix->analyzer;
    const index_values all = collect_values(&used, r, false);
    for (uint32_t i = 0; i < all.n; i++)
        if (liveness_is_live(all.p[i].live, r->now_s) &&
            index_form_matches(ix, s, all.p[i].form, r->arena))
            return true;
    return false;
}

bool index_search_matches(const index_def *ix, const index_search *s, searched_row *r)
{
    if (!r->row)
        return false;
    if (!s->finders)
        return has_value(ix, s, r);
    searched_text *text = find_text(ix, r);
    return text && has_words(s, text);
}

uint64_t index_search_analyzed_bytes(const index_search *s)
{
    uint64_t n = 0;
    for (uint32_t i = 0; s->finders && i < s->n; i++)
        n += word_finder_analyzed_bytes(s->finders[i]);
    return n;
}

/* ---- forms ---- */

bytes index_form(const index_def *ix, bytes key, bytes value, arena *a)
{
    const type *t = ix->column->type;
    switch (ix->target) {
    case INDEX_VALUE:
        return type_key_form(t, value, a);
    case INDEX_KEYS:
        return type_key_form(t->args[0], value, a);
    case INDEX_ENTRIES:
        return arena_join(a, type_key_form(t->args[0], key, a),
                          type_key_form(t->args[1], value, a));
    default:
        return type_key_form(t->args[t->kind == TYPE_MAP], value, a);
    }
}

bytes index_term(bytes form, arena *a)
{
    uint64_t hash[2];
    if (form.n <= INDEX_FORM_MAX)
        return form;
    uint8_t *p = arena_alloc(a, INDEX_LONG_SIZE);
    memcpy(p, form.p, INDEX_FORM_MAX);
    hash_murmur3(form, hash);
    put_be64(p + INDEX_FORM_MAX, hash[0]);
    put_be64(p + INDEX_FORM_MAX + 8, hash[1]);
    return bytes_of(p, INDEX_LONG_SIZE);
}
