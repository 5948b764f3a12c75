/* records.h: an array of checksummed records of one size, in memory or in a file.
 *
 * A record begins with four bytes for its checksum. An array in a file keeps the pages that were
 * read while the block cache can lend the memory; beyond that, records are read one at a time.
 *
 * Owner:   embeds; records_done frees. The file is borrowed.
 * Thread:  any thread may read; the other functions need exclusive access.
 * Errors:  ERR_CORRUPT, ERR_IO.
 * Suspend: records_get of an array in a file.
 */
#pragma once
#include "storage/files/files.h"

typedef struct records {
    uint32_t n, size;
    unsigned page_shift;     /* a page has 1 << page_shift records */
    uint8_t *_Atomic *pages; /* NULL: not in memory */
    file *file;              /* NULL: all pages are in memory */
    uint64_t offset;         /* in the file */
    struct files *lender;
} records;

/* An empty array in memory. */
void records_init(records *a, uint32_t size);
void *records_add(records *a); /* not initialized */
/* Sets the checksums of the page that begins with record `first` and appends it to a file of
 * *size bytes, which grows. Returns the number of its records, or an error. */
int records_write_page(records *a, uint32_t first, file *to, uint64_t *size, err_info *err);

/* Turns an empty array into one of n records in a file. */
void records_attach(records *a, uint32_t n, file *f, uint64_t offset, struct files *lender);
void records_free_pages(records *a);
void records_done(records *a);

/* Returns record i, or NULL if its page is not in memory. Requires i < n. */
static inline void *records_at(const records *a, uint32_t i)
{
    uint8_t *page = atomic_load_explicit(&a->pages[i >> a->page_shift], memory_order_acquire);
    return page ? page + (size_t)(i & ((1u << a->page_shift) - 1)) * a->size : NULL;
}

int co_fn records_load(const records *a, uint32_t i, void *spare, const void **ret, err_info *err);

/* Gets record i, which need not be in range. The record is in a page, or in `spare`, which must
 * have space for one record. */
static inline int co_fn records_get(const records *a, uint32_t i, void *spare, const void **ret,
                                    err_info *err)
{
    return i < a->n && (*ret = records_at(a, i)) ? 0 : records_load(a, i, spare, ret, err);
}
