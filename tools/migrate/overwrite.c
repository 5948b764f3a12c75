/* overwrite.c: see overwrite.h. */
#include "tools/migrate/overwrite.h"

#include <signal.h>
#include <sys/param.h>

#include "base/map.h"
#include "base/must.h"
#include "base/text.h"

enum { SINGLE_STEPS = 32, CLOCK_LEAD_MAX_S = 86400 };

static int64_t after(int64_t timestamp)
{
    return timestamp + (timestamp < INT64_MAX);
}

/* The horizon in seconds, milliseconds or microseconds: the first of them after the timestamp. A
 * finer unit hides all later writes in a coarser one, so it first allows for a writer whose clock
 * is ahead. That lead doubles, and so passes the writer's by at most as much. */
static int64_t next_horizon(const overwrite *o, int64_t timestamp)
{
    for (int64_t unit_us = 1000000; unit_us > 1; unit_us /= 1000)
        for (int64_t lead_s = 0; lead_s < CLOCK_LEAD_MAX_S; lead_s = MAX(2 * lead_s, 1)) {
            const int64_t horizon = o->horizon_us / unit_us + lead_s * 1000000 / unit_us;
            if (horizon > timestamp)
                return MIN(horizon, o->horizon_us);
        }
    return o->horizon_us;
}

/* A write that has had no effect shows that the target already hides all up to its timestamp. The
 * next one must hide little more, whether the application counts versions or a unit of time. The
 * floor counts too, because a round may have nothing that it can write. Other rows prove nothing,
 * because each writer of a table may have its own unit. */
bool overwrite_raise(overwrite *o)
{
    const int64_t tried = MAX(MAX(o->latest_us, o->floor_us), UNKNOWN_TIMESTAMP);
    if (o->error.code || o->latest_us == INT64_MIN || o->floor_us >= o->horizon_us)
        return false;
    const int64_t step = tried < VERSION_MAX ? 1LL << MAX(o->raises - SINGLE_STEPS, 0) : 0;
    o->raises += step != 0;
    const int64_t limit = next_horizon(o, tried);
    o->floor_us = !step || tried + step > limit ? limit : tried + step;
    return true;
}

/* ---- signals ---- */

static volatile sig_atomic_t deferred_signal;

static void note_signal(int number)
{
    deferred_signal = number;
}

/* A signal mask would not do, because the client unblocks all signals while it waits. */
void overwrite_defer_signals(bool on)
{
    static const int numbers[] = {SIGHUP, SIGINT, SIGTERM};
    static struct sigaction former[ARRAY_LEN(numbers)];
    const struct sigaction noting = {.sa_handler = note_signal,
                                     .sa_flags = SA_RESTART | SA_RESETHAND};
    for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
        if (on)
            sigaction(numbers[i], NULL, &former[i]);
        if (former[i].sa_handler != SIG_IGN)
            sigaction(numbers[i], on ? &noting : &former[i], NULL);
    }
    if (!on && deferred_signal)
        raise(deferred_signal);
}

/* ---- statements ---- */

static void send_statement(overwrite *o, const char *text, const bytes *values, unsigned n,
                           int64_t timestamp)
{
    side *target = &o->table->m->sides[TARGET];
    native_response response;
    if (!o->error.code)
        side_send(target, text, values, n, timestamp, o->scratch, &response, &o->error);
    o->latest_us = MAX(o->latest_us, timestamp);
}

/* Adds the WHERE clause to the statement, and the key to its n values. */
static void send_for_key(overwrite *o, const char *head, const bytes *values, unsigned n,
                         int64_t timestamp)
{
    buf text = {0};
    buf_str(&text, head);
    unsigned n_key = layout_put_where(o->table, o->key, key_length(o->table, o->part), &text);
    bytes *all = arena_array(o->scratch, bytes, n + n_key);
    for (unsigned i = 0; i < n + n_key; i++)
        all[i] = i < n ? values[i] : o->key[i - n];
    send_statement(o, buf_finish_str(&text, o->scratch), all, n + n_key, timestamp);
}

