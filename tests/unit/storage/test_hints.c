/* Hints on a simulated disk: read back in order, whatever became of the disk meanwhile. */
#include <stdio.h>

#include "base/hash.h"
#include "runtime/sim/sim.h"
#include "storage/hints/hint_store.h"
#include "tests/unit/runtime/suite.h"
#include "tests/unit/test_main.h"

enum { HINTS_MAX = 4000 };

static const uuid FIRST = {{1}}, SECOND = {{2}}, TABLE = {{3}};
static const char DIR[] = "/hints";

typedef struct world {
    sim *sim;
    env *e;
    hint_store *s;
    hint_store_options o;
    unsigned rises;    /* of the pressure */
    unsigned written;  /* hints that a flush said were on the disk */
    unsigned disorder; /* hints that came twice, or after later ones */
    char name[300];    /* of a file */
} world;

static void on_pressure(void *arg)
{
    world *w = arg;
    w->rises++;
}

static world world_new(uint64_t seed)
{
    world w = {.sim = sim_new(seed)};
    w.e = sim_env(w.sim);
    w.o = (hint_store_options){.dir = DIR,
                               .file_bytes = 4096,
                               .memory_bytes = 4 << 20,
                               .on_pressure = on_pressure,
                               .compress = seed % 2};
    return w;
}

static void run(world *w, void (*fn)(void *arg))
{
    w->o.pressure_arg = w;
    check(sim_run_main(w->sim, fn, w));
}

static void co_fn open_store(world *w)
{
    err_info e = {0};
    ok(hint_store_open(w->e, &w->o, &w->s, &e));
}

/* Number i, and some more bytes. */
static bool add(world *w, const uuid *host, unsigned i, size_t size)
{
    uint8_t *p autofree = xzalloc(size + 4);
    put_be32(p, i);
    return hint_store_add(w->s, host, &(hint){(int64_t)i, bytes_of(p, size + 4)});
}

static void co_fn add_flushed(world *w, unsigned from, unsigned to)
{
    err_info e = {0};
    for (unsigned i = from; i < to; i++)
        check(add(w, &FIRST, i, i % 97));
    ok(hint_store_flush(w->s, &e));
}

/* Delivers all that is owed. Returns how many different ones there were. */
static unsigned co_fn take_all(world *w, const uuid *host, unsigned most_batches)
{
    bool seen[HINTS_MAX] = {0};
    unsigned n = 0, last = 0;
    err_info e = {0};
    for (int r = 1; r && most_batches--;) {
        hint_batch b;
        hint h;
        arena a;
        arena_init(&a, 1024);
        r = hint_store_next(w->s, host, &a, &b, &e);
        check(r >= 0);
        reader content = reader_of(r ? b.content : BYTES_EMPTY);
        while (hint_next(&content, &h)) {
            unsigned i = get_be32(h.mutations.p);
            check(h.begun_us == i && i < HINTS_MAX);
            w->disorder += i < last || seen[i];
            last = i;
            n += !seen[i];
            seen[i] = true;
        }
        check(!content.bad);
        if (r)
            hint_store_delivered(w->s, host, &b);
        arena_done(&a);
    }
    return n;
}

static unsigned co_fn count_files(world *w)
{
    arena a;
    const hint_owed *list;
    unsigned files = 0;
    arena_init(&a, 1024);
    unsigned n = hint_store_list(w->s, &a, &list);
    for (unsigned i = 0; i < n; i++) {
        check(list[i].bytes > 0 && list[i].oldest_ms <= list[i].newest_ms);
        files += list[i].files;
    }
    arena_done(&a);
    return files;
}

/* ---- whole disks ---- */

