#include "model/index/entries.h"

#include "base/hash.h"
#include "base/must.h"

enum { KEY_MAX = 1024, HASH_SIZE = 16, PATH_SIZE = 8 };

/* ---- values ---- */

static void add_value(index_values *all, arena *a, index_value v)
{
    all->p = arena_grow(a, all->p, all->n, sizeof *all->p);
    all->p[all->n++] = v;
}

static bool was_dropped(const table *t, const cell *c)
{
    for (unsigned i = 0; i < t->n_dropped; i++)
        if (t->dropped[i].id == c->column && c->timestamp <= t->dropped[i].dropped_us)
            return true;
    return false;
}

/* Paths are forms already. */
static index_value value_of_cell(const index_def *ix, const cell *c, arena *a)
{
    const type *t = ix->column->type;
    bool expires = c->flags & CELL_EXPIRING;
    index_value v = {.live = {c->timestamp, expires ? c->ttl_s : NO_TTL,
                              expires ? c->local_s : NO_DELETION_TIME}};
    if (ix->target == INDEX_VALUE)
        v.form = type_key_form(t, c->value, a);
    else if (ix->target == INDEX_KEYS || t->kind == TYPE_SET)
        v.form = c->path;
    else if (ix->target == INDEX_ENTRIES)
        v.form = arena_join(a, c->path, type_key_form(t->args[1], c->value, a));
    else {
        v.form = type_key_form(t->args[t->kind == TYPE_MAP], c->value, a);
        v.path = c->path;
    }
    return v;
}

/* ---- text under an ordered index ---- */

static uint8_t folded(uint8_t c)
{
    return c >= 'A' && c <= 'Z' ? (uint8_t)(c | 0x20) : c;
}

static bool is_word(uint8_t c)
{
    return c >= 0x80 || (folded(c) >= 'a' && folded(c) <= 'z') || (c >= '0' && c <= '9');
}

bytes index_fold(const index_def *ix, bytes text, arena *a)
{
    if (!ix->folds || !text.n)
        return text;
    uint8_t *p = arena_alloc(a, text.n);
    for (size_t i = 0; i < text.n; i++)
        p[i] = folded(text.p[i]);
    return bytes_of(p, text.n);
}

static bool analyzes(const index_def *ix)
{
    type_kind k = ix->column->type->kind;
    return ix->ordered && ix->target == INDEX_VALUE && (k == TYPE_TEXT || k == TYPE_ASCII) &&
           (ix->folds || ix->splits);
}

/* Words may come twice: their places tell them apart. */
static void add_words(index_values *all, const index_def *ix, const cell *c, arena *a)
{
    index_value v = value_of_cell(ix, c, a);
    bytes text = index_fold(ix, c->value, a);
    for (size_t i = 0, end; i < text.n && ix->splits; i = end) {
        while (i < text.n && !is_word(text.p[i]))
            i++;
        for (end = i; end < text.n && is_word(text.p[end]); end++)
            ;
        v.form = type_key_form(ix->column->type, bytes_of(text.p + i, end - i), a);
        if (end > i)
            add_value(all, a, v);
    }
    if (ix->splits)
        return;
    v.form = type_key_form(ix->column->type, text, a);
    add_value(all, a, v);
}

static void add_cells(index_values *all, const table *t, const index_def *ix, const row *r,
                      arena *a)
{
    const cell *c = row_find(r, ix->column->id), *end = r->cells + r->n_cells;
    for (; c && c < end && c->column == ix->column->id; c++)
        if (c->flags & CELL_TOMBSTONE || was_dropped(t, c))
            continue;
        else if (analyzes(ix))
            add_words(all, ix, c, a);
        else
            add_value(all, a, value_of_cell(ix, c, a));
}

/* The newest that makes the row live, or did; NO_TIMESTAMP: nothing does. */
static int64_t newest_content(const row *r)
{
    int64_t newest = r->live.timestamp;
    for (uint32_t i = 0; i < r->n_cells; i++) {
        const cell *c = &r->cells[i];
        if (c->column != COLUMN_RAW_CLUSTERING && !(c->flags & CELL_TOMBSTONE) &&
            c->timestamp > newest)
            newest = c->timestamp;
    }
    return newest;
}

