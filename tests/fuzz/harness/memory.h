/* memory.h: bytes in memory as a file that is read. */
#pragma once
#include "base/bytes.h"
#include "base/errors.h"

/* A chunk_source; arg: the bytes. */
static inline int read_memory(void *arg, uint64_t offset, void *p, size_t n, err_info *err)
{
    const bytes *b = arg;
    if (offset > b->n || n > b->n - offset)
        return err_set(err, ERR_CORRUPT, "outside the file");
    memcpy(p, b->p + offset, n);
    return 0;
}
