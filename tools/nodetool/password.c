#include "tools/nodetool/password.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/text.h"
#include "base/unicode.h"
#include "tools/client/password_file.h"
#include "tools/client/password_prompt.h"

/* Cuts the password out of the rest of a line. It is the first word, or the text between two double
 * quotes if they enclose several words. So a password such as "abc" keeps its quotes. */
static const char *cut_password(char *rest)
{
    char *first = rest + strspn(rest, " \t"), *end = first + strcspn(first, " \t");
    if (first == end)
        return NULL;
    char *last = first + text_trim(bytes_str(first), " \t").n - 1;
    const bool is_quoted =
        *first == '"' && last > end && *last == '"' && (end == first + 1 || end[-1] != '"');
    *(is_quoted ? last : end) = 0;
    return first + is_quoted;
}

/* Returns the role's password from the text of a password file, which it modifies. Returns NULL if
 * the role has no line with a password. A line that was copied from a web page may have a no-break
 * space after the role. */
static const char *find_password(char *text, const char *role)
{
    const size_t n = strlen(role), gap = strlen(UNICODE_NO_BREAK_SPACE);
    char *lines, *words;
    for (char *line = strtok_r(text, "\r\n", &lines); line; line = strtok_r(NULL, "\r\n", &lines)) {
        line += strspn(line, " \t");
        if (strncmp(line, role, n) == 0 && strncmp(line + n, UNICODE_NO_BREAK_SPACE, gap) == 0)
            memset(line + n, ' ', gap);
        const char *name = strtok_r(line, " \t", &words);
        if (name && *name != '#' && strcmp(name, role) == 0)
            return cut_password(words);
    }
    return NULL;
}

static int from_file(const char *path, const char *role, arena *a, const char **ret, err_info *err)
{
    char *text;
    err_info why = {0};
    if (password_file_read(path, PASSWORD_WHOLE_FILE, a, &text, &why) < 0)
        return err_set(err, ERR_INVALID, "Cannot read the password file %s: %s", path, why.text);
    const char *password = find_password(text, role);
    if (!password)
        return err_set(err, ERR_INVALID,
                       "The password file %s has no password for %s; add the line: %s PASSWORD",
                       path, role, role);
    *ret = password;
    return 0;
}

/* Input that is no terminal supplies the password as its first line. */
static int from_prompt(arena *a, const char **ret, err_info *err)
{
    char *line = NULL;
    const char *typed = NULL;
    err_info why = {0};
    if (isatty(STDIN_FILENO)) {
        if (password_ask("Password: ", a, &typed, &why) < 0)
            return err_set(err, ERR_INVALID, "%s", why.text);
    } else if (password_file_read(NULL, PASSWORD_FIRST_LINE, a, &line, &why) < 0) {
        return err_set(err, ERR_INVALID, "Cannot read the password from standard input: %s",
                       why.text);
    }
    const char *answer = typed ? typed : line;
    const size_t n = strcspn(answer, "\r\n");
    *ret = n ? arena_str(a, bytes_of(answer, n)) : NULL;
    return 0;
}

int password_get(const nodetool_options *o, char **ret, err_info *err)
{
    *ret = NULL;
    if (!o->username)
        return 0;
    if (strchr(o->username, ':'))
        return err_set(err, ERR_INVALID,
                       "A role whose name contains ':' cannot log in to the management port");
    arena a;
    const char *password = o->password;
    int r = 0;
    arena_init(&a, 1024);
    if (o->password_file)
        r = from_file(o->password_file, o->username, &a, &password, err);
    else if (!password)
        r = from_prompt(&a, &password, err);
    if (r == 0 && password)
        *ret = xstrdup(password);
    if (o->password) /* it lies in argv, which ps shows */
        explicit_bzero((char *)o->password, strlen(o->password));
    arena_done(&a);
    return r;
}
