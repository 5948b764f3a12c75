/* Operations on the commit log, its archive and hints. See scene.h. */
#include "storage/log/archive.h"
#include "storage/restore/restore.h"
#include "tests/unit/storage/sweeps/scene.h"

/* ---- the commit log archive ---- */

/* A simulation begins at a multiple of it. The point in time is the next multiple. */
#define ERA_US 1000000000LL

static int run_cp(void *arg, env *e, const char *const *argv, err_info *err)
{
    bytes content;
    int r = env_read_file(e, argv[1], 1 << 20, arg, &content, err);
    return r < 0 ? r : env_write_file(e, argv[2], content, err);
}

/* The archive has a truncation of OTHER before the point in time, and a drop of TABLE after it. */
static void fill_archive(scene *x)
{
    err_info e = {0};
    scene_stop(x);
    ok(env_mkdirs(x->n.e, "/n/archive", &e));
    sim_on_run(x->n.sim, run_cp, &x->arena);
    x->n.o.archiving.archive_command = "cp %path /n/archive/%name";
    scene_start(x);
    scene_write(x, &OTHER, 5, 5);
    ok(storage_truncate(x->n.s, &OTHER, &e));
    scene_write(x, &OTHER, 6, 5);
    scene_write(x, &TABLE, 7, 5);
    env_sleep_us(x->n.e, 2 * ERA_US);
    ok(storage_drop(x->n.s, &TABLE, &e));
    ok(storage_drain(x->n.s, &e));
}

static int restore_point_in_time(scene *x)
{
    static const char *const directories[] = {"/n/archive"};
    int64_t until_us = (env_now_us(x->n.e) / ERA_US + 1) * ERA_US;
    sim_on_run(x->n.sim, run_cp, &x->arena);
    x->n.o.archiving = (archiving){.restore_command = "cp %from %to",
                                   .restore_directories = directories,
                                   .n_restore_directories = 1,
                                   .restore_until = until_us,
                                   .restore_until_us = until_us};
    int r = scene_try_start(x);
    check(r < 0 || !storage_was_dropped(x->n.s, &TABLE));
    if (r == 0)
        r = storage_end_restore(x->n.s, &x->n.err);
    scene_stop(x);
    return r;
}

/* ---- continuous backup ---- */

static int ship_segment(void *arg, const char *path, uint64_t size, err_info *err)
{
    scene *x = arg;
    bytes content;
    (void)size;
    return env_read_file(x->n.e, path, 1 << 20, &x->arena, &content, err);
}

static int write_and_ship(scene *x, int i)
{
    uint64_t last;
    int r = write_row(&x->n, &OTHER, i);
    if (r == 0)
        r = archive_rotate(x->n.s, &last, &x->n.err);
    if (r < 0)
        return r;
    env_sleep_us(x->n.e, 10000000); /* several retries */
    return archive_has_reached(x->n.s, last) ? 0 : err_set(&x->n.err, ERR_IO, "not shipped");
}

static int ship_segments(scene *x)
{
    x->n.o.archiving = (archiving){.ship = ship_segment, .ship_arg = x, .restore_until = INT64_MAX};
    int r = scene_try_start(x);
    for (int i = 0; i < 3 && r == 0; i++)
        r = write_and_ship(x, i);
    if (r == 0)
        r = storage_truncate(x->n.s, &TABLE, &x->n.err);
    scene_stop(x);
    return r;
}

/* ---- hints ---- */

enum { HINTS = 12, TRUNCATED_US = 77 };

static int store_hints(scene *x, hint_store *s)
{
    static const uint8_t padding[100];
    int r = 0;
    for (int i = 0; i < HINTS && r == 0; i++) {
        check(hint_store_add(s, &OTHER, &(hint){i, bytes_of(padding, sizeof padding)}));
        r = i % 2 ? hint_store_flush(s, &x->n.err) : 0;
    }
    return r < 0 ? r : hint_store_note_truncated(s, &TABLE, TRUNCATED_US, &x->n.err);
}

/* A hint may come twice. */
static int deliver_hints(scene *x, hint_store *s)
{
    unsigned seen = 0;
    hint_batch b;
    int r;
    while ((r = hint_store_next(s, &OTHER, &x->arena, &b, &x->n.err)) > 0) {
        reader content = reader_of(b.content);
        for (hint h; hint_next(&content, &h);)
            seen |= 1U << h.begun_us;
        hint_store_delivered(s, &OTHER, &b);
    }
    buf_printf(&x->answer, "%x %d", seen, hint_store_truncated_us(s, &TABLE) == TRUNCATED_US);
    return r;
}

static int with_hint_store(scene *x, int (*fn)(scene *x, hint_store *s))
{
    hint_store *s = NULL;
    int r = hint_store_open(x->n.e, &SCENE_HINTS, &s, &x->n.err);
    if (r == 0)
        r = fn(x, s);
    hint_store_close(s);
    return r;
}

static int store_and_deliver_hints(scene *x)
{
    int r = with_hint_store(x, store_hints);
    return r < 0 ? r : with_hint_store(x, deliver_hints);
}

const operation log_operations[] = {
    {"restore a point in time", restore_point_in_time, fill_archive, .offline = true,
     .warns = true},
    {"ship segments", ship_segments, .offline = true},
    {"store and deliver hints", store_and_deliver_hints, .offline = true, .trusts_reads = true},
    {0},
};
