#include "model/schema/key_print.h"

#include "model/key.h"

/* conditions: with column names and quoted strings, as in a WHERE clause. */
static const char *join(arena *a, const table *t, bytes key, bool conditions)
{
    bytes *parts = arena_array(a, bytes, t->n_partition);
    const char *all = "";
    if (partition_key_split(key, t->n_partition, parts) < 0)
        return "?";
    for (unsigned i = 0; i < t->n_partition; i++) {
        const column *c = &t->partition_columns[i];
        const char *value = type_to_text(a, c->type, parts[i], conditions);
        all = conditions ? arena_printf(a, "%s%s%s = %s", all, i ? " AND " : "", c->name, value)
                         : arena_printf(a, "%s%s%s", all, i ? ":" : "", value);
    }
    return all;
}

const char *key_print(arena *a, const table *t, bytes key)
{
    return join(a, t, key, false);
}

const char *key_print_condition(arena *a, const table *t, bytes key)
{
    return join(a, t, key, true);
}
