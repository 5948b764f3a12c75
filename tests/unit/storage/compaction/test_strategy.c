/* Compaction strategies: simulated tables (strategy_sim.h) run to where nothing is left to do, and
 * what is chosen of given files. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include <math.h>

#include "tests/unit/storage/compaction/strategy_sim.h"
#include "tests/unit/test_main.h"

enum { SEEDS = 8 };

/* ---- simulated tables ---- */

static compaction_params params(compaction_strategy s)
{
    compaction_params p = compaction_params_default;
    p.strategy = s;
    p.min_sstable_bytes = 20 * ENTRY_BYTES;
    p.sstable_bytes = 64 * ENTRY_BYTES;
    p.fanout = 4;
    p.window = 100000;
    return p;
}

static void size_tiered_settles(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        compaction_params p = params(STRATEGY_SIZE_TIERED);
        p.min_threshold = 2 + (unsigned)(seed % 4);
        p.max_threshold = p.min_threshold + (unsigned)(seed % 7);
        sim_table *t = strategy_sim_new(&p, seed);
        for (unsigned i = 0; i < 600; i++) {
            t->timestamp += 64;
            sim_flush(t, 1 + (unsigned)random_below(&t->rng, 64));
            for (unsigned k = 0; k < 3; k++)
                sim_step(t);
        }
        sim_settle(t);
        /* Tiers grow by min_threshold or so, and each has fewer files than that. */
        double tiers = log(SIM_KEYS) / log(1.5);
        assert_true(t->n <= tiers * (p.min_threshold - 1));
        double amplification = (double)t->written_bytes / (double)t->flushed_bytes;
        if (amplification > 12)
            fail_msg("seed %u: %.1f times", (unsigned)seed, amplification);
        assert_true(t->given_up > 0);
        strategy_sim_free(t);
    }
}

static double level_most(const compaction_params *p, unsigned level)
{
    return pow(p->fanout, level) * (double)p->sstable_bytes;
}

static void check_levels(const sim_table *t, uint64_t largest, unsigned *ret_deepest)
{
    double bytes[16] = {0};
    unsigned deepest = 0, zero = 0;
    for (unsigned i = 0; i < t->n; i++) {
        const strategy_file *f = &t->files[i].f;
        bytes[f->level] += (double)f->size;
        deepest = f->level > deepest ? f->level : deepest;
        zero += f->level == 0;
        assert_true(f->level == 0 || f->size <= largest);
    }
    assert_true(zero < t->p.min_threshold && bytes[0] <= (double)t->p.sstable_bytes);
    for (unsigned i = 1; i <= deepest; i++)
        assert_true(bytes[i] <= level_most(&t->p, i) * 1.001);
    *ret_deepest = deepest;
}

static void leveled_settles(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        compaction_params p = params(STRATEGY_LEVELED);
        sim_table *t = strategy_sim_new(&p, seed);
        unsigned deepest;
        for (unsigned i = 0; i < 1200; i++) {
            t->timestamp += 64;
            sim_flush(t, 1 + (unsigned)random_below(&t->rng, 64));
            for (unsigned k = 0; k < 6; k++)
                sim_step(t);
            if (i % 100 == 0)
                sim_check(t);
        }
        sim_settle(t);
        check_levels(t, p.sstable_bytes, &deepest);
        assert_in_range(deepest, 3, 5);
        double amplification = (double)t->written_bytes / (double)t->flushed_bytes;
        if (amplification > (p.fanout + 2) * deepest)
            fail_msg("seed %u: %.1f times", (unsigned)seed, amplification);
        strategy_sim_free(t);
    }
}

/* More is flushed than is compacted: level 0 is merged in itself, and in the end all is well. */
static void leveled_falls_behind(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        compaction_params p = params(STRATEGY_LEVELED);
        sim_table *t = strategy_sim_new(&p, seed);
        unsigned deepest, most = 0, zero = 0;
        for (unsigned i = 0; i < 800; i++) {
            t->timestamp += 64;
            sim_flush(t, 1 + (unsigned)random_below(&t->rng, 64));
            if (i % 4 == 0)
                sim_step(t);
            for (unsigned k = zero = 0; k < t->n; k++)
                zero += t->files[k].f.level == 0;
            most = zero > most ? zero : most;
        }
        assert_in_range(most, 33, 400);
        sim_settle(t);
        check_levels(t, p.sstable_bytes, &deepest);
        strategy_sim_free(t);
    }
}

