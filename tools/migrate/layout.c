#include "tools/migrate/layout.h"

#include "base/clock.h"
#include "base/unicode.h"

enum { PROGRESS_INTERVAL_S = 5 };

int64_t number_of(bytes value, int64_t absent)
{
    return value.n == 8   ? (int64_t)get_be64(value.p)
           : value.n == 4 ? (int32_t)get_be32(value.p)
                          : absent;
}

/* ---- columns ---- */

int layout_prepare(layout *l, int which, const char *selectors, native_prepared *ret, err_info *e)
{
    const char *text = arena_printf(&l->arena, "SELECT %s FROM %s", selectors, l->quoted);
    return side_prepare(&l->m->sides[which], text, 0, &l->arena, ret, e);
}

/* Versions differ in the collections and user types that WRITETIME accepts, so the side is asked.
 */
static int probe_times(layout *l, int which, layout_column *c, err_info *e)
{
    /* A single time counts only for a column that is one cell on this side. */
    bool asks_schema = which == SOURCE && side_version(&l->m->sides[SOURCE]) >= 300;
    bool frozen = asks_schema ? c->frozen_on_source : !c->multicell;
    native_prepared p;
    if (!type_is_collection(c->type) && c->type->kind != TYPE_UDT) {
        c->times[which] = l->has_counters ? TIMES_NONE : TIMES_CELL;
        return 0;
    }
    int r = layout_prepare(l, which, arena_printf(&l->arena, "writetime(%s)", c->quoted), &p, e);
    if (r == 0 && p.n_columns == 1 && p.columns[0].type->kind == TYPE_LIST)
        c->times[which] = TIMES_ELEMENTS;
    else if (r == 0 && frozen)
        c->times[which] = TIMES_CELL;
    return r == ERR_INVALID ? 0 : r;
}

/* A source that leaves rows out without an error would make a repair delete them on the target. */
static int require_all_rows(layout *l, const source_table *t, err_info *e)
{
    side *source = &l->m->sides[SOURCE];
    int r = product_require_replicas(source, t->keyspace, &l->arena, e);
    if (r == 0 && l->m->options.sides[SOURCE].user)
        r = product_restricts_rows(source, t->keyspace, t->name, &l->arena, e);
    if (r > 0 && (r = side_is_superuser(source, &l->arena, e)) == 0)
        return err_set(e, ERR_INVALID,
                       "it has row-level permissions; log in to the source as a superuser");
    return r < 0 ? r : 0;
}

static const char *select_of(layout *l, int which)
{
    buf out = {0};
    unsigned at = 0;
    buf_str(&out, "SELECT ");
    for (; at < l->n_key; at++) {
        l->columns[at].at[which] = at;
        buf_printf(&out, "%s, ", l->columns[at].quoted);
    }
    buf_str(&out, l->token);
    for (layout_column *c = l->columns + at++; c < l->columns + l->n_columns; c++) {
        c->at[which] = at++;
        buf_printf(&out, ", %s", c->quoted);
        if (c->times[which] != TIMES_NONE) {
            buf_printf(&out, ", writetime(%s), ttl(%s)", c->quoted, c->quoted);
            at += 2;
        }
    }
    buf_printf(&out, " FROM %s", l->quoted);
    l->width[which] = at;
    return buf_finish_str(&out, &l->arena);
}

int layout_init(layout *l, migration *m, const source_table *t, err_info *e)
{
    *l = (layout){.m = m, .table = *t, .started_s = clock_mono_s(), .printed_s = clock_mono_s()};
    arena_init(&l->arena, 4096);
    l->reported.arena = &l->arena;
    l->name = arena_printf(&l->arena, "%s.%s", t->keyspace, t->name);
    l->quoted = qualified(&l->arena, t->keyspace, t->name);
    int r = layout_read_columns(l, t, e);
    if (r == 0)
        r = layout_require_unmask(l, SOURCE, e);
    if (r == 0)
        r = require_all_rows(l, t, e);
    for (unsigned i = l->n_key; r == 0 && i < l->n_columns; i++)
        for (int which = 0; r == 0 && which < SIDES; which++)
            r = probe_times(l, which, &l->columns[i], e);
    if (r < 0)
        return r;
    buf key = {0};
    for (unsigned i = 0; i < l->n_partition; i++)
        buf_printf(&key, "%s%s", i ? ", " : "", l->columns[i].quoted);
    l->partition_key = buf_finish_str(&key, &l->arena);
    l->token = arena_printf(&l->arena, "token(%s)", l->partition_key);
    for (int which = 0; which < SIDES; which++)
        l->select[which] = select_of(l, which);
    return 0;
}

void layout_done(layout *l)
{
    arena_done(&l->arena);
}

/* ---- reads ---- */

