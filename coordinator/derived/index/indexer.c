#include "coordinator/derived/index/indexer.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/hash.h"
#include "model/index/index_options.h"
#include "model/index/vector_options.h"

enum { TERMS_VERSION = 1 }; /* raise it when the terms of a row change, to rebuild all indexes */
enum { NAMED_ANALYZER = 0xc0 }; /* likewise for the indexes with index_analyzer */

bool index_has_terms(const index_def *ix)
{
    return ix->column && !index_is_vector(ix);
}

uint64_t index_number(const index_def *ix)
{
    return get_be64(ix->id.b);
}

/* ---- the terms of rows ---- */

/* Only an index on a partition key column needs the key. */
static bytes key_for_index(const table_indexer *x, bytes prefix, arena *a)
{
    return x->index->column->kind == COLUMN_PARTITION
               ? key_decode_partition(x->partitioner, prefix, a)
               : BYTES_NULL;
}

static term_list terms_of_row(const indexer *base, bytes prefix, const row *r, arena *a)
{
    const table_indexer *x = (const table_indexer *)base;
    const bytes key = key_for_index(x, prefix, a);
    index_values values = index_values_of(x->table, x->index, key, r, a);
    term_list terms = {values.n, arena_alloc(a, values.n * sizeof *terms.p)};
    for (uint32_t i = 0; i < values.n; i++)
        terms.p[i] = index_term(values.p[i].form, a);
    return terms;
}

/* Returns a hash of everything that determines an index's terms. The id covers the options and the
 * target. The types are included because a column's type can be altered or merged. Mapped addresses
 * count as blobs, so that the files of 0.6.0, which did not map them, are rebuilt. 0.7.0 ignores
 * index_analyzer, and 0.8.0 (version 0x81) has other terms for it. */
static uint64_t definition_of(const index_def *ix)
{
    const type *t = ix->column->type;
    const type_kind of_terms = index_maps_addresses(ix) ? TYPE_BLOB : index_term_type(ix)->kind;
    const uint8_t version = TERMS_VERSION | (index_has_named_analyzer(ix) ? NAMED_ANALYZER : 0);
    uint8_t facts[3 + sizeof ix->id] = {version, (uint8_t)t->kind, (uint8_t)of_terms}, hash[16];
    put_bytes(facts + 3, uuid_bytes(&ix->id));
    hash_xxh128(bytes_of(facts, sizeof facts), hash);
    return get_be64(hash);
}

table_indexer table_indexer_of(partitioner p, const table *t, const index_def *ix)
{
    storage_index base = {1, index_number(ix), definition_of(ix), ix->name};
    return (table_indexer){{base, ix->ordered, terms_of_row}, p, t, ix};
}

static void free_indexer(storage_index *base)
{
    table_indexer *x = (table_indexer *)base;
    schema_memory_unref(x->memory);
    free(x);
}

indexer *table_indexer_new(partitioner p, const schema *s, const table *t, const index_def *ix)
{
    table_indexer *x = xmalloc(sizeof *x);
    *x = table_indexer_of(p, t, ix);
    x->memory = schema_memory_ref(s->memory);
    x->base.base.free = free_indexer;
    return &x->base;
}

/* ---- searches ---- */

/* Only its row shows whether a value matches whose term was cut. */
static bool pattern_accepts(const term_search *s, bytes term, arena *scratch)
{
    const table_indexer *x = (const table_indexer *)s->index;
    return term.n > INDEX_FORM_MAX || index_form_matches(x->index, s->arg, term, scratch);
}

static bool row_has_word(const term_search *s, bytes prefix, const row *r, arena *scratch)
{
    const table_indexer *x = (const table_indexer *)s->index;
    index_search word = *(const index_search *)s->arg;
    for (const bytes *term = s->all.p; !bytes_eq(*term, s->from); term++)
        word.finders++;
    word.n = 1;
    const int64_t before_expiry_s = 0; /* an expired value has its terms too */
    searched_row searched = {x->table, key_for_index(x, prefix, scratch), r, before_expiry_s,
                             scratch};
    return index_search_matches(x->index, &word, &searched);
}

/* All words of a row come from one cell, so they are in the same memtable or SSTable. */
static term_search search_words(const indexer *by, const index_search *s, arena *a)
{
    const term_list all = {s->n, arena_array(a, bytes, s->n)};
    buf joined = {0};
    for (uint32_t i = 0; i < s->n; i++) {
        all.p[i] = index_term(s->terms[i], a);
        buf_bytes(&joined, all.p[i]);
    }
    return (term_search){by,
                         TERM_EQUAL,
                         all.p[0],
                         .arg = s,
                         .is_in_row = row_has_word,
                         .all = all,
                         .joined = buf_finish(&joined, a)};
}

static bytes cut_bound(bytes form)
{
    return bytes_of(form.p, form.n < INDEX_FORM_MAX ? form.n : INDEX_FORM_MAX);
}

/* The least bytes after all that begin with the prefix; null: there are none. */
static bytes end_of_prefix(bytes prefix, arena *a)
{
    while (prefix.n && prefix.p[prefix.n - 1] == UINT8_MAX)
        prefix.n--;
    if (!prefix.n)
        return BYTES_NULL;
    const uint8_t last = prefix.p[prefix.n - 1] + 1;
    return arena_join(a, bytes_of(prefix.p, prefix.n - 1), bytes_of(&last, 1));
}

/* A value without terms, and a range of values that were analyzed, are in no list. */
term_search table_indexer_search(const table_indexer *x, const index_search *s, arena *a)
{
    const indexer *by = &x->base;
    if (!s->n || (x->index->analyzer && s->match == INDEX_RANGE))
        return (term_search){by, TERM_ANY};
    if (s->match == INDEX_EQUAL && s->finders)
        return search_words(by, s, a);
    if (s->match == INDEX_EQUAL)
        return (term_search){by, TERM_EQUAL, index_term(s->terms[0], a)};
    if (s->match == INDEX_RANGE)
        return (term_search){by, TERM_RANGE, cut_bound(s->terms[0]),
                             s->to.n > INDEX_FORM_MAX ? end_of_prefix(cut_bound(s->to), a) : s->to};
    if (s->match == INDEX_PREFIX) {
        bytes form = index_form(x->index, BYTES_NULL, s->terms[0], a);
        bytes prefix = cut_bound(bytes_of(form.p, form.n - 2)); /* without its terminator, 00 01 */
        return (term_search){by, TERM_RANGE, prefix, end_of_prefix(prefix, a)};
    }
    return (term_search){by, TERM_RANGE, BYTES_EMPTY, BYTES_NULL, pattern_accepts, s};
}
