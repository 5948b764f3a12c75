/* spelling.c: see spelling.h. */
#include "model/row/spelling.h"

static bytes key_of_path(const type *key_type, bytes path, arena *a)
{
    reader r = reader_of(path);
    return type_key_decode(key_type, &r, false, a);
}

bool path_loses_bytes(const type *key_type, bytes path, bytes key, arena *a)
{
    return !type_key_is_exact(key_type) && !bytes_eq(key_of_path(key_type, path, a), key);
}

cell spelling_of(const cell *element, bytes key, arena *a)
{
    uint8_t *path = arena_alloc(a, element->path.n + key.n);
    put_bytes(put_bytes(path, element->path), key);
    return (cell){.column = element->column,
                  .flags = CELL_TOMBSTONE,
                  .local_s = element->local_s, /* no grace period ends before the element does */
                  .timestamp = element->timestamp,
                  .path = bytes_of(path, element->path.n + key.n),
                  .value = BYTES_NULL};
}

bytes element_key(const type *collection, const cell *element, const cell *end, arena *a)
{
    if (collection->kind == TYPE_SET && element->value.n)
        return element->value;
    for (const cell *c = element + 1; c < end && cell_spells(c, element); c++)
        if (c->timestamp == element->timestamp)
            return bytes_of(c->path.p + element->path.n, c->path.n - element->path.n);
    return key_of_path(collection->args[0], element->path, a);
}
