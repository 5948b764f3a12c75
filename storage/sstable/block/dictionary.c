/* dictionary.c: see dictionary.h.
 *
 * It uses two experimental interfaces, so Zstandard must be linked statically. The stable trainer
 * searches for its parameters, which takes five times as long, and a stable ZSTD_DDict owns its
 * memory.
 */
#include "storage/sstable/block/dictionary.h"

#define ZDICT_STATIC_LINKING_ONLY
#define ZSTD_STATIC_LINKING_ONLY
#include <zdict.h>
#include <zstd.h>

#include "base/must.h"

enum { PACKING_LEVEL = 3 };

void dictionary_samples_add(dictionary_samples *s, bytes sample)
{
    buf_bytes(&s->bytes, sample);
    vec_push(&s->sizes, sample.n);
}

void dictionary_samples_done(dictionary_samples *s)
{
    buf_done(&s->bytes);
    vec_done(&s->sizes);
}

/* Trains a compression dictionary on the samples, and appends it to `out`. Segments of 400 bytes,
 * chosen by their frequent 8-byte strings, suit logs, text and JSON. */
bool dictionary_train(const dictionary_samples *s, size_t max_bytes, int level, buf *out)
{
    const ZDICT_fastCover_params_t params = {
        .k = 400, .d = 8, .f = 17, .accel = 2, .zParams.compressionLevel = level};
    const size_t n =
        ZDICT_trainFromBuffer_fastCover(buf_reserve(out, max_bytes), max_bytes, s->bytes.p,
                                        s->sizes.p, (unsigned)s->sizes.n, params);
    if (ZDICT_isError(n))
        return false;
    out->n += n;
    return true;
}

void dictionary_pack(bytes content, buf *out)
{
    const size_t room = ZSTD_compressBound(content.n);
    const size_t n =
        ZSTD_compress(buf_reserve(out, room), room, content.p, content.n, PACKING_LEVEL);
    must(!ZSTD_isError(n));
    out->n += n;
}

bool dictionary_unpack(bytes packed, buf *out)
{
    const unsigned long long n = ZSTD_getFrameContentSize(packed.p, packed.n);
    if (n == 0 || n > DICTIONARY_BYTES_MAX ||
        ZSTD_decompress(buf_reserve(out, n), n, packed.p, packed.n) != n)
        return false;
    out->n += n;
    return true;
}

static size_t tables_size(compression_kind kind, bytes content)
{
    return kind == COMPRESSION_ZSTD ? ZSTD_estimateDDictSize(content.n, ZSTD_dlm_byRef) : 0;
}

size_t dictionary_prepared_size(compression_kind kind, bytes content)
{
    return sizeof(prepared_dictionary) + tables_size(kind, content) + content.n;
}

bool dictionary_prepare(compression_kind kind, bytes content, prepared_dictionary *to)
{
    const size_t size = tables_size(kind, content);
    uint8_t *tables = (uint8_t *)(to + 1);
    *to = (prepared_dictionary){bytes_of(memcpy(tables + size, content.p, content.n), content.n)};
    if (kind != COMPRESSION_ZSTD)
        return kind == COMPRESSION_LZ4;
    to->zstd = ZSTD_initStaticDDict(tables, size, to->content.p, content.n, ZSTD_dlm_byRef,
                                    ZSTD_dct_fullDict);
    return to->zstd;
}
