/* paged_format.h: SSTable format 2, which paged_builder.h writes (docs/internals/formats.md,
 * "SSTable").
 *
 *   file      sections | summary | footer
 *   section   blocks of entries | their page: bloom filter | a record for each block | separators
 *
 * A block's separator is greater than all keys before the block, and not greater than its first.
 */
#pragma once
#include "base/buf.h"

/* The fields of a page's record, be32 each. */
enum {
    RECORD_HEAD = 0,          /* the first bytes of the separator */
    RECORD_SEPARATOR_END = 4, /* among the page's separators */
    RECORD_BLOCK_END = 8,     /* in the section, with the checksum */
    RECORD_LENGTH = 12,       /* of the block before compression */
    RECORD_BYTES = 16,
};
/* Format 1 has the first limit, too. A block may have 64 MiB before its last entry. */
enum { ENTRY_BYTES_MAX = 1 << 30, BLOCK_BYTES_MAX = ENTRY_BYTES_MAX + (65 << 20) };

/* An entry's first byte holds the packing of its row (model/row/packed.h) above KEY_BITS bits that
 * describe its key. A value between KEY_PLAIN and KEY_SAME_ENDING is the number of unshared bytes
 * of a key that has the same length and ending as the previous key. */
enum { KEY_BITS = 5, KEY_PLAIN = 0, KEY_SAME_ENDING = 31, KEY_ENDING_MAX = 4 };

/* How many of its last bytes a key passes on to the next. Keys of rows end with one constant byte,
 * or with four if the table has no clustering columns (docs/internals/formats.md, "keys"). */
static inline size_t key_ending_bytes(bytes key)
{
    return key.n >= 4 && get_be32(key.p + key.n - 4) == 0x00013038 ? 4 : key.n > 0;
}
