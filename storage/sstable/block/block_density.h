/* block_density.h: how much CPU time the writer of a file may spend to save space.
 *
 * It matters only where the table leaves the method to the node (DICTIONARY_IF_SMALLER).
 * flush/density.h chooses it. Zeroed, it allows only the table's compressor, and columns.
 */
#pragma once
#include <stdbool.h>

typedef struct block_density {
    bool is_dense;      /* Zstandard may replace LZ4 */
    bool may_train;     /* and it may have a dictionary */
    bool must_not_grow; /* they are taken for small savings too */
} block_density;
