/* paged_internal.h: what paged_index.c (the summary and the pages), paged_filter.c and
 * paged_dictionary.c share. */
#pragma once
#include "storage/sstable/number_index.h"
#include "storage/sstable/paged_format.h"
#include "storage/sstable/paged_index.h"

typedef struct section {
    page_slot slot, filter_slot;
    filter_span filter;
    uint64_t offset, content_offset;
    uint64_t filter_offset; /* in the file */
    uint32_t first_block;
    uint32_t block_bytes, page_bytes;
    uint32_t separator_at; /* in the summary */
} section;

struct paged_index {
    number_index heads; /* of the sections' separators */
    section *sections;  /* and one more for the end */
    bytes summary;
    page_source from;
    paged_facts facts;
    resident_filter filter;
    uint32_t next_to_load; /* the section at which a load goes on; 0: none is under way */
    struct paged_dictionary {
        page_slot slot;
        uint64_t offsets[DICTIONARY_COPIES];
        atomic_bool is_corrupt;
    } * dictionary;
};

/* A part of the file that ends with a checksum, and the bytes in it that are wanted. */
typedef struct file_part {
    const char *name; /* for errors */
    uint64_t offset;
    size_t size; /* with the checksum */
    size_t from, n;
} file_part;

/* Reads a piece of the file, such as an index page, and verifies its checksum. *ret is a new page
 * with the part->n bytes from part->from on. Set `cached` if they are meant for the cache. */
int co_fn paged_read_part(const paged_index *x, const file_part *part, bool cached, page **ret,
                          err_info *err);
uint32_t paged_find_section(const paged_index *x, bytes key);
uint32_t paged_section_number(const paged_index *x, uint32_t block);
file_part paged_filter_part(const paged_index *x, const section *s);
/* Checks the filters that are stored outside the pages, as they are from format 3 on. */
int co_fn paged_check_filters(const paged_index *x, err_info *err);