/* A table that had other strategies before. */
static void strategies_change(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        compaction_params p = params(STRATEGY_LEVELED);
        sim_table *t = strategy_sim_new(&p, seed);
        unsigned deepest;
        for (unsigned i = 0; i < 600; i++) {
            if (i % 50 == 0) {
                sim_settle(t); /* who changes the strategy does not wait; what runs is harmless */
                t->p = params(i % 100 ? STRATEGY_LEVELED : (compaction_strategy)(i / 100 % 3));
                t->p.sstable_bytes *= 1 + i % 3;
            }
            t->timestamp += 6400;
            sim_flush(t, 1 + (unsigned)random_below(&t->rng, 64));
            sim_step(t);
        }
        t->p = p;
        sim_settle(t);
        check_levels(t, 3 * p.sstable_bytes, &deepest); /* some were written for larger ones */
        strategy_sim_free(t);
    }
}

static unsigned files_in_window(const sim_table *t, int64_t window)
{
    unsigned n = 0;
    for (unsigned i = 0; i < t->n; i++)
        n += t->files[i].f.max_timestamp / t->p.window == window;
    return n;
}

static void time_window_settles(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        compaction_params p = params(STRATEGY_TIME_WINDOW);
        sim_table *t = strategy_sim_new(&p, seed);
        for (unsigned i = 0; i < 500; i++) {
            int64_t now = (i + 1) * p.window / 30, late = i > 60 && i % 25 == 0 ? p.window : 0;
            t->timestamp = now - late;
            sim_flush(t, 1 + (unsigned)random_below(&t->rng, 64));
            t->timestamp = now;
            for (unsigned k = 0; k < 3; k++)
                sim_step(t);
        }
        sim_settle(t);
        int64_t newest = t->timestamp / p.window;
        assert_true(newest == 16);
        for (int64_t w = 0; w < newest; w++)
            assert_int_equal(files_in_window(t, w), 1);
        assert_in_range(files_in_window(t, newest), 1, 30);
        strategy_sim_free(t);
    }
}

/* ---- given files ---- */

static struct {
    compaction_params p;
    strategy_file files[64];
    unsigned n;
    int64_t now_s, gc_before_s, memtable_min_timestamp;
    arena arena;
    strategy_choice choice;
} G;

static int begin(void **state)
{
    (void)state;
    memset(&G, 0, sizeof G);
    G.p = params(STRATEGY_SIZE_TIERED);
    G.now_s = 10 * 86400;
    G.gc_before_s = 9 * 86400;
    G.memtable_min_timestamp = INT64_MAX;
    arena_init(&G.arena, 4096);
    return 0;
}

static int done(void **state)
{
    (void)state;
    arena_done(&G.arena);
    return 0;
}

/* Keys of one letter. */
static strategy_file *file(unsigned level, unsigned entries, const char *first, const char *last)
{
    strategy_file *f = &G.files[G.n++];
    *f = (strategy_file){.generation = G.n,
                         .size = (uint64_t)entries * ENTRY_BYTES,
                         .level = level,
                         .min_timestamp = G.n * 100,
                         .max_timestamp = G.n * 100 + 99,
                         .max_local_deletion_s = NO_DELETION_TIME,
                         .first = bytes_str(first),
                         .last = bytes_str(last)};
    return f;
}

/* What is chosen, as text: "0 1 2 > level", with "expired" or "tombstones"; "" nothing. */
static const char *next(void)
{
    const char *text = "";
    strategy_table t = {G.files, G.n, G.now_s, G.gc_before_s, G.memtable_min_timestamp};
    if (!strategy_next(&G.p, &t, &G.arena, &G.choice))
        return text;
    for (unsigned i = 0; i < G.n; i++)
        for (unsigned k = 0; k < G.choice.n; k++)
            if (G.choice.files[k] == i)
                text = arena_printf(&G.arena, "%s%u ", text, i);
    return arena_printf(&G.arena, "%s> %u%s%s", text, G.choice.level,
                        G.choice.expired ? " expired" : "",
                        G.choice.tombstones ? " tombstones"
                        : G.choice.move     ? " moved"
                                            : "");
}

