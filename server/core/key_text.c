#include "server/core/key_text.h"

#include "base/hex.h"
#include "cql/terms/column_masks.h"
#include "model/key.h"
#include "server/core/value_literal.h"

const char *key_text_logged(const config *c, arena *a, const schema *s, const table *t, bytes key)
{
    bool is_shown =
        c->log_partition_keys && !masks_owner(s, t)->n_masked && !keyspace_is_system(t->keyspace);
    return is_shown ? key_print(a, t, key) : "?";
}

/* The state of a search for the ways to split a text into the columns of a partition key. */
typedef struct key_search {
    arena *arena;
    const table *table;
    bytes *parts;
    bool is_exact; /* each value must be written as key_print would print it */
    unsigned attempts, n_found;
    bytes found[2];
    err_info *err;
} key_search;

enum { KEY_ATTEMPTS_MAX = 1000 };

/* Reads a value of any type that a key can have. A tuple may also have Cassandra's form, 1:a. */
static bool read_value(key_search *x, const type *t, bytes text, bytes *ret)
{
    const bool has_brackets = text.n && text.p[0] == '(';
    if (!type_has_elements(t) || (t->kind == TYPE_TUPLE && !has_brackets))
        return type_from_text(x->arena, t, text, ret, x->err) >= 0;
    if (value_from_literal(x->arena, t, text, ret))
        return true;
    err_set(x->err, ERR_INVALID,
            "This is no value of type %s. Write it as toppartitions prints it, with all fields and "
            "with sets and maps in order, or give the key in hexadecimal",
            type_cql_name(x->arena, t));
    return false;
}

/* Parses the text as the value of column i into x->parts. Returns false if it is no such value, or
 * the search has used up its attempts. */
static bool take_value(key_search *x, unsigned i, bytes text)
{
    const type *t = x->table->partition_columns[i].type;
    return ++x->attempts <= KEY_ATTEMPTS_MAX && read_value(x, t, text, &x->parts[i]) &&
           (!x->is_exact || bytes_eq_str(text, type_to_text(x->arena, t, x->parts[i], false)));
}

/* Tries each possible end for the value of column i, and recurses on the rest of the text. Stops
 * when two keys are found. */
static void search_keys(key_search *x, unsigned i, bytes text)
{
    const bool is_last = i + 1 == x->table->n_partition;
    for (size_t n = is_last ? text.n : 0; n <= text.n && x->n_found < 2; n++) {
        const bool may_end = is_last || (n < text.n && text.p[n] == ':');
        if (!may_end || !take_value(x, i, bytes_of(text.p, n)))
            continue;
        if (is_last)
            x->found[x->n_found++] = partition_key_join(x->arena, x->parts, i + 1);
        else
            search_keys(x, i + 1, bytes_from(text, n + 1));
    }
}

int key_from_text(arena *a, const table *t, const char *text, bytes *ret, err_info *err)
{
    err_info why = {0};
    key_search x = {a, t, arena_array(a, bytes, t->n_partition), .is_exact = true, .err = &why};
    if (strlen(text) > PARTITION_KEY_MAX)
        return err_set(err, ERR_INVALID, "a key must have 1 to %d bytes", PARTITION_KEY_MAX);
    search_keys(&x, 0, bytes_str(text));
    x.is_exact = false;
    if (!x.n_found)
        search_keys(&x, 0, bytes_str(text));
    if (x.n_found == 2)
        return err_set(err, ERR_INVALID,
                       "This text stands for several keys. Give the key in hexadecimal, such as %s "
                       "or %s",
                       hex_text(a, "", x.found[0]), hex_text(a, "", x.found[1]));
    if (x.attempts > KEY_ATTEMPTS_MAX)
        return err_set(err, ERR_INVALID, "This key has too many ':'. Give it in hexadecimal");
    if (!x.n_found)
        return why.code ? err_set(err, ERR_INVALID, "%s", why.text)
                        : err_set(err, ERR_INVALID, "the key must have %u parts, joined by ':'",
                                  t->n_partition);
    *ret = x.found[0];
    return 0;
}
