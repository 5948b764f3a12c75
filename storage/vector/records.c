/* records.c: see records.h. */
#include "storage/vector/records.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/cache/huge_heap.h"
#include "base/hash.h"

enum { PAGE_BYTES = 32 << 10 };

static size_t count_pages(const records *a)
{
    return ((size_t)a->n + (1u << a->page_shift) - 1) >> a->page_shift;
}

static uint32_t count_in_page(const records *a, uint32_t first)
{
    return a->n - first < 1u << a->page_shift ? a->n - first : 1u << a->page_shift;
}

/* The offset counts, so that a record in the wrong place is noticed. */
static uint32_t checksum_of(const records *a, const uint8_t *record, uint64_t offset)
{
    return hash_crc32c((uint32_t)offset, bytes_from(bytes_of(record, a->size), sizeof(uint32_t)));
}

void records_init(records *a, uint32_t size)
{
    *a = (records){.size = size};
    must(size > sizeof(uint32_t));
    while ((uint64_t)size << (a->page_shift + 1) <= PAGE_BYTES)
        a->page_shift++;
}

void *records_add(records *a)
{
    size_t pages = count_pages(a);
    a->n++;
    if (count_pages(a) > pages) {
        a->pages = xrealloc((void *)a->pages, (pages + 1) * sizeof *a->pages);
        a->pages[pages] = huge_heap_alloc((size_t)a->size << a->page_shift);
    }
    return records_at(a, a->n - 1);
}

int records_write_page(records *a, uint32_t first, file *to, uint64_t *size, err_info *err)
{
    uint32_t n = count_in_page(a, first);
    for (uint32_t i = first; i < first + n; i++, *size += a->size)
        *(uint32_t *)records_at(a, i) = checksum_of(a, records_at(a, i), *size);
    int r = file_append(to, records_at(a, first), (size_t)n * a->size, err);
    return r < 0 ? r : (int)n;
}

void records_attach(records *a, uint32_t n, file *f, uint64_t offset, struct files *lender)
{
    a->n = n;
    a->file = f;
    a->offset = offset;
    a->lender = lender;
    a->pages = xzalloc((count_pages(a) + 1) * sizeof *a->pages);
}

static void free_page(const records *a, uint32_t first, uint8_t *page)
{
    if (page && a->lender)
        files_return_memory(a->lender, (size_t)count_in_page(a, first) * a->size);
    free(page);
}

void records_free_pages(records *a)
{
    for (size_t i = 0; i < count_pages(a); i++)
        free_page(a, (uint32_t)(i << a->page_shift), atomic_exchange(&a->pages[i], NULL));
}

void records_done(records *a)
{
    records_free_pages(a);
    free((void *)a->pages);
    *a = (records){0};
}

static int co_fn read_checked(const records *a, uint32_t first, uint32_t n, uint8_t *to,
                              err_info *err)
{
    uint64_t offset = a->offset + (uint64_t)first * a->size;
    int r = file_pread_co(a->file, to, (size_t)n * a->size, offset, err);
    for (; r == 0 && n; n--, to += a->size, offset += a->size)
        if (*(const uint32_t *)to != checksum_of(a, to, offset))
            r = err_set(err, ERR_CORRUPT, "%s has a wrong checksum at offset %" PRIu64,
                        file_path(a->file), offset);
    return r;
}

int co_fn records_load(const records *a, uint32_t i, void *spare, const void **ret, err_info *err)
{
    if (i >= a->n)
        return err_set(err, ERR_CORRUPT, "%s refers to a record that it does not have",
                       file_path(a->file));
    uint32_t first = i >> a->page_shift << a->page_shift, n = count_in_page(a, first);
    if (!files_borrow_memory(a->lender, (size_t)n * a->size)) {
        *ret = spare;
        return read_checked(a, i, 1, spare, err);
    }
    uint8_t *page = huge_heap_alloc((size_t)n * a->size), *none = NULL;
    int r = read_checked(a, first, n, page, err);
    if (r < 0 || !atomic_compare_exchange_strong(&a->pages[i >> a->page_shift], &none, page))
        free_page(a, first, page);
    *ret = records_at(a, i);
    return r;
}
