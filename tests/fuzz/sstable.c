/* Any bytes as an SSTable's statistics, and as a chunked file: as it is, and with the checks of
 * footer, index and chunks made right, so that damage gets past them. */
#include "base/hash.h"
#include "base/must.h"
#include "storage/sstable/chunk_file.h"
#include "storage/sstable/sstable_stats.h"
#include "tests/fuzz/harness/memory.h"

#include <stdlib.h>

enum { FOOTER = 40, MOST = 1 << 20 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_stats(bytes b)
{
    arena a;
    err_info e;
    sstable_stats s;
    arena_init(&a, 4096);
    if (sstable_stats_decode(b, &a, &s, &e) == 0) {
        must(s.drops.n <= DROP_BINS);
        sstable_stats_touch_slice(&s, BYTES_LIT("a"), BYTES_LIT("b"));
        must(sstable_stats_droppable(&s, 0) <= 1);
    }
    arena_done(&a);
}

/* True: all of it can be read. */
static bool read_chunks(bytes b)
{
    chunk_file *c;
    err_info e;
    if (chunk_file_open(read_memory, &b, b.n, &c, &e) < 0 || !c)
        return false;
    size_t n = chunk_file_size(c) < MOST ? chunk_file_size(c) : MOST;
    uint8_t *p = malloc(n + 1);
    bool whole = true;
    for (size_t at = 0; at < n; at = 2 * at + 1) {
        bool read = chunk_file_read(c, (chunk_span){at, n - at}, p, &e) == 0;
        must(!read || chunk_file_locate(c, at) < b.n);
        whole &= read;
    }
    free(p);
    chunk_file_free(c);
    return whole;
}

static void make_whole(buf *b)
{
    uint8_t *footer = b->p + b->n - FOOTER;
    uint64_t index_at = get_be64(footer + 12) % (b->n - FOOTER + 1);
    put_be64(footer + 12, index_at);
    put_be32(footer + 20, hash_crc32(0, bytes_of(b->p + index_at, b->n - FOOTER - index_at)));
    put_be32(footer + 28, hash_crc32(0, bytes_of(footer, 28)));
    memcpy(footer + 32, "ILCHUNKS", 8);
}

/* Checks of the chunks that the index tells of. */
static void make_chunks_whole(buf *b)
{
    uint8_t *footer = b->p + b->n - FOOTER;
    reader r = {b->p + get_be64(footer + 12), footer, false};
    uint64_t at = 0, stored_at = 0;
    while (r.p < r.end && !r.bad) {
        uint64_t n = rd_vint(&r), stored = rd_vint(&r);
        if (r.bad || stored > b->n || stored_at + stored + 4 > get_be64(footer + 12))
            return;
        put_be32(b->p + stored_at + stored, chunk_check(at, bytes_of(b->p + stored_at, stored)));
        at += n;
        stored_at += stored + 4;
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    bytes b = bytes_of(data, size);
    read_stats(b);
    bool whole = read_chunks(b);
    if (size < FOOTER)
        return 0;
    buf copy = {0};
    buf_bytes(&copy, b);
    make_whole(&copy);
    read_chunks(buf_view(&copy));
    make_chunks_whole(&copy);
    make_whole(&copy);
    must(read_chunks(buf_view(&copy)) || !whole); /* what was right still is */
    buf_done(&copy);
    return 0;
}
