/* The tables in which ScyllaDB's libraries look up the streams of CDC logs. */
#include "cql/system/virtual.h"
#include "model/cdc/streams.h"

void virtual_cdc_generations(virtual_rows *v)
{
    const bytes key = BYTES_LIT("timestamps"), time = arena_be(v->a, CDC_GENERATION_MS, 8);
    virtual_row(v, &key, &time);
}

void virtual_cdc_streams(virtual_rows *v)
{
    const bytes time = arena_be(v->a, CDC_GENERATION_MS, 8);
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
