/* block_density.h: how much CPU time the writer of a file may spend to save space.
 *
 * It matters only where the table leaves the method to the node (DICTIONARY_IF_SMALLER).
 * flush/density.h chooses it. A zeroed value allows only the table's compressor, and splitting into
 * columns.
 */
#pragma once
#include <stdbool.h>

typedef struct block_density {
    bool is_dense;      /* Zstandard may replace LZ4 */
    bool may_train;     /* Zstandard may use a dictionary */
    bool must_not_grow; /* both are used even for small savings */
} block_density;
