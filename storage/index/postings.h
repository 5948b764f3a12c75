/* postings.h: the postings of a terms file that match a search, in ascending order.
 *
 * It unites lists of one segment at a time: those of the largest groups that lie within the range
 * of terms, and at its ends those of smaller groups and single terms. A search that tests each term
 * may walk many of them, where a scan of a few rows would fill the page. So the walk and the scan
 * take turns, and each turn is twice as long as the last.
 *
 * The single terms at the ends of a wide range cost more than a short page. So at first the whole
 * groups around the ends are taken, and the caller checks the rows of their postings.
 *
 * A search for several terms intersects their lists: each seeks to the others' next posting.
 *
 * Owner:  embeds; postings_done. The file is borrowed.
 * Errors: those of lookup_step; ERR_CORRUPT, ERR_IO and ERR_NEEDS_MEMORY of the terms file.
 */
#pragma once
#include "storage/index/lookup.h"
#include "storage/index/terms_file.h"

typedef struct postings {
    lookup *x;
    const terms_file *file;
    bytes term;                  /* of an equality */
    vec(struct postings) others; /* of the search's further terms */
    int64_t lead;                /* how many more of its own postings have matched than not */
    uint32_t segment;
    bool is_open;   /* the segment's lists are in the heap */
    bool overflows; /* it is cheaper to scan the rows up to `scan_until` */
    uint64_t scan_until;
    /* The caller may set the next two fields before a seek. */
    uint64_t last; /* later postings may be left out */
    bool allows_doubtful;
    bool is_doubtful;     /* the last posting may belong to a term outside the range */
    unsigned rejected;    /* the number of doubtful postings that did not match */
    uint32_t turn_blocks; /* the number of blocks of rows in the scan's next turn */
    sstable_iter *it;
    buf key;
    arena arena; /* of the segment */
    vec(struct posting_list *) heap;
} postings;

/* Returns false if the file's filter and bounds show that no term matches. */
bool co_fn postings_may_exist(lookup *x, const terms_file *f);
bool co_fn postings_may_exist_in(lookup *state, const terms_file *f, uint32_t segment);
/* Estimates the number of matching postings in this range of row positions, without those known to
 * be stale. Fails with ERR_NOT_FOUND if the search must test each term and there are too many. */
int co_fn postings_estimate(lookup *state, terms_file *f, place_range places, uint64_t *ret);

void postings_init(postings *p, lookup *x, const terms_file *f);
/* The first posting that is not less than `from`, which must not decrease; or NO_POSTING. If it
 * sets `overflows`, the result is the last place to scan instead. */
int co_fn postings_seek(postings *p, uint64_t from, uint64_t *ret);
/* Counts a false positive: a posting from a list wider than the search, whose row has no matching
 * term. After too many, only exact lists are used. */
void postings_reject(postings *p);
/* Lists the first blocks in [from, to] that have postings, in ascending order, and returns their
 * number, at most n. It reads and changes nothing, so it misses the postings that are not loaded.
 * It lists none if the search's further terms have rejected most postings so far. */
unsigned postings_peek_blocks(const postings *p, uint32_t from, uint32_t to, uint32_t *ret,
                              unsigned n);
void postings_done(postings *p);