/* Other things of the row may live longer than the newest: such entries never expire. */
static void add_key_part(index_values *all, const table *t, const index_def *ix, bytes key,
                         const row *r, arena *a)
{
    const column *c = ix->column;
    bool partition = c->kind == COLUMN_PARTITION;
    bytes *parts = arena_array(a, bytes, partition ? t->n_partition : t->n_clustering);
    int64_t timestamp = newest_content(r);
    if (timestamp == NO_TIMESTAMP)
        return;
    if (partition && t->n_partition == 1)
        parts[0] = key;
    else if (partition ? partition_key_split(key, t->n_partition, parts) < 0
                       : !r->clustering.p ||
                             clustering_decode(&t->clustering, r->clustering, a, parts) < 0)
        return;
    if (parts[c->position].p)
        add_value(all, a,
                  (index_value){.form = type_key_form(c->type, parts[c->position], a),
                                .live = {timestamp, NO_TTL, NO_DELETION_TIME}});
}

index_values index_values_of(const table *t, const index_def *ix, bytes key, const row *r, arena *a)
{
    index_values all = {0};
    must(ix->column);
    if (ix->column->kind == COLUMN_PARTITION || ix->column->kind == COLUMN_CLUSTERING)
        add_key_part(&all, t, ix, key, r, a);
    else if ((ix->column->kind == COLUMN_STATIC) == !r->clustering.p)
        add_cells(&all, t, ix, r, a);
    return all;
}

static bool has_part(bytes text, bytes part, size_t from, size_t to)
{
    for (size_t i = from; i <= to; i++)
        if (!memcmp(text.p + i, part.p, part.n))
            return true;
    return false;
}

static bool is_like(const index_def *ix, const index_clause *q, bytes form, arena *a)
{
    reader r = reader_of(form);
    bytes text = type_key_decode(ix->column->type, &r, false, a);
    if (r.bad || text.n < q->value.n)
        return false;
    size_t last = text.n - q->value.n;
    return !q->value.n || has_part(text, q->value, q->match == INDEX_SUFFIX ? last : 0,
                                   q->match == INDEX_PREFIX ? 0 : last);
}

bool index_matches(const index_def *ix, const index_clause *q, bytes form, arena *a)
{
    if (q->match == INDEX_EQUAL)
        return bytes_eq(form, q->value);
    if (q->match == INDEX_RANGE)
        return bytes_cmp(form, q->value) >= 0 && (!q->to.p || bytes_cmp(form, q->to) < 0);
    return is_like(ix, q, form, a);
}

bool index_row_has(const table *t, const index_def *ix, const partition *p, const row *r,
                   const read_command *cmd, arena *a)
{
    const row *source = ix->column->kind == COLUMN_STATIC ? p->static_row : r;
    if (!source)
        return false;
    index_values all = index_values_of(t, ix, p->key, source, a);
    for (uint32_t i = 0; i < all.n; i++)
        if (index_matches(ix, &cmd->index, all.p[i].form, a) &&
            liveness_is_live(all.p[i].live, cmd->now_s))
            return true;
    return false;
}

bytes index_form(const index_def *ix, bytes key, bytes value, arena *a)
{
    const type *t = ix->column->type;
    switch (ix->target) {
    case INDEX_VALUE:
        return type_key_form(t, value, a);
    case INDEX_KEYS:
        return type_key_form(t->args[0], value, a);
    case INDEX_ENTRIES:
        return arena_join(a, type_key_form(t->args[0], key, a),
                          type_key_form(t->args[1], value, a));
    default:
        return type_key_form(t->args[t->kind == TYPE_MAP], value, a);
    }
}

bytes index_key(bytes form, arena *a)
{
    uint64_t hash[2];
    if (form.n <= KEY_MAX)
        return form;
    uint8_t *p = arena_alloc(a, KEY_MAX + HASH_SIZE);
    memcpy(p, form.p, KEY_MAX);
    hash_murmur3(form, hash);
    put_be64(p + KEY_MAX, hash[0]);
    put_be64(p + KEY_MAX + 8, hash[1]);
    return bytes_of(p, KEY_MAX + HASH_SIZE);
}

/* ---- positions ---- */

/* The row's key in storage; of an index on the partition key what all of the partition's keys begin
 * with. Then, where the cell has a path, 8 bytes that tell it from others. */
