#include "tools/terminal/lines.h"

#include <errno.h>
#include <unistd.h>

int lines_init(lines *l, int fd, const char *encoding, err_info *e)
{
    *l = (lines){.fd = fd};
    return decoder_init(&l->decoder, encoding, e);
}

void lines_done(lines *l)
{
    decoder_done(&l->decoder);
    buf_done(&l->text);
}

static int read_more(lines *l, err_info *e)
{
    enum { PIECE = 64 << 10 };
    uint8_t piece[PIECE];
    bool first = !l->decoder.begun;
    ssize_t n;
    do
        n = read(l->fd, piece, sizeof piece);
    while (n < 0 && errno == EINTR);
    if (n < 0)
        return err_set(e, ERR_IO, "%s", strerror(errno));
    buf_shift(&l->text, l->at);
    l->at = 0;
    l->end = n == 0;
    size_t before = l->text.n;
    int r = decoder_feed(&l->decoder, bytes_of(piece, (size_t)n), l->end, &l->text, e);
    if (first && l->text.n)
        l->old_mac = !memchr(l->text.p, '\n', l->text.n) && memchr(l->text.p, '\r', l->text.n);
    for (uint8_t *p = l->text.p + before, *end = l->text.p + l->text.n;
         l->old_mac && p < end && (p = memchr(p, '\r', (size_t)(end - p)));)
        *p = '\n';
    return r;
}

int lines_next(lines *l, bytes *ret, err_info *e)
{
    size_t seen = 0;
    for (;;) {
        bytes left = bytes_of(buf_view(&l->text).p + l->at, l->text.n - l->at);
        const uint8_t *newline = left.n > seen ? memchr(left.p + seen, '\n', left.n - seen) : NULL;
        if (newline || (l->end && left.n)) {
            *ret = bytes_of(left.p, newline ? (size_t)(newline - left.p) + 1 : left.n);
            l->at += ret->n;
            return 1;
        }
        if (l->end)
            return 0;
        seen = left.n;
        int r = read_more(l, e);
        if (r < 0)
            return r;
    }
}
