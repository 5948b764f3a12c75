/* undo.c: ilion-migrate undo. The saved row takes the place of the source's in an overwrite.
 *
 * Both sides of the layout are the target. Later writes of the application stay, by two rules. A
 * row is put back only if each column has its saved value, or the repair's value and write time.
 * Markers and tombstones reveal no times, so no write passes more than the repair's own.
 */
#include "tools/migrate/undo.h"

#include "base/clock.h"

/* ---- saving ---- */

/* A key column may be renamed. A column that was dropped and added again is another one. */
static bytes identity_of(const layout *l, unsigned i, arena *a)
{
    const layout_column *c = &l->columns[i];
    if (i < l->n_key)
        return bytes_str(arena_printf(a, "%u", i));
    const long long dropped_us = c->dropped_us == NO_TIMESTAMP ? 0 : c->dropped_us;
    return bytes_str(arena_printf(a, "%lld %s", dropped_us, c->name));
}

/* The column's write times (1) or TTLs (2) in a row of the target, which may be NULL. */
static bytes times_of(const layout_column *c, const bytes *row, unsigned which)
{
    return row && c->times[TARGET] != TIMES_NONE ? row[c->at[TARGET] + which] : BYTES_NULL;
}

int undo_save(const overwrite *o, int64_t read_us, uint64_t *ret_number, err_info *e)
{
    const layout *l = o->table;
    const unsigned n = l->n_columns;
    bytes *columns = arena_array(o->scratch, bytes, n), *wanted = arena_array(o->scratch, bytes, n);
    bytes *before = arena_array(o->scratch, bytes, 3 * (size_t)n), *next = before;
    for (unsigned i = 0; i < n; i++) {
        const layout_column *c = &l->columns[i];
        columns[i] = identity_of(l, i, o->scratch);
        wanted[i] = layout_value(c, SOURCE, o->rows[SOURCE]);
        *next++ = layout_value(c, TARGET, o->rows[TARGET]);
        *next++ = times_of(c, o->rows[TARGET], 1);
        *next++ = times_of(c, o->rows[TARGET], 2);
    }
    const undo_row r = {l->table.keyspace,
                        l->table.name,
                        l->id,
                        (uint8_t)o->part,
                        read_us,
                        {key_length(l, o->part), o->key},
                        {n, columns},
                        {o->rows[TARGET] ? 3 * n : 0, before},
                        {o->rows[SOURCE] ? n : 0, wanted}};
    *ret_number = l->m->undo.rows;
    return undo_file_add_row(&l->m->undo, &r, e);
}

int undo_save_outcome(const layout *l, uint64_t number, int64_t latest_us, const bytes *target,
                      err_info *e)
{
    vec(bytes) times = {0};
    for (unsigned i = 0; target && i < l->n_columns; i++)
        vec_push(&times, times_of(&l->columns[i], target, 1));
    const undo_outcome o = {number, latest_us, {(unsigned)times.n, times.p}};
    int r = undo_file_add_outcome(&l->m->undo, &o, e);
    vec_done(&times);
    return r;
}

/* ---- one row ---- */

/* A saved row in the table's present columns. Those that were added since are null. */
typedef struct saved_row {
    const undo_row *record;
    bytes *before;         /* as layout.h reads it; NULL: no row */
    bytes *wanted, *times; /* of each column. The latter is NULL without an outcome. */
    int64_t latest_us;     /* of the repair's writes */
} saved_row;

/* The value is in the record's arena. A cell that has expired since gets one more second. */
static void age_ttl(bytes ttl, int64_t age_s)
{
    int64_t left_s = number_of(ttl, 0) - age_s;
    if (ttl.n == sizeof(int32_t))
        put_be32((uint8_t *)ttl.p, (uint32_t)(left_s < 1 ? 1 : left_s));
}

static void age_ttls(const layout_column *c, bytes ttls, int64_t read_us)
{
    const int64_t age_s = (clock_wall_us() - read_us) / 1000000;
    if (c->times[TARGET] == TIMES_CELL || !ttls.p) {
        age_ttl(ttls, age_s);
        return;
    }
    reader list = reader_of(ttls);
    for (rd_be32(&list); !list.bad && rd_left(&list);)
        age_ttl(stamps_next_item(&list), age_s);
}