static bytes position_of(const index_def *ix, bytes prefix, const row *r, const index_value *v,
                         arena *a)
{
    bool whole = ix->column->kind == COLUMN_PARTITION, fixed = ix->column->kind == COLUMN_STATIC;
    bytes clustering = whole || fixed ? BYTES_EMPTY : r->clustering;
    size_t n = prefix.n;
    uint8_t *p = arena_alloc(a, n + 1 + clustering.n + PATH_SIZE);
    put_bytes(p, prefix);
    if (!whole)
        p[n++] = fixed ? PART_STATIC : PART_ROW;
    put_bytes(p + n, clustering);
    n += clustering.n;
    if (v->path.p) {
        uint64_t hash[2];
        hash_murmur3(v->path, hash);
        put_be64(p + n, hash[0]);
        n += PATH_SIZE;
    }
    return bytes_of(p, n);
}

static bool has_path(const index_def *ix)
{
    return ix->target == INDEX_VALUES && ix->column->type->kind != TYPE_SET;
}

bool index_position_decode(const index_def *ix, partitioner p, bytes position, arena *a,
                           index_position *ret)
{
    size_t n = key_partition_length(p, position), tail = has_path(ix) ? PATH_SIZE : 0;
    bool whole = ix->column->kind == COLUMN_PARTITION || ix->column->kind == COLUMN_STATIC;
    if (n == 0 || position.n < n + (whole ? 0 : 1) + tail)
        return false;
    ret->key = key_decode_partition(p, position, a);
    ret->clustering = whole ? BYTES_NULL : bytes_of(position.p + n + 1, position.n - n - 1 - tail);
    return true;
}

static const type *type_of_values(const index_def *ix)
{
    const type *t = ix->column->type;
    return ix->target == INDEX_VALUE                           ? t
           : ix->target == INDEX_VALUES && t->kind == TYPE_MAP ? t->args[1]
                                                               : t->args[0];
}

bool index_split(const index_def *ix, bytes clustering, arena *a, bytes *ret_form,
                 bytes *ret_position)
{
    reader r = reader_of(clustering);
    type_key_decode(type_of_values(ix), &r, false, a);
    if (ix->target == INDEX_ENTRIES)
        type_key_decode(ix->column->type->args[1], &r, false, a);
    size_t n = clustering.n - rd_left(&r);
    *ret_form = bytes_of(clustering.p, n);
    *ret_position = bytes_of(clustering.p + n, clustering.n - n);
    return !r.bad;
}

/* ---- entries ---- */

typedef struct deriving {
    const index_def *ix;
    const index_source *from;
    arena *arena;
    mutations *out;
} deriving;

static void order_entry(mutation *m, const index_value *v, arena *a)
{
    m->key = INDEX_ORDERED_KEY;
    m->rows->clustering = arena_join(a, v->form, m->rows->clustering);
}

static void add_entry(const deriving *d, const row *r, const index_value *v)
{
    if (d->ix->ordered && v->form.n > KEY_MAX)
        return; /* as in Cassandra: long terms are not found */
    mutation *m = mutations_add(d->out, d->arena);
    row *entry = arena_new(d->arena, row);
    *entry = (row){.clustering = position_of(d->ix, d->from->prefix, r, v, d->arena),
                   .live = v->live,
                   .deletion = DELETION_NONE};
    *m = (mutation){.table = d->ix->id,
                    .key = index_key(v->form, d->arena),
                    .deletion = DELETION_NONE,
                    .joined = true,
                    .n_rows = 1,
                    .rows = entry};
    if (d->ix->ordered)
        order_entry(m, v, d->arena);
}

static void derive_row(const deriving *d, const row *r)
{
    index_values all = index_values_of(d->from->table, d->ix, d->from->mutation->key, r, d->arena);
    for (uint32_t i = 0; i < all.n; i++)
        add_entry(d, r, &all.p[i]);
}

void index_derive(const index_def *ix, const index_source *from, arena *a, mutations *ret)
{
    const mutation *m = from->mutation;
    deriving d = {ix, from, a, ret};
    if (!ix->column)
        return;
    if (m->static_row)
        derive_row(&d, m->static_row);
    for (uint32_t i = 0; i < m->n_rows; i++)
        derive_row(&d, &m->rows[i]);
}
