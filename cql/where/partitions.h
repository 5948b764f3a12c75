/* partitions.h: the partitions that a statement uses in a transaction (statement/transact.h). */
#pragma once
#include "cql/where/restrictions.h"

typedef struct partition_keys {
    unsigned n;
    const bytes *at;
} partition_keys;

/* Adds the partitions of a complete key to x->transaction, and returns their keys. */
int co_fn restrictions_add_partitions(const restrictions *w, exec *x, rate_kind kind,
                                      partition_keys *ret);
