/* terms_file.h: the file that holds one index's terms of one SSTable.
 *
 * It is an SSTable of format 2 with values of its own. A posting is the place of a row in the data
 * file (sstable_iter_place), so postings ascend as keys do. The rows are divided into segments,
 * each of which was sorted in memory. A segment has a list of postings for each term at level 0.
 * For ranges, each higher level has the merged lists of groups of consecutive terms, named by their
 * last term. A group ends where one of the level below ends.
 *
 *   key     be32 segment | u8 level | term | ending
 *   ending  be64 the last posting of this chunk | 00; or FF in the list's last chunk
 *   value   a chunk of postings; empty in a group of few terms, whose own lists are used
 *
 * Owner:   an open file is reference counted (attached_file_unref).
 * Thread:  any.
 * Errors:  ERR_CORRUPT, ERR_IO, ERR_NOT_FOUND.
 * Format:  docs/internals/formats.md, "Terms file".
 */
#pragma once
#include "storage/attached/attached.h"
#include "storage/index/stale_runs.h"

enum {
    TERMS_FILE_VERSION = 1,
    TERMS_LEVELS_MAX = 8,
    TERMS_HEAD_BYTES = 5,  /* of a key: the segment and the level */
    TERMS_BOUND_BYTES = 32 /* of a segment's least and greatest term */
};
#define TERMS_DIRECTORY_KEY BYTES_LIT("\xff\xff\xff\xff\xff\xff")
#define NO_POSTING UINT64_MAX

extern const attached_kind terms_kind;

typedef struct terms_segment {
    uint64_t last_posting;
    unsigned levels;       /* above level 0 */
    bytes least, greatest; /* the first bytes of these terms */
} terms_segment;

typedef struct terms_file {
    attached_file base;
    sstable *table;
    uint64_t postings; /* at level 0 */
    vec(terms_segment) segments;
    uint8_t *directory; /* the value that the segments point into */
    stale_runs stale;
} terms_file;

/* ---- keys ---- */
void terms_key_begin(buf *out, uint32_t segment, unsigned level, bytes term);
/* last_posting is the chunk's last posting, or NO_POSTING for the last chunk of a list. */
void terms_key_end(buf *out, uint64_t last_posting);
/* Returns the key without its ending, or null if the key is malformed. */
bytes terms_key_list(bytes key, bool *ret_is_last);

/* ---- postings: each is stored as its difference from the one before, or from 0 ---- */
void posting_encode(buf *out, uint64_t previous, uint64_t posting);
static inline uint64_t posting_decode(reader *in, uint64_t previous)
{
    uint64_t blocks = rd_vint(in), offset = rd_vint(in);
    return blocks ? ((previous >> 32) + blocks) << 32 | (uint32_t)offset : previous + offset;
}

/* ---- the directory: a header, the segments, and the number of postings ---- */
void terms_directory_begin(buf *out, const attached_source *from);
void terms_directory_add(buf *out, const terms_segment *g);
void terms_directory_end(buf *out, uint64_t postings);

/* ---- terms_build.c: the functions of terms_kind that build ---- */
void *terms_build_new(const attached_source *from);
int co_fn terms_build_step(void *build, uint64_t budget_bytes, err_info *err);
void terms_build_free(void *build);
