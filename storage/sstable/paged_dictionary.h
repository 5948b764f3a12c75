/* paged_dictionary.h: decodes the blocks of a paged SSTable, with its dictionary if it has one.
 *
 * Thread, errors and suspension: as in paged_index.h.
 */
#pragma once
#include "storage/sstable/paged_index.h"

/* Decodes a block that is not stored raw into the at->length bytes at `to`. Both `stored` and `to`
 * must be followed by the padding that block_codec.h requires. */
int co_fn paged_decode_block(const paged_index *x, const block_place *at, bytes stored, uint8_t *to,
                             err_info *err);
/* Appends the packed dictionary, if the file has one. */
int co_fn paged_copy_dictionary(const paged_index *x, buf *out, err_info *err);
/* Whether the last read of the dictionary found it corrupt. Then hardly any block decodes. */
bool paged_has_corrupt_dictionary(const paged_index *x);
/* Checks the parts whose damage fails no read: both copies of the dictionary, and the filters from
 * format 3 on. */
int co_fn paged_check_redundant_parts(const paged_index *x, err_info *err);
