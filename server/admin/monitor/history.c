#include "server/admin/monitor/history.h"

#include <leveldb/c.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/must.h"

enum {
    KEY_BYTES = 3,
    PAGE_TIER = 128,     /* the first byte of a page's key */
    CLOCK_MARGIN_S = 60, /* another node's clock may be ahead, and it reads a little later */
    WRITE_BUFFER_BYTES = 64 << 10,
    /* LevelDB's LOG and MANIFEST grow until the database is opened again. */
    REOPEN_AFTER_ADDS = 86400 / HISTORY_STEP_S,
    /* What was read stays mapped into memory until then, too. */
    REOPEN_AFTER_READ_ADDS = 60 / HISTORY_STEP_S,
};

/* Each step is a multiple of those before it. */
static const struct tier {
    int64_t step_s, records;
} tiers[] = {{HISTORY_STEP_S, 3 * 720}, {60, 2 * 1440}, {600, 14 * 144}};

struct history {
    env *env;
    char *directory;
    leveldb_options_t *options;
    leveldb_readoptions_t *reading;
    leveldb_writeoptions_t *writing;
    leveldb_t *db;       /* NULL: closed */
    unsigned adds;       /* since it was opened */
    unsigned release_at; /* a value of adds; 0: it was not read */
};

/* ---- windows ---- */

static int64_t divide_up(int64_t a, int64_t b)
{
    return (a + b - 1) / b;
}

/* The coarsest tier whose records fit into a step. */
static unsigned tier_of(int64_t step_s)
{
    unsigned i = ARRAY_LEN(tiers) - 1;
    while (i > 0 && step_s < tiers[i].step_s)
        i--;
    return i;
}

history_window history_window_of(int64_t last_s, int64_t span_s, unsigned max_points)
{
    int64_t step_s = divide_up(span_s, max_points);
    unsigned i = tier_of(step_s);
    while (i + 1 < ARRAY_LEN(tiers) && span_s + 2 * step_s > tiers[i].step_s * tiers[i].records)
        i++;
    step_s = divide_up(step_s, tiers[i].step_s) * tiers[i].step_s;
    int64_t points = divide_up(span_s, step_s);
    return (history_window){(last_s / step_s + 1 - points) * step_s, step_s, (unsigned)points};
}

/* Whether the tier (the samples of one resolution) that matches a time window's step is the best
 * source for the window's start: the tier has not overwritten that time, or no tier reaches further
 * back. */
static bool tier_reaches(const history_window *w, int64_t now_s)
{
    unsigned i = tier_of(w->step_s);
    return i + 1 == ARRAY_LEN(tiers) ||
           now_s + CLOCK_MARGIN_S - w->start_s <= tiers[i].step_s * tiers[i].records;
}

/* Returns the finest time window that covers [from_s, to_s). A node derives the tier (the stored
 * resolution) from the step alone, so the choice also holds for earlier releases. */
history_window history_window_between(int64_t from_s, int64_t to_s, int64_t now_s,
                                      unsigned max_points)
{
    for (int64_t step_s = HISTORY_STEP_S;; step_s += tiers[tier_of(step_s)].step_s) {
        int64_t start_s = from_s - from_s % step_s, points = divide_up(to_s - start_s, step_s);
        history_window w = {start_s, step_s, points < 2 ? 2 : (unsigned)points};
        if (points <= max_points && tier_reaches(&w, now_s))
            return w;
    }
}

/* ---- the database ---- */

static void close_database(history *h)
{
    if (h->db)
        leveldb_close(h->db);
    h->db = NULL;
    h->adds = h->release_at = 0;
}

static bool open_database(history *h, char **why)
{
    h->db = leveldb_open(h->options, h->directory, why);
    return h->db != NULL;
}

/* LevelDB reports a missing or truncated file as an I/O error with one of these two texts. */
static bool is_damage(const char *why)
{
    return strncmp(why, "IO error", 8) != 0 || strstr(why, "Invalid argument") ||
           strstr(why, "No such file");
}

