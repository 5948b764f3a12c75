#include "tools/nodetool/password.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/alloc.h"

enum { FILE_MAX = 1 << 20 };

/* Modifies text. NULL: the role has no line with a password. */
static const char *find_password(char *text, const char *role)
{
    static const char bom[] = "\xef\xbb\xbf";
    char *lines, *words;
    if (strncmp(text, bom, strlen(bom)) == 0)
        text += strlen(bom);
    for (char *line = strtok_r(text, "\r\n", &lines); line; line = strtok_r(NULL, "\r\n", &lines)) {
        const char *name = strtok_r(line, " \t", &words);
        if (name && *name != '#' && strcmp(name, role) == 0)
            return strtok_r(NULL, " \t", &words);
    }
    return NULL;
}

static int from_file(const char *path, const char *role, char **ret, err_info *err)
{
    char *text autofree = xzalloc(FILE_MAX + 1);
    FILE *f = fopen(path, "re");
    size_t n = f ? fread(text, 1, FILE_MAX, f) : 0;
    int why = !f || ferror(f) ? errno : n == FILE_MAX ? EFBIG : 0;
    if (f)
        fclose(f);
    if (why)
        return err_set(err, ERR_INVALID, "Cannot read the password file %s: %s", path,
                       strerror(why));
    if (strlen(text) != n)
        return err_set(err, ERR_INVALID, "The password file %s is not UTF-8 text; save it as UTF-8",
                       path);
    const char *password = find_password(text, role);
    if (!password)
        return err_set(err, ERR_INVALID,
                       "The password file %s has no password for %s; add the line: %s PASSWORD",
                       path, role, role);
    *ret = xstrdup(password);
    return 0;
}

/* The terminal does not echo. Other input supplies the password as its first line. */
static char *from_prompt(void)
{
    char line[1024] = "";
    const char *answer =
        isatty(STDIN_FILENO) ? getpass("Password: ") : fgets(line, sizeof line, stdin);
    size_t n = answer ? strcspn(answer, "\r\n") : 0;
    return n ? xprintf("%.*s", (int)n, answer) : NULL;
}

int password_get(const nodetool_options *o, char **ret, err_info *err)
{
    *ret = NULL;
    if (!o->username)
        return 0;
    if (strchr(o->username, ':'))
        return err_set(err, ERR_INVALID,
                       "A role whose name contains ':' cannot log in to the management port");
    if (o->password_file)
        return from_file(o->password_file, o->username, ret, err);
    *ret = o->password ? xstrdup(o->password) : from_prompt();
    if (o->password) /* it lies in argv, which ps shows */
        explicit_bzero((char *)o->password, strlen(o->password));
    return 0;
}