/* The token at a place of the source's ring as a CQL term; NULL for an unknown partitioner. */
static const char *token_at(const layout *l, uint64_t place, arena *a)
{
    const char *partitioner = l->m->partitioners[SOURCE];
    uint8_t token[17] = {0};
    put_be64(token + 1, place >> 1);
    token[9] = (uint8_t)(place << 7);
    if (!strcmp(partitioner, "Murmur3Partitioner"))
        return arena_printf(a, "%lld", (long long)(place ^ 1ULL << 63));
    if (!strcmp(partitioner, "RandomPartitioner")) /* up to 2^127 */
        return type_to_text(a, type_native(TYPE_VARINT), bytes_of(token, sizeof token), false);
    int n = 16;
    for (; n > 4 && !(place & 0xff); n -= 2)
        place >>= 8;
    return strcmp(partitioner, "ByteOrderedPartitioner")
               ? NULL
               : arena_printf(a, "0x%0*llx", n, (unsigned long long)place);
}

uint32_t layout_range_end(layout *l, uint32_t from)
{
    uint32_t ranges = layout_knows_tokens(l) ? (uint32_t)l->m->options.ranges : 1;
    uint32_t to = from + (RING_PARTS + ranges - 1) / ranges;
    return to < RING_PARTS ? to : RING_PARTS;
}

const char *layout_span_where(layout *l, span s)
{
    arena *a = &l->arena;
    buf out = {0};
    if (s.first > 0)
        buf_printf(&out, " WHERE %s > %s", l->token, token_at(l, s.first, a));
    if (s.last < UINT64_MAX)
        buf_printf(&out, " %s %s <= %s", s.first ? "AND" : "WHERE", l->token,
                   token_at(l, s.last + 1, a));
    return buf_finish_str(&out, a);
}

bool layout_knows_tokens(layout *l)
{
    return token_at(l, 0, &l->arena);
}

/* A failure to read the grants must not look like an unreadable partition (ranges.h). */
static int check_page(cursor *c, err_info *e)
{
    layout *l = c->owner;
    const int which = (int)(c->side - l->m->sides);
    if (l->masks[which].is_required && layout_require_unmask(l, which, e) < 0)
        return e->code = ERR_INVALID;
    return 0;
}

static void open_rows(layout *l, int which, const char *text, cursor *ret)
{
    cursor_open(ret, &l->m->sides[which], text);
    ret->n_columns = l->width[which];
    ret->check_page = check_page;
    ret->owner = l;
}

void layout_scan(layout *l, int which, span s, cursor *ret)
{
    open_rows(l, which, arena_printf(&l->arena, "%s%s", l->select[which], layout_span_where(l, s)),
              ret);
}

unsigned layout_put_where(const layout *l, const bytes *key, unsigned n, buf *out)
{
    unsigned i = 0;
    for (; i < n && key[i].p; i++)
        buf_printf(out, " %s %s = ?", i ? "AND" : "WHERE", l->columns[i].quoted);
    return i;
}

void layout_find(layout *l, int which, const bytes *key, unsigned n, arena *a, cursor *ret)
{
    buf out = {0};
    buf_str(&out, l->select[which]);
    unsigned i = layout_put_where(l, key, n, &out);
    buf_str(&out, " LIMIT 1");
    open_rows(l, which, buf_finish_str(&out, a), ret);
    ret->params.n_values = i;
    ret->params.values = (bytes *)key;
    if (cursor_next(ret) && i < n && ret->row[i].p)
        ret->row = NULL;
}

void layout_count_row(layout *l, span s)
{
    double now_s = clock_mono_s();
    l->rows++;
    if (l->m->options.rate)
        clock_sleep_s(l->started_s + (double)l->rows / l->m->options.rate - now_s);
    if (now_s - l->printed_s < PROGRESS_INTERVAL_S)
        return;
    l->printed_s = now_s;
    unicode_fprintf(stderr, "%s: %u%% of the ring, %llu rows, %.0f rows/s\n", l->name,
                    (unsigned)(s.first / (UINT64_MAX / 100)), (unsigned long long)l->rows,
                    (double)l->rows / (now_s - l->started_s));
}

bool layout_is_first_report(layout *l, const char *key)
{
    enum { REPORTED_BYTES_MAX = 16 << 20 };
    if (map_get(&l->reported, bytes_str(key)))
        return false;
    l->reported_bytes += strlen(key) + 4 * sizeof(map_slot);
    if (l->reported_bytes <= REPORTED_BYTES_MAX)
        map_put(&l->reported, arena_copy(&l->arena, bytes_str(key)), l);
    return true;
}

const char *layout_key_text(const layout *l, const bytes *key, unsigned n, arena *a)
{
    buf out = {0};
    for (unsigned i = 0; i < n && key[i].p; i++) {
        buf value = {0};
        buf_printf(&out, "%s%s = ", i ? " AND " : "", l->columns[i].name);
        type_print(&value, l->columns[i].type, key[i], true);
        unicode_put_printable(&out, buf_view(&value), "");
        buf_done(&value);
    }
    return buf_finish_str(&out, a);
}