/* Repair moves the files that it cannot use into lost/. */
static void recover(history *h, const char *damage)
{
    char *why = NULL, *lost autofree = xprintf("%s/lost", h->directory);
    leveldb_repair_db(h->options, h->directory, &why);
    env_remove_tree(h->env, lost, NULL);
    bool repaired = !why && open_database(h, &why);
    if (!repaired)
        env_remove_tree(h->env, h->directory, NULL);
    log_warn(h->env->log, "%s the dashboard's damaged history in %s: %s",
             repaired ? "Repaired" : "Discarded", h->directory, damage);
    leveldb_free(why);
}

/* Takes LevelDB's message, which is NULL after a success. */
static int outcome(history *h, char *why, err_info *err)
{
    if (!why)
        return 0;
    close_database(h);
    if (is_damage(why))
        recover(h, why);
    int r = err_set(err, ERR_IO, "%s", why);
    leveldb_free(why);
    return r;
}

static int ensure_open(history *h, err_info *err)
{
    char *why = NULL;
    int r = h->db ? 0 : env_mkdirs(h->env, h->directory, err);
    if (r == 0 && !h->db && !open_database(h, &why))
        r = outcome(h, why, err);
    return h->db ? 0 : r;
}

/* ---- records ---- */

static void put_key(char key[KEY_BYTES], unsigned tier, int64_t slot)
{
    key[0] = (char)tier;
    put_be16((uint8_t *)key + 1, (uint16_t)slot);
}

/* Adds the record if its time is in [from_s, to_s). One that cannot be decoded counts as absent. */
static void add_record(sample *into, bytes record, int64_t from_s, int64_t to_s)
{
    sample s;
    reader in = reader_of(record);
    int64_t time_s = rd_svint(&in);
    if (time_s < from_s || time_s >= to_s)
        return;
    sample_decode(&in, &s);
    if (!in.bad)
        sample_add(into, &s);
}

static void add_to_tier(history *h, unsigned tier, int64_t time_s, sample sum, char **why)
{
    const struct tier *t = &tiers[tier];
    int64_t start_s = time_s - time_s % t->step_s;
    char key[KEY_BYTES];
    size_t size;
    buf record = {0};
    put_key(key, tier, time_s / t->step_s % t->records);
    char *old = leveldb_get(h->db, h->reading, key, sizeof key, &size, why);
    if (old)
        add_record(&sum, bytes_of(old, size), start_s, start_s + 1);
    leveldb_free(old);
    buf_svint(&record, start_s);
    sample_encode(&sum, &record);
    if (!*why)
        leveldb_put(h->db, h->writing, key, sizeof key, (char *)record.p, record.n, why);
    buf_done(&record);
}

int history_add(history *h, int64_t time_s, const sample *s, err_info *err)
{
    char *why = NULL;
    h->adds++;
    if (h->adds == REOPEN_AFTER_ADDS || h->adds == h->release_at)
        close_database(h);
    int r = ensure_open(h, err);
    for (unsigned i = 0; i < ARRAY_LEN(tiers) && r == 0 && !why; i++)
        add_to_tier(h, i, time_s, *s, &why);
    return r < 0 ? r : outcome(h, why, err);
}

/* Moves to the first record at or after a key. Most keys are the next one. */
static void move_to(leveldb_iterator_t *at, const char *key)
{
    size_t size;
    if (leveldb_iter_valid(at))
        leveldb_iter_next(at);
    const char *found = leveldb_iter_valid(at) ? leveldb_iter_key(at, &size) : NULL;
    if (!found || size != KEY_BYTES || memcmp(found, key, size) != 0)
        leveldb_iter_seek(at, key, KEY_BYTES);
}

