/* The tables in which ScyllaDB's libraries look up the streams of CDC logs. */
#include "cql/system/virtual.h"
#include "model/cdc/generation.h"
#include "model/cdc/streams.h"

/* All nodes give the same answer. */
static bytes generation_time(const virtual_rows *v)
{
    int64_t ms = cdc_generation_ms(v->schema);
    return arena_be(v->a, ms, 8);
}

void virtual_cdc_generations(virtual_rows *v)
{
    const bytes key = BYTES_LIT("timestamps"), time = generation_time(v);
    virtual_row(v, &key, &time);
}

/* The streams are the same at all times, so any time that a reader names gets them. It may have
 * that time from a node with a newer schema, and would not ask again after an empty answer. */
void virtual_cdc_streams(virtual_rows *v)
{
    const bytes time = v->command->key.n == 8 ? v->command->key : generation_time(v);
    const type *set = table_column(v->table, BYTES_LIT("streams"))->type;
    for (unsigned first = 0; first < CDC_STREAMS; first += CDC_GROUP_STREAMS) {
        bytes ids[CDC_GROUP_STREAMS];
        for (unsigned i = 0; i < CDC_GROUP_STREAMS; i++)
            ids[i] = cdc_stream_id(first + i);
        const bytes end = arena_be(v->a, cdc_stream_range_end(first + CDC_GROUP_STREAMS - 1), 8);
        virtual_row(v, &time, &end);
        virtual_bytes(v, "streams", elements_build(v->a, set, ids, CDC_GROUP_STREAMS));
    }
}