static void co_fn in_order_main(void *arg)
{
    world *w = arg;
    err_info e = {0};
    open_store(w);
    check(take_all(w, &FIRST, UINT32_MAX) == 0 && hint_store_pressure(w->s) == HINTS_NONE_WAIT);
    for (unsigned i = 0; i < 10; i++)
        add_flushed(w, i * 100, i * 100 + 100);
    check(w->rises == 10 && count_files(w) > 2);
    check(add(w, &SECOND, 7, 200000)); /* larger than what is read at once */
    ok(hint_store_flush(w->s, &e));
    check(take_all(w, &FIRST, 1) > 0);
    w->s = hint_store_close(w->s);
    open_store(w); /* how far the first file was delivered is forgotten */
    check(take_all(w, &FIRST, UINT32_MAX) == 1000);
    check(take_all(w, &SECOND, UINT32_MAX) == 1 && count_files(w) == 0);
    add_flushed(w, 5, 6);
    check(take_all(w, &FIRST, UINT32_MAX) == 1); /* out of the file that is being written */
    add_flushed(w, 6, 7);
    check(add(w, &SECOND, 1, 1));
    hint_store_forget(w->s, &FIRST);
    check(count_files(w) == 0 && hint_store_pressure(w->s) == HINTS_WAIT);
    hint_store_forget(w->s, NULL);
    check(hint_store_pressure(w->s) == HINTS_NONE_WAIT && !w->disorder);
    w->s = hint_store_close(w->s);
}

static void in_order(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 4; seed++) {
        world w = world_new(seed);
        run(&w, in_order_main);
        sim_free(w.sim);
    }
}

static void co_fn limits_main(void *arg)
{
    world *w = arg;
    err_info e = {0};
    w->o.host_bytes = 10000;
    open_store(w);
    check(add(w, &FIRST, 1, 6000) && !add(w, &FIRST, 2, 6000) && add(w, &SECOND, 1, 6000));
    ok(hint_store_flush(w->s, &e));
    check(!add(w, &FIRST, 2, 6000)); /* those on the disk count, too */
    check(take_all(w, &FIRST, UINT32_MAX) == 1 && add(w, &FIRST, 2, 6000));
    w->s = hint_store_close(w->s);
    w->o.host_bytes = 0;
    open_store(w);
    for (unsigned i = 0; i < 3; i++)
        check(add(w, &SECOND, i + 2, 1 << 20));
    check(hint_store_pressure(w->s) == HINTS_PRESS && !add(w, &FIRST, 9, 1 << 20) &&
          add(w, &FIRST, 9, 1 << 10));
    w->s = hint_store_close(w->s);
}

static void limits(void **state)
{
    (void)state;
    world w = world_new(2); /* not compressed */
    run(&w, limits_main);
    sim_free(w.sim);
}

static void co_fn truncations_main(void *arg)
{
    world *w = arg;
    err_info e = {0};
    open_store(w);
    check(hint_store_truncated_us(w->s, &TABLE) == INT64_MIN);
    ok(hint_store_note_truncated(w->s, &SECOND, 5, &e));
    ok(hint_store_note_truncated(w->s, &TABLE, 1234567890123456, &e));
    ok(hint_store_note_truncated(w->s, &TABLE, 77, &e)); /* a clock that ran back */
    add_flushed(w, 0, 1);
    w->s = hint_store_close(w->s);
    open_store(w);
    check(hint_store_truncated_us(w->s, &TABLE) == 1234567890123456);
    check(hint_store_truncated_us(w->s, &SECOND) == 5);
    check(take_all(w, &FIRST, UINT32_MAX) == 1);
    w->s = hint_store_close(w->s);
    open_store(w); /* without hints: another node may still hand some over */
    check(hint_store_truncated_us(w->s, &TABLE) == 1234567890123456);
    w->s = hint_store_close(w->s);
}

static void truncations(void **state)
{
    (void)state;
    world w = world_new(1);
    run(&w, truncations_main);
    sim_free(w.sim);
}

/* ---- others ---- */

/* What it cannot take waits. */
static void co_fn faults_main(void *arg)
{
    static const sim_fault_kind kinds[] = {SIM_EIO, SIM_ENOSPC, SIM_TORN};
    world *w = arg;
    unsigned n = 0;
    open_store(w);
    for (uint64_t nth = 1; nth < 12; nth++) {
        err_info e = {0};
        sim_fault(w->sim, kinds[nth % 3], SIM_WRITES, "/hints", nth, 2);
        for (int i = 0; i < 40; i++, n++)
            check(add(w, nth % 2 ? &FIRST : &SECOND, n, 90));
        int r = hint_store_flush(w->s, &e);
        check((r < 0) == (hint_store_pressure(w->s) == HINTS_WAIT));
        sim_heal(w->sim);
    }
    sim_disk_space(w->sim, 1 << 20);
    err_info e = {0};
    check(add(w, &FIRST, n++, 1) && hint_store_flush(w->s, &e) == ERR_NO_SPACE);
    sim_disk_space(w->sim, UINT64_MAX);
    ok(hint_store_flush(w->s, &e));
    check(hint_store_pressure(w->s) == HINTS_NONE_WAIT);
    w->s = hint_store_close(w->s);
    open_store(w);
    check(take_all(w, &FIRST, UINT32_MAX) + take_all(w, &SECOND, UINT32_MAX) == n);
    w->s = hint_store_close(w->s);
}

