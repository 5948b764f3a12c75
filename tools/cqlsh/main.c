/* cqlsh: the CQL shell. */
#include <errno.h>
#include <fcntl.h>
#include <locale.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/unicode.h"
#include "base/version.h"
#include "tools/client/report.h"
#include "tools/cqlsh/config/settings.h"
#include "tools/cqlsh/interactive.h"
#include "tools/cqlsh/script.h"
#include "tools/terminal/terminal.h"

enum { STATUS_NOT_CONNECTED = 1, STATUS_FAILED = 2 };

static int connect_shell(shell *s)
{
    const char *ks = s->options->keyspace;
    err_info e = {0};
    buf text = {0};
    s->keyspace = ks ? strdup(ks) : NULL;
    int r = shell_connect(s, &e);
    if (r < 0 && !client_is_open(&s->client))
        report_connect(&text, s->options->client.host, s->options->client.port, &e);
    else if (r < 0)
        buf_str(&text, e.text);
    if (r < 0)
        unicode_fprintf(stderr, "%.*s\n", (int)text.n, (const char *)text.p);
    buf_done(&text);
    return r;
}

/* fd: of the file; -1: none. */
static void run(shell *s, int fd)
{
    const options_shell *o = s->options;
    if (o->execute) {
        script_run_text(s, o->execute);
    } else if (o->file) {
        script_run_file(s, fd, o->file);
    } else if (s->tty) {
        interactive_run(s);
        s->failed = false;
    } else {
        script_run_file(s, STDIN_FILENO, "<stdin>");
    }
}

static bool wants_color(const options_shell *o, bool tty)
{
    const char *term = getenv("TERM");
    return o->color == COLOR_ALWAYS || (o->color == COLOR_AUTO && tty && isatty(STDOUT_FILENO) &&
                                        term && *term && strcmp(term, "dumb") != 0);
}

static int start(const options_shell *o, int fd)
{
    shell s;
    shell_init(&s, o, &terminal_interrupted);
    s.tty = !o->execute && !o->file && (o->tty || isatty(STDIN_FILENO));
    s.format.color = wants_color(o, s.tty);
    int status = connect_shell(&s) < 0 ? STATUS_NOT_CONNECTED : 0;
    if (status == 0)
        run(&s, fd);
    if (s.failed)
        status = STATUS_FAILED;
    shell_done(&s);
    return status;
}

static void tell_debug(const options_shell *o)
{
    fprintf(stderr,
            "Using connect timeout: %g seconds\nUsing '%s' encoding\nUsing ssl: %s\n"
            "Connecting to %s:%d\n",
            o->client.connect_timeout_s, o->encoding ? o->encoding : "utf-8",
            o->client.tls.on ? "True" : "False", o->client.host, o->client.port);
}

/* What stops the shell before it connects has status 1. */
static int prepare(options_shell *o, arena *a)
{
    err_info e = {0};
    int fd = o->file && !o->execute ? open(o->file, O_RDONLY | O_CLOEXEC) : -1;
    if (o->file && !o->execute && fd < 0) {
        fprintf(stderr, "Can't open '%s': [Errno %d] %s: '%s'\n", o->file, errno, strerror(errno),
                o->file);
        return STATUS_NOT_CONNECTED;
    }
    if (o->debug)
        tell_debug(o);
    int status = STATUS_NOT_CONNECTED;
    if (settings_complete(o, a, &e) < 0)
        fprintf(stderr, "%s\n", e.text);
    else
        status = start(o, fd);
    if (fd >= 0)
        close(fd);
    return status;
}

int main(int argc, char **argv)
{
    options_shell o;
    err_info e = {0};
    arena a;
    int status = 0;
    setlocale(LC_CTYPE, "C.UTF-8");
    arena_init(&a, 4096);
    if (settings_read(argc, argv, &a, &o, &e) < 0) {
        int first_line = (int)strcspn(options_usage, "\n");
        fprintf(stderr, "%.*s\n\ncqlsh: error: %s\n", first_line, options_usage, e.text);
        status = STATUS_FAILED;
    } else if (o.mode == OPTIONS_HELP) {
        fputs(options_usage, stdout);
    } else if (o.mode == OPTIONS_VERSION) {
        puts("cqlsh " SHELL_VERSION " (Ilion " ILION_VERSION ")");
    } else {
        status = prepare(&o, &a);
    }
    arena_done(&a);
    return status;
}
