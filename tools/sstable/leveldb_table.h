/* leveldb_table.h: LevelDB's own table reader, which its C API does not expose. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/* A callback returns false to end the scan. */
typedef struct leveldb_scan {
    uint64_t size;
    bool (*read)(void *arg, uint64_t offset, void *to, size_t n);
    bool (*visit)(void *arg, const char *key, size_t key_bytes, const char *value,
                  size_t value_bytes);
    void *arg;
} leveldb_scan;

/* Visits the entries in order and verifies checksums. Returns NULL on success, or LevelDB's error
 * message, which the caller frees. */
char *leveldb_table_scan(const leveldb_scan *scan);

#ifdef __cplusplus
}
#endif
