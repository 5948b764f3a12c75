#include "server/thrift/columns/collections.h"

int collection_from_thrift(const type *t, bytes sent, arena *a, bytes *ret, err_info *e)
{
    *ret = sent;
    if (!type_is_collection(t) || !sent.n || elements_lengthen(a, t, sent, ret) == 0)
        return 0;
    return err_set(e, ERR_INVALID, "%s: the value is not a collection with 16-bit lengths",
                   type_cql_name(a, t));
}

static uint8_t *put_item(uint8_t *p, bytes item)
{
    put_be16(p, (uint16_t)item.n);
    if (item.n)
        memcpy(p + 2, item.p, item.n);
    return p + 2 + item.n;
}

bytes collection_to_thrift(const type *t, bytes value, arena *a)
{
    elements it;
    bytes key, item = BYTES_EMPTY;
    if (!type_is_collection(t) || !value.n || elements_open(t, value, &it, NULL) < 0)
        return value;
    uint8_t *start = arena_alloc(a, value.n), *p = start + 2;
    uint16_t n = 0;
    while (n < UINT16_MAX && elements_next(&it, &key)) {
        if (t->kind == TYPE_MAP && !elements_next(&it, &item))
            break;
        if (key.n > UINT16_MAX || item.n > UINT16_MAX)
            continue;
        p = put_item(p, key);
        if (t->kind == TYPE_MAP)
            p = put_item(p, item);
        n++;
    }
    put_be16(start, n);
    return bytes_of(start, (size_t)(p - start));
}
