/* omitted.c: see omitted.h. */
#include "tools/cqlsh/parse/omitted.h"

/* Where `what` begins; text.n: nowhere. */
static size_t find(bytes text, const char *what)
{
    const uint8_t *at = text.n ? memmem(text.p, text.n, what, strlen(what)) : NULL;
    return at ? (size_t)(at - text.p) : text.n;
}

bytes omitted_table_name(bytes text)
{
    static const char warning[] = "Warning: Table ";
    size_t from = 2;
    if (text.n < from || memcmp(text.p, "/*", from) != 0)
        return BYTES_NULL;
    while (from < text.n && (text.p[from] == '\r' || text.p[from] == '\n'))
        from++;
    text = bytes_from(text, from);
    if (text.n < sizeof warning || memcmp(text.p, warning, sizeof warning - 1) != 0)
        return BYTES_NULL;
    text = bytes_from(text, sizeof warning - 1);
    size_t end = find(text, " omitted because it has constructs not compatible with CQL");
    return end < text.n ? bytes_of(text.p, end) : BYTES_NULL;
}

/* Appends a CREATE TABLE statement, without its CLUSTERING ORDER line if the table has COMPACT
 * STORAGE and no clustering columns. Such a table is shown with the order of its hidden clustering
 * column, which CREATE TABLE would refuse. */
static void put_without_hidden_order(buf *out, bytes statement)
{
    static const char compact[] = ") WITH COMPACT STORAGE\n",
                      order[] = "    AND CLUSTERING ORDER BY (";
    size_t options = find(statement, compact);
    if (options < statement.n) {
        bytes columns = bytes_of(statement.p, options);
        bytes key = bytes_from(columns, find(columns, "\n    PRIMARY KEY ("));
        bool clustered = find(key, "PRIMARY KEY ((") < key.n ? find(key, "), ") < key.n
                                                             : find(key, ", ") < key.n;
        options += sizeof compact - 1;
        buf_put(out, statement.p, options);
        statement = bytes_from(statement, options);
        size_t line = find(statement, "\n");
        if (!clustered && line < statement.n && find(statement, order) == 0)
            statement = bytes_from(statement, line + 1);
    }
    buf_bytes(out, statement);
}

bool omitted_table_put(buf *out, bytes comment)
{
    static const char end[] = "\n*/";
    bytes statement = bytes_from(comment, find(comment, "\nCREATE TABLE "));
    if (statement.n <= sizeof end ||
        memcmp(statement.p + statement.n - (sizeof end - 1), end, sizeof end - 1) != 0)
        return false;
    put_without_hidden_order(out, bytes_of(statement.p + 1, statement.n - sizeof end));
    return true;
}
