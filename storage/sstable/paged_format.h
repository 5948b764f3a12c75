/* paged_format.h: SSTable formats 2 to 4, which paged_builder.h writes (docs/internals/formats.md,
 * "SSTable").
 *
 *   file      sections | remaining filters | dictionary | summary | footer
 *   section   filters of earlier sections, now and then | blocks of entries | dictionary, in the
 *             first section | their page
 *   page      a record for each block | separators
 *
 * Format 2 has no dictionary, and each section's filter is the first part of its page.
 * A block's separator is greater than all keys before the block, and not greater than its first.
 * A value block of format 4 (value_blocks.h) repeats the separator of the block before it.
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
#define RECORD_IS_VALUE (UINT32_C(1) << 31) /* a bit of the length: it is a value block */
/* Format 1 has the first limit, too. A block may have 64 MiB before its last entry. */
enum { ENTRY_BYTES_MAX = 1 << 30, BLOCK_BYTES_MAX = ENTRY_BYTES_MAX + (65 << 20) };

/* All blocks depend on the dictionary, so one bad sector must not lose it. An index page lies
 * between the copies. */
enum { DICTIONARY_COPIES = 2 };

/* Derives a second bloom filter hash for the key of a prelude (a partition deletion or a static
 * row). Two hashes square the probability of a false positive. That matters because one read may
 * probe the filters of hundreds of time windows for such a key. */
static inline uint32_t prelude_second_hash(uint32_t hash)
{
    return (hash ^ hash >> 15) * 0x9e3779b1;
}
