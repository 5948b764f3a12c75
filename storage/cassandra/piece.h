/* piece.h: builds a mutation of the target table from what a parser finds in a Data.db.
 *
 * The parser names a place (a row, or the static row) and then gives what is in it. Values are
 * validated and copied. The place outlasts a piece, so a row may continue in the next one.
 *
 * A row with anything that the table cannot take is refused: it goes to the handler instead of the
 * mutation. Nothing else is left out but the cells of dropped columns.
 *
 * Owner:  embeds. Errors: in the data_file; without a handler, also a refused row.
 */
#pragma once
#include "model/schema/schema.h"
#include "storage/cassandra/data_file.h"
#include "storage/cassandra/refused_row.h"

/* How the source sorts a clustering column, compared with the table. */
typedef enum source_order {
    SORTS_ALIKE,
    SORTS_UNSIGNED, /* DateType: times before 1970 come last */
    SORTS_EITHER,   /* a timestamp of 2.x, which may be DateType */
    SORTS_OTHERWISE,
} source_order;

enum { CAUSE_MAX = 400 };

typedef struct piece {
    data_file *data;
    const table *table;
    refusal_handler refusals;
    const source_order *orders; /* of each clustering column; NULL: all sort alike */
    bool lenient;               /* columns that the table lacks are skipped */
    bool keep_contexts; /* counters stay as Cassandra wrote them, and cells in the file's order */
    arena *arena;
    mutation *m;
    size_t size;                             /* the approximate memory size of the mutation */
    uint64_t rows, dropped_cells, key_cells; /* see cassandra_progress */
    buf place, scratch;                      /* the encoded clustering; empty for the static row */
    bool counted;                            /* the place has been counted in `rows` */
    row *row;                                /* the place's row; NULL until it gets content */
    arena values_arena; /* holds the place's values, if they cannot be decoded from `place` */
    bytes *values;
    unsigned n_values;
    char cause[CAUSE_MAX]; /* why the place is refused; empty if it is not */
    bool key_refused;      /* the cause applies to the whole partition */
} piece;

void piece_init(piece *p, data_file *d, const table *t);
void piece_done(piece *p);
void piece_begin(piece *p, bytes key, arena *a, mutation *m);
void piece_end(piece *p);
/* Call this after piece_begin, in the first piece of a partition. */
void piece_begin_partition(piece *p, deletion d);

/* These convert the numbers in the file. `local_s` and `expiry_s` have the format's own width. */
deletion piece_deletion(piece *p, int64_t timestamp, uint32_t local_s);
liveness piece_expiring(piece *p, int64_t timestamp, uint32_t ttl_s, uint32_t expiry_s);
static inline liveness piece_lasting(int64_t timestamp)
{
    return (liveness){timestamp, NO_TTL, NO_DELETION_TIME};
}
cell piece_live_cell(liveness l, bytes value);
cell piece_dead_cell(deletion d);

/* Where the cells of one of the file's columns go. Times are NO_TIMESTAMP without a drop. */
typedef struct destination {
    const column *column; /* NULL if the cells have no target column */
    int64_t dropped_us;   /* cells up to this timestamp are left out */
    int64_t hidden_us;    /* the table would hide cells up to this timestamp */
    bool source_dropped;  /* dropped_us is the source's own, so no visible cell is left out */
    bool names_key;       /* the name is that of a key column, which 2.x keeps but never shows */
} destination;
/* Fails if neither the table nor the source's dropped columns have the name. */
destination piece_column(piece *p, bytes name);
/* The column that holds the values of a compact table's rows. */
const column *compact_value(const table *t);

void piece_at_static(piece *p);
void piece_at_row(piece *p, const bytes *values, unsigned n);
void piece_marker(piece *p, liveness l);
/* A cell of 2.x that only keeps its row alive. The longest-lived one becomes the marker. */
void piece_marker_cell(piece *p, cell c);
void piece_delete_row(piece *p, deletion d);
void piece_delete_column(piece *p, destination to, deletion d);
/* `c.path` is Cassandra's: an element, a map's key, a list's timeuuid or a field's number. */
void piece_cell(piece *p, destination to, cell c);
/* Adds a cell of a compact table, given the components of its Thrift name. Changes the place. */
void piece_named_cell(piece *p, const bytes *name, unsigned n, cell c);
/* Refuses the current place. The first cause counts. */
void piece_refuse(piece *p, const char *format, ...) __attribute__((cold, format(printf, 2, 3)));

/* Whether these are valid values of the first clustering columns. */
bool piece_check_clustering(piece *p, const bytes *values, unsigned n, err_info *why);
/* Reports a row or a deletion of the current partition. Sets its path, table and key. */
void piece_report(piece *p, refused_row r);
