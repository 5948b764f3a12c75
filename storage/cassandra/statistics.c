/* statistics.c: see statistics.h. */
#include "storage/cassandra/statistics.h"

#include <limits.h>

#include "base/hash.h"
#include "model/type/type_internal.h"

enum { PART_VALIDATION = 0, PART_HEADER = 3, PARTS_MAX = 16, CHECKSUM = 4, EPOCH_S = 1442880000 };

static uint64_t take_vint(reader *in)
{
    uint8_t first = rd_u8(in);
    unsigned n = vint_extra_bytes(first);
    uint64_t v = first & 0xff >> n;
    while (n--)
        v = v << 8 | rd_u8(in);
    return v;
}

static int unprefixed_size(const type *t)
{
    switch (t->kind) {
    case TYPE_EMPTY:
        return 0;
    case TYPE_BOOLEAN:
        return 1;
    case TYPE_INT:
    case TYPE_FLOAT:
        return 4;
    case TYPE_BIGINT:
    case TYPE_DOUBLE:
    case TYPE_TIMESTAMP:
        return 8;
    case TYPE_UUID:
    case TYPE_TIMEUUID:
        return 16;
    case TYPE_VECTOR: {
        uint64_t size = vector_element_size(t) * t->dimension;
        return !size ? -1 : size < INT_MAX ? (int)size : INT_MAX;
    }
    case TYPE_CUSTOM:
        return !strchr(t->name, '(') && strstr(t->name, "UUIDType") ? 16 : -1;
    default:
        return -1;
    }
}

bool class_has_date_type(bytes class_name)
{
    static const char name[] = MARSHAL "DateType";
    return class_name.n && memmem(class_name.p, class_name.n, name, strlen(name));
}

static stored_type take_type(data_file *d, reader *in, arena *a)
{
    stored_type t = {type_native(TYPE_BLOB)};
    bytes name = rd_take(in, take_vint(in));
    if (name.p && (type_parse_class(a, name, &t.type, &t.desc, NULL) < 0 ||
                   type_depth(t.type) > TYPE_DEPTH_MAX))
        data_refuse(d, ERR_NOT_SUPPORTED, "Statistics.db names a type that is not supported: %.*s",
                    (int)name.n, (const char *)name.p);
    t.size = unprefixed_size(t.type);
    t.has_date_type = class_has_date_type(name);
    return t;
}

static stored_columns take_columns(data_file *d, reader *in, bool named, arena *a)
{
    stored_columns all = {0};
    for (uint64_t left = take_vint(in); left && !in->bad && data_ok(d); left--) {
        bytes name = named ? rd_take(in, take_vint(in)) : BYTES_NULL;
        all.p = arena_grow(a, all.p, all.n, sizeof *all.p);
        all.p[all.n++] = (stored_column){name, take_type(d, in, a)};
        in->bad |= all.n > UINT16_MAX;
    }
    return all;
}

static void take_header(data_file *d, reader *in, arena *a, statistics *ret)
{
    ret->timestamp_base = take_vint(in) + EPOCH_S * UINT64_C(1000000);
    ret->time_base = (uint32_t)(take_vint(in) + EPOCH_S);
    ret->ttl_base = (uint32_t)take_vint(in);
    ret->key = take_type(d, in, a);
    ret->clustering = take_columns(d, in, false, a);
    ret->statics = take_columns(d, in, true, a);
    ret->regulars = take_columns(d, in, true, a);
}

static const char *take_text(reader *in, arena *a)
{
    bytes text = rd_take(in, rd_be16(in));
    return text.p ? arena_str(a, text) : NULL;
}

/* Format jb: two histograms and 48 bytes of figures come first. */
static const char *old_partitioner(bytes all, arena *a)
{
    reader in = reader_of(all);
    for (int i = 0; i < 2; i++)
        rd_take(&in, 16 * (size_t)rd_be32(&in));
    rd_take(&in, 48);
    return take_text(&in, a);
}

/* Returns where the damage is, or -1. */
static int64_t read_parts(data_file *d, bytes all, arena *a, statistics *ret)
{
    size_t checksum = d->format >= FORMAT_N ? CHECKSUM : 0;
    reader in = reader_of(all);
    uint32_t n = rd_be32(&in);
    rd_take(&in, checksum);
    bytes list = rd_take(&in, 8 * (size_t)n);
    if (in.bad || n > PARTS_MAX ||
        (checksum && rd_be32(&in) != hash_crc32(hash_crc32(0, bytes_of(all.p, 4)), list)))
        return 0;
    for (size_t i = 0; i < n; i++) {
        uint32_t kind = get_be32(list.p + 8 * i), from = get_be32(list.p + 8 * i + 4);
        size_t to = checksum && i + 1 < n ? get_be32(list.p + 8 * i + 12) : all.n;
        if (to > all.n || from + checksum > to)
            return from < all.n ? from : (int64_t)all.n;
        bytes content = bytes_of(all.p + from, to - from - checksum);
        if (checksum && hash_crc32(0, content) != get_be32(content.p + content.n))
            return from;
        reader part = reader_of(content);
        if (kind == PART_VALIDATION)
            ret->partitioner = take_text(&part, a);
        if (kind == PART_HEADER)
            take_header(d, &part, a, ret);
        if (part.bad)
            return from;
    }
    return d->format >= FORMAT_M && !ret->key.type ? 0 : -1;
}

void statistics_read(data_file *d, arena *a, statistics *ret)
{
    *ret = (statistics){0};
    bytes all = data_component(d, "Statistics.db", a);
    int64_t damage = -1;
    if (all.p && d->format == FORMAT_J)
        ret->partitioner = old_partitioner(all, a);
    else if (all.p)
        damage = read_parts(d, all, a, ret);
    if (d->format >= FORMAT_M && !all.p)
        data_refuse(d, ERR_CORRUPT,
                    "Statistics.db is missing; without it nothing can be read from offset 0");
    if (d->format >= FORMAT_M && damage >= 0)
        data_refuse(d, ERR_CORRUPT, "its Statistics.db is damaged or truncated at offset %lld",
                    (long long)damage);
}