static void like_sizes_go_together(void **state)
{
    (void)state;
    unsigned sizes[] = {100, 1000, 110, 1100, 90, 900, 105, 1050, 1, 5000};
    for (unsigned i = 0; i < 10; i++)
        file(0, sizes[i], "a", "z");
    assert_string_equal(next(), "0 2 4 6 > 0"); /* of two buckets the one with smaller files */
    G.files[1].reads = 100000000;
    assert_string_equal(next(), "1 3 5 7 > 0"); /* or the one that is read */
    G.files[1].busy = true;
    assert_string_equal(next(), "0 2 4 6 > 0");
    G.files[0].set_aside = true;
    assert_string_equal(next(), "");
    G.p.min_threshold = 3;
    G.p.max_threshold = 3;
    assert_string_equal(next(), "2 4 6 > 0");
    G.p.bucket_low = 0.99; /* 90 and 105 are no bucket then */
    G.p.bucket_high = 1.01;
    assert_string_equal(next(), "");
    G.p.min_sstable_bytes = 10000 * (uint64_t)ENTRY_BYTES; /* all are small */
    assert_string_equal(next(), "2 3 4 > 0");
}

static void coldest_stay_behind(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 6; i++)
        file(0, 100, "a", "z")->reads = i == 2 || i == 4 ? 1 : 50 + i;
    G.p.max_threshold = 4;
    assert_string_equal(next(), "0 1 3 5 > 0");
}

static void expired_files_go(void **state)
{
    (void)state;
    strategy_file *old = file(0, 10, "a", "m"), *other = file(0, 10, "k", "z");
    assert_string_equal(next(), "");
    old->max_local_deletion_s = 9 * 86400;
    assert_string_equal(next(), ""); /* gc_grace is not over */
    old->max_local_deletion_s--;
    assert_string_equal(next(), "0 > 0 expired");
    other->min_timestamp = old->max_timestamp; /* may be shadowed */
    assert_string_equal(next(), "");
    other->first = bytes_str("n"); /* not there */
    assert_string_equal(next(), "0 > 0 expired");
    other->first = bytes_str("m");
    other->set_aside = true;
    assert_string_equal(next(), "");
    other->max_local_deletion_s = 0; /* has expired itself, but cannot be touched */
    assert_string_equal(next(), "0 > 0 expired");
    other->set_aside = false;
    assert_string_equal(next(), "0 1 > 0 expired");
    G.memtable_min_timestamp = old->max_timestamp; /* the memtables may hold older things */
    assert_string_equal(next(), "");
    G.p.unsafe_expiration = true;
    assert_string_equal(next(), "0 1 > 0 expired");
    old->busy = true;
    assert_string_equal(next(), "1 > 0 expired");
    G.p.only_repaired_tombstones = true;
    assert_string_equal(next(), "");
}

static void tombstones_alone(void **state)
{
    (void)state;
    strategy_file *f = file(0, 10, "a", "m"), *other = file(0, 100, "k", "z");
    f->droppable = 0.2;
    assert_string_equal(next(), ""); /* more than that */
    f->droppable = 0.21;
    assert_string_equal(next(), "0 > 0 tombstones");
    f->created_s = G.now_s - G.p.tombstone_interval_s + 1; /* too young */
    assert_string_equal(next(), "");
    f->created_s--;
    assert_string_equal(next(), "0 > 0 tombstones");
    other->min_timestamp = 0; /* they are needed */
    assert_string_equal(next(), "");
    G.p.unchecked_tombstones = true;
    assert_string_equal(next(), "0 > 0 tombstones");
    other->droppable = 0.3;
    assert_string_equal(next(), "1 > 0 tombstones"); /* the larger */
    G.p.strategy = STRATEGY_TIME_WINDOW;
    assert_string_equal(next(), "0 > 0 tombstones"); /* the smaller */
    G.p.strategy = STRATEGY_LEVELED;
    other->level = 1;
    assert_string_equal(next(), "1 > 1 tombstones"); /* the deeper */
    assert_true(G.choice.max_output_bytes == G.p.sstable_bytes);
    other->busy = true;
    assert_string_equal(next(), "0 > 0 tombstones");
    G.p.only_repaired_tombstones = true;
    assert_string_equal(next(), "");
    G.p.only_repaired_tombstones = false;
    G.p.tombstone_threshold = INFINITY;
    assert_string_equal(next(), "");
}

