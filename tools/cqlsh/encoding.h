/* encoding.h: what files hold, as UTF-8.
 *
 * A byte-order mark tells UTF-8, UTF-16 and UTF-32; UTF-16 is known without one, too, for no text
 * that people give us begins with a zero byte. Other code pages have to be named, as Python or
 * iconv know them (latin1, cp1252, ...): nobody can tell them apart.
 *
 * Owner:  embeds; decoder_done().
 * Thread: one; pure.
 * Errors: ERR_INVALID with a sentence that names the line.
 */
#pragma once
#include "base/buf.h"
#include "base/errors.h"

typedef struct decoder {
    void *conversion; /* NULL: it is UTF-8 */
    bool begun;
    buf held;      /* what the next bytes complete */
    uint64_t line; /* newlines so far */
} decoder;

/* name: NULL or UTF-8 in any spelling lets the first bytes tell. */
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
