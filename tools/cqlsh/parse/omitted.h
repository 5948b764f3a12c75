/* omitted.h: compact tables, which Cassandra 4.1 and 5.0 describe only inside a comment.
 *
 * Thread: any; pure.
 */
#pragma once
#include "base/buf.h"

/* The table's name, if the text begins with such a comment; else null. */
bytes omitted_table_name(bytes text);
/* Appends the CREATE TABLE that the comment holds. Returns false if it holds none. */
bool omitted_table_put(buf *out, bytes comment);
