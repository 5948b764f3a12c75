#include "tools/terminal/encoding.h"

#include <errno.h>
#include <iconv.h>
#include <stdio.h>
#include <strings.h>

#include "base/unicode.h"

/* ---- names ---- */

static bool is_utf8(const char *name)
{
    return !name || !*name || !strcasecmp(name, "utf-8") || !strcasecmp(name, "utf8") ||
           !strcasecmp(name, "utf_8") || !strcasecmp(name, "utf-8-sig");
}

/* Python's names differ from iconv's in the dashes and in one prefix. */
static void *open_conversion(const char *to, const char *from)
{
    char names[2][40];
    const char *const given[2] = {to, from};
    for (int i = 0; i < 2; i++) {
        snprintf(names[i], sizeof names[i], "%s", given[i]);
        for (char *p = names[i]; *p; p++)
            *p = *p == '_' ? '-' : *p;
        if (!strncasecmp(names[i], "iso8859-", 8))
            snprintf(names[i], sizeof names[i], "ISO-%s", given[i] + 3);
        if (!strcasecmp(names[i], "latin-1"))
            snprintf(names[i], sizeof names[i], "LATIN1");
    }
    void *c = iconv_open(names[0], names[1]);
    return c == (void *)-1 ? NULL : c; /* NOLINT(performance-no-int-to-ptr) */
}

static int unknown(const char *name, err_info *e)
{
    return err_set(e, ERR_INVALID,
                   "'%s' is not a known encoding; use utf-8, utf-16, latin1 or cp1252", name);
}

/* ---- reading ---- */

int decoder_init(decoder *d, const char *name, err_info *e)
{
    *d = (decoder){0};
    if (is_utf8(name))
        return 0;
    d->conversion = open_conversion("UTF-8", name);
    return d->conversion ? 0 : unknown(name, e);
}

void decoder_done(decoder *d)
{
    if (d->conversion)
        iconv_close(d->conversion);
    d->conversion = NULL;
    buf_done(&d->held);
}

static void detect(decoder *d)
{
    static const struct {
        size_t n;
        char mark[5];
        const char *name;
    } marks[] = {{3, "\xef\xbb\xbf", NULL},
                 {4, "\xff\xfe\0\0", "UTF-32LE"},
                 {4, "\0\0\xfe\xff", "UTF-32BE"},
                 {2, "\xff\xfe", "UTF-16LE"},
                 {2, "\xfe\xff", "UTF-16BE"}};
    const uint8_t *p = d->held.p;
    d->begun = true;
    for (size_t i = 0; i < sizeof marks / sizeof *marks; i++)
        if (d->held.n >= marks[i].n && !memcmp(p, marks[i].mark, marks[i].n)) {
            if (marks[i].name && !d->conversion)
                d->conversion = open_conversion("UTF-8", marks[i].name);
            if (marks[i].name || !d->conversion)
                buf_shift(&d->held, marks[i].n);
            return;
        }
    if (d->held.n >= 2 && !p[0] != !p[1] && !d->conversion)
        d->conversion = open_conversion("UTF-8", p[0] ? "UTF-16LE" : "UTF-16BE");
}

static void count_lines(decoder *d, bytes text)
{
    const uint8_t *p = text.p, *end = p + text.n;
    while (p < end && (p = memchr(p, '\n', (size_t)(end - p)))) {
        d->line++;
        p++;
    }
}

static int take_utf8(decoder *d, bool end, buf *out, err_info *e)
{
    bytes in = buf_view(&d->held);
    size_t n = unicode_valid_length(in);
    count_lines(d, bytes_of(in.p, n));
    buf_put(out, in.p, n);
    if (in.n - n >= 4 || (end && n < in.n))
        return err_set(e, ERR_INVALID,
                       "line %llu is not UTF-8 (byte 0x%02x): specify the file's encoding, or save "
                       "it as UTF-8",
                       (unsigned long long)d->line + 1, in.p[n]);
    buf_shift(&d->held, n);
    return 0;
}

static int take_converted(decoder *d, bool end, buf *out, err_info *e)
{
    char *in = (char *)d->held.p;
    size_t left = d->held.n, r = 0, before = out->n;
    do {
        size_t room = 4 * left + 16;
        char *to = (char *)buf_reserve(out, room), *start = to;
        r = iconv(d->conversion, &in, &left, &to, &room);
        out->n += (size_t)(to - start);
    } while (r == (size_t)-1 && errno == E2BIG);
    count_lines(d, bytes_of(out->p + before, out->n - before));
    if (r == (size_t)-1 && (errno != EINVAL || end))
        return err_set(e, ERR_INVALID, "line %llu contains bytes that are invalid in its encoding",
                       (unsigned long long)d->line + 1);
    buf_shift(&d->held, d->held.n - left);
    return 0;
}

int decoder_feed(decoder *d, bytes in, bool end, buf *out, err_info *e)
{
    buf_bytes(&d->held, in);
    if (!d->begun && d->held.n < 4 && !end)
        return 0;
    if (!d->begun)
        detect(d);
    return d->conversion ? take_converted(d, end, out, e) : take_utf8(d, end, out, e);
}

/* ---- writing ---- */

int encoder_init(encoder *c, const char *name, err_info *e)
{
    *c = (encoder){.mark = name && !strcasecmp(name, "utf-8-sig")};
    if (is_utf8(name))
        return 0;
    c->conversion = open_conversion(name, "UTF-8");
    return c->conversion ? 0 : unknown(name, e);
}

void encoder_done(encoder *c)
{
    if (c->conversion)
        iconv_close(c->conversion);
    c->conversion = NULL;
}

int encoder_feed(encoder *c, bytes text, buf *out, err_info *e)
{
    char *in = (char *)text.p;
    size_t left = text.n, r = 0;
    if (c->mark)
        buf_str(out, "\xef\xbb\xbf");
    c->mark = false;
    if (!c->conversion) {
        buf_bytes(out, text);
        return 0;
    }
    do {
        size_t room = 2 * left + 16;
        char *to = (char *)buf_reserve(out, room), *start = to;
        r = iconv(c->conversion, &in, &left, &to, &room);
        out->n += (size_t)(to - start);
    } while (r == (size_t)-1 && errno == E2BIG);
    return r == (size_t)-1 ? err_set(e, ERR_INVALID,
                                     "a value contains characters that ENCODING cannot represent")
                           : 0;
}
