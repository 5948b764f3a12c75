/* block_key.h: how an entry of a block describes its key by the key before it.
 *
 * Thread: pure functions.
 * Format: docs/internals/formats.md, "SSTable".
 */
#pragma once
#include "base/buf.h"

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

/* Writes the key, which has `shared` bytes in common with `last`, and advances *to. Returns the
 * key's bits of the entry's first byte. */
static inline unsigned block_key_put(uint8_t **to, bytes last, size_t shared, bytes key)
{
    size_t ending = key_ending_bytes(last);
    bool same_ending =
        key.n >= shared + ending && (ending == 1 ? key.p[key.n - 1] == last.p[last.n - 1]
                                                 : ending && key_ending_bytes(key) == ending);
    size_t own = key.n - shared - (same_ending ? ending : 0);
    bool brief = same_ending && key.n == last.n && own > KEY_PLAIN && own < KEY_SAME_ENDING;
    uint8_t *p = brief ? *to : put_vint(put_vint(*to, shared), own);
    *to = put_bytes(p, bytes_of(key.p + shared, own));
    return brief ? (unsigned)own : same_ending ? KEY_SAME_ENDING : KEY_PLAIN;
}

static inline void block_key_replace_from(buf *key, size_t shared, bytes own, size_t ending)
{
    uint8_t end[KEY_ENDING_MAX];
    put_bytes(end, bytes_from(buf_view(key), key->n - ending));
    key->n = shared;
    put_bytes(put_bytes(buf_reserve(key, own.n + KEY_ENDING_MAX), own), bytes_of(end, ending));
    key->n += own.n + ending;
}

/* Reads an entry's key into `key`, which holds the previous key. Sets r->bad if the entry is
 * malformed. */
static inline void block_key_take(buf *key, unsigned bits, reader *r)
{
    size_t ending = bits == KEY_PLAIN ? 0 : key_ending_bytes(bytes_of(key->p, key->n));
    if (bits != KEY_PLAIN && bits != KEY_SAME_ENDING) {
        bytes own = rd_take(r, bits);
        if (r->bad || bits + ending > key->n)
            r->bad = true;
        else
            put_bytes(key->p + key->n - ending - bits, own);
        return;
    }
    uint64_t shared = rd_vint(r);
    bytes own = rd_vbytes(r);
    if (r->bad || shared > key->n)
        r->bad = true;
    else
        block_key_replace_from(key, shared, own, ending);
}