static void faults(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 6; seed++) {
        world w = world_new(seed);
        run(&w, faults_main);
        sim_free(w.sim);
    }
}

/* Nothing is lost when a disk gives a wrong bit once. */
static void co_fn lying_main(void *arg)
{
    world *w = arg;
    open_store(w);
    for (unsigned i = 0; i < 20; i++) {
        add_flushed(w, i * 50, i * 50 + 50);
        sim_fault(w->sim, SIM_FLIP, SIM_READ, "/hints", 1 + i % 3, 0);
        check(take_all(w, &FIRST, UINT32_MAX) == 50);
        sim_heal(w->sim);
    }
    w->s = hint_store_close(w->s);
}

static void lying(void **state)
{
    (void)state;
    world w = world_new(2);
    run(&w, lying_main);
    sim_free(w.sim);
}

/* A file that cannot be read does not hold up the others, and is tried again after a start. */
static void co_fn unreadable_main(void *arg)
{
    world *w = arg;
    arena a;
    hint_batch b;
    err_info e = {0};
    arena_init(&a, 1024);
    open_store(w);
    for (unsigned i = 0; i < 10; i++)
        add_flushed(w, i * 100, i * 100 + 100);
    sim_fault(w->sim, SIM_EIO, SIM_READ, "/hints", 1, 1);
    check(hint_store_next(w->s, &FIRST, &a, &b, &e) == ERR_IO);
    sim_heal(w->sim);
    unsigned rest = take_all(w, &FIRST, UINT32_MAX);
    check(rest > 0 && rest < 1000 && count_files(w) == 0);
    w->s = hint_store_close(w->s);
    open_store(w);
    check(rest + take_all(w, &FIRST, UINT32_MAX) == 1000);
    w->s = hint_store_close(w->s);
    arena_done(&a);
}

static void unreadable(void **state)
{
    (void)state;
    world w = world_new(2);
    run(&w, unreadable_main);
    sim_free(w.sim);
}

static void co_fn write_on_main(void *arg)
{
    world *w = arg;
    open_store(w);
    for (unsigned n = 0; n < HINTS_MAX; n += 10) {
        err_info e;
        for (unsigned i = n; i < n + 10; i++)
            check(add(w, &FIRST, i, i % 97));
        if (hint_store_flush(w->s, &e) == 0)
            w->written = n + 10;
    }
}

static void co_fn take_written_main(void *arg)
{
    world *w = arg;
    open_store(w);
    check(take_all(w, &FIRST, UINT32_MAX) >= w->written);
    w->s = hint_store_close(w->s);
}

/* A power failure at any operation: what was flushed is there. */
static void power(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 60; seed++) {
        world w = world_new(seed);
        w.o.pressure_arg = &w;
        sim_fault(w.sim, SIM_CRASH, SIM_WRITES, NULL, 7 * seed, 1);
        sim_run_main(w.sim, write_on_main, &w);
        check(sim_crashed(w.sim));
        w.s = hint_store_close(w.s);
        sim_heal(w.sim);
        run(&w, take_written_main);
        sim_free(w.sim);
    }
}

static void note_name(void *arg, const char *name)
{
    snprintf(arg, sizeof((world *)0)->name, "%s/%s", DIR, name);
}

static void co_fn damage_main(void *arg)
{
    world *w = arg;
    err_info e = {0};
    w->o.file_bytes = 1 << 20;
    open_store(w);
    for (unsigned i = 0; i < 10; i++)
        add_flushed(w, i * 10, i * 10 + 10);
    w->s = hint_store_close(w->s);
    ok(env_list(w->e, DIR, note_name, w->name, &e));
    ok(sim_corrupt(w->sim, w->name, sim_choose(w->sim, 600), 3));
    open_store(w);
    check(take_all(w, &FIRST, UINT32_MAX) >= 90); /* one block at most is lost */
    check(count_files(w) == 0);
    w->s = hint_store_close(w->s);
}