/* Without a pause it still does not turn round and round. */
static void tombstones_have_a_pause(void **state)
{
    (void)state;
    strategy_file *f = file(0, 10, "a", "m");
    f->droppable = 1;
    f->created_s = G.now_s;
    G.p.tombstone_interval_s = 0;
    G.p.unchecked_tombstones = true;
    assert_string_equal(next(), "");
    G.now_s++;
    assert_string_equal(next(), "0 > 0 tombstones");
}

static void levels_take_turns(void **state)
{
    (void)state;
    G.p.strategy = STRATEGY_LEVELED;
    static const char *const keys[] = {"a", "c", "e", "g", "i"};
    for (unsigned i = 0; i < 5; i++) /* 300 entries, 256 may be */
        file(1, 60, keys[i], arena_printf(&G.arena, "%sx", keys[i]));
    strategy_file *below = file(2, 60, "cx", "d");
    assert_string_equal(next(), "2 > 2"); /* the first one past the newest file below */
    below->last = bytes_str("e");
    assert_string_equal(next(), "3 > 2");
    G.files[3].busy = true; /* now it is little enough */
    assert_string_equal(next(), "");
    file(1, 60, "m", "n");
    assert_string_equal(next(), "4 > 2");
    below->last = bytes_str("z");
    assert_string_equal(next(), "0 > 2"); /* round */
    below->first = bytes_str("aa");
    assert_string_equal(next(), "0 5 > 2"); /* and what overlaps it */
    below->busy = true;
    assert_string_equal(next(), "");
    below->set_aside = true;
    assert_string_equal(next(), "0 > 2");
    G.p.move_single = true;
    assert_string_equal(next(), "0 > 2 moved");
    below->set_aside = below->busy = false;
    assert_string_equal(next(), "0 5 > 2");
}

static void level0_goes_down_together(void **state)
{
    (void)state;
    G.p.strategy = STRATEGY_LEVELED;
    file(0, 10, "c", "d");
    file(0, 10, "g", "h");
    file(0, 10, "a", "a");
    assert_string_equal(next(), ""); /* too little */
    file(0, 10, "x", "z");
    assert_string_equal(next(), "0 1 2 3 > 0");
    assert_true(G.choice.max_output_bytes == 0);
    G.files[3].size = 60 * ENTRY_BYTES;
    assert_string_equal(next(), "0 1 2 3 > 1");
    file(1, 60, "e", "f"); /* lies between */
    file(1, 60, "zz", "zzz");
    assert_string_equal(next(), "0 1 2 3 4 > 1");
    G.files[4].busy = true;
    assert_string_equal(next(), "");
    G.files[4].busy = false;
    G.files[1].busy = true; /* nothing may go past it */
    assert_string_equal(next(), "");
    G.files[0].size = 70 * ENTRY_BYTES; /* but what is on one side may */
    assert_string_equal(next(), "0 2 > 1");
    G.files[1].busy = false;
    G.files[1].set_aside = true; /* as if it were not there */
    assert_string_equal(next(), "0 2 3 4 > 1");
    G.p.max_threshold = 2;
    assert_string_equal(next(), "0 2 > 1"); /* the oldest */
}

static void level0_waits_for_deeper_levels(void **state)
{
    (void)state;
    G.p.strategy = STRATEGY_LEVELED;
    for (unsigned i = 0; i < 32; i++)
        file(0, 5, "a", "z");
    file(1, 300, "a", "b");
    assert_string_equal(next(), "32 > 2");
    file(0, 5, "a", "z"); /* unless it has too many files */
    assert_true(next() && G.choice.level == 0 && G.choice.n == 32);
    G.files[32].busy = true; /* it cannot go down, but get less */
    for (unsigned i = 0; i < 28; i++)
        G.files[i].busy = true;
    assert_string_equal(next(), "28 29 30 31 33 > 0");
}

static void stranded_files_come_up(void **state)
{
    (void)state;
    G.p.strategy = STRATEGY_LEVELED;
    file(0, 100, "c", "t");
    file(3, 60, "a", "b");
    file(3, 60, "d", "e");
    assert_string_equal(next(), "0 2 > 1");
    for (unsigned i = 0; i < 16; i++) /* level 2, with 1024 entries, has no room */
        file(2, 60, "f", "f");
    assert_string_equal(next(), "0 > 1");
}

