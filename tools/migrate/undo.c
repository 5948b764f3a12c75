/* undo.c: ilion-migrate undo. The saved row takes the place of the source's in an overwrite.
 *
 * Both sides of the layout are the target. A row is put back only if each column still has its
 * saved value or the repair's, so later writes of the application stay.
 */
#include "tools/migrate/undo.h"

#include "base/clock.h"
#include "base/hash.h"

static uint64_t definition_of(const layout *l)
{
    return hash_seeded(bytes_str(l->select[TARGET]), hash_crc32(0, bytes_str(l->id)));
}

int undo_save(const overwrite *o, int64_t read_us, err_info *e)
{
    const layout *l = o->table;
    bytes *wanted = arena_array(o->scratch, bytes, l->n_columns);
    for (unsigned i = 0; i < l->n_columns; i++)
        wanted[i] = layout_value(&l->columns[i], SOURCE, o->rows[SOURCE]);
    const undo_record r = {l->table.keyspace,
                           l->table.name,
                           definition_of(l),
                           (uint8_t)o->part,
                           read_us,
                           {key_length(l, o->part), o->key},
                           {o->rows[TARGET] ? l->width[TARGET] : 0, o->rows[TARGET]},
                           {o->rows[SOURCE] ? l->n_columns : 0, wanted}};
    return undo_file_add(&l->m->undo, &r, e);
}

/* ---- one row ---- */

static bool fits(const layout *l, const undo_record *r)
{
    return r->definition == definition_of(l) &&
           (r->part == ROW_STATICS || r->part == ROW_REGULARS) &&
           r->key.n == key_length(l, r->part) && r->key.p[0].p &&
           (!r->before.n || r->before.n == l->width[TARGET]) &&
           (!r->wanted.n || r->wanted.n == l->n_columns);
}

/* The value is in the record's arena. A cell that has expired since gets one more second. */
static void age_ttl(bytes ttl, int64_t age_s)
{
    int64_t left_s = number_of(ttl, 0) - age_s;
    if (ttl.n == sizeof(int32_t))
        put_be32((uint8_t *)ttl.p, (uint32_t)(left_s < 1 ? 1 : left_s));
}

static void age_ttls(const layout *l, const undo_record *r)
{
    int64_t age_s = (clock_wall_us() - r->read_us) / 1000000;
    for (unsigned i = l->n_key; r->before.n && i < l->n_columns; i++) {
        const layout_column *c = &l->columns[i];
        if (c->times[TARGET] == TIMES_NONE || !r->before.p[c->at[TARGET] + 2].p)
            continue;
        bytes ttls = r->before.p[c->at[TARGET] + 2];
        reader list = reader_of(ttls);
        if (c->times[TARGET] == TIMES_CELL)
            age_ttl(ttls, age_s);
        for (rd_be32(&list); !list.bad && rd_left(&list);)
            age_ttl(stamps_next_item(&list), age_s);
    }
}

static bool has_changed_since(const layout *l, const undo_record *r, const bytes *now)
{
    if (r->part == ROW_REGULARS && !now != !r->before.n && !now != !r->wanted.n)
        return true;
    for (unsigned i = l->n_key; i < l->n_columns; i++) {
        const layout_column *c = &l->columns[i];
        bytes value = layout_value(c, TARGET, now);
        if (part_has(r->part, c) &&
            !values_equal(c->type, value, layout_value(c, TARGET, r->before.p)) &&
            !values_equal(c->type, value, r->wanted.n ? r->wanted.p[i] : BYTES_NULL))
            return true;
    }
    return false;
}

static void write_differences(overwrite *o)
{
    const layout *l = o->table;
    const bytes *saved = o->rows[SOURCE], *now = o->rows[TARGET];
    bool deletes_counter = false;
    for (const layout_column *c = l->columns + l->n_key; c < l->columns + l->n_columns; c++)
        deletes_counter |= l->has_counters && part_has(o->part, c) &&
                           !layout_value(c, SOURCE, saved).p && layout_value(c, TARGET, now).p;
    if (deletes_counter) {
        overwrite_counter_row(o);
        return;
    }
    for (const layout_column *c = l->columns + l->n_key; c < l->columns + l->n_columns; c++)
        if (part_has(o->part, c) && difference_of_column(l, c, saved, now))
            (l->has_counters ? overwrite_counter : overwrite_column)(o, c);
    if (!l->has_counters && !saved != !now)
        overwrite_row(o);
}

/* Returns why the row is not as it was, or NULL. An increment is never repeated. */
static const char *put_back(layout *l, const undo_record *r, arena *a)
{
    overwrite o = {.table = l,
                   .scratch = a,
                   .key = r->key.p,
                   .part = r->part,
                   .rows = {r->before.p},
                   .read_s = clock_mono_s(),
                   .horizon_us = clock_wall_us(),
                   .floor_us = INT64_MIN,
                   .latest_us = INT64_MIN};
    const char *cause = NULL;
    for (bool is_first = true, differs = true; differs && !cause; is_first = false) {
        cursor now;
        layout_find(l, TARGET, o.key, r->key.n, a, &now);
        o.rows[TARGET] = now.row;
        differs = difference_of_row(l, o.part, o.rows[SOURCE], now.row, a);
        if (now.error.code || (differs && o.error.code))
            cause = arena_strdup(a, now.error.code ? now.error.text : o.error.text);
        else if (differs && is_first && has_changed_since(l, r, now.row))
            cause = "it was written after the repair";
        else if (differs && !is_first && l->has_counters)
            cause = "a counter has changed meanwhile, or cannot be deleted and is 0";
        else if (differs && !is_first && !overwrite_raise(&o))
            cause = "a later write or deletion hides the saved values";
        else if (differs)
            write_differences(&o);
        cursor_close(&now, &(err_info){0});
    }
    return cause;
}

/* ---- the file ---- */

static int undo_row(migration *m, layout *l, const undo_record *r, arena *a, err_info *e)
{
    if (!l->m || strcmp(l->table.keyspace, r->keyspace) != 0 ||
        strcmp(l->table.name, r->table) != 0) {
        const source_table t = {arena_strdup(&m->arena, r->keyspace),
                                arena_strdup(&m->arena, r->table)};
        err_info why;
        if (l->m)
            layout_done(l);
        if (layout_init(l, m, &t, &why) < 0)
            return err_set(e, why.code, "cannot put back the rows of %s: %s", l->name, why.text);
        m->done.tables++;
    }
    if (!fits(l, r))
        return err_set(e, ERR_INVALID,
                       "%s is not the table that was repaired, or its columns have changed",
                       l->name);
    age_ttls(l, r);
    const char *cause = put_back(l, r, a);
    buf key = {0};
    layout_put_key(l, r->key.p, r->key.n, &key);
    const char *text = buf_finish_str(&key, a);
    if (cause)
        migrate_problem(m, "Cannot put back %s WHERE %s: %s", l->name, text, cause);
    m->done.rows += !cause;
    layout_count_row(l, (span){0});
    return 0;
}

int undo_run(migration *m, err_info *e)
{
    layout l = {0};
    undo_record r;
    arena a;
    int result;
    arena_init(&a, 4096);
    while ((result = undo_file_next(&m->undo, &a, &r, e)) > 0 &&
           (result = undo_row(m, &l, &r, &a, e)) == 0)
        arena_reset(&a);
    if (l.m)
        layout_done(&l);
    arena_done(&a);
    return result;
}
