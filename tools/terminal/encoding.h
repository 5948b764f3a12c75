/* encoding.h: converts a stream of text to and from UTF-8.
 *
 * A byte-order mark selects UTF-8, UTF-16 or UTF-32; a zero in the first two bytes selects UTF-16.
 * Other encodings cannot be detected and must be named as in Python or iconv (latin1, cp1252).
 * Unlike unicode_of_file(), which reads configuration files, it never guesses or replaces text.
 *
 * Owner:  embeds; decoder_done().
 * Thread: one; pure.
 * Errors: ERR_INVALID with the line number.
 */
#pragma once
#include "base/buf.h"
#include "base/errors.h"

typedef struct decoder {
    void *conversion; /* NULL: it is UTF-8 */
    bool begun;
    buf held;      /* an incomplete character */
    uint64_t line; /* newlines so far */
} decoder;

/* If `name` is NULL or any spelling of UTF-8, the first bytes decide the encoding. */
int decoder_init(decoder *d, const char *name, err_info *e);
void decoder_done(decoder *d);
/* Appends the decoded text. Set `end` if no more input follows. */
int decoder_feed(decoder *d, bytes in, bool end, buf *out, err_info *e);

/* Converts UTF-8 to another encoding. It writes a byte-order mark first where that is usual
 * (utf-16), or where the name asks for it (utf-8-sig). */
typedef struct encoder {
    void *conversion; /* NULL: UTF-8 */
    bool mark;        /* the byte-order mark is still to be written */
} encoder;
int encoder_init(encoder *c, const char *name, err_info *e);
void encoder_done(encoder *c);
/* `text` must consist of whole characters. Returns ERR_INVALID if the encoding lacks one of
 * them. */
int encoder_feed(encoder *c, bytes text, buf *out, err_info *e);
