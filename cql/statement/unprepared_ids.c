#include "cql/statement/unprepared_ids.h"

#include <stdlib.h>

#include "base/alloc.h"

enum { PREFIX_BYTES = 6, GROWTH = 16 };

typedef struct unprepared_id {
    uint8_t prefix[PREFIX_BYTES];
    uint16_t errors; /* that no PREPARE has answered */
} unprepared_id;

unsigned unprepared_ids_rank(const unprepared_ids *ids, bytes id)
{
    unsigned rank = id.n < PREFIX_BYTES ? 0 : ids->n;
    while (rank && memcmp(ids->at[rank - 1].prefix, id.p, PREFIX_BYTES))
        rank--;
    return rank;
}

static unprepared_id take_out(unprepared_ids *ids, unsigned rank)
{
    const unprepared_id taken = ids->at[rank - 1];
    memmove(ids->at + rank - 1, ids->at + rank, (ids->n-- - rank) * sizeof *ids->at);
    return taken;
}

void unprepared_ids_add(unprepared_ids *ids, bytes id)
{
    if (id.n < PREFIX_BYTES)
        return;
    const unsigned rank = unprepared_ids_rank(ids, id);
    unprepared_id latest = {0};
    if (rank)
        latest = take_out(ids, rank);
    else if (ids->n == UNPREPARED_IDS_MAX)
        take_out(ids, 1);
    else if (ids->n % GROWTH == 0)
        ids->at = xrealloc(ids->at, (ids->n + GROWTH) * sizeof *ids->at);
    memcpy(latest.prefix, id.p, PREFIX_BYTES);
    latest.errors += latest.errors < UINT16_MAX;
    ids->at[ids->n++] = latest;
}

void unprepared_ids_remove(unprepared_ids *ids, bytes id)
{
    const unsigned rank = unprepared_ids_rank(ids, id);
    if (rank && --ids->at[rank - 1].errors == 0)
        take_out(ids, rank);
}

void unprepared_ids_done(unprepared_ids *ids)
{
    free(ids->at);
    *ids = (unprepared_ids){0};
}