static void windows_end_in_one_file(void **state)
{
    (void)state;
    G.p.strategy = STRATEGY_TIME_WINDOW;
    G.p.window = 100;
    for (unsigned i = 0; i < 8; i++)
        file(0, 10 + i, "a", "z")->max_timestamp = i < 3 ? 150 : i < 5 ? -150 : 350;
    assert_string_equal(next(), "0 1 2 > 0"); /* the newest has too few */
    file(0, 10, "a", "z")->max_timestamp = 399;
    assert_string_equal(next(), "5 6 7 8 > 0");
    G.files[8].busy = true;
    G.files[1].busy = true;
    assert_string_equal(next(), "0 2 > 0");
    G.files[2].set_aside = true;
    assert_string_equal(next(), "3 4 > 0"); /* before 1970 */
    G.files[3].busy = true;
    assert_string_equal(next(), "");
    G.files[2].set_aside = G.files[1].busy = false;
    G.p.min_threshold = G.p.max_threshold = 2;
    G.files[5].busy = G.files[6].busy = true;
    assert_string_equal(next(), "0 1 > 0"); /* the smallest */
}

static const char *major(void)
{
    strategy_choice *c;
    const char *text = "";
    unsigned n = strategy_major(&G.p, G.files, G.n, &G.arena, &c);
    for (unsigned i = 0; i < n; i++) {
        for (unsigned k = 0; k < c[i].n; k++)
            text = arena_printf(&G.arena, "%s%u ", text, c[i].files[k]);
        text = arena_printf(&G.arena, "%s> %u; ", text, c[i].level);
    }
    return text;
}

static void major_takes_all(void **state)
{
    (void)state;
    assert_string_equal(major(), "");
    for (unsigned i = 0; i < 5; i++)
        file(i % 2, 100, "a", "z");
    G.files[4].busy = true;
    assert_string_equal(major(), "0 1 2 3 > 0; ");
    G.p.strategy = STRATEGY_LEVELED; /* 400 entries: level 1 takes 256 */
    assert_string_equal(major(), "0 1 2 3 > 2; ");
    G.files[3].set_aside = G.files[2].set_aside = true;
    assert_string_equal(major(), "0 1 > 1; ");
    G.p.strategy = STRATEGY_TIME_WINDOW;
    G.p.window = 200;
    G.files[3].set_aside = G.files[2].set_aside = false;
    assert_string_equal(major(), "3 > 0; 1 2 > 0; 0 > 0; ");
}

static void pending_is_estimated(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 40; i++)
        file(0, 100, "a", "z");
    assert_int_equal(strategy_pending(&G.p, G.files, G.n, G.now_s), 2);
    assert_int_equal(strategy_pending(&G.p, G.files, 3, G.now_s), 0);
    G.p.strategy = STRATEGY_TIME_WINDOW;
    G.p.window = 100;
    for (unsigned i = 0; i < 40; i++)
        G.files[i].max_timestamp = 50;
    G.files[39].max_timestamp = 150;
    assert_int_equal(strategy_pending(&G.p, G.files, G.n, G.now_s), 2);
    G.p.strategy = STRATEGY_LEVELED;
    assert_int_equal(strategy_pending(&G.p, G.files, G.n, G.now_s), 2);
    for (unsigned i = 0; i < 40; i++)
        G.files[i].level = 1; /* 4000 entries where 256 may be, in files of 64 */
    assert_int_equal(strategy_pending(&G.p, G.files, G.n, G.now_s), 59);
}

/* Three files of each size are as they should be, however many sizes there are. */
static void few_of_a_size_do_not_wait(void **state)
{
    (void)state;
    G.p.min_sstable_bytes = 1;
    for (unsigned i = 0; i < 24; i++)
        file(0, 100ull << (i / 3 * 2), "a", "z");
    assert_int_equal(strategy_waiting(&G.p, G.files, G.n), 0);
    file(0, 100, "a", "z");
    G.files[G.n - 1].busy = true;
    assert_int_equal(strategy_waiting(&G.p, G.files, G.n), 4);
    G.p.strategy = STRATEGY_LEVELED;
    assert_int_equal(strategy_waiting(&G.p, G.files, G.n), 25);
    G.p.strategy = STRATEGY_TIME_WINDOW;
    assert_int_equal(strategy_waiting(&G.p, G.files, G.n), 0);
}

/* ---- runs, pools and free space ---- */

