/* undo.c: ilion-migrate undo. The saved row takes the place of the source's in an overwrite.
 *
 * Both sides of the layout are the target. Later writes of the application stay, by two rules. A
 * row is put back only if each column has its saved value, or the repair's value and write time.
 * Markers and tombstones reveal no times, so no write passes more than the repair's own.
 *
 * Expiry is no write. The repair's cells may be missing once their TTLs have run out, and saved
 * cells whose TTLs have run out are not put back.
 */
#include "tools/migrate/undo.h"

#include "base/clock.h"
#include "base/must.h"
#include "base/unicode.h"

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

/* See undo_row.ttls. */
static bytes wanted_ttls(const overwrite *o, const layout_column *c)
{
    const piece_list cells = overwrite_cells_of(o, c, SOURCE);
    uint8_t *ttls = arena_alloc(o->scratch, 4 * cells.n + 1);
    for (size_t i = 0; i < cells.n; i++)
        put_be32(ttls + 4 * i, (uint32_t)cells.p[i].stamp.ttl_s);
    return bytes_of(ttls, 4 * cells.n);
}

int undo_save(const overwrite *o, int64_t read_us, uint64_t *ret_number, err_info *e)
{
    const layout *l = o->table;
    const unsigned n = l->n_columns;
    bytes *columns = arena_array(o->scratch, bytes, n), *wanted = arena_array(o->scratch, bytes, n);
    bytes *before = arena_array(o->scratch, bytes, 3 * (size_t)n), *next = before;
    bytes *ttls = arena_array(o->scratch, bytes, n);
    for (unsigned i = 0; i < n; i++) {
        const layout_column *c = &l->columns[i];
        columns[i] = identity_of(l, i, o->scratch);
        wanted[i] = layout_value(c, SOURCE, o->rows[SOURCE]);
        ttls[i] = wanted_ttls(o, c);
        *next++ = layout_value(c, TARGET, o->rows[TARGET]);
        *next++ = times_of(c, o->rows[TARGET], 1);
        *next++ = times_of(c, o->rows[TARGET], 2);
    }
    const undo_row r = {
        l->table.keyspace,
        l->table.name,
        l->id,
        (uint8_t)o->part,
        read_us,
        {key_length(l, o->part), o->key},
        {n, columns},
        {o->rows[TARGET] ? 3 * n : 0, before},
        {o->rows[SOURCE] ? n : 0, wanted},
        {o->rows[SOURCE] ? n : 0, ttls},
        {l->m->undo.rows ? 0 : (unsigned)l->m->hosts[TARGET].n, l->m->hosts[TARGET].p}};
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

void undo_end_saving(migration *m)
{
    undo_file_end(&m->undo);
    if (m->undo.stream)
        unicode_fprintf(stdout,
                        "Note: to put the replaced rows back, run ilion-migrate undo --undo-file "
                        "%s with the same target.\n",
                        m->undo.path);
}

/* ---- one row ---- */

/* A saved row in the table's present columns. Those that were added since are null. */
typedef struct saved_row {
    const undo_row *record;
    bytes *before, *wanted; /* as layout.h reads them. The former is NULL for no row. */
    bytes *ttls, *times;    /* of each wanted value. The latter is NULL without an outcome. */
    int64_t latest_us;      /* of the repair's writes */
    int64_t age_s;          /* of the record, rounded up */
    bool has_lost_cells;    /* cells of `before` have expired */
} saved_row;

/* Reduces a TTL, which is in the record's arena. Returns whether its cell still lives. */
static bool age_ttl(bytes ttl, int64_t age_s)
{
    if (ttl.n != sizeof(int32_t))
        return true;
    const int64_t left_s = (int32_t)get_be32(ttl.p) - age_s;
    put_be32((uint8_t *)ttl.p, (uint32_t)left_s);
    return left_s > 0;
}

static void put_item(buf *out, bytes item)
{
    buf_be32(out, item.p ? (uint32_t)item.n : UINT32_MAX);
    buf_bytes(out, item);
}

/* Keeps the living cells of a value or a list of times. A field that has expired becomes null. */
static bytes keep_living(const type *t, bytes all, bool is_value, const bool *lives, arena *a)
{
    const bool has_count = !is_value || t->kind != TYPE_UDT;
    const unsigned width = is_value && t->kind == TYPE_MAP ? 2 : 1;
    reader in = reader_of(all);
    buf out = {0};
    uint32_t n = 0;
    if (has_count)
        buf_be32(&out, rd_be32(&in));
    for (size_t i = 0; !in.bad && rd_left(&in); i++) {
        const bytes item = stamps_next_item(&in);
        if (!lives[i / width] && t->kind != TYPE_UDT)
            continue;
        put_item(&out, lives[i / width] ? item : BYTES_NULL);
        n++;
    }
    if (has_count)
        put_be32(out.p, n / width);
    return buf_finish(&out, a);
}

/* Ages a column's value, write times and TTLs. Returns whether any cell has expired. */
static bool age_column(const layout_column *c, bytes *saved, int64_t age_s, arena *a)
{
    if (c->times[TARGET] == TIMES_NONE || !saved[0].p || !saved[2].p)
        return false;
    bool *lives = arena_array(a, bool, (saved[0].n + saved[1].n + saved[2].n) / 4 + 1);
    bool has_expired = false, has_living = false;
    if (c->times[TARGET] == TIMES_CELL) {
        has_expired = !age_ttl(saved[2], age_s);
    } else {
        reader times = reader_of(saved[1]), ttls = reader_of(saved[2]);
        rd_be32(&times);
        rd_be32(&ttls);
        for (size_t i = 0; !ttls.bad && rd_left(&ttls); i++) {
            lives[i] = age_ttl(stamps_next_item(&ttls), age_s);
            has_expired |= !lives[i];
            has_living |= stamps_next_item(&times).p && lives[i];
        }
    }
    for (unsigned i = 0; has_expired && i < 3; i++)
        saved[i] = has_living ? keep_living(c->type, saved[i], i == 0, lives, a) : BYTES_NULL;
    return has_expired;
}

/* Without an outcome, the repair's writes are taken to be no later than its read. */
static saved_row arrange(const layout *l, const undo_row *r, const undo_outcome *outcome, arena *a)
{
    saved_row s = {.record = r,
                   .before = r->before.n ? arena_array(a, bytes, l->width[TARGET]) : NULL,
                   .wanted = arena_array(a, bytes, l->width[TARGET]),
                   .ttls = arena_array(a, bytes, l->n_columns),
                   .times = outcome ? arena_array(a, bytes, l->n_columns) : NULL,
                   .latest_us = outcome ? outcome->latest_us : r->read_us,
                   .age_s = (clock_wall_us() - r->read_us) / 1000000 + 1};
    map saved = {.arena = a};
    for (unsigned k = 0; k < r->columns.n; k++)
        map_put(&saved, r->columns.p[k], (void *)&r->columns.p[k]);
    for (unsigned i = 0; i < l->n_columns; i++) {
        const layout_column *c = &l->columns[i];
        const bytes *found = map_get(&saved, identity_of(l, i, a));
        if (!found)
            continue;
        const size_t k = (size_t)(found - r->columns.p);
        if (r->wanted.n) {
            s.wanted[c->at[TARGET]] = r->wanted.p[k];
            s.ttls[i] = r->ttls.p[k];
        }
        if (outcome && k < outcome->times.n)
            s.times[i] = outcome->times.p[k];
        if (!s.before)
            continue;
        bytes *before = s.before + c->at[TARGET];
        memcpy(before, r->before.p + 3 * k,
               (c->times[TARGET] == TIMES_NONE ? 1 : 3) * sizeof(bytes));
        s.has_lost_cells |= age_column(c, before, s.age_s, a) && part_has(r->part, c);
    }
    return s;
}

static int64_t newest_of(const layout_column *c, const bytes *row)
{
    return times_of(c, row, 1).p ? stamps_summarize(c, TARGET, row).whole.timestamp : INT64_MIN;
}

/* Of a cell that the repair has wanted. Column 0 stands for the row marker. */
static bool may_have_expired(const saved_row *s, unsigned column, size_t cell)
{
    const bytes ttls = s->ttls[column];
    const int64_t ttl_s = cell < ttls.n / 4 ? get_be32(ttls.p + 4 * cell) : 0;
    return ttl_s && ttl_s <= s->age_s + TTL_TOLERANCE_S;
}

/* Whether the target's column has the repair's cells, except for expired ones, and no others. */
static bool has_wanted_cells(const overwrite *o, const saved_row *s, unsigned i)
{
    const layout_column *c = &o->table->columns[i];
    if (values_equal(c->type, layout_value(c, TARGET, o->rows[TARGET]),
                     layout_value(c, TARGET, s->wanted)))
        return true;
    overwrite repair = *o;
    repair.rows[SOURCE] = s->wanted;
    const piece_list want = overwrite_cells_of(&repair, c, SOURCE);
    const piece_list have = overwrite_cells_of(&repair, c, TARGET);
    size_t found = 0;
    /* A list may repeat a value, so the cells that must be there are matched first. */
    for (size_t k = 0; k < want.n; k++)
        found += !may_have_expired(s, i, k);
    if (found > have.n || found == want.n)
        return false;
    size_t spare = have.n - found;
    found = 0;
    for (size_t k = 0; k < want.n; k++) {
        const piece *x = &want.p[k];
        const bool is_next = found < have.n && bytes_eq(x->path, have.p[found].path) &&
                             values_equal(overwrite_cell_type(c, x), x->value, have.p[found].value);
        const bool is_optional = may_have_expired(s, i, k);
        if (!is_next && !is_optional)
            return false;
        if (is_next && (!is_optional || spare)) {
            found++;
            spare -= is_optional;
        }
    }
    return found == have.n;
}

/* Whether a column's write times are those of the outcome, of which some may be missing. */
static bool has_times_among(const layout_column *c, bytes times, bytes outcome)
{
    if (c->times[TARGET] == TIMES_CELL || !outcome.p)
        return bytes_eq(times, outcome);
    reader some = reader_of(times), all = reader_of(outcome);
    rd_be32(&some);
    rd_be32(&all);
    while (!some.bad && !all.bad && rd_left(&some)) {
        const bytes time = stamps_next_item(&some);
        while (time.p && !all.bad && !bytes_eq(time, stamps_next_item(&all)))
            ;
    }
    return !all.bad;
}

/* Of a list's element, its value; of other cells, their path. */
static bytes name_of(const layout_column *c, const piece *x)
{
    return layout_is_list(c) ? x->value : x->path;
}

/* Whether each cell of the target's column is a saved one or one of the repair. */
static bool is_half_repaired(const overwrite *o, const saved_row *s, const layout_column *c)
{
    const bytes *versions[] = {s->before, s->wanted};
    piece_list rest = overwrite_cells_of(o, c, TARGET);
    for (size_t i = 0; i < ARRAY_LEN(versions); i++) {
        overwrite version = *o;
        version.rows[SOURCE] = versions[i];
        const piece_list cells = overwrite_cells_of(&version, c, SOURCE);
        map known = {.arena = o->scratch};
        for (piece *x = cells.p; x < cells.p + cells.n; x++)
            map_put(&known, name_of(c, x), x);
        for (size_t k = rest.n; k-- > 0;) {
            const piece *x = map_get(&known, name_of(c, &rest.p[k]));
            if (x && values_equal(overwrite_cell_type(c, x), x->value, rest.p[k].value))
                rest.p[k] = rest.p[--rest.n];
        }
    }
    return !rest.n;
}

/* The repair writes a collection cell by cell, and may have been killed or refused in between.
 * The outcome's times were read after the repair's writes, and may include the application's. */
static bool is_as_repaired(const overwrite *o, const saved_row *s, unsigned i)
{
    const layout_column *c = &o->table->columns[i];
    const bytes times = times_of(c, o->rows[TARGET], 1);
    const int64_t newest_us = newest_of(c, o->rows[TARGET]);
    const bool may_be_partial = c->multicell && (!s->times || bytes_eq(times, s->times[i]));
    return (has_wanted_cells(o, s, i) || (may_be_partial && is_half_repaired(o, s, c))) &&
           (newest_us <= s->latest_us || newest_us <= newest_of(c, s->before)) &&
           (!s->times || !times.p || has_times_among(c, times, s->times[i]));
}

static bool has_changed_since(const overwrite *o, const saved_row *s)
{
    const layout *l = o->table;
    const undo_row *r = s->record;
    const bytes *now = o->rows[TARGET];
    /* A row without a marker is absent between the deletion of its cells and the first new one. */
    const bool may_be_emptied = !now && !s->times && !l->has_counters;
    if (r->part == ROW_REGULARS && !may_be_emptied && !now != !r->before.n &&
        !now != !r->wanted.n && !may_have_expired(s, 0, 0))
        return true;
    for (unsigned i = l->n_key; i < l->n_columns; i++)
        if (part_has(r->part, &l->columns[i]) &&
            difference_of_column(l, &l->columns[i], s->before, now) && !is_as_repaired(o, s, i))
            return true;
    return false;
}

/* Whether expiry may have ended the saved row. Then its key is neither written nor deleted. */
static bool may_have_ended(const layout *l, const saved_row *s)
{
    for (const layout_column *c = l->columns + l->n_key; c < l->columns + l->n_columns; c++)
        if (part_has(s->record->part, c) && layout_value(c, TARGET, s->before).p)
            return false;
    return s->has_lost_cells || may_have_expired(s, 0, 0);
}

static void write_differences(overwrite *o, const saved_row *s)
{
    const layout *l = o->table;
    const bytes *saved = o->rows[SOURCE], *now = o->rows[TARGET];
    bool *chosen = arena_array(o->scratch, bool, l->n_columns + 1);
    for (unsigned i = l->n_key; i < l->n_columns; i++)
        chosen[i] = part_has(o->part, &l->columns[i]) &&
                    difference_of_column(l, &l->columns[i], saved, now);
    /* A repair that has kept the row has not deleted its marker. */
    chosen[l->n_columns] = !saved != !now && !(saved && s->record->wanted.n);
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
                   .read_s = clock_mono_s(),
                   .horizon_us = horizon_of(l, s),
                   .floor_us = INT64_MIN,
                   .latest_us = INT64_MIN,
                   .guesses_no_ttl = true};
    const char *cause = NULL;
    cursor first, again;
    for (bool is_first = true, differs = true; differs && !cause; is_first = false) {
        cursor *now = is_first ? &first : &again;
        layout_find(l, TARGET, o.key, s->record->key.n, a, now);
        o.rows[SOURCE] = !now->row && may_have_ended(l, s) ? NULL : s->before;
        o.rows[TARGET] = now->row;
        differs = difference_of_row(l, o.part, o.rows[SOURCE], now->row, a);
        if (now->error.code || (differs && o.error.code))
            cause = arena_strdup(a, now->error.code ? now->error.text : o.error.text);
        else if (differs && is_first && has_changed_since(&o, s))
            cause = "it was written after the repair";
        else if (differs && !is_first && l->has_counters)
            cause = "a counter has changed meanwhile, or cannot be deleted and is 0";
        else if (differs && !is_first && !overwrite_raise(&o))
            cause = "it was written or deleted after the repair";
        else if (differs)
            write_differences(&o, s);
        if (is_first)
            continue;
        if (cause && (now->error.code || o.error.code))
            cause = arena_printf(a, "%s; the row may have been put back in part", cause);
        else if (cause && difference_of_row(l, o.part, first.row, now->row, a))
            cause = arena_printf(a, "%s; the row was put back in part", cause);
        cursor_close(now, &(err_info){0});
    }
    cursor_close(&first, &(err_info){0});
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
        times[i] = arena_copy(a, o->times.p[i]);
    if (!*kept)
        *(*kept = arena_new(a, undo_outcome)) = *o;
    (*kept)->times.p = times;
    (*kept)->times.n = o->times.n;
    if (o->latest_us > (*kept)->latest_us)
        (*kept)->latest_us = o->latest_us;
}

/* Table ids do not identify a cluster, because a schema can be copied with them. */
static bool is_of_other_cluster(const migration *m, const undo_row *r)
{
    for (unsigned i = 0; i < r->hosts.n; i++)
        if (migrate_target_has_host(m, r->hosts.p[i]))
            return false;
    return r->hosts.n;
}

/* After an error, the rows before it can still be put back. */
static int read_outcomes(undoer *u, err_info *e)
{
    undo_record r;
    int kind;
    for (; (kind = undo_file_next(&u->m->undo, &u->scratch, &r, e)) > UNDO_END;
         arena_reset(&u->scratch))
        if (kind == UNDO_ROW && is_of_other_cluster(u->m, &r.row))
            return err_set(e, ERR_INVALID,
                           "the target is not the cluster that was repaired, because it has none "
                           "of its nodes; check --target");
        else if (kind == UNDO_ROW)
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
    overwrite_defer_signals(true);
    const char *cause = put_back(l, &s, &u->scratch);
    overwrite_defer_signals(false);
    const char *text = layout_key_text(l, r->key.p, r->key.n, &u->scratch);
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
