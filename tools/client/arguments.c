/* arguments.c: see arguments.h. */
#include "tools/client/arguments.h"

#include <errno.h>
#include <stdio.h>

#include "base/text.h"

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
    char line[1024];
    FILE *f = fopen(path, "re");
    if (!f)
        return err_set(e, ERR_INVALID, "cannot open the password file %s: %s", path,
                       strerror(errno));
    bool has_line = fgets(line, sizeof line, f);
    fclose(f);
    if (!has_line)
        return err_set(e, ERR_INVALID, "the password file %s is empty or cannot be read", path);
    const char *text = strncmp(line, "\xef\xbb\xbf", 3) ? line : line + 3; /* a byte-order mark */
    c->password = arena_str(a, bytes_of(text, strcspn(text, "\r\n")));
    return 0;
}
