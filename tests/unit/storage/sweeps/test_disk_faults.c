/* Fails each disk operation of each storage operation in turn (docs/operate/disk-failures.md).
 *
 * The operation gives the right answer or an error of the disk. The rows are those from before or
 * after it, and those from after it if it succeeded, also across a power failure. It succeeds when
 * it is repeated on a disk that works.
 */
#include "base/hash.h"
#include "tests/unit/storage/sweeps/scene.h"
#include "tests/unit/test_main.h"

typedef struct fault_way {
    const char *name;
    sim_fault_kind kind;
    unsigned ops;
    int times;
    bool power_fails; /* after the operation */
} fault_way;

static const fault_way WAYS[] = {
    {"fails once", SIM_EIO, SIM_ANY},
    {"fails from then on", SIM_EIO, SIM_ANY, -1, true},
    {"finds no space", SIM_ENOSPC, SIM_APPEND | SIM_TRUNCATE | SIM_NAMES},
    {"reads a wrong bit", SIM_FLIP, SIM_READ, 0, true},
    {"is cut by a power failure", SIM_CRASH, SIM_WRITES, 0, true},
};

typedef struct sweep {
    const operation *op;
    sim_disk *disk; /* before the operation */
    uint64_t rows_before, rows_after, answer;
    /* one run */
    scene x;
    const fault_way *way;
    uint64_t nth;
    int result;
} sweep;

static void expect(const sweep *w, bool holds, const char *what)
{
    if (holds)
        return;
    fprintf(stderr, "%s, where disk operation %llu %s: %s (%s: %s)\n", w->op->name,
            (unsigned long long)w->nth, w->way ? w->way->name : "works", what, err_name(w->result),
            w->x.n.err.text);
    abort();
}

static void fill(void *arg)
{
    sweep *w = arg;
    scene_fill(&w->x);
    if (w->op->prepare)
        w->op->prepare(&w->x);
    scene_stop(&w->x);
    scene_sync_disk(&w->x);
}

static void run_operation(sweep *w)
{
    w->x.answer.n = 0;
    w->x.n.err = (err_info){0};
    w->result = w->op->run(&w->x);
}

static bool has_answered(const sweep *w)
{
    return w->result == 0 && (w->op->omits || hash_fast(buf_view(&w->x.answer)) == w->answer);
}

static void run_undisturbed(void *arg)
{
    sweep *w = arg;
    if (!w->op->offline) {
        scene_start(&w->x);
        w->rows_before = scene_rows(&w->x);
    }
    run_operation(w);
    expect(w, w->result == 0, "it failed");
    expect(w, w->op->warns || !w->x.warnings, "it logged a warning");
    w->answer = hash_fast(buf_view(&w->x.answer));
    if (w->op->offline)
        scene_start(&w->x);
    w->rows_after = scene_rows(&w->x);
    scene_stop(&w->x);
}

static bool fits_fault(int r, sim_fault_kind kind)
{
    return r == ERR_IO || (kind == SIM_ENOSPC && r == ERR_NO_SPACE) ||
           (kind == SIM_FLIP && r == ERR_CORRUPT);
}

static void repeat_and_check(void *arg)
{
    sweep *w = arg;
    scene *x = &w->x;
    if (w->result < 0 && !w->op->offline) {
        if (!x->n.s)
            scene_start(x);
        uint64_t rows = scene_rows(x);
        expect(w, rows == w->rows_before || rows == w->rows_after, "the failure changed rows");
    }
    if (w->result < 0) {
        run_operation(w);
        expect(w, has_answered(w), "the second attempt failed, or its answer is wrong");
    }
    if (!x->n.s)
        scene_start(x);
    expect(w, scene_rows(x) == w->rows_after, "the rows are wrong");
    if (w->op->inspect)
        w->op->inspect(x);
    scene_stop(x);
}

static void run_disturbed(void *arg)
{
    sweep *w = arg;
    sim *s = w->x.n.sim;
    if (!w->op->offline)
        scene_start(&w->x);
    sim_fault(s, w->way->kind, w->way->ops, NULL, w->nth, w->way->times);
    run_operation(w);
    if (w->result < 0)
        expect(w, fits_fault(w->result, w->way->kind) && w->x.n.err.text[0], "the error is wrong");
    else
        expect(w, has_answered(w), "the answer is wrong");
    if (w->way->power_fails)
        sim_crash(s);
}

static void begin(sweep *w)
{
    scene_init(&w->x, w->nth + 1);
    sim_node_restore_disk(sim_home(w->x.n.sim), w->disk);
}

/* False: the operation has fewer disk operations of this kind. */
static bool try_fault(sweep *w)
{
    begin(w);
    sim *s = w->x.n.sim;
    w->result = ERR_IO;
    bool ended = sim_run_main(s, run_disturbed, w);
    expect(w, ended || sim_crashed(s), "it hangs");
    bool met = sim_node_faults_met(sim_home(s)) > 0;
    sim_heal(s);
    if (sim_crashed(s))
        w->x.n.s = NULL;
    expect(w, sim_run_main(s, repeat_and_check, w), "the second attempt hangs");
    scene_done(&w->x);
    return met;
}

/* As in the simulator, ILION_SIM_STRIDE=n tries only one of n disk operations. */
static unsigned long stride(void)
{
    const char *text = getenv("ILION_SIM_STRIDE");
    unsigned long n = text ? strtoul(text, NULL, 10) : 1;
    return n ? n : 1;
}

static void sweep_operation(void **state)
{
    sweep w = {.op = *state};
    scene_init(&w.x, 1);
    check(sim_run_main(w.x.n.sim, fill, &w));
    w.disk = sim_node_copy_disk(sim_home(w.x.n.sim));
    scene_done(&w.x);
    begin(&w);
    check(sim_run_main(w.x.n.sim, run_undisturbed, &w));
    scene_done(&w.x);
    unsigned runs = 0;
    for (w.way = WAYS; w.way < WAYS + ARRAY_LEN(WAYS); w.way++)
        if (!w.op->trusts_reads || w.way->kind != SIM_FLIP)
            for (w.nth = 1; try_fault(&w); w.nth += stride())
                runs++;
    check(runs > 0);
    sim_disk_free(w.disk);
}

static int sweep_all(const operation *all, const char *only)
{
    int failed = 0;
    for (const operation *op = all; op->name; op++) {
        const struct CMUnitTest one[] = {{op->name, sweep_operation, .initial_state = (void *)op}};
        if (!only || strcmp(only, op->name) == 0)
            failed += cmocka_run_group_tests(one, NULL, NULL);
    }
    return failed;
}

/* An argument names the only operation to run. */
TEST_MAIN()
{
    const char *only = argc > 1 ? argv[1] : NULL;
    return sweep_all(queries, only) + sweep_all(changes, only) + sweep_all(log_operations, only) +
           sweep_all(index_operations, only);
}