/* A slot without a record yields a record of another time, which add_record ignores. */
static void read_period(leveldb_iterator_t *at, int64_t start_s, int64_t step_s, sample *sum)
{
    unsigned tier = tier_of(step_s);
    const struct tier *t = &tiers[tier];
    for (int64_t time_s = start_s; time_s < start_s + step_s; time_s += t->step_s) {
        char key[KEY_BYTES];
        size_t size;
        put_key(key, tier, time_s / t->step_s % t->records);
        move_to(at, key);
        if (!leveldb_iter_valid(at) || *leveldb_iter_key(at, &size) != key[0])
            continue;
        const char *record = leveldb_iter_value(at, &size);
        add_record(sum, bytes_of(record, size), time_s, time_s + 1);
    }
}

int history_read(history *h, const history_window *w, buf *out, err_info *err)
{
    char *why = NULL;
    int r = ensure_open(h, err);
    if (r < 0)
        return r;
    h->release_at = h->adds + REOPEN_AFTER_READ_ADDS;
    leveldb_iterator_t *at = leveldb_create_iterator(h->db, h->reading);
    for (unsigned i = 0; i < w->points; i++) {
        sample sum = {0};
        read_period(at, w->start_s + i * w->step_s, w->step_s, &sum);
        if (!sum.values[SAMPLE_READINGS])
            continue;
        buf_vint(out, i);
        sample_encode(&sum, out);
    }
    leveldb_iter_get_error(at, &why);
    leveldb_iter_destroy(at);
    return outcome(h, why, err);
}

/* ---- pages ---- */

int history_put_page(history *h, int64_t hour, bytes page, err_info *err)
{
    char key[KEY_BYTES], *why = NULL;
    buf record = {0};
    int r = ensure_open(h, err);
    if (r < 0)
        return r;
    put_key(key, PAGE_TIER, hour % HISTORY_PAGES);
    buf_svint(&record, hour);
    buf_bytes(&record, page);
    leveldb_put(h->db, h->writing, key, sizeof key, (char *)record.p, record.n, &why);
    buf_done(&record);
    return outcome(h, why, err);
}

int history_get_page(history *h, int64_t hour, buf *out, err_info *err)
{
    char key[KEY_BYTES], *why = NULL;
    size_t size = 0;
    int r = ensure_open(h, err);
    if (r < 0)
        return r;
    h->release_at = h->adds + REOPEN_AFTER_READ_ADDS;
    put_key(key, PAGE_TIER, hour % HISTORY_PAGES);
    char *record = leveldb_get(h->db, h->reading, key, sizeof key, &size, &why);
    reader in = reader_of(record ? bytes_of(record, size) : BYTES_EMPTY);
    if (rd_svint(&in) == hour && !in.bad)
        buf_bytes(out, rd_take(&in, rd_left(&in)));
    leveldb_free(record);
    return outcome(h, why, err);
}

/* ---- life cycle ---- */

history *history_new(env *e, const char *directory)
{
    history *h = xzalloc(sizeof *h);
    *h = (history){.env = e,
                   .directory = xstrdup(directory),
                   .options = leveldb_options_create(),
                   .reading = leveldb_readoptions_create(),
                   .writing = leveldb_writeoptions_create()};
    leveldb_options_set_create_if_missing(h->options, true);
    leveldb_options_set_paranoid_checks(h->options, true);
    leveldb_options_set_write_buffer_size(h->options, WRITE_BUFFER_BYTES);
    leveldb_options_set_compression(h->options, leveldb_no_compression);
    leveldb_readoptions_set_verify_checksums(h->reading, true);
    leveldb_readoptions_set_fill_cache(h->reading, false);
    return h;
}

history *history_free(history *h)
{
    if (!h)
        return NULL;
    close_database(h);
    leveldb_options_destroy(h->options);
    leveldb_readoptions_destroy(h->reading);
    leveldb_writeoptions_destroy(h->writing);
    free(h->directory);
    free(h);
    return NULL;
}
