/* commands.c: what the shell does itself. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/text.h"
#include "tools/cqlsh/copy/copy.h"
#include "tools/cqlsh/files.h"
#include "tools/cqlsh/script.h"
#include "tools/terminal/terminal.h"

/* ---- settings ---- */

static void set_level(shell *s, const char *what, const char *word, bool serial, consistency *level)
{
    consistency cl;
    if (!word) {
        shell_say(s, "Current %sconsistency level is %s.", serial ? "serial " : "",
                  consistency_name(*level));
    } else if (!consistency_from_name(word, &cl) || (serial && !consistency_is_serial(cl))) {
        shell_fail(s, "Improper %s command.", what);
    } else {
        *level = cl;
        shell_say(s, "%s level set to %s.", serial ? "Serial consistency" : "Consistency",
                  consistency_name(cl));
    }
}

static void serial_consistency(shell *s, const command_line *c)
{
    if (strcasecmp(c->words[0], "CONSISTENCY"))
        shell_fail(s, "Improper SERIAL command.");
    else
        set_level(s, "SERIAL", c->n > 1 ? c->words[1] : NULL, true, &s->serial_cl);
}

/* ON and OFF; false: another word. */
static bool set_switch(shell *s, const char *name, const char *word, bool *state)
{
    bool on = word && !strcasecmp(word, "ON");
    if (word && !on && strcasecmp(word, "OFF"))
        return false;
    if (!word)
        shell_say(s, "%s is %s", name, *state ? "ON" : "OFF");
    else if (on == *state)
        shell_say(s, "%s is already %s", name, on ? "ON" : "OFF");
    else
        shell_say(s, "%s set to %s", name, on ? "ON" : "OFF");
    *state = word ? on : *state;
    return true;
}

static void expand(shell *s, const command_line *c)
{
    if (!set_switch(s, "EXPAND", c->n ? c->words[0] : NULL, &s->expand))
        shell_fail(s, "Improper EXPAND command.");
}

static void tracing(shell *s, const command_line *c)
{
    if (!set_switch(s, "TRACING", c->n ? c->words[0] : NULL, &s->tracing))
        shell_fail(s, "Improper TRACING command.");
}

static void paging(shell *s, const command_line *c)
{
    const char *word = c->n ? c->words[0] : NULL;
    if (!set_switch(s, "PAGING", word, &s->paging)) {
        int n;
        if (!text_to_int(word, 1, 1000000, &n)) {
            shell_fail(s, "Improper PAGING command.");
            return;
        }
        s->paging = true;
        s->page_size = (int)n;
    }
    if (s->paging)
        shell_say(s, "Page size: %d", s->page_size);
    else
        s->page_size = SHELL_PAGE_ROWS;
}

/* ---- files ---- */

static void source(shell *s, const command_line *c)
{
    char *path = file_path(&s->arena, c->words[0]);
    if (s->depth >= SHELL_SOURCE_DEPTH) {
        shell_fail(s, "Could not open '%s': SOURCE is nested too deeply", path);
        return;
    }
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        shell_fail(s, "Could not open '%s': [Errno %d] %s: '%s'", path, errno, strerror(errno),
                   path);
        return;
    }
    /* The file's statements use the arena that path is in. */
    char *name autofree = xstrdup(path);
    bool tty = s->tty;
    unsigned line = s->line;
    s->depth++;
    s->tty = false;
    script_run_file(s, fd, name);
    s->tty = tty;
    s->line = line;
    s->depth--;
    s->quit = false;
    close(fd);
}

static void stop_capture(shell *s)
{
    if (s->capture && fclose(s->capture))
        shell_fail(s, "Could not write '%s': %s", s->capture_name, strerror(errno));
    s->capture = NULL;
    free(s->capture_name);
    s->capture_name = NULL;
}

