/* entries.h: the values that a secondary index sees in a row, and the searches that match them.
 *
 * Thread: pure functions, except that a search and a searched row belong to one thread.
 */
#pragma once
#include "model/index/index_options.h"
#include "model/index/word_finder.h"

typedef struct index_value {
    bytes form; /* byte-comparable form; for a map entry, the key's form and then the value's */
    liveness live;
} index_value;

/* What the index sees in one row, or in a static row, after analysis; tombstones have no value. */
typedef struct index_values {
    uint32_t n;
    index_value *p;
} index_values;
index_values index_values_of(const table *t, const index_def *ix, bytes key, const row *r,
                             arena *a);
/* The terms of one value, by the index's analyzer. */
index_values index_analyze(const index_def *ix, bytes form, arena *a);

/* Whether the index orders an IPv4 address like its IPv4-mapped IPv6 address, ::ffff:a.b.c.d, as
 * SAI does in Cassandra. The type itself orders by bytes, which mixes the two families. */
bool index_maps_addresses(const index_def *ix);
/* Returns the IPv4-mapped form of an IPv4 address, and any other address unchanged. */
bytes index_map_address(bytes address, arena *a);

/* Returns the index that serves the clause, or NULL if there is none or `t` is NULL. The
 * coordinator may know an index of another kind by the same name, if it was dropped and created
 * again. */
const index_def *index_of_clause(const table *t, const index_clause *clause);

/* A clause carries its value as the client gave it. A search is a clause after analysis: a row
 * matches if it has a match for each term. A range compares values without analysis. */
enum { INDEX_TERMS_MAX = 128 };
typedef struct index_search {
    index_match match;
    /* The number of terms. If it is 0, the search matches the values that have no terms. */
    uint32_t n;
    /* Byte-comparable forms, or texts for a pattern with a wildcard. The longest is first. */
    const bytes *terms;
    bytes to;
    bool cut;              /* terms beyond INDEX_TERMS_MAX were left out */
    word_finder **finders; /* one for each term if the index has a tokenizer, or else NULL */
} index_search;
index_search index_search_of(const index_def *ix, const index_clause *q, arena *a);
/* Does a value of this form match the search's first term? */
bool index_form_matches(const index_def *ix, const index_search *s, bytes form, arena *a);

/* A row that is tested against any number of searches, which share the analysis of its texts. */
typedef struct searched_row {
    const table *table;
    bytes key;
    const row *row; /* the static row for an index on a static column; may be NULL */
    int64_t now_s;
    arena *arena;
    struct searched_column *columns; /* begins as NULL */
} searched_row;
/* For an index on a primary key column, the caller must know that the row is live. */
bool index_search_matches(const index_def *ix, const index_search *s, searched_row *r);
/* Returns how many bytes of text the search has analyzed so far. */
uint64_t index_search_analyzed_bytes(const index_search *s);

/* The clauses for =, CONTAINS and the like, and for LIKE 'a%', '%a', '%a%' and 'a'. */
index_clause index_clause_equal(const index_def *ix, bytes key, bytes value, arena *a);
index_clause index_clause_like(const index_def *ix, bytes pattern, arena *a);

/* Returns the value to search for, encoded like index_value.form. `key` is the map key, and is used
 * only for INDEX_ENTRIES. */
bytes index_form(const index_def *ix, bytes key, bytes value, arena *a);
/* The term that an index stores for a form. A longer form than INDEX_FORM_MAX is cut there, and
 * followed by its hash. */
enum { INDEX_FORM_MAX = 1024, INDEX_LONG_SIZE = INDEX_FORM_MAX + 16 };
bytes index_term(bytes form, arena *a);
