/* checked.h: the checked frames that carry the messages of version 5, pure.
 *
 * After the handshake every message is carried in a frame. A frame carries whole messages, or a
 * part of one that is larger than a frame may be. Its numbers are little-endian:
 *
 *   plain  [length : 17, whole : 1, 0 : 6][crc24 of these 3 bytes]
 *   LZ4    [length : 17, inflated length : 17, whole : 1, 0 : 5][crc24 of these 5 bytes]
 *   both   [payload of `length` bytes][crc32 of the payload]
 *
 * An inflated length of 0 says that the payload is not compressed.
 */
#pragma once
#include "base/buf.h"
#include "base/errors.h"

enum { CHECKED_PAYLOAD_MAX = (1 << 17) - 1 };

typedef struct checked_frame {
    size_t bytes; /* the size of the whole frame */
    bool whole;   /* self-contained: no message begins or ends elsewhere */
} checked_frame;

/* Appends the decompressed payload of the first frame to `messages`. Returns ERR_EOF if the frame
 * is incomplete; call again once ret->bytes bytes of it have arrived. Returns ERR_PROTOCOL if the
 * frame is damaged; nothing that follows it can be read. */
int checked_read(bytes in, bool lz4, buf *messages, checked_frame *ret, err_info *e);
/* Appends a frame with a part of a message, of at most CHECKED_PAYLOAD_MAX bytes. */
void checked_put_part(buf *out, bytes part, bool lz4);
/* Appends a self-contained frame without messages. */
void checked_put_empty(buf *out, bool lz4);
/* Wraps the message that begins at `at` and ends with the buffer. */
void checked_wrap(buf *out, size_t at, bool lz4, buf *scratch);
