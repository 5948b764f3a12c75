/* manifest_edit.c: see manifest_edit.h. */
#include "storage/format/manifest_edit.h"

#include "model/token.h"

enum { NOTE_SHIFT = 60 };

void manifest_edit_identity(buf *b, const char *cluster_name, uint8_t partitioner)
{
    buf_u8(b, EDIT_IDENTITY);
    buf_vbytes(b, bytes_str(cluster_name));
    buf_u8(b, partitioner);
}

static void edit_begin(buf *b, uint8_t tag, const uuid *table)
{
    buf_u8(b, tag);
    buf_put(b, table->b, 16);
}

void manifest_edit_add(buf *b, const uuid *table, uint64_t generation, uint64_t size)
{
    edit_begin(b, EDIT_ADD, table);
    buf_vint(b, generation);
    buf_vint(b, size);
}

void manifest_edit_remove(buf *b, const uuid *table, uint64_t generation)
{
    edit_begin(b, EDIT_REMOVE, table);
    buf_vint(b, generation);
}

void manifest_edit_level(buf *b, const uuid *table, uint64_t generation, unsigned level)
{
    edit_begin(b, EDIT_LEVEL, table);
    buf_vint(b, generation);
    buf_vint(b, level);
}

void manifest_edit_note(buf *b, edit_tag note, const uuid *table, uint64_t generation,
                        uint64_t value)
{
    edit_begin(b, EDIT_LEVEL, table);
    buf_vint(b, (uint64_t)(note - EDIT_REVIVE) << NOTE_SHIFT | generation);
    buf_vint(b, value);
}

void manifest_edit_flushed(buf *b, const uuid *table, uint64_t base, const uint64_t *positions,
                           unsigned n)
{
    edit_begin(b, EDIT_FLUSHED, table);
    buf_vint(b, base);
    buf_vint(b, n);
    for (unsigned i = 0; i < n; i++)
        buf_be64(b, positions[i]);
}

void manifest_edit_drop(buf *b, const uuid *table)
{
    edit_begin(b, EDIT_DROP, table);
}

void manifest_edit_leaving(buf *b, const uuid *table)
{
    edit_begin(b, EDIT_LEAVING, table);
}

void manifest_edit_revive(buf *b, const uuid *table)
{
    edit_begin(b, EDIT_REVIVE, table);
}

void manifest_edit_directory(buf *b, const uuid *table, const char *directory)
{
    edit_begin(b, EDIT_DIRECTORY, table);
    buf_vbytes(b, bytes_str(directory));
}

bool manifest_edit_read(reader *r, manifest_edit *ret)
{
    *ret = (manifest_edit){.tag = rd_u8(r)};
    if (ret->tag != EDIT_IDENTITY) {
        bytes id = rd_take(r, sizeof ret->table.b);
        if (r->bad)
            return false;
        memcpy(ret->table.b, id.p, id.n);
    }
    if (ret->tag == EDIT_ADD || ret->tag == EDIT_REMOVE || ret->tag == EDIT_LEVEL)
        ret->generation = rd_vint(r);
    if (ret->tag == EDIT_ADD || ret->tag == EDIT_FLUSHED || ret->tag == EDIT_LEVEL)
        ret->value = rd_vint(r);
    if (ret->tag == EDIT_IDENTITY || ret->tag == EDIT_DIRECTORY)
        ret->content = rd_vbytes(r);
    if (ret->tag == EDIT_IDENTITY)
        ret->value = rd_u8(r);
    if (ret->tag == EDIT_FLUSHED) {
        uint64_t n = rd_vint(r);
        r->bad |= n > rd_left(r) / 8;
        ret->content = r->bad ? BYTES_EMPTY : rd_take(r, n * 8);
    }
    r->bad |= ret->tag < EDIT_IDENTITY || ret->tag > EDIT_REVIVE ||
              (ret->tag == EDIT_IDENTITY && ret->value > PARTITIONER_BYTE_ORDERED);
    uint64_t note = ret->tag == EDIT_LEVEL ? ret->generation >> NOTE_SHIFT : 0;
    if (note) {
        ret->tag = (uint8_t)(EDIT_REVIVE + note);
        ret->generation ^= note << NOTE_SHIFT;
    }
    return !r->bad;
}
