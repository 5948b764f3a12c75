/* piece.h: builds a mutation of the target table from what a parser finds in a Data.db.
 *
 * The parser names a place (a row, or the static row) and then gives what is in it. Values are
 * validated and copied. The place outlasts a piece, so a row may continue in the next one.
 *
 * Owner:  embeds. Errors: in the data_file.
 */
#pragma once
#include "model/schema/schema.h"
#include "storage/cassandra/data_file.h"

typedef struct piece {
    data_file *data;
    const table *table;
    bool lenient;       /* columns that the table lacks are skipped */
    bool keep_contexts; /* counters stay as Cassandra wrote them, and cells in the file's order */
    arena *arena;
    mutation *m;
    size_t size; /* about the memory that it takes */
    uint64_t rows;
    buf place, scratch; /* the encoded clustering; empty for the static row */
    bool counted;       /* the place is among `rows` */
    row *row;           /* of the place; NULL until it gets content */
    arena values_arena; /* the place's values, if the encoding loses bytes of them */
    bytes *values;
    unsigned n_values;
} piece;

void piece_init(piece *p, data_file *d, const table *t);
void piece_done(piece *p);
void piece_begin(piece *p, bytes key, arena *a, mutation *m);
void piece_end(piece *p);
void piece_check_key(piece *p, bytes key);

/* From the numbers in the file; `local_s` and `expiry_s` as wide as the format has them. */
deletion piece_deletion(piece *p, int64_t timestamp, uint32_t local_s);
liveness piece_expiring(piece *p, int64_t timestamp, uint32_t ttl_s, uint32_t expiry_s);
static inline liveness piece_lasting(int64_t timestamp)
{
    return (liveness){timestamp, NO_TTL, NO_DELETION_TIME};
}
cell piece_live_cell(liveness l, bytes value);
cell piece_dead_cell(deletion d);

/* Where the cells of one of the file's columns go. */
typedef struct destination {
    const column *column; /* NULL: nowhere */
    int64_t dropped_us;   /* cells up to this timestamp are left out; NO_TIMESTAMP: none */
} destination;
/* Fails if the table has never had such a column. */
destination piece_column(piece *p, bytes name);
/* The column that holds the values of a compact table's rows. */
const column *compact_value(const table *t);

void piece_at_static(piece *p);
void piece_at_row(piece *p, const bytes *values, unsigned n);
void piece_marker(piece *p, liveness l);
void piece_delete_row(piece *p, deletion d);
void piece_delete_column(piece *p, destination to, deletion d);
/* `c.path` is Cassandra's: an element, a map's key, a list's timeuuid or a field's number. */
void piece_cell(piece *p, destination to, cell c);
/* A cell of a compact table, by the parts of its Thrift name. Changes the place. */
void piece_named_cell(piece *p, const bytes *name, unsigned n, cell c);

/* The encoded form; `end` is CK_BEFORE, CK_AFTER or CK_END. Valid until the next call. */
bytes piece_bound(piece *p, const bytes *values, unsigned n, uint8_t end);
void piece_delete_range(piece *p, bytes start, bytes end, deletion d);
