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

/* name: with NULL or any spelling of UTF-8, the first bytes decide. */
int decoder_init(decoder *d, const char *name, err_info *e);
void decoder_done(decoder *d);
/* Appends the text; end: nothing follows. */
int decoder_feed(decoder *d, bytes in, bool end, buf *out, err_info *e);

/* UTF-8 into another encoding; with a byte-order mark first where that is usual (utf-16), or the
 * name asks for it (utf-8-sig). */
typedef struct encoder {
    void *conversion; /* NULL: UTF-8 */
    bool mark;        /* still to be written */
} encoder;
int encoder_init(encoder *c, const char *name, err_info *e);
void encoder_done(encoder *c);
/* text: whole characters. ERR_INVALID: the encoding does not have them all. */
int encoder_feed(encoder *c, bytes text, buf *out, err_info *e);