/* A cell that has expired since the read is still written, so that it replaces the target's. */
static long long ttl_to_write(const overwrite *o, stamp s)
{
    const int64_t left_s = remaining_ttl_s(o->table, s.ttl_s, o->read_s);
    return s.ttl_s ? MAX(left_s, 1) : 0;
}

/* A table with a transactional_mode ignores the timestamp of a request, but not this one. */
static const char *using(const overwrite *o, stamp s)
{
    return arena_printf(o->scratch, "USING TTL %lld AND TIMESTAMP %lld", ttl_to_write(o, s),
                        (long long)s.timestamp);
}

static void update(overwrite *o, const char *assignment, const bytes *values, unsigned n, stamp s)
{
    send_for_key(
        o,
        arena_printf(o->scratch, "UPDATE %s %s SET %s", o->table->quoted, using(o, s), assignment),
        values, n, s.timestamp);
}

/* Counters take a timestamp only from the request. */
static const char *deletion_head(const overwrite *o, const char *column, int64_t timestamp)
{
    const char *text = arena_printf(o->scratch, "DELETE %s FROM %s", column, o->table->quoted);
    if (!o->table->has_counters)
        text = arena_printf(o->scratch, "%s USING TIMESTAMP %lld", text, (long long)timestamp);
    return text;
}

/* Deletes a column, or with "" the row. */
static void delete_at(overwrite *o, const char *column, int64_t timestamp)
{
    send_for_key(o, deletion_head(o, column, timestamp), NULL, 0, timestamp);
}

/* A null value deletes the cell. */
static void put_cell(overwrite *o, const layout_column *c, bytes path, bytes value, stamp s)
{
    arena *a = o->scratch;
    if (!c->multicell) {
        update(o, arena_printf(a, "%s = ?", c->quoted), &value, 1, s);
    } else if (c->type->kind == TYPE_MAP) {
        update(o, arena_printf(a, "%s[?] = ?", c->quoted), (bytes[]){path, value}, 2, s);
    } else if (c->type->kind == TYPE_SET) {
        bytes set = elements_build(a, c->type, &path, 1);
        update(o, arena_printf(a, "%s = %s %c ?", c->quoted, c->quoted, value.p ? '+' : '-'), &set,
               1, s);
    } else {
        const char *field = text_quote(a, arena_str(a, path), '"');
        update(o, arena_printf(a, "%s.%s = ?", c->quoted, field), &value, 1, s);
    }
}

/* ---- cells ---- */

/* For what the source's row has without revealing its times: those that copy would give. */
static stamp guess_stamp(const overwrite *o, bool statics)
{
    stamp s = stamps_of_row(o->table, o->rows[SOURCE], statics);
    return (stamp){s.timestamp, o->guesses_no_ttl ? 0 : s.ttl_s};
}

/* Times that the target hides may be as late as the horizon allows, if the source's row has
 * microseconds. Otherwise they are found by trial. */
static stamp whole_stamp(const overwrite *o, const layout_column *c, int which)
{
    if (c->times[which] != TIMES_NONE)
        return stamps_summarize(c, which, o->rows[which]).whole;
    if (which == SOURCE)
        return guess_stamp(o, c->is_static);
    const bool is_clock = o->rows[SOURCE] && guess_stamp(o, c->is_static).timestamp >= CLOCK_MIN_US;
    return (stamp){is_clock ? o->horizon_us - 1 : UNKNOWN_TIMESTAMP, 0};
}

/* Reads the next element or field. A field that is not set has a null value. */
static bool next_cell(const type *t, elements *it, size_t position, piece *ret)
{
    *ret = (piece){BYTES_EMPTY, BYTES_EMPTY, {0}};
    if ((t->kind == TYPE_SET || t->kind == TYPE_MAP) && !elements_next(it, &ret->path))
        return false;
    if (t->kind != TYPE_SET && !elements_next(it, &ret->value))
        return false;
    if (t->kind == TYPE_UDT)
        ret->path = bytes_str(t->fields[position]);
    return true;
}

