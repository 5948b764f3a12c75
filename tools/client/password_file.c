/* password_file.c: see password_file.h. */
#include "tools/client/password_file.h"

#include <errno.h>

#include "base/unicode.h"

enum { FILE_MAX = 1 << 20 };

/* Reads the whole file or its first line. Returns 0 or an errno. */
static int read_bytes(FILE *f, password_extent extent, buf *out)
{
    for (int c; (c = getc(f)) != EOF;) {
        if (out->n == FILE_MAX)
            return EFBIG;
        buf_u8(out, (uint8_t)c);
        if (c == '\n' && extent == PASSWORD_FIRST_LINE)
            break;
    }
    return ferror(f) ? errno : 0;
}

int password_file_read(const char *path, password_extent extent, arena *a, char **ret, err_info *e)
{
    buf content = {0};
    FILE *f = path ? fopen(path, "re") : stdin;
    const int why = f ? read_bytes(f, extent, &content) : errno;
    if (f && path)
        fclose(f);
    bytes text = buf_finish(&content, a);
    if (why)
        return err_set(e, ERR_CONFIG, "%s", strerror(why));
    const int r = unicode_of_file(text, NULL, &text, e);
    if (r == 0)
        *ret = arena_str(a, text);
    return r;
}
