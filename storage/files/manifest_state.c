/* manifest_state.c: see manifest_state.h. */
#include "storage/files/manifest_state.h"

#include "storage/format/manifest_edit.h"

manifest_table *manifest_find(const manifest_state *m, const uuid *table)
{
    return map_get(&m->tables, uuid_bytes(table));
}

manifest_table *manifest_next(const manifest_state *m, size_t *i)
{
    const map_slot *s = map_next(&m->tables, i);
    return s ? s->value : NULL;
}

manifest_table *manifest_find_directory(const manifest_state *m, const char *directory)
{
    manifest_table *t;
    for (size_t i = 0; (t = manifest_next(m, &i));)
        if (!t->dropped && t->directory && strcmp(t->directory, directory) == 0)
            return t;
    return NULL;
}

static manifest_table *manifest_table_of(manifest_state *m, const uuid *id)
{
    manifest_table *t = manifest_find(m, id);
    if (!t) {
        t = xzalloc(sizeof *t);
        t->id = *id;
        map_put(&m->tables, uuid_bytes(&t->id), t);
    }
    return t;
}

static void remove_file(manifest_table *t, uint64_t generation)
{
    for (size_t i = 0; i < t->files.n; i++)
        if (t->files.p[i].generation == generation) {
            t->files.p[i] = t->files.p[--t->files.n];
            return;
        }
}

static void manifest_set_level(manifest_table *t, uint64_t generation, uint64_t level)
{
    for (size_t i = 0; i < t->files.n; i++)
        if (t->files.p[i].generation == generation)
            t->files.p[i].level = (unsigned)level;
}

static void set_positions(manifest_table *t, uint64_t base, bytes positions)
{
    t->base = base;
    t->n_positions = (unsigned)(positions.n / 8);
    t->positions = xrealloc(t->positions, positions.n + sizeof *t->positions);
    for (unsigned i = 0; i < t->n_positions; i++)
        t->positions[i] = get_be64(positions.p + (size_t)8 * i);
}

static char *copy_text(bytes b)
{
    char *s = xmalloc(b.n + 1);
    if (b.n)
        memcpy(s, b.p, b.n);
    s[b.n] = 0;
    return s;
}

static void set_string(char **field, bytes value)
{
    free(*field);
    *field = copy_text(value);
}

static void apply_edit(manifest_state *m, const manifest_edit *x)
{
    manifest_table *t = x->tag == EDIT_IDENTITY ? NULL : manifest_table_of(m, &x->table);
    switch (x->tag) {
    case EDIT_IDENTITY:
        set_string(&m->cluster_name, x->content);
        m->partitioner = (partitioner)x->value;
        break;
    case EDIT_ADD:
        vec_push(&t->files, (manifest_file){x->generation, x->value, 0});
        break;
    case EDIT_REMOVE:
        remove_file(t, x->generation);
        break;
    case EDIT_FLUSHED:
        set_positions(t, x->value, x->content);
        break;
    case EDIT_DROP:
        t->dropped = true;
        t->files.n = 0;
        break;
    case EDIT_DIRECTORY:
        set_string(&t->directory, x->content);
        break;
    case EDIT_LEVEL:
        manifest_set_level(t, x->generation, x->value);
        break;
    case EDIT_LEAVING:
        t->leaving = true;
        break;
    case EDIT_REVIVE:
        t->dropped = t->leaving = false;
        free(t->directory);
        t->directory = NULL;
        break;
    default:
        break;
    }
}

bool manifest_state_apply(manifest_state *m, bytes edits)
{
    reader r = reader_of(edits);
    manifest_edit x;
    while (rd_left(&r) > 0 && manifest_edit_read(&r, &x))
        apply_edit(m, &x);
    return !r.bad;
}

bool manifest_has_file(const manifest_table *t, uint64_t generation)
{
    for (size_t i = 0; i < t->files.n; i++)
        if (t->files.p[i].generation == generation)
            return true;
    return false;
}

bool manifest_covers(const manifest_table *t, unsigned stream, uint64_t segment, uint64_t end)
{
    if (t->dropped || segment < t->base)
        return true;
    return stream < t->n_positions && (segment << 32 | end) <= t->positions[stream];
}

uint64_t manifest_max_segment(const manifest_state *m)
{
    uint64_t max = 0;
    const manifest_table *t;
    for (size_t i = 0; (t = manifest_next(m, &i));) {
        if (t->base > max + 1)
            max = t->base - 1;
        for (unsigned k = 0; k < t->n_positions; k++)
            if (t->positions[k] >> 32 > max)
                max = t->positions[k] >> 32;
    }
    return max;
}

uint64_t manifest_max_generation(const manifest_state *m)
{
    uint64_t max = 0;
    const manifest_table *t;
    for (size_t i = 0; (t = manifest_next(m, &i));) {
        for (size_t k = 0; k < t->files.n; k++)
            if (t->files.p[k].generation > max)
                max = t->files.p[k].generation;
    }
    return max;
}

static void manifest_put_table(buf *b, const manifest_table *t)
{
    if (t->directory)
        manifest_edit_directory(b, &t->id, t->directory);
    if (t->base || t->n_positions)
        manifest_edit_flushed(b, &t->id, t->base, t->positions, t->n_positions);
    for (size_t i = 0; i < t->files.n; i++) {
        const manifest_file *f = &t->files.p[i];
        manifest_edit_add(b, &t->id, f->generation, f->size);
        if (f->level)
            manifest_edit_level(b, &t->id, f->generation, f->level);
    }
    if (t->leaving && !t->dropped)
        manifest_edit_leaving(b, &t->id);
    if (t->dropped)
        manifest_edit_drop(b, &t->id);
}

void manifest_state_put(const manifest_state *m, buf *edits)
{
    const manifest_table *t;
    manifest_edit_identity(edits, m->cluster_name, (uint8_t)m->partitioner);
    for (size_t i = 0; (t = manifest_next(m, &i));)
        manifest_put_table(edits, t);
}

void manifest_state_done(manifest_state *m)
{
    const map_slot *s;
    for (size_t i = 0; (s = map_next(&m->tables, &i));) {
        manifest_table *t = s->value;
        vec_done(&t->files);
        free(t->directory);
        free(t->positions);
        free(t);
    }
    map_done(&m->tables);
    free(m->cluster_name);
}