static void damage(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 100; seed++) {
        world w = world_new(seed);
        run(&w, damage_main);
        sim_free(w.sim);
    }
}

/* Files of a later version, and others' files, stay as they are. */
static void co_fn foreign_main(void *arg)
{
    static const char path[] = "/hints/01000000-0000-0000-0000-000000000000-5.hints";
    world *w = arg;
    err_info e = {0};
    buf header = {0};
    hint_put_header(&header, 5, &FIRST);
    header.p[7]++;
    put_be32(header.p + HINT_HEADER - 4, hash_crc32(0, bytes_of(header.p, HINT_HEADER - 4)));
    ok(env_mkdirs(w->e, DIR, &e));
    ok(env_write_file(w->e, path, buf_view(&header), &e));
    ok(env_write_file(w->e, "/hints/notes-5.hints", BYTES_LIT("mine"), &e));
    open_store(w);
    check(count_files(w) == 0);
    hint_store_forget(w->s, NULL);
    check(env_exists(w->e, path) && env_exists(w->e, "/hints/notes-5.hints"));
    w->s = hint_store_close(w->s);
    buf_done(&header);
}

static void foreign(void **state)
{
    (void)state;
    world w = world_new(1);
    run(&w, foreign_main);
    sim_free(w.sim);
}

/* A file of format 1 as the first release with hints wrote it, two compressed blocks;
 * these bytes never change. */
static const uint8_t FORMAT_1[] = {
    0x49, 0x4c, 0x48, 0x54, 0x00, 0x00, 0x00, 0x01, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x07,
    0x01, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00,
    0x91, 0xc8, 0x46, 0x66, 0x00, 0x00, 0x00, 0x0a, 0x00, 0x00, 0x00, 0x0d, 0x68, 0x4f, 0x01, 0xd8,
    0x09, 0xee, 0xf5, 0x09, 0x13, 0x00, 0x01, 0x00, 0x50, 0x04, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00,
    0x00, 0x6b, 0x00, 0x00, 0x00, 0xbd, 0x3e, 0x92, 0x24, 0x46, 0xa1, 0x14, 0x72, 0x1c, 0x12, 0x00,
    0x01, 0x00, 0x62, 0x01, 0x0c, 0x00, 0x00, 0x00, 0x01, 0x0c, 0x00, 0x05, 0x02, 0x00, 0x10, 0x02,
    0x15, 0x00, 0x15, 0x02, 0x0f, 0x00, 0x02, 0x02, 0x00, 0x10, 0x03, 0x15, 0x00, 0x12, 0x03, 0x0c,
    0x00, 0x05, 0x02, 0x00, 0x10, 0x04, 0x15, 0x00, 0x15, 0x04, 0x0f, 0x00, 0x02, 0x02, 0x00, 0x10,
    0x05, 0x15, 0x00, 0x12, 0x05, 0x0c, 0x00, 0x05, 0x02, 0x00, 0x10, 0x06, 0x15, 0x00, 0x15, 0x06,
    0x0f, 0x00, 0x02, 0x02, 0x00, 0x10, 0x07, 0x15, 0x00, 0x12, 0x07, 0x0c, 0x00, 0x05, 0x02, 0x00,
    0x10, 0x08, 0x15, 0x00, 0x15, 0x08, 0x0f, 0x00, 0x02, 0x02, 0x00, 0x10, 0x09, 0x15, 0x00, 0x90,
    0x09, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00};

static void co_fn released_main(void *arg)
{
    world *w = arg;
    err_info e = {0};
    ok(env_mkdirs(w->e, DIR, &e));
    ok(env_write_file(w->e, "/hints/01000000-0000-0000-0000-000000000000-7.hints",
                      bytes_of(FORMAT_1, sizeof FORMAT_1), &e));
    open_store(w);
    check(take_all(w, &FIRST, UINT32_MAX) == 10);
    w->s = hint_store_close(w->s);
}

static void released(void **state)
{
    (void)state;
    world w = world_new(1);
    run(&w, released_main);
    sim_free(w.sim);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(in_order), cmocka_unit_test(limits),     cmocka_unit_test(truncations),
        cmocka_unit_test(faults),   cmocka_unit_test(power),      cmocka_unit_test(damage),
        cmocka_unit_test(foreign),  cmocka_unit_test(unreadable), cmocka_unit_test(lying),
        cmocka_unit_test(released),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