static void runs_count_as_files(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 6; i++)
        file(0, 50, i % 2 ? "a" : "n", i % 2 ? "m" : "z")->run = 1 + i / 2;
    assert_string_equal(next(), "");
    assert_int_equal(strategy_pending(&G.p, G.files, G.n, G.now_s), 0);
    strategy_file *whole = file(0, 100, "a", "z");
    assert_string_equal(next(), "0 1 2 3 4 5 6 > 0");
    assert_int_equal(strategy_waiting(&G.p, G.files, G.n), 4);
    whole->pool = 2;
    assert_string_equal(next(), "");
    G.p.strategy = STRATEGY_TIME_WINDOW;
    G.n = 2;
    file(0, 1, "a", "z")->max_timestamp = G.p.window;
    assert_string_equal(next(), ""); /* the old window has one run */
}

/* The number of files that are chosen. */
static unsigned next_with_space(unsigned node_entries, unsigned free_entries)
{
    strategy_table t = {G.files, G.n, G.now_s, G.gc_before_s, INT64_MAX};
    t.node_bytes = (uint64_t)node_entries * ENTRY_BYTES;
    t.free_bytes = (uint64_t)free_entries * ENTRY_BYTES;
    t.shard_bytes = (uint64_t)10 * ENTRY_BYTES;
    return strategy_next(&G.p, &t, &G.arena, &G.choice) ? G.choice.n : 0;
}

static void a_whole_file_is_divided_while_it_fits(void **state)
{
    (void)state;
    strategy_file *f = file(0, 300, "a", "z");
    f->is_divisible = true;
    assert_int_equal(next_with_space(300, 1000), 0);
    assert_int_equal(next_with_space(300, 500), 1);
    assert_int_equal(next_with_space(300, 200), 0);
    f->is_divisible = false;
    assert_int_equal(next_with_space(300, 500), 0);
}

static bool shadows_another(const strategy_file *f)
{
    for (const strategy_file *o = G.files; o < G.files + G.n; o++)
        if (o != f && o->max_local_deletion_s && o->min_timestamp <= f->max_timestamp &&
            bytes_cmp(f->first, o->last) <= 0 && bytes_cmp(o->first, f->last) <= 0)
            return true;
    return false;
}

static void expired_files_by_comparing_all_pairs(void **state)
{
    (void)state;
    random_state r;
    random_seed(&r, 1);
    G.p.min_threshold = G.p.max_threshold = 100;
    for (unsigned round = 0; round < 2000; round++) {
        G.n = 0;
        for (uint64_t i = 1 + random_below(&r, 12); i > 0; i--) {
            int first = 'a' + (int)random_below(&r, 20);
            strategy_file *f = file(0, 1, arena_printf(&G.arena, "%c", first),
                                    arena_printf(&G.arena, "%c", first + (int)random_below(&r, 5)));
            f->min_timestamp = (int64_t)random_below(&r, 10);
            f->max_timestamp = f->min_timestamp + (int64_t)random_below(&r, 4);
            f->max_local_deletion_s = random_below(&r, 2) ? 0 : NO_DELETION_TIME;
        }
        const char *wanted = "";
        for (unsigned i = 0; i < G.n; i++)
            if (!G.files[i].max_local_deletion_s && !shadows_another(&G.files[i]))
                wanted = arena_printf(&G.arena, "%s%u ", wanted, i);
        assert_string_equal(next(), *wanted ? arena_printf(&G.arena, "%s> 0 expired", wanted) : "");
    }
}

#define given(test) cmocka_unit_test_setup_teardown(test, begin, done)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(size_tiered_settles),
        cmocka_unit_test(leveled_settles),
        cmocka_unit_test(leveled_falls_behind),
        cmocka_unit_test(strategies_change),
        cmocka_unit_test(time_window_settles),
        given(like_sizes_go_together),
        given(coldest_stay_behind),
        given(expired_files_go),
        given(tombstones_alone),
        given(tombstones_have_a_pause),
        given(levels_take_turns),
        given(level0_goes_down_together),
        given(level0_waits_for_deeper_levels),
        given(stranded_files_come_up),
        given(windows_end_in_one_file),
        given(major_takes_all),
        given(pending_is_estimated),
        given(few_of_a_size_do_not_wait),
        given(runs_count_as_files),
        given(a_whole_file_is_divided_while_it_fits),
        given(expired_files_by_comparing_all_pairs),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
