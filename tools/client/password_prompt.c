/* A terminal cuts a line at 4,095 bytes, and a token can be longer. So this file turns the
 * terminal's line editing off, which getpass cannot do, and handles the editing keys itself. */
#include "tools/client/password_prompt.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <termios.h>
#include <unistd.h>

#include "base/unicode.h"
#include "tools/client/password_file.h"

static void erase_character(buf *line)
{
    while (line->n && (line->p[--line->n] & 0xc0) == 0x80)
        continue;
}

static void erase_word(buf *line)
{
    while (line->n && line->p[line->n - 1] == ' ')
        line->n--;
    while (line->n && line->p[line->n - 1] != ' ')
        line->n--;
}

/* Returns 0 or an errno, which is EINTR after the terminal's interrupt key. */
static int edit_line(int terminal, const cc_t *keys, buf *line)
{
    for (;;) {
        uint8_t c;
        const ssize_t n = read(terminal, &c, 1);
        if (n < 0 && errno != EINTR)
            return errno;
        if (n < 0)
            continue;
        if (n == 0 || c == '\n' || c == '\r' || c == keys[VEOF])
            return 0;
        if (c == keys[VINTR])
            return EINTR;
        if (c == keys[VERASE])
            erase_character(line);
        else if (c == keys[VWERASE])
            erase_word(line);
        else if (c == keys[VKILL])
            line->n = 0;
        else
            buf_u8(line, c);
    }
}

/* Returns 0 or an errno. The interrupt key takes effect once the terminal has its old mode again.
 */
static int read_terminal(int in, int out, const char *prompt, buf *line)
{
    struct termios old;
    if (tcgetattr(in, &old) < 0)
        return errno;
    struct termios silent = old;
    silent.c_lflag &= ~(tcflag_t)(ECHO | ICANON | ISIG);
    silent.c_cc[VMIN] = 1;
    silent.c_cc[VTIME] = 0;
    if (tcsetattr(in, TCSAFLUSH, &silent) < 0)
        return errno;
    dprintf(out, "%s", prompt);
    const int why = edit_line(in, old.c_cc, line);
    tcsetattr(in, TCSAFLUSH, &old);
    dprintf(out, "\n");
    if (why == EINTR)
        raise(SIGINT);
    return why;
}

static int ask_terminal(int in, int out, const char *prompt, arena *a, char **ret, err_info *e)
{
    buf line = {0};
    const int why = read_terminal(in, out, prompt, &line);
    bytes text = buf_finish(&line, a);
    const int r =
        why ? err_set(e, ERR_CONFIG, "%s", strerror(why)) : unicode_of_file(text, NULL, &text, e);
    if (r == 0)
        *ret = arena_str(a, text);
    return r;
}

static int ask(const char *prompt, arena *a, char **ret, err_info *e)
{
    const int terminal = open("/dev/tty", O_RDWR | O_CLOEXEC);
    if (terminal >= 0) {
        const int r = ask_terminal(terminal, terminal, prompt, a, ret, e);
        close(terminal);
        return r;
    }
    if (isatty(STDIN_FILENO))
        return ask_terminal(STDIN_FILENO, STDERR_FILENO, prompt, a, ret, e);
    fputs(prompt, stderr);
    return password_file_read(NULL, PASSWORD_FIRST_LINE, a, ret, e);
}

int password_ask(const char *prompt, arena *a, const char **ret, err_info *e)
{
    char *answer;
    err_info why = {0};
    if (ask(prompt, a, &answer, &why) < 0)
        return err_set(e, ERR_CONFIG, "Cannot read the password: %s", why.text);
    answer[strcspn(answer, "\r\n")] = 0;
    *ret = answer;
    return 0;
}