static void capture(shell *s, const command_line *c)
{
    const char *word = c->n ? c->words[0] : NULL;
    if (!word && s->capture)
        shell_say(s, "Currently capturing query output to '%s'.", s->capture_name);
    else if (!word || (!strcasecmp(word, "OFF") && !s->capture))
        shell_say(s, "Currently not capturing query output.");
    else if (!strcasecmp(word, "OFF"))
        stop_capture(s);
    else if (s->capture)
        shell_fail(s, "Already capturing output to %s. Use CAPTURE OFF to disable.",
                   s->capture_name);
    else {
        char *path = file_path(&s->arena, word);
        s->capture = fopen(path, "ae");
        if (!s->capture) {
            shell_fail(s, "Could not open '%s' for append: %s", path, strerror(errno));
            return;
        }
        s->capture_name = xstrdup(path);
        shell_say(s, "Now capturing query output to '%s'.", path);
    }
}

/* Signs are words of their own: an id is several, and so is a negative number. */
static const char *join(shell *s, const command_line *c, unsigned from, unsigned to)
{
    const char *all = "";
    for (unsigned i = from; i < to; i++)
        all = arena_printf(&s->arena, "%s%s", all, c->words[i]);
    return all;
}

static void show_replicas(shell *s, const command_line *c)
{
    unsigned end = c->n > 1 && !strcmp(c->words[1], "-") ? 3 : 2;
    if (c->n < end || c->n > end + 1)
        shell_fail(s, "Improper SHOW command.");
    else
        shell_show_replicas(s, join(s, c, 1, end), c->n > end ? c->words[end] : NULL);
}

static void show(shell *s, const command_line *c)
{
    if (c->n == 1 && !strcasecmp(c->words[0], "VERSION"))
        shell_show_version(s);
    else if (c->n == 1 && !strcasecmp(c->words[0], "HOST"))
        shell_show_host(s);
    else if (c->n > 1 && !strcasecmp(c->words[0], "SESSION"))
        shell_show_session(s, join(s, c, 1, c->n));
    else if (!strcasecmp(c->words[0], "REPLICAS"))
        show_replicas(s, c);
    else
        shell_fail(s, "Improper SHOW command.");
}

static void history(shell *s, const command_line *c)
{
    char *end = NULL;
    long n = c->n ? strtol(c->words[0], &end, 10) : s->history_shown;
    if ((end && *end) || n < 0 || n > 1000000) {
        shell_fail(s, "Improper HISTORY command.");
        return;
    }
    s->history_shown = (int)n;
    if (s->terminal)
        terminal_put_history(s->terminal, s->history_shown, &s->out);
}

static void clear(shell *s)
{
    shell_flush(s);
    if (s->tty)
        puts("\033[H\033[2J");
}

void shell_command(shell *s, bytes text, const command_line *c)
{
    switch (c->command) {
    case COMMAND_HELP:
    case COMMAND_HELP_SIGN:
        shell_help(s, c);
        break;
    case COMMAND_CONSISTENCY:
        set_level(s, "CONSISTENCY", c->n ? c->words[0] : NULL, false, &s->cl);
        break;
    case COMMAND_SERIAL:
        serial_consistency(s, c);
        break;
    case COMMAND_DESCRIBE:
    case COMMAND_DESC:
        if (c->n)
            shell_describe(s, text, c);
        else
            shell_fail(s, "Improper %s command.", command_word(c->command));
        break;
    case COMMAND_EXPAND:
        expand(s, c);
        break;
    case COMMAND_PAGING:
        paging(s, c);
        break;
    case COMMAND_SOURCE:
        source(s, c);
        break;
    case COMMAND_CAPTURE:
        capture(s, c);
        break;
    case COMMAND_SHOW:
        show(s, c);
        break;
    case COMMAND_CLEAR:
    case COMMAND_CLS:
        clear(s);
        break;
    case COMMAND_EXIT:
    case COMMAND_QUIT:
        s->quit = true;
        break;
    case COMMAND_TRACING:
        tracing(s, c);
        break;
    case COMMAND_COPY:
        copy_run(s, text);
        break;
    case COMMAND_LOGIN:
        shell_login(s, c->words[0], c->n > 1 ? c->words[1] : NULL);
        break;
    case COMMAND_HISTORY:
        history(s, c);
        break;
    case COMMAND_UNICODE:
        shell_fail(s, "Improper UNICODE command.");
        break;
    case COMMAND_CQL:
        break;
    }
}
