#include "proto/native/load.h"

#include "model/mutation.h"

void native_put_load_head(buf *out, const native_load *load)
{
    native_put_string(out, bytes_str(load->keyspace));
    native_put_string(out, bytes_str(load->table));
    buf_be16(out, load->cl ? (uint16_t)*load->cl : LOAD_LIVE_REPLICAS);
}

static const char *get_name(reader *r, arena *a)
{
    bytes name = rd_take(r, rd_be16(r));
    r->bad |= !name.n || memchr(name.p, 0, name.n) ||
              type_validate(type_native(TYPE_TEXT), name, NULL) < 0;
    return r->bad ? "" : arena_str(a, name);
}

int native_read_load(bytes body, arena *a, native_load *ret, err_info *e)
{
    reader r = reader_of(body);
    *ret = (native_load){.mutations = arena_array(a, bytes, LOAD_MUTATIONS_MAX)};
    ret->keyspace = get_name(&r, a);
    ret->table = get_name(&r, a);
    uint16_t level = rd_be16(&r);
    if (level != LOAD_LIVE_REPLICAS) {
        consistency *cl = arena_new(a, consistency);
        r.bad |= !consistency_from_native(level, cl);
        ret->cl = cl;
    }
    size_t items = 0;
    while (!r.bad && rd_left(&r) && ret->n < LOAD_MUTATIONS_MAX) {
        ret->mutations[ret->n] = rd_take(&r, rd_be32(&r));
        items += mutation_count_items(ret->mutations[ret->n++]);
    }
    if (r.bad)
        return err_set(e, ERR_PROTOCOL, "Malformed LOAD message");
    if (rd_left(&r) || items > LOAD_ITEMS_MAX)
        return err_set(e, ERR_PROTOCOL,
                       "A LOAD message has at most %d partitions and %d rows, cells and deletions",
                       LOAD_MUTATIONS_MAX, LOAD_ITEMS_MAX);
    return 0;
}

int native_read_load_schema(bytes body, arena *a, const char **ret_keyspace, err_info *e)
{
    reader r = reader_of(body);
    *ret_keyspace = get_name(&r, a);
    return r.bad || rd_left(&r) ? err_set(e, ERR_PROTOCOL, "Malformed LOAD_SCHEMA message") : 0;
}