/* Without an outcome, the repair's writes are taken to be no later than its read. */
static saved_row arrange(const layout *l, const undo_row *r, const undo_outcome *outcome, arena *a)
{
    saved_row s = {r, r->before.n ? arena_array(a, bytes, l->width[TARGET]) : NULL,
                   arena_array(a, bytes, l->n_columns),
                   outcome ? arena_array(a, bytes, l->n_columns) : NULL,
                   outcome ? outcome->latest_us : r->read_us};
    map saved = {.arena = a};
    for (unsigned k = 0; k < r->columns.n; k++)
        map_put(&saved, r->columns.p[k], (void *)&r->columns.p[k]);
    for (unsigned i = 0; i < l->n_columns; i++) {
        const layout_column *c = &l->columns[i];
        const bytes *found = map_get(&saved, identity_of(l, i, a));
        if (!found)
            continue;
        const size_t k = (size_t)(found - r->columns.p);
        if (r->wanted.n)
            s.wanted[i] = r->wanted.p[k];
        if (outcome && k < outcome->times.n)
            s.times[i] = outcome->times.p[k];
        if (s.before)
            memcpy(s.before + c->at[TARGET], r->before.p + 3 * k,
                   (c->times[TARGET] == TIMES_NONE ? 1 : 3) * sizeof(bytes));
        age_ttls(c, times_of(c, s.before, 2), r->read_us);
    }
    return s;
}

static int64_t newest_of(const layout_column *c, const bytes *row)
{
    return times_of(c, row, 1).p ? stamps_summarize(c, TARGET, row).whole.timestamp : INT64_MIN;
}

/* The outcome's times were read after the repair's writes, and may include the application's. */
static bool is_as_repaired(const layout *l, const saved_row *s, unsigned i, const bytes *now)
{
    const layout_column *c = &l->columns[i];
    const int64_t newest_us = newest_of(c, now);
    return values_equal(c->type, layout_value(c, TARGET, now), s->wanted[i]) &&
           (newest_us <= s->latest_us || newest_us <= newest_of(c, s->before)) &&
           (!s->times || !times_of(c, now, 1).p || bytes_eq(times_of(c, now, 1), s->times[i]));
}

static bool has_changed_since(const layout *l, const saved_row *s, const bytes *now)
{
    const undo_row *r = s->record;
    if (r->part == ROW_REGULARS && !now != !r->before.n && !now != !r->wanted.n)
        return true;
    for (unsigned i = l->n_key; i < l->n_columns; i++)
        if (part_has(r->part, &l->columns[i]) &&
            difference_of_column(l, &l->columns[i], s->before, now) &&
            !is_as_repaired(l, s, i, now))
            return true;
    return false;
}

static void write_differences(overwrite *o)
{
    const layout *l = o->table;
    const bytes *saved = o->rows[SOURCE], *now = o->rows[TARGET];
    bool *chosen = arena_array(o->scratch, bool, l->n_columns + 1);
    for (unsigned i = l->n_key; i < l->n_columns; i++)
        chosen[i] = part_has(o->part, &l->columns[i]) &&
                    difference_of_column(l, &l->columns[i], saved, now);
    chosen[l->n_columns] = !saved != !now;
    overwrite_chosen(o, chosen);
}

/* A deletion wins at the time of the repair's write, and a value at the next one. */
static int64_t horizon_of(const layout *l, const saved_row *s)
{
    const bool deletes_row = s->record->part == ROW_REGULARS && !s->before;
    return l->has_counters ? clock_wall_us()
                           : s->latest_us + (!deletes_row && s->latest_us < INT64_MAX);
}

static bool has_lasting_cell(const layout *l, const bytes *row)
{
    for (const layout_column *c = l->columns + l->n_key; c < l->columns + l->n_columns; c++)
        if (!c->is_static && times_of(c, row, 1).p && !stamps_summarize(c, TARGET, row).whole.ttl_s)
            return true;
    return false;
}

/* Returns why the row is not as it was, or NULL. An increment is never repeated. */
static const char *put_back(layout *l, const saved_row *s, arena *a)
{
    overwrite o = {.table = l,
                   .scratch = a,
                   .key = s->record->key.p,
                   .part = s->record->part,
                   .rows = {s->before},
                   .read_s = clock_mono_s(),
                   .horizon_us = horizon_of(l, s),
                   .floor_us = INT64_MIN,
                   .latest_us = INT64_MIN,
                   .guesses_no_ttl = true};
    const char *cause = NULL;
    for (bool is_first = true, differs = true; differs && !cause; is_first = false) {
        cursor now;
        layout_find(l, TARGET, o.key, s->record->key.n, a, &now);
        o.rows[TARGET] = now.row;
        differs = difference_of_row(l, o.part, o.rows[SOURCE], now.row, a);
        if (now.error.code || (differs && o.error.code))
            cause = arena_strdup(a, now.error.code ? now.error.text : o.error.text);
        else if (differs && is_first && has_changed_since(l, s, now.row))
            cause = "it was written after the repair";
        else if (differs && !is_first && l->has_counters)
            cause = "a counter has changed meanwhile, or cannot be deleted and is 0";
        else if (differs && !is_first && !overwrite_raise(&o))
            cause = "it was written or deleted after the repair";
        else if (differs)
            write_differences(&o);
        cursor_close(&now, &(err_info){0});
    }
    l->m->done.unknown_markers += !cause && o.has_inserted && !has_lasting_cell(l, s->before);
    return cause;
}

