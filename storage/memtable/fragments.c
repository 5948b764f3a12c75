/* fragments.c: see fragments.h. A part that others lie behind has before it where the next is. */
#include "storage/memtable/fragments.h"

/* The part behind this one. */
static fragments behind(fragments f)
{
    fragments next = {0};
    if (f.more)
        memcpy(&next, f.newest - sizeof next, sizeof next);
    return next;
}

static bool is_merged_with(bytes change, bytes part)
{
    return part.n < FRAGMENT_MIN || change.n >= part.n / 2;
}

static void keep(btree_entry *t, bytes value, fragments rest, arena *memory)
{
    size_t head = rest.newest ? sizeof rest : 0;
    uint8_t *copy = arena_alloc(memory, head + value.n);
    if (head)
        memcpy(copy, &rest, sizeof rest);
    put_bytes(copy + head, value);
    t->value = copy + head;
    t->value_size = (uint32_t)value.n;
    t->in_parts = head > 0;
}

int fragments_put(btree_entry *t, const entry *n, arena *memory, const merge_room *room)
{
    fragments rest = fragments_of(t);
    bytes v = n->value;
    while (rest.newest && is_merged_with(v, fragments_newest(rest))) {
        if (v.p == room->out->p) /* merged before */
            v = arena_copy(room->arena, v);
        int r = entry_merge(n->part, fragments_newest(rest), v, room);
        if (r < 0)
            return r;
        v = buf_view(room->out);
        rest = behind(rest);
    }
    keep(t, v, rest, memory);
    return 0;
}

int fragments_merge_all(fragments f, arena *room, bytes *ret, err_info *err)
{
    buf merged[2] = {0};
    int r = 0;
    *ret = fragments_newest(f);
    for (unsigned i = 0; r == 0 && f.more; i ^= 1) {
        f = behind(f);
        r = entry_merge(PART_ROW, fragments_newest(f), *ret, &(merge_room){room, &merged[i], err});
        *ret = buf_view(&merged[i]);
    }
    *ret = arena_copy(room, *ret);
    buf_done(&merged[0]);
    buf_done(&merged[1]);
    return r;
}
