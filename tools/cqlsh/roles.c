/* roles.c: the columns' names in the colours of what they are: partition key, clustering key,
 * static. */
#include "tools/cqlsh/shell.h"

static const char *color_of(bytes kind)
{
    return bytes_eq_str(kind, "partition_key") ? "\033[0;1;31m"
           : bytes_eq_str(kind, "clustering")  ? "\033[0;1;36m"
           : bytes_eq_str(kind, "static")      ? "\033[0;1;37m"
                                               : NULL;
}

/* A name as the schema has it; NULL: it could not stand in a query as it is. */
static char *name_of(arena *a, const lex_token *t)
{
    bool quotes = t->kind == LEX_NAME && t->text.n >= 2;
    char *name = arena_str(a, quotes ? bytes_of(t->text.p + 1, t->text.n - 2) : t->text);
    for (char *c = name; !quotes && *c; c++)
        *c = *c >= 'A' && *c <= 'Z' ? (char)(*c | 32) : *c;
    return strpbrk(name, "'\"") ? NULL : name;
}

/* SELECT ... FROM [keyspace.]table */
static bool find_table(shell *s, bytes text, const char **keyspace, const char **table)
{
    size_t at = 0;
    lex_token t, next;
    if (!lex_next_word(text, &at, &t) || !lex_is(&t, "SELECT"))
        return false;
    while (lex_next_word(text, &at, &t) && !lex_is(&t, "FROM"))
        ;
    if (!lex_next_word(text, &at, &t))
        return false;
    *keyspace = s->keyspace;
    *table = name_of(&s->arena, &t);
    if (lex_next_word(text, &at, &next) && lex_is(&next, ".") && lex_next_word(text, &at, &next)) {
        *keyspace = *table;
        *table = name_of(&s->arena, &next);
    }
    return *keyspace && *table;
}

void shell_note_roles(shell *s, bytes statement)
{
    const char *keyspace, *table;
    const client_params params = {.cl = CL_ONE};
    client_result a;
    err_info e;
    s->n_roles = 0;
    if (!s->format.color || s->capture || !find_table(s, statement, &keyspace, &table))
        return;
    const char *query = arena_printf(&s->arena,
                                     "SELECT column_name, kind FROM system_schema.columns WHERE "
                                     "keyspace_name = '%s' AND table_name = '%s'",
                                     keyspace, table);
    if (shell_query(s, bytes_str(query), &params, &a, &e, false) < 0 || a.rows.n_columns != 2)
        return;
    s->roles = arena_array(&s->arena, shell_role, a.rows.n_rows);
    for (size_t i = 0; i < a.rows.n_rows; i++)
        s->roles[s->n_roles++] = (shell_role){arena_str(&s->arena, a.rows.values[2 * i]),
                                              color_of(a.rows.values[2 * i + 1])};
}

const char *shell_role_color(const shell *s, const char *column)
{
    for (size_t i = 0; i < s->n_roles; i++)
        if (!strcmp(s->roles[i].column, column))
            return s->roles[i].color;
    return NULL;
}
