/* paged_dictionary.c: see paged_dictionary.h.
 *
 * A prepared dictionary is kept in the page cache. An index without a cache keeps its dictionary
 * once it has read it.
 */
#include "storage/sstable/paged_dictionary.h"

#include <inttypes.h>

#include "storage/sstable/block/block_codec.h"
#include "storage/sstable/paged_format.h"
#include "storage/sstable/paged_internal.h"

static int co_fn read_copy(const paged_index *x, unsigned i, page **ret, err_info *err)
{
    const size_t n = x->facts.dictionary_bytes, size = n + CHUNK_CHECK;
    const file_part part = {"dictionary", x->dictionary->offsets[i], size, 0, n};
    return paged_read_part(x, &part, false, ret, err);
}

/* Reads the packed dictionary from the first of its copies that is not corrupt. */
static int co_fn read_packed(const paged_index *x, page **ret, err_info *err)
{
    int r = ERR_CORRUPT;
    for (unsigned i = 0; r == ERR_CORRUPT && i < DICTIONARY_COPIES; i++)
        r = read_copy(x, i, ret, err);
    x->dictionary->is_corrupt = r == ERR_CORRUPT;
    return r;
}

int co_fn paged_check_redundant_parts(const paged_index *x, err_info *err)
{
    int r = paged_check_filters(x, err);
    for (unsigned i = 0; r == 0 && x->dictionary && i < DICTIONARY_COPIES; i++) {
        page *p = NULL;
        r = read_copy(x, i, &p, err);
        page_release(p);
    }
    return r;
}

int co_fn paged_copy_dictionary(const paged_index *x, buf *out, err_info *err)
{
    page *p = NULL;
    int r = x->facts.dictionary_bytes ? read_packed(x, &p, err) : 0;
    if (p)
        buf_put(out, p->bytes, p->size);
    page_release(p);
    return r;
}

/* Unpacks the dictionary into the form that the decompressor needs. NULL: it is malformed. */
static page *prepare(const paged_index *x, const page *packed)
{
    const compression_kind kind = x->facts.compression;
    buf content = {0};
    page *p = NULL;
    if (dictionary_unpack(bytes_of(packed->bytes, packed->size), &content))
        p = page_new(dictionary_prepared_size(kind, buf_view(&content)), false);
    if (p && !dictionary_prepare(kind, buf_view(&content), (prepared_dictionary *)p->bytes)) {
        page_release(p);
        p = NULL;
    }
    buf_done(&content);
    return p;
}

static int co_fn fetch_dictionary(const paged_index *x, page **ret, err_info *err)
{
    struct paged_dictionary *d = x->dictionary;
    page *packed;
    int r = read_packed(x, &packed, err);
    if (r < 0)
        return r;
    *ret = prepare(x, packed);
    page_release(packed);
    if (!*ret) {
        d->is_corrupt = true;
        return err_set(err, ERR_CORRUPT, "the dictionary at offset %" PRIu64 " is malformed",
                       d->offsets[0]);
    }
    (*ret)->is_dictionary = true;
    if (x->from.cache)
        page_cache_put(x->from.cache, &d->slot, *ret, false);
    else
        page_keep(&d->slot, *ret);
    return 0;
}

bool paged_has_corrupt_dictionary(const paged_index *x)
{
    return x->dictionary && x->dictionary->is_corrupt;
}

int co_fn paged_decode_block(const paged_index *x, const block_place *at, bytes stored, uint8_t *to,
                             err_info *err)
{
    page *p = x->dictionary ? page_pin(&x->dictionary->slot, false) : NULL;
    int r = x->dictionary && !p ? fetch_dictionary(x, &p, err) : 0;
    if (r < 0)
        return r;
    const decompressor d = {x->facts.compression, p ? (prepared_dictionary *)p->bytes : NULL};
    const bool good = x->facts.format == SSTABLE_FORMAT_2
                          ? decompress(&d, stored, to, at->length)
                          : block_decode(&d, stored, to, at->length);
    page_release(p);
    return good ? 0
                : err_set(err, ERR_CORRUPT, "the table's block at offset %" PRIu64 " is malformed",
                          at->offset);
}
