/* password_file.c: see password_file.h. */
#include "tools/client/password_file.h"

#include <errno.h>

#include "base/unicode.h"

enum { FILE_MAX = 1 << 20 };

/* Whether the text may be UTF-16 or UTF-32, in which a byte 0x0a need not end a line. */
static bool may_be_wide(bytes text)
{
    return text.p[0] >= 0xfe || memchr(text.p, 0, text.n);
}

/* Reads the whole file or its first line. Returns 0 or an errno. */
static int read_bytes(FILE *f, password_extent extent, buf *out)
{
    for (int c; (c = getc(f)) != EOF;) {
        if (out->n == FILE_MAX)
            return EFBIG;
        buf_u8(out, (uint8_t)c);
        if (c == '\n' && extent == PASSWORD_FIRST_LINE && !may_be_wide(buf_view(out)))
            break;
    }
    return ferror(f) ? errno : 0;
}

/* Converts a file's content to UTF-8. A file that is not all UTF-8 is converted line by line, so
 * that a comment in Latin-1 does not change a password in UTF-8. */
static bytes decode(bytes content, arena *a)
{
    bool guessed;
    const bytes whole = unicode_of_file_verbatim(content, a, &guessed);
    if (!guessed)
        return whole;
    buf text = {0};
    for (size_t from = 0, to = 1; from < content.n; to++)
        if (to == content.n || content.p[to - 1] == '\n' || content.p[to - 1] == '\r') {
            buf_bytes(&text,
                      unicode_of_file_verbatim(bytes_of(content.p + from, to - from), a, NULL));
            from = to;
        }
    return buf_finish(&text, a);
}

int password_file_read(const char *path, password_extent extent, arena *a, char **ret, err_info *e)
{
    buf content = {0};
    FILE *f = path ? fopen(path, "re") : stdin;
    const int why = f ? read_bytes(f, extent, &content) : errno;
    if (f && path)
        fclose(f);
    const bytes decoded = decode(buf_finish(&content, a), a);
    char *text = arena_str(a, decoded);
    if (why)
        return err_set(e, ERR_INVALID, "%s", strerror(why));
    if (extent == PASSWORD_WHOLE_FILE && strlen(text) != decoded.n)
        return err_set(e, ERR_INVALID, "it is not UTF-8 or UTF-16 text; save it as UTF-8");
    if (!strchr(text, '\n')) /* lines end in CR, as on the classic Mac OS */
        for (char *p = text; (p = strchr(p, '\r'));)
            *p = '\n';
    *ret = text;
    return 0;
}
