/* cursor.h: reads one SSTable of Cassandra's piece by piece.
 *
 * cursor.c frames the partitions. What is in them is parsed one item at a time by cells.c (formats
 * jb to lb) or rows.c (from ma on), which give it to the piece.
 *
 * Owner:  cursor_open / cursor_close. Errors: in `data`, from cursor_open on.
 */
#pragma once
#include "storage/cassandra/piece_ranges.h"

typedef struct cursor {
    data_file data;
    piece piece;
    statistics statistics;
    arena arena, item; /* `arena` lasts as long as the cursor, and `item` for one row or cell */
    struct row_parser *rows;
    arena range; /* for the start of the open range tombstone */
    buf key, path;
    bool in_partition;
    uint64_t partition_at; /* the offset in the content of the current partition, or the next */
} cursor;

/* See piece.h. CURSOR_PEEK ignores refused rows. */
enum { CURSOR_LENIENT = 1, CURSOR_KEEP_CONTEXTS = 2, CURSOR_PEEK = 4 };
cursor *cursor_open(env *e, const cassandra_file *f, const table *t, unsigned flags);
cursor *cursor_close(cursor *c); /* NULL is fine; returns NULL */
/* Reads a piece of about `limit` bytes, which may be empty. Returns false at the end, or after an
 * error. */
bool cursor_next(cursor *c, size_t limit, arena *a, mutation *ret);
/* Returns 0, or the cursor's error. */
int cursor_result(const cursor *c, err_info *err);

/* The parsers. A step reads one item, and returns false if that was the end of the partition. */
bool cells_step(cursor *c);
void rows_open(cursor *c);
bool rows_step(cursor *c);
/* Formats ma to me do not record whether a user type is frozen. If the table does not show it
 * either, because the column was dropped, rows_open assumes that it is frozen. The assumption is in
 * doubt until a row that has the column is read. */
bool rows_in_doubt(const cursor *c);
void rows_assume_unfrozen(cursor *c);
