/* entries.h: what a secondary index holds of a row.
 *
 * An index is a table of its own that each node keeps beside its replica of the indexed one, in the
 * same storage (docs/internals/formats.md, "index"). An entry is a row of it that has nothing but a
 * marker:
 *
 *   partition key   the indexed value's byte-comparable form, a long one cut (index_key)
 *   clustering      the position of the row that has it: its key in storage, so the entries of a
 *                   value lie as the rows on the ring do
 *   marker          timestamp and expiry of the cell
 *
 * Entries are derived from a mutation alone, without a look at what it replaces. So an index may
 * have entries whose row has another value by now: whoever reads compares the row.
 *
 * Thread: pure functions.
 */
#pragma once
#include "model/index/index_options.h"

typedef struct index_value {
    bytes form; /* byte-comparable; of an entry of a map: the key's, then the value's */
    liveness live;
    bytes path; /* of its cell, where others of the row may have the same value; else null */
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

/* A clause carries its value as the client gave it. A search is a clause after analysis: a row
 * matches if it has a match for each term. A range compares values without analysis. */
enum { INDEX_TERMS_MAX = 128 };
typedef struct index_search {
    index_match match;
    uint32_t n;         /* 0: the value has no term; this matches the values that have none */
    const bytes *terms; /* forms; for a pattern with a wildcard, texts. The longest is first */
    bytes to;
    bool cut; /* terms beyond INDEX_TERMS_MAX were left out */
} index_search;
index_search index_search_of(const index_def *ix, const index_clause *q, arena *a);
/* Does an entry of this form match the search's first term? */
bool index_entry_matches(const index_def *ix, const index_search *s, bytes form, arena *a);
/* r: a row, or the static row for an index on a static column; may be NULL. For primary key
 * columns, the caller knows that the row is live. */
bool index_search_matches(const table *t, const index_def *ix, const index_search *s, bytes key,
                          const row *r, int64_t now_s, arena *a);
/* The same for a command's clause, and a row of a partition. */
bool index_row_has(const table *t, const index_def *ix, const partition *p, const row *r,
                   const read_command *cmd, arena *a);

/* The clauses for =, CONTAINS and the like, and for LIKE 'a%', '%a', '%a%' and 'a'. */
index_clause index_clause_equal(const index_def *ix, bytes key, bytes value, arena *a);
index_clause index_clause_like(const index_def *ix, bytes pattern, arena *a);

/* An ordered index has two partitions. In the first, a clustering begins with the value's form.
 * The second has the forms that are longer than INDEX_FORM_MAX; they are cut by index_key. */
#define INDEX_ORDERED_KEY bytes_of((const uint8_t *)"", 1)
#define INDEX_LONG_KEY bytes_of((const uint8_t *)"\1", 1)
enum { INDEX_FORM_MAX = 1024, INDEX_LONG_SIZE = INDEX_FORM_MAX + 16 };
/* Can the index have such forms? Every index with an analyzer can. */
bool index_has_long_forms(const index_def *ix);

/* What is searched for, as index_value.form. `key`: of the map, for INDEX_ENTRIES. */
bytes index_form(const index_def *ix, bytes key, bytes value, arena *a);
/* The partition that has the entries of such a form. */
bytes index_key(bytes form, arena *a);

/* Appends the entries that the mutation makes in one index. Each goes into the log with the
 * mutation before it (mutation.joined). The prefix is key_encode_partition's of the mutation.
 * Each entry repeats the row's key, so the entries can be far larger than the mutation. Returns
 * false, with entries missing, if the arena passed its request's limit. */
typedef struct index_source {
    const table *table;
    bytes prefix;
    const mutation *mutation;
} index_source;
bool index_derive(const index_def *ix, const index_source *from, arena *a, mutations *ret);

/* Takes an ordered index's clustering apart. False when malformed. */
bool index_split(const index_def *ix, bytes clustering, arena *a, bytes *ret_form,
                 bytes *ret_position);

/* A position: whose it is. */
typedef struct index_position {
    bytes key;        /* raw partition key */
    bytes clustering; /* null: the whole partition */
} index_position;
/* False when malformed. */
bool index_position_decode(const index_def *ix, partitioner p, bytes position, arena *a,
                           index_position *ret);