piece_list overwrite_cells_of(const overwrite *o, const layout_column *c, int which)
{
    bytes value = layout_value(c, which, o->rows[which]);
    piece_list list = {arena_array(o->scratch, piece, c->multicell ? value.n / 4 + 1 : 1), 0};
    if (!value.p)
        return list;
    const stamp whole = whole_stamp(o, c, which);
    elements it;
    if (!c->multicell)
        list.p[list.n++] = (piece){BYTES_EMPTY, value, whole};
    if (!c->multicell || elements_open(c->type, value, &it, NULL) < 0)
        return list;
    bool timed = c->times[which] != TIMES_NONE;
    stamps times = timed ? stamps_open(c, which, o->rows[which]) : (stamps){0};
    piece next;
    for (size_t i = 0; next_cell(c->type, &it, i, &next); i++)
        if (next.value.p)
            list.p[list.n++] = (piece){next.path, next.value, timed ? stamps_next(&times) : whole};
    return list;
}

const type *overwrite_cell_type(const layout_column *c, const piece *x)
{
    const type *t = c->type;
    if (!c->multicell)
        return t;
    return t->args[t->kind == TYPE_UDT ? type_find_field(t, x->path) : t->n_args - 1];
}

/* Gives the target the source's cell. have: the target's cell, or NULL. */
static void replace_cell(overwrite *o, const layout_column *c, const piece *want, const piece *have)
{
    const layout *l = o->table;
    bool timed = c->times[SOURCE] != TIMES_NONE && c->times[TARGET] != TIMES_NONE;
    bool equal = have && values_equal(overwrite_cell_type(c, want), want->value, have->value);
    if (equal && (!timed || !layout_compares_times(l) ||
                  (l->m->options.no_write_times && ttls_match(want->stamp, have->stamp))))
        return;
    stamp s = want->stamp;
    /* Another write would only make a cell that is too new newer still. */
    bool stays = equal && ttls_match(s, have->stamp) && have->stamp.timestamp >= s.timestamp;
    s.timestamp = stays ? have->stamp.timestamp : MAX(s.timestamp, o->floor_us);
    if (have && !stays)
        s.timestamp = MAX(s.timestamp, after(have->stamp.timestamp));
    if (timed && s.timestamp != want->stamp.timestamp && !o->error.code && l->m->options.repair)
        stamps_log_repair(l, c, o->rows[SOURCE], want->stamp.timestamp, s.timestamp, &o->error);
    if (!stays)
        put_cell(o, c, want->path, want->value, s);
}

static map by_path(arena *a, piece_list list)
{
    map paths = {.arena = a};
    for (size_t i = 0; i < list.n; i++)
        map_put(&paths, list.p[i].path, &list.p[i]);
    return paths;
}

/* Deletes many unwanted elements with one tombstone, if they are older than all others, as after an
 * assignment on the source. Reads fail at too many tombstones. Returns whether it has. */
static bool delete_old_elements(overwrite *o, const layout_column *c, piece_list want,
                                piece_list have, const map *wanted)
{
    int64_t deleted_us = o->floor_us, kept_us = o->horizon_us;
    size_t n = 0;
    for (const piece *x = want.p; x < want.p + want.n; x++)
        kept_us = MIN(kept_us, x->stamp.timestamp);
    for (const piece *x = have.p; x < have.p + have.n; x++)
        if (map_get(wanted, x->path)) {
            kept_us = MIN(kept_us, x->stamp.timestamp);
        } else {
            deleted_us = MAX(deleted_us, x->stamp.timestamp);
            n++;
        }
    if (n < COVERED_MIN || deleted_us < VERSION_MAX || deleted_us >= kept_us)
        return false;
    delete_at(o, c->quoted, deleted_us);
    return true;
}

