/* statement.h: the syntax tree of a cassandra-cli statement.
 *
 * Owner:  the arena it was read into; parts are slices of the text.
 * Thread: any; pure.
 * Errors: ERR_SYNTAX.
 */
#pragma once
#include "base/errors.h"
#include "tools/cli/command.h"
#include "tools/cli/word.h"

/* A key, a column's name or a value: text, or a function that makes it: utf8('x'), timeuuid(). */
typedef struct term {
    bytes function; /* null: none */
    bytes text;
} term;

/* The value that follows `attribute =`. */
typedef struct tree tree;
typedef struct tree_pair tree_pair;
struct tree {
    enum { TREE_TEXT, TREE_PAIRS, TREE_LIST } kind;
    bytes text;             /* the source text, for every kind */
    uint32_t n;             /* pairs or items */
    const tree_pair *pairs; /* {name : value, ...} */
    const tree *items;      /* [{...}, ...] */
};
struct tree_pair {
    bytes name;
    tree value;
};

typedef struct condition {
    term column;
    int32_t op; /* enum thrift_index_operator */
    term value;
} condition;

enum { PATH_MAX_TERMS = 3 };

typedef struct statement {
    command command;
    bytes name; /* of the keyspace or column family, the host, the topic; null: none */
    bytes what; /* assume: which type is assumed; drop index: the column */
    bytes type; /* the type that follows `as` */
    term value; /* the value of `set` */
    unsigned n_path;
    term path[PATH_MAX_TERMS]; /* [key][column], [key][super column][column] */
    uint32_t n_attributes, n_conditions;
    const tree_pair *attributes;
    const condition *conditions;
    bytes from, to;         /* list: the range of keys; null: open */
    int32_t limit, columns; /* -1: none given */
    int32_t ttl;            /* -1: none given */
    bool reversed;
    int64_t by;           /* incr, decr */
    bytes user, password; /* null: none */
    int32_t port;
} statement;

/* `text` does not include the final `;`. */
int statement_parse(bytes text, arena *a, statement *ret, err_info *e);
/* Finds the first command from *at on whose words begin with `words`, ignoring case, and advances
 * *at past it. */
bool command_next(bytes words, command *at, command *ret);
