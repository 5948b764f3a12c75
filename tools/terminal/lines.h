/* lines.h: reads the lines of a file as UTF-8. The file may end lines with \n, \r\n or \r; each
 * line returned ends with \n, except possibly the last.
 *
 * Owner:  embeds; lines_done(). A line is valid until the next call.
 * Thread: one.
 */
#pragma once
#include "tools/terminal/encoding.h"

typedef struct lines {
    int fd;
    decoder decoder;
    buf text;
    size_t at;
    bool old_mac; /* the first piece has \r, and no \n */
    bool end;
} lines;

int lines_init(lines *l, int fd, const char *encoding, err_info *e);
void lines_done(lines *l);
/* Returns 1 for a line, 0 at the end, or a negative err_t. */
int lines_next(lines *l, bytes *ret, err_info *e);
