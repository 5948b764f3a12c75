/* advice.c: explains a syntax error at a construct of ScyllaDB or Astra. It stays a syntax error,
 * as in Cassandra. */
#include <strings.h>

#include "cql/parse/parser.h"

static const struct {
    const char *statement; /* its first word; NULL: any */
    const char *word;      /* at which the parser has failed */
    const char *advice;
} constructs[] = {
    {"prune", "prune",
     "ScyllaDB's PRUNE MATERIALIZED VIEW is not supported. Run nodetool repair, which also "
     "repairs views"},
    {NULL, "service",
     "USING SERVICE LEVEL is not supported. Attach the level to a role, and log in as that role"},
    {"update", "like", "LIKE is not supported in IF. Read the value, and use it with ="},
    {"delete", "like", "LIKE is not supported in IF. Read the value, and use it with ="},
};

void parser_add_advice(parser *p, bytes word)
{
    const char *text = (const char *)p->text.p;
    text += strspn(text, " \t\r\n");
    for (size_t i = 0; p->error && i < sizeof constructs / sizeof *constructs; i++) {
        const char *first = constructs[i].statement;
        if (!bytes_eq_str_nocase(word, constructs[i].word) ||
            (first && strncasecmp(text, first, strlen(first)) != 0))
            continue;
        err_set(p->error, ERR_SYNTAX, "%s. %s", arena_strdup(p->arena, p->error->text),
                constructs[i].advice);
    }
}
