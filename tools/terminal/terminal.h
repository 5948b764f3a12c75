/* terminal.h: reads lines from a terminal with editing, history and completion. From other input
 * it reads plain lines after printing the prompt.
 *
 * SIGINT is blocked except while waiting for a key or for the server, so it is never missed.
 *
 * Owner:  terminal_close(). One per process, because it handles the process's signals.
 * Thread: one.
 */
#pragma once
#include <signal.h>

#include "tools/terminal/completions.h"

typedef struct terminal terminal;

typedef struct terminal_options {
    const char *program;      /* its section of ~/.editrc */
    const char *history_file; /* NULL: none */
    bool read_only_history;   /* the history file is not updated */
    const char *complete_key; /* "^I" */
    /* The completions at the cursor; *ret starts zeroed. */
    void (*complete)(void *user, bytes before, completions *ret);
    bool (*is_secret)(bytes line); /* omitted from the history; may be NULL */
    void *user;
} terminal_options;

extern volatile sig_atomic_t terminal_interrupted; /* set by SIGINT; the caller clears it */
void terminal_block_interrupts(void);              /* from now on */
/* The options must outlive it. */
terminal *terminal_open(const terminal_options *o);
terminal *terminal_close(terminal *t); /* NULL is fine; returns NULL */
/* Reads a line with its newline. Returns 1 for a line, 0 at the end of the input, or -1 on
 * Ctrl-C. */
int terminal_read(terminal *t, const char *prompt, buf *line);
/* Like terminal_read, but without editing and history. It is for data, not commands. */
int terminal_read_plain(const char *prompt, buf *line);
/* Reads one byte. Returns 1 for a byte, 0 at the end of the input, or -1 on Ctrl-C. */
int terminal_read_key(char *ret);
/* Appends the n history lines before the newest, which is the HISTORY command itself. */
void terminal_put_history(terminal *t, int n, buf *out);
