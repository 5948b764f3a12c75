/* dictionary.h: the bytes that the blocks of one SSTable have in common, found by Zstandard's
 * trainer. LZ4 and Zstandard can both compress with them.
 *
 * Thread: pure functions; a prepared dictionary is immutable.
 * Format: docs/internals/formats.md, "SSTable".
 */
#pragma once
#include "base/buf.h"
#include "base/vec.h"
#include "model/schema/options/table_params.h"

enum { DICTIONARY_BYTES_MAX = 256 << 10 };

typedef struct dictionary_samples {
    buf bytes; /* one after the other */
    vec(size_t) sizes;
} dictionary_samples;
void dictionary_samples_add(dictionary_samples *s, bytes sample);
void dictionary_samples_done(dictionary_samples *s);

/* Appends a dictionary of at most max_bytes, for Zstandard's given level. Returns false if the
 * samples are too few. */
bool dictionary_train(const dictionary_samples *s, size_t max_bytes, int level, buf *out);

/* These functions compress a dictionary for storage in a file, and decompress it. Both append to
 * `out`. dictionary_unpack returns false if its input is malformed. */
void dictionary_pack(bytes content, buf *out);
bool dictionary_unpack(bytes packed, buf *out);

/* A dictionary that is ready for decompression. It is one block of memory, and owns nothing. */
typedef struct prepared_dictionary {
    bytes content;
    const struct ZSTD_DDict_s *zstd; /* NULL for LZ4 */
} prepared_dictionary;
size_t dictionary_prepared_size(compression_kind kind, bytes content);
/* Prepares a dictionary for decompression. `to` must have dictionary_prepared_size bytes, aligned
 * to 8. Returns false if the content is malformed. */
bool dictionary_prepare(compression_kind kind, bytes content, prepared_dictionary *to);
