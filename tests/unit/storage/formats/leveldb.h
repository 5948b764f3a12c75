/* leveldb.h: LevelDB's own tables and filters, to compare ours with. */
#pragma once
#include <stdbool.h>
#include <stddef.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct leveldb_slice {
    const void *p;
    size_t n;
} leveldb_slice;

typedef struct leveldb_input {
    const leveldb_slice *keys, *values;
    size_t n, flush_before; /* one of the entries */
    size_t block_bytes;
    bool snappy;
} leveldb_input;
/* The whole file, from malloc. */
char *leveldb_build(const leveldb_input *in, size_t *ret_size);
/* The filter of the keys, likewise. */
char *leveldb_bloom(const leveldb_slice *keys, size_t n, int bits_per_key, size_t *ret_size);

#ifdef __cplusplus
}
#endif