/* A tombstone wins against a cell of the same write time. */
static void replace_cells(overwrite *o, const layout_column *c, piece_list want, piece_list have)
{
    map wanted = by_path(o->scratch, want), had = by_path(o->scratch, have);
    const bool has_deleted = delete_old_elements(o, c, want, have, &wanted);
    for (const piece *x = have.p; !has_deleted && x < have.p + have.n; x++)
        if (!map_get(&wanted, x->path))
            put_cell(o, c, x->path, BYTES_NULL, (stamp){MAX(x->stamp.timestamp, o->floor_us), 0});
    for (const piece *x = want.p; x < want.p + want.n; x++)
        replace_cell(o, c, x, map_get(&had, x->path));
}

/* The elements of a list have no path that CQL reveals, so all are replaced. They are prepended,
 * the last run first, so that an element that the application appends meanwhile stays the last. */
static void replace_list(overwrite *o, const layout_column *c, piece_list want, piece_list have)
{
    int64_t deleted_us = o->floor_us - (o->floor_us != INT64_MIN);
    if (have.n)
        deleted_us = MAX(deleted_us, whole_stamp(o, c, TARGET).timestamp);
    if (deleted_us >= o->horizon_us)
        return;
    if (deleted_us != INT64_MIN)
        delete_at(o, c->quoted, deleted_us);
    const char *prepend = arena_printf(o->scratch, "%s = ? + %s", c->quoted, c->quoted);
    bytes *items = arena_array(o->scratch, bytes, want.n + 1);
    for (size_t end = want.n, i = want.n; i-- > 0;) {
        stamp s = want.p[i].stamp;
        items[i] = want.p[i].value;
        if (i > 0 && stamps_equal(want.p[i - 1].stamp, s))
            continue;
        bytes run = elements_build(o->scratch, c->type, items + i, end - i);
        update(o, prepend, &run, 1, (stamp){MAX(s.timestamp, deleted_us + 1), s.ttl_s});
        end = i;
    }
}

/* The rows of a compact table have no marker, and a short key would delete a range of them. */
static bool has_marker(const overwrite *o)
{
    const layout *l = o->table;
    return o->part == ROW_REGULARS && (!l->is_compact || l->n_columns == l->n_key);
}

static void overwrite_column(overwrite *o, const layout_column *c)
{
    if (!o->rows[SOURCE] && has_marker(o))
        return; /* deleted with the row */
    piece_list want = overwrite_cells_of(o, c, SOURCE), have = overwrite_cells_of(o, c, TARGET);
    if (layout_is_list(c))
        replace_list(o, c, want, have);
    else
        replace_cells(o, c, want, have);
}

/* ---- rows ---- */

static void insert_marker(overwrite *o)
{
    const layout *l = o->table;
    stamp s = guess_stamp(o, false);
    o->has_inserted = true;
    s.timestamp = MAX(s.timestamp, o->floor_us);
    buf text = {0};
    unsigned n = 0;
    buf_printf(&text, "INSERT INTO %s (", l->quoted);
    for (; n < l->n_key && o->key[n].p; n++)
        buf_printf(&text, "%s%s", n ? ", " : "", l->columns[n].quoted);
    for (unsigned i = 0; i < n; i++)
        buf_str(&text, i ? ", ?" : ") VALUES (?");
    buf_printf(&text, ") %s", using(o, s));
    send_statement(o, buf_finish_str(&text, o->scratch), o->key, n, s.timestamp);
}

static void delete_row(overwrite *o)
{
    const layout *l = o->table;
    int64_t newest_us = MAX(o->floor_us, UNKNOWN_TIMESTAMP);
    for (const layout_column *c = l->columns + l->n_key; c < l->columns + l->n_columns; c++)
        if (!c->is_static && layout_value(c, TARGET, o->rows[TARGET]).p)
            newest_us = MAX(newest_us, whole_stamp(o, c, TARGET).timestamp);
    if (o->key[l->n_key - 1].p)
        delete_at(o, "", newest_us < o->horizon_us ? newest_us : o->horizon_us);
}

/* ---- ranges of rows ---- */

