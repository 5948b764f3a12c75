#include "tools/terminal/terminal.h"

#include <errno.h>
#include <histedit.h>
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>
#include <wchar.h>

#include "base/alloc.h"
#include "tools/terminal/table.h"

enum { HISTORY_LINES = 1000, SCREEN_WIDTH = 80 };

struct terminal {
    const terminal_options *options;
    const char *prompt;
    EditLine *el; /* NULL: input is not a terminal, or a dumb one */
    History *history;
};

/* ---- keys ---- */

volatile sig_atomic_t terminal_interrupted;

static void on_interrupt(int sig)
{
    (void)sig;
    terminal_interrupted = 1;
}

void terminal_block_interrupts(void)
{
    struct sigaction action = {.sa_handler = on_interrupt};
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGINT);
    sigprocmask(SIG_BLOCK, &set, NULL);
    sigaction(SIGINT, &action, NULL);
}

int terminal_read_key(char *ret)
{
    struct pollfd p = {.fd = STDIN_FILENO, .events = POLLIN};
    sigset_t signals;
    sigemptyset(&signals);
    while (ppoll(&p, 1, NULL, &signals) < 0)
        if (errno != EINTR || terminal_interrupted)
            return -1;
    return read(STDIN_FILENO, ret, 1) > 0;
}

/* One character of UTF-8. */
static int read_char(EditLine *el, wchar_t *ret)
{
    mbstate_t state = {0};
    char c;
    int n;
    (void)el;
    while ((n = terminal_read_key(&c)) > 0) {
        size_t r = mbrtowc(ret, &c, 1, &state);
        if (r == (size_t)-1)
            *ret = L'?';
        if (r != (size_t)-2)
            return 1;
    }
    return n;
}

/* ---- the editor ---- */

static terminal *terminal_of(EditLine *el)
{
    void *t = NULL;
    el_get(el, EL_CLIENTDATA, &t);
    return t;
}

static char *show_prompt(EditLine *el)
{
    return (char *)terminal_of(el)->prompt;
}

/* The word before the cursor grows as far as all its completions agree; several are listed. */
static unsigned char complete_word(EditLine *el, int key)
{
    const terminal_options *o = terminal_of(el)->options;
    const LineInfo *line = el_line(el);
    unsigned char r = CC_ERROR;
    completions found = {0};
    (void)key;
    o->complete(o->user, bytes_of(line->buffer, (size_t)(line->cursor - line->buffer)), &found);
    if (found.insert.n) {
        buf_u8(&found.insert, 0);
        r = el_insertstr(el, (const char *)found.insert.p) < 0 ? CC_ERROR : CC_REFRESH;
    } else if (found.n > 1) {
        buf list = {0};
        names_put(&list, found.names, found.n, SCREEN_WIDTH);
        printf("\n%.*s", (int)list.n, (const char *)list.p);
        buf_done(&list);
        r = CC_REDISPLAY;
    }
    completions_done(&found);
    return r;
}

static void set_up(terminal *t)
{
    HistEvent event;
    history(t->history, &event, H_SETSIZE, HISTORY_LINES);
    history(t->history, &event, H_SETUNIQUE, 1);
    if (t->options->history_file)
        history(t->history, &event, H_LOAD, t->options->history_file);
    el_set(t->el, EL_CLIENTDATA, t);
    el_set(t->el, EL_PROMPT, show_prompt);
    el_set(t->el, EL_EDITOR, "emacs");
    el_set(t->el, EL_HIST, history, t->history);
    el_set(t->el, EL_GETCFN, read_char);
    el_set(t->el, EL_ADDFN, "complete", "completes the word", complete_word);
    el_set(t->el, EL_BIND, t->options->complete_key, "complete", NULL);
    el_set(t->el, EL_BIND, "^R", "em-inc-search-prev", NULL);
    el_source(t->el, NULL);
}

terminal *terminal_open(const terminal_options *o)
{
    terminal *t = xzalloc(sizeof *t);
    t->options = o;
    if (!isatty(STDIN_FILENO))
        return t;
    t->history = history_init();
    t->el = t->history ? el_init(o->program, stdin, stdout, stderr) : NULL;
    if (t->el)
        set_up(t);
    return t;
}

terminal *terminal_close(terminal *t)
{
    HistEvent event;
    if (!t)
        return NULL;
    if (t->history && t->options->history_file && !t->options->read_only_history)
        history(t->history, &event, H_SAVE, t->options->history_file);
    if (t->history)
        history_end(t->history);
    if (t->el)
        el_end(t->el);
    free(t);
    return NULL;
}

/* ---- lines ---- */

int terminal_read_plain(const char *prompt, buf *line)
{
    char c = 0;
    line->n = 0;
    fputs(prompt, stdout);
    fflush(stdout);
    while (c != '\n') {
        int n = terminal_read_key(&c);
        if (n < 0)
            return -1;
        if (n == 0)
            return line->n > 0;
        buf_u8(line, (uint8_t)c);
    }
    return 1;
}

int terminal_read(terminal *t, const char *prompt, buf *line)
{
    int n = 0;
    HistEvent event;
    if (!t->el)
        return terminal_read_plain(prompt, line);
    t->prompt = prompt;
    line->n = 0;
    /* Before the prompt shows: what is typed at once must meet the editor, not the line discipline.
     */
    el_set(t->el, EL_PREP_TERM, 1);
    const char *text = el_gets(t->el, &n);
    if (terminal_interrupted)
        return -1;
    if (!text || n <= 0)
        return 0;
    buf_put(line, text, (size_t)n);
    if (n > 1 && !(t->options->is_secret && t->options->is_secret(buf_view(line))))
        history(t->history, &event, H_ENTER, text);
    return 1;
}

void terminal_put_history(terminal *t, int n, buf *out)
{
    HistEvent event;
    if (!t->history || history(t->history, &event, H_FIRST) < 0)
        return;
    int found = 0;
    while (found < n && history(t->history, &event, H_NEXT) >= 0)
        found++;
    history(t->history, &event, H_CURR); /* where the last step failed, event has its reason */
    for (; found > 0; found--, history(t->history, &event, H_PREV))
        buf_str(out, event.str);
}
