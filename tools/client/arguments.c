/* arguments.c: see arguments.h. */
#include "tools/client/arguments.h"

#include "base/text.h"
#include "base/unicode.h"
#include "tools/client/password_file.h"

int client_parse_address(client_options *c, char *text, err_info *e)
{
    char *colon = strrchr(text, ':');
    if (colon && (colon == strchr(text, ':') || colon[-1] == ']')) {
        *colon = 0;
        if (!text_to_int(colon + 1, 1, UINT16_MAX, &c->port))
            return err_set(e, ERR_INVALID, "the port must be a number from 1 to %d, not '%s'",
                           UINT16_MAX, colon + 1);
    }
    if (text[0] == '[' && text[strlen(text) - 1] == ']') {
        text[strlen(text) - 1] = 0;
        text++;
    }
    c->host = text;
    return 0;
}

int client_read_password(client_options *c, const char *path, arena *a, err_info *e)
{
    char *text;
    err_info why = {0};
    if (password_file_read(path, PASSWORD_FIRST_LINE, a, &text, &why) < 0)
        return err_set(e, ERR_INVALID, "cannot open the password file %s: %s", path, why.text);
    if (!*text)
        return err_set(e, ERR_INVALID, "the password file %s is empty or cannot be read", path);
    const size_t n = strcspn(text, "\r\n");
    text[n] = 0;
    if (n && (strchr(" \t", text[0]) || strchr(" \t", text[n - 1])))
        unicode_fprintf(stderr,
                        "Warning: the first line of %s begins or ends with white space, which "
                        "counts as part of the password.\n",
                        path);
    c->password = text;
    return 0;
}
