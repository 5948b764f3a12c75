#include "coordinator/cluster/local_state.h"

#include "base/must.h"

const table *local_state_table(const schema *s)
{
    const table *t = schema_table(s, "system", "ilion_state");
    must(t);
    return t;
}

static column_id value_column(const schema *s)
{
    return table_column(local_state_table(s), BYTES_LIT("value"))->id;
}

const cell *local_state_value(const schema *s, const row *r)
{
    return row_find(r, value_column(s));
}

int co_fn local_state_find(const local_state *from, request *rq, bytes key, const cell **ret)
{
    read_result *found;
    column_id value = value_column(from->schema); /* the schema may be gone after the read */
    read_command cmd = {.table = local_state_table(from->schema)->id,
                        .partitioner = from->partitioner,
                        .key = key,
                        .limit = 1,
                        .partition_limit = 1,
                        .now_s = env_now_us(rq->env) / 1000000};
    int r = storage_read(from->storage, rq, &cmd, &found);
    *ret = r == 0 && found->live_rows ? row_find(found->partitions[0].rows[0], value) : NULL;
    return r;
}

mutation local_state_mutation(const schema *s, bytes key, bytes value, int64_t timestamp_us,
                              arena *a)
{
    mutation m;
    row_builder b;
    row_builder_init(&b, local_state_table(s), a, &m, &key, timestamp_us);
    if (value.p) {
        row_builder_row(&b, NULL);
        row_builder_set(&b, "value", value);
    } else {
        m.deletion = (deletion){timestamp_us, (int32_t)(timestamp_us / 1000000)};
    }
    return m;
}