void overwrite_range(overwrite *o, unsigned level, bytes last, int64_t timestamp)
{
    layout *l = o->table;
    const layout_column *by = &l->columns[level];
    const unsigned n = level + 2;
    bytes *values = arena_array(o->scratch, bytes, n);
    for (unsigned i = 0; i < n; i++)
        values[i] = i <= level ? o->key[i] : last;
    buf text = {0};
    layout_put_where(l, o->key, level, &text);
    buf_printf(&text, " AND %s %c= ? AND %s %c= ?", by->quoted, by->descending ? '<' : '>',
               by->quoted, by->descending ? '>' : '<');
    const char *where = buf_finish_str(&text, o->scratch);
    cursor c;
    cursor_open(&c, &l->m->sides[SOURCE],
                arena_printf(o->scratch, "%s%s LIMIT 1", l->select[SOURCE], where));
    c.params.values = values;
    c.params.n_values = n;
    const bool has_row = cursor_next(&c);
    if (cursor_close(&c, &o->error) == 0 && !has_row)
        send_statement(o, arena_printf(o->scratch, "%s%s", deletion_head(o, "", timestamp), where),
                       values, n, timestamp);
}

/* ---- counters ---- */

static uint64_t count_of(const overwrite *o, const layout_column *c, int which)
{
    return (uint64_t)number_of(layout_value(c, which, o->rows[which]), 0);
}

static void add(overwrite *o, const layout_column *c, uint64_t delta, int64_t timestamp)
{
    uint8_t value[8];
    put_be64(value, delta);
    send_for_key(o,
                 arena_printf(o->scratch, "UPDATE %s SET %s = %s + ?", o->table->quoted, c->quoted,
                              c->quoted),
                 &(bytes){value, sizeof value}, 1, timestamp);
}

bool overwrite_awaits_rows(const overwrite *o)
{
    return o->table->has_counters && o->part == ROW_STATICS && !o->rows[SOURCE] &&
           o->rows[TARGET] && o->rows[TARGET][o->table->n_partition].p;
}

/* Static counters can only be deleted with a partition that the source lacks. An increment can
 * bring a deleted count back, so the counters are set to 0 first. */
static void replace_counter_row(overwrite *o)
{
    const layout *l = o->table;
    const layout_column *first = l->columns + l->n_key, *end = l->columns + l->n_columns;
    for (const layout_column *c = first; c < end; c++)
        if (part_has(o->part, c) && count_of(o, c, TARGET))
            add(o, c, -count_of(o, c, TARGET), o->horizon_us - 2);
    if (o->part == ROW_STATICS ? !o->rows[SOURCE] && !overwrite_awaits_rows(o)
                               : o->key[l->n_key - 1].p != NULL)
        delete_at(o, "", o->horizon_us - 1);
    for (const layout_column *c = first; c < end; c++)
        if (part_has(o->part, c) && layout_value(c, SOURCE, o->rows[SOURCE]).p)
            add(o, c, count_of(o, c, SOURCE), o->horizon_us);
}

/* ---- chosen columns ---- */

bool overwrite_deletes_counter(const overwrite *o, const bool *chosen)
{
    const layout *l = o->table;
    for (unsigned i = l->n_key; l->has_counters && i < l->n_columns; i++)
        if (chosen[i] && !layout_value(&l->columns[i], SOURCE, o->rows[SOURCE]).p)
            return true;
    return false;
}

void overwrite_chosen(overwrite *o, const bool *chosen)
{
    const layout *l = o->table;
    if (overwrite_deletes_counter(o, chosen)) {
        replace_counter_row(o);
        return;
    }
    for (unsigned i = l->n_key; i < l->n_columns; i++) {
        const layout_column *c = &l->columns[i];
        if (chosen[i] && l->has_counters)
            add(o, c, count_of(o, c, SOURCE) - count_of(o, c, TARGET), o->horizon_us);
        else if (chosen[i])
            overwrite_column(o, c);
    }
    if (!chosen[l->n_columns] || l->has_counters || !has_marker(o))
        return;
    if (o->rows[SOURCE])
        insert_marker(o);
    else
        delete_row(o);
}
