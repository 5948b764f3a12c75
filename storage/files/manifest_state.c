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

/* The index of the first file with at least this generation. */
static size_t file_position(const manifest_table *t, uint64_t generation)
{
    size_t low = 0, high = t->files.n;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (t->files.p[middle].generation < generation)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

manifest_file *manifest_find_file(const manifest_table *t, uint64_t generation)
{
    size_t i = file_position(t, generation);
    return i < t->files.n && t->files.p[i].generation == generation ? &t->files.p[i] : NULL;
}

static void insert_file(manifest_table *t, manifest_file f)
{
    size_t i = file_position(t, f.generation);
    vec_push(&t->files, f);
    memmove(t->files.p + i + 1, t->files.p + i, (t->files.n - 1 - i) * sizeof f);
    t->files.p[i] = f;
}

static void remove_file(manifest_table *t, uint64_t generation)
{
    manifest_file *f = manifest_find_file(t, generation);
    if (f)
        memmove(f, f + 1, (size_t)(t->files.p + --t->files.n - f) * sizeof *f);
}

static void describe_file(manifest_table *t, const manifest_edit *x)
{
    manifest_file *f = manifest_find_file(t, x->generation);
    if (!f)
        return;
    if (x->tag == EDIT_LEVEL)
        f->level = (unsigned)x->value;
    else if (x->tag == NOTE_RUN)
        f->run = x->value;
    else
        f->round = x->value;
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

/* merges: the added files of this record have all the rows of the removed ones. */
static void apply_edit(manifest_state *m, const manifest_edit *x, bool merges)
{
    const bool has_table = x->tag != EDIT_IDENTITY && x->tag != NOTE_EDITION;
    manifest_table *t = has_table ? manifest_table_of(m, &x->table) : NULL;
    switch (x->tag) {
    case NOTE_EDITION:
        m->edition = x->value;
        break;
    case EDIT_IDENTITY:
        set_string(&m->cluster_name, x->content);
        m->partitioner = (partitioner)x->value;
        break;
    case EDIT_ADD:
        insert_file(t, (manifest_file){x->generation, x->value, .round = t->round});
        break;
    case EDIT_REMOVE:
        remove_file(t, x->generation);
        t->epoch = merges ? t->epoch : 0;
        break;
    case EDIT_FLUSHED:
        set_positions(t, x->value, x->content);
        break;
    case EDIT_DROP:
        t->dropped = true;
        t->files.n = 0;
        t->epoch = 0;
        break;
    case EDIT_DIRECTORY:
        set_string(&t->directory, x->content);
        break;
    case EDIT_LEVEL:
    case NOTE_RUN:
    case NOTE_ARRIVAL:
        describe_file(t, x);
        break;
    case NOTE_ROUND:
        t->round = x->value;
        break;
    case NOTE_EPOCH:
        t->epoch = x->value;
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
    bool merges = false;
    while (rd_left(&r) > 0 && manifest_edit_read(&r, &x)) {
        merges |= x.tag == NOTE_MERGE;
        apply_edit(m, &x, merges);
    }
    return !r.bad;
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
        if (f->run)
            manifest_edit_note(b, NOTE_RUN, &t->id, f->generation, f->run);
        if (f->round)
            manifest_edit_note(b, NOTE_ARRIVAL, &t->id, f->generation, f->round);
    }
    if (t->round) { /* after the files, which would inherit it */
        manifest_edit_note(b, NOTE_ROUND, &t->id, 0, t->round);
        manifest_edit_note(b, NOTE_EPOCH, &t->id, 0, t->epoch);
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
    if (m->edition)
        manifest_edit_note(edits, NOTE_EDITION, &(uuid){0}, 0, m->edition);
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