/* ---- the file ---- */

typedef struct undoer {
    migration *m;
    layout table;
    bool skips_table;
    vec(undo_outcome *) outcomes; /* of each row; NULL: none */
    arena scratch;
} undoer;

/* Keeps the last times of a row, and its latest write. */
static void keep_outcome(undoer *u, const undo_outcome *o)
{
    arena *a = &u->m->arena;
    undo_outcome **kept = &u->outcomes.p[o->number];
    bytes *times = arena_array(a, bytes, o->times.n + 1);
    for (unsigned i = 0; i < o->times.n; i++)
        times[i] = o->times.p[i].p ? arena_copy(a, o->times.p[i]) : BYTES_NULL;
    if (!*kept)
        *(*kept = arena_new(a, undo_outcome)) = *o;
    (*kept)->times.p = times;
    (*kept)->times.n = o->times.n;
    if (o->latest_us > (*kept)->latest_us)
        (*kept)->latest_us = o->latest_us;
}

/* After an error, the rows before it can still be put back. */
static int read_outcomes(undoer *u, err_info *e)
{
    undo_record r;
    int kind;
    for (; (kind = undo_file_next(&u->m->undo, &u->scratch, &r, e)) > UNDO_END;
         arena_reset(&u->scratch))
        if (kind == UNDO_ROW)
            vec_push(&u->outcomes, NULL);
        else if (r.outcome.number < u->outcomes.n)
            keep_outcome(u, &r.outcome);
    undo_file_close(&u->m->undo);
    return kind;
}

static void open_table(undoer *u, const undo_row *r)
{
    migration *m = u->m;
    layout *l = &u->table;
    const source_table t = {arena_strdup(&m->arena, r->keyspace),
                            arena_strdup(&m->arena, r->table)};
    err_info e;
    if (l->m)
        layout_done(l);
    int result = layout_init(l, m, &t, &e);
    if (result == 0 && strcmp(l->id, r->table_id) != 0)
        result = err_set(&e, ERR_INVALID, "it is not the table that was repaired");
    l->masks[TARGET] = l->masks[SOURCE];
    u->skips_table = result < 0;
    if (u->skips_table)
        migrate_problem(m, "Cannot put back the rows of %s: %s", l->name, e.text);
    m->done.tables += !u->skips_table;
}

static void undo_one(undoer *u, const undo_row *r, const undo_outcome *outcome)
{
    layout *l = &u->table;
    if (!l->m || strcmp(l->table.keyspace, r->keyspace) != 0 ||
        strcmp(l->table.name, r->table) != 0)
        open_table(u, r);
    if (u->skips_table)
        return;
    if ((r->part != ROW_STATICS && r->part != ROW_REGULARS) || r->key.n != key_length(l, r->part) ||
        !r->key.p[0].p) {
        migrate_problem(u->m, "Cannot put back a row of %s: its key does not fit the table",
                        l->name);
        return;
    }
    const saved_row s = arrange(l, r, outcome, &u->scratch);
    const char *cause = put_back(l, &s, &u->scratch);
    buf key = {0};
    layout_put_key(l, r->key.p, r->key.n, &key);
    const char *text = buf_finish_str(&key, &u->scratch);
    if (cause)
        migrate_problem(u->m, "Cannot put back %s WHERE %s: %s", l->name, text, cause);
    u->m->done.rows += !cause;
    layout_count_row(l, (span){0});
}

int undo_run(migration *m, err_info *e)
{
    undoer u = {m};
    undo_record r;
    arena_init(&u.scratch, 4096);
    int result = read_outcomes(&u, e);
    for (size_t i = 0; i < u.outcomes.n; arena_reset(&u.scratch)) {
        const int kind = undo_file_next(&m->undo, &u.scratch, &r, e);
        if (kind <= UNDO_END) {
            result = kind < 0 ? kind : err_set(e, ERR_CORRUPT, "%s has changed", m->undo.path);
            break;
        }
        if (kind == UNDO_ROW)
            undo_one(&u, &r.row, u.outcomes.p[i++]);
    }
    if (result == ERR_CORRUPT)
        migrate_problem(m, "Cannot read past row %zu: %s", u.outcomes.n, e->text);
    if (u.table.m)
        layout_done(&u.table);
    vec_done(&u.outcomes);
    arena_done(&u.scratch);
    return result == ERR_CORRUPT ? 0 : result;
}
