/* help.c: HELP: the shell's own commands, and CQL in short. */
#include <stdlib.h>
#include <strings.h>

#include "tools/cqlsh/shell.h"

enum { SCREEN_WIDTH = 79 };

static const struct {
    const char *name, *anchor, *syntax;
} topics[] = {
#define X(name, anchor, syntax) {name, anchor, syntax},
#include "tools/cqlsh/topics.def"
#undef X
};
enum { N_TOPICS = sizeof topics / sizeof *topics };

size_t help_topics(const char **ret)
{
    for (size_t i = 0; i < N_TOPICS; i++)
        ret[i] = topics[i].name;
    return N_TOPICS;
}

static void put_list(shell *s, const char *title, const bytes *names, size_t n)
{
    buf_printf(&s->out, "\n%s\n", title);
    for (size_t i = 0; title[i]; i++)
        buf_u8(&s->out, '=');
    buf_u8(&s->out, '\n');
    names_put(&s->out, names, n, SCREEN_WIDTH);
}

static void list_topics(shell *s)
{
    bytes commands[COMMAND_CQL], names[N_TOPICS];
    size_t n = 0;
    for (command c = 0; c < COMMAND_CQL; c++)
        if (c != COMMAND_HELP_SIGN && c != COMMAND_QUIT)
            commands[n++] = bytes_str(command_word(c));
    qsort(commands, n, sizeof *commands, bytes_order);
    for (size_t i = 0; i < N_TOPICS; i++)
        names[i] = bytes_str(topics[i].name);
    put_list(s, "Documented shell commands:", commands, n);
    put_list(s, "CQL help topics:", names, N_TOPICS);
    buf_u8(&s->out, '\n');
    shell_flush(s);
}

static void tell(shell *s, const char *topic)
{
    command c = command_find(topic);
    size_t i = 0;
    if (c < COMMAND_CQL) {
        shell_say(s, "\n%s\n", command_help(c));
        return;
    }
    while (i < N_TOPICS && strcasecmp(topics[i].name, topic))
        i++;
    if (i == N_TOPICS)
        shell_fail(s, "*** No help on %s", topic);
    else
        shell_say(s,
                  "\n%s\n\n"
                  "https://cassandra.apache.org/doc/latest/cassandra/cql/cql_singlefile.html#%s\n",
                  topics[i].syntax, topics[i].anchor);
}

/* CREATE TABLE is one topic, whether the blank is typed or a _. */
void shell_help(shell *s, const command_line *c)
{
    if (c->n == 0)
        list_topics(s);
    for (unsigned i = 0; i < c->n; i++) {
        const char *both =
            i + 1 < c->n ? arena_printf(&s->arena, "%s_%s", c->words[i], c->words[i + 1]) : "";
        size_t at = 0;
        while (at < N_TOPICS && strcasecmp(topics[at].name, both))
            at++;
        tell(s, at < N_TOPICS ? both : c->words[i]);
        i += at < N_TOPICS;
    }
}
