#include "model/read/nearest.h"

#include <math.h>
#include <stdlib.h>

#include "model/codec.h"

#define NEAREST_VERSION 1

bool nearest_score(const nearest_command *c, const partition *p, const row *r, float *room,
                   float *ret)
{
    const row *holder = c->is_static ? p->static_row : r;
    const cell *stored = holder ? row_find(holder, c->column) : NULL;
    if (!stored || !cell_is_live(stored, c->rows.now_s) ||
        stored->value.n != c->dimension * sizeof(float))
        return false;
    floats_decode(stored->value, room);
    if (!similarity_accepts(c->similarity, room, c->dimension))
        return false;
    float score = similarity_score(c->similarity, c->vector, room, c->dimension);
    *ret = isnan(score) ? -INFINITY : score; /* huge elements overflow */
    return true;
}

/* ---- candidates ---- */

void candidates_add(candidates *all, candidate c, arena *a)
{
    all->p = arena_grow(a, all->p, all->n, sizeof c);
    all->p[all->n++] = c;
}

static int by_score(const void *a, const void *b)
{
    float x = ((const candidate *)a)->score, y = ((const candidate *)b)->score;
    return (x < y) - (x > y);
}

void candidates_sort(candidates *all)
{
    if (all->n)
        qsort(all->p, all->n, sizeof *all->p, by_score);
}

read_command candidate_command(const nearest_command *c, const candidate *of, arena *a)
{
    read_command own = c->rows;
    read_command_set_key(&own, of->key);
    own.limit = own.partition_limit = UINT32_MAX;
    if (of->clustering.p) {
        clustering_slice *one = arena_new(a, clustering_slice);
        *one = slice_of_row(of->clustering, a);
        own.slices = one;
        own.n_slices = 1;
    }
    return own;
}

/* ---- to bytes and back ---- */

static void put_float(buf *out, float f)
{
    uint32_t bits;
    memcpy(&bits, &f, sizeof bits);
    buf_be32(out, bits);
}

void nearest_command_encode(const nearest_command *c, buf *out)
{
    buf_u8(out, NEAREST_VERSION);
    buf_be32(out, c->column);
    buf_u8(out, c->is_static);
    buf_u8(out, (uint8_t)c->similarity);
    buf_vint(out, c->dimension);
    for (uint32_t i = 0; i < c->dimension; i++)
        put_float(out, c->vector[i]);
    read_command_encode(&c->rows, out);
}

int nearest_command_decode(bytes encoded, arena *a, nearest_command *ret, err_info *e)
{
    reader r = reader_of(encoded);
    uint8_t version = rd_u8(&r);
    nearest_command c = {.column = rd_be32(&r)};
    uint8_t is_static = rd_u8(&r), function = rd_u8(&r);
    c.is_static = is_static;
    c.similarity = (similarity)function;
    c.dimension = (uint32_t)take_count(&r, sizeof(float));
    float *vector = arena_array(a, float, c.dimension + 1);
    floats_decode(rd_take(&r, c.dimension * sizeof(float)), vector);
    c.vector = vector;
    if (r.bad || version != NEAREST_VERSION || is_static > 1 || function > SIMILARITY_EUCLIDEAN ||
        !c.dimension || !similarity_accepts(c.similarity, vector, c.dimension) ||
        read_command_decode(rd_take(&r, rd_left(&r)), a, &c.rows, e) < 0 || !c.rows.limit ||
        c.rows.resume_key.p)
        return err_set(e, ERR_CORRUPT, "malformed nearest command of %zu bytes", encoded.n);
    *ret = c;
    return 0;
}

void candidates_encode(const candidates *all, buf *out)
{
    buf_u8(out, NEAREST_VERSION);
    buf_vint(out, all->n);
    for (uint32_t i = 0; i < all->n; i++) {
        put_float(out, all->p[i].score);
        buf_vbytes(out, all->p[i].key);
        buf_nullable(out, all->p[i].clustering);
    }
}

int candidates_decode(bytes encoded, arena *a, candidates *ret, err_info *e)
{
    reader r = reader_of(encoded);
    candidates all = {0};
    r.bad = rd_u8(&r) != NEAREST_VERSION;
    for (uint64_t left = take_count(&r, 6); left && !r.bad; left--) {
        candidate c = {0};
        floats_decode(rd_take(&r, sizeof(float)), &c.score);
        c.key = rd_vbytes(&r);
        c.clustering = rd_nullable(&r);
        r.bad |= isnan(c.score) || c.key.n > PARTITION_KEY_MAX;
        candidates_add(&all, c, a);
    }
    if (r.bad || rd_left(&r))
        return err_set(e, ERR_CORRUPT, "malformed list of candidates of %zu bytes", encoded.n);
    *ret = all;
    return 0;
}
