/* flip.c: bits rot. SSTables of every compression, commit log segments and the manifest of a
 * storage that was closed in order are damaged, one file at a time; then it is opened and read.
 *
 * Every damage is detected, by an error that names the file and an offset, or does not matter: no
 * answer is wrong. What cannot be told from a write that a power failure cut short is left out:
 * damage to the end of the manifest, or of a segment, together with the mark that follows the last
 * record. Of a segment it may take records, whole ones.
 */
#include <stdio.h>

#include "base/must.h"
#include "storage/format/segment.h"
#include "tests/sim/sim_test.h"
#include "tests/sim/storage/tenant.h"

enum { DAMAGES = 2000, BLOCK = 512, MANIFEST_MARK = 12 };

typedef enum file_kind { FILE_SSTABLE, FILE_SEGMENT, FILE_MANIFEST, N_FILE_KINDS } file_kind;

typedef struct victim {
    char path[160];
    file_kind kind;
    uint64_t size;
} victim;

typedef struct rot {
    store st;
    random_state random;
    sim_disk *whole;
    tenant tenants[N_TENANT_KINDS], reading[N_TENANT_KINDS];
    vec(victim) files;
    const victim *file;
    bool marked;  /* the damage touches the mark at the end, and more */
    bool noticed; /* an error told of it */
    uint64_t counts[N_FILE_KINDS], detected[N_FILE_KINDS];
} rot;

static uint64_t below(rot *x, uint64_t n)
{
    return random_below(&x->random, n);
}

/* ---- what is to be damaged ---- */

static void co_fn fill_table(tenant *c, unsigned kind)
{
    c->options.compaction.enabled = false;
    c->options.compression.kind = (compression_kind)(kind % 4);
    tenant_set_table(c);
    for (unsigned i = 0; i < 3; i++) {
        for (unsigned k = 0; k < 30; k++)
            tenant_do(c, STEP_WRITE);
        tenant_do(c, STEP_FLUSH);
        if (i == 0)
            tenant_do(c, STEP_SNAPSHOT);
        if (i == 1)
            tenant_do(c, STEP_COMPACT);
    }
    for (unsigned k = 0; k < 5; k++) /* these are in the commit log alone */
        tenant_do(c, STEP_WRITE);
}

static void co_fn fill_main(void *arg)
{
    rot *x = arg;
    err_info err = {0};
    if (store_open(&x->st, &err) < 0)
        store_fail(&x->st, "open: %s", err.text);
    unsigned kind = (unsigned)below(x, 4);
    for (unsigned i = 0; i < N_TENANT_KINDS; i++)
        fill_table(&x->tenants[i], kind + i);
    store_close(&x->st);
}

typedef struct listing {
    rot *x;
    const char *path;
} listing;

static void add_file(rot *x, const char *path, file_kind kind)
{
    victim v = {.kind = kind};
    file *f;
    snprintf(v.path, sizeof v.path, "%s", path);
    must(env_open(x->st.e, path, FILE_READ, &f, NULL) == 0 && file_size(f, &v.size, NULL) == 0);
    file_close(f);
    vec_push(&x->files, v);
}

static void add_below(void *arg, const char *name)
{
    const listing *l = arg;
    autofree char *path = xprintf("%s/%s", l->path, name);
    size_t n = strlen(name);
    listing below = {l->x, path};
    if (n > 4 && strcmp(name + n - 4, ".ldb") == 0)
        add_file(l->x, path, FILE_SSTABLE);
    else if (n > 4 && strcmp(name + n - 4, ".log") == 0)
        add_file(l->x, path, FILE_SEGMENT);
    else if (strcmp(name, "MANIFEST") == 0)
        add_file(l->x, path, FILE_MANIFEST);
    else
        env_list(l->x->st.e, path, add_below, &below, NULL);
}

static const victim *draw_file(rot *x)
{
    file_kind wanted = below(x, 8) < 5   ? FILE_SSTABLE
                       : below(x, 3) < 2 ? FILE_SEGMENT
                                         : FILE_MANIFEST;
    for (;;) {
        const victim *v = &x->files.p[below(x, x->files.n)];
        if (v->kind == wanted)
            return v;
    }
}

/* ---- damage ---- */

static uint64_t mark_begins(const victim *v)
{
    return v->size - (v->kind == FILE_MANIFEST  ? MANIFEST_MARK
                      : v->kind == FILE_SEGMENT ? RECORD_HEADER
                                                : 0);
}

static void change_byte(rot *x, uint64_t at, uint8_t difference)
{
    for (unsigned bit = 0; bit < 8; bit++)
        if (difference & 1u << bit)
            must(sim_node_corrupt(x->st.node, x->file->path, at, bit) == 0);
    x->marked |= difference && at >= mark_begins(x->file);
}

static void flip_one(rot *x)
{
    unsigned bit = (unsigned)below(x, 8);
    /* the mark alone does not matter */
    sim_node_corrupt(x->st.node, x->file->path, below(x, x->file->size), bit);
}

static void flip_some(rot *x)
{
    for (uint64_t n = 2 + below(x, 3); n; n--) {
        uint8_t difference = (uint8_t)(1u << below(x, 8));
        change_byte(x, below(x, x->file->size), difference);
    }
}

static void burst(rot *x)
{
    uint64_t n = 2 + below(x, 63), at = below(x, x->file->size);
    for (uint64_t i = at; i < at + n && i < x->file->size; i++)
        change_byte(x, i, (uint8_t)(1 + below(x, 255)));
}

static uint8_t *read_bytes(rot *x)
{
    uint8_t *p = xmalloc(x->file->size);
    file *f;
    must(env_open(x->st.e, x->file->path, FILE_READ, &f, NULL) == 0);
    must(file_pread(f, p, x->file->size, 0, NULL) == 0);
    file_close(f);
    return p;
}

static void zero_block(rot *x)
{
    uint8_t *p autofree = read_bytes(x);
    uint64_t at = below(x, x->file->size) / BLOCK * BLOCK;
    for (uint64_t i = at; i < at + BLOCK && i < x->file->size; i++)
        change_byte(x, i, p[i]);
}

static void swap_blocks(rot *x)
{
    uint8_t *p autofree = read_bytes(x);
    uint64_t n = x->file->size / BLOCK;
    if (n < 2) {
        burst(x);
        return;
    }
    uint64_t a = below(x, n) * BLOCK, b = below(x, n) * BLOCK;
    for (uint64_t i = 0; i < BLOCK; i++) {
        change_byte(x, a + i, p[a + i] ^ p[b + i]);
        change_byte(x, b + i, p[a + i] ^ p[b + i]);
    }
}

static void cut_short(rot *x)
{
    file *f;
    must(env_open(x->st.e, x->file->path, FILE_WRITE, &f, NULL) == 0);
    must(file_truncate(f, below(x, x->file->size), NULL) == 0);
    file_close(f);
    x->marked = x->file->kind != FILE_SSTABLE;
}

static void add_garbage(rot *x)
{
    uint8_t garbage[64];
    file *f;
    for (size_t i = 0; i < sizeof garbage; i++)
        garbage[i] = (uint8_t)below(x, 256);
    must(env_open(x->st.e, x->file->path, FILE_WRITE, &f, NULL) == 0);
    must(file_append(f, garbage, 1 + below(x, sizeof garbage), NULL) == 0);
    file_close(f);
}

/* Returns what it did; false: nothing that can be told from a write cut short. */
static bool damage(rot *x, const char **ret_what)
{
    static const struct {
        void (*fn)(rot *x);
        const char *what;
    } ways[] = {
        {flip_one, "a bit"},         {flip_one, "a bit"},   {flip_one, "a bit"},
        {flip_some, "some bits"},    {burst, "some bytes"}, {zero_block, "a block of zeros"},
        {swap_blocks, "two blocks"}, {cut_short, "a cut"},  {add_garbage, "a tail"}};
    uint64_t i = below(x, ARRAY_LEN(ways));
    x->file = draw_file(x);
    x->marked = false;
    *ret_what = ways[i].what;
    ways[i].fn(x);
    return x->file->kind != FILE_MANIFEST || !x->marked;
}

/* ---- what comes of it ---- */

static bool is_concerned(const rot *x, const tenant *c)
{
    char id[33];
    for (int i = 0; i < 16; i++)
        snprintf(id + 2 * i, 3, "%02x", c->table.b[i]);
    return x->file->kind != FILE_SSTABLE || strstr(x->file->path, id);
}

static void co_fn look(rot *x, tenant *c)
{
    tenant_set_table(c);
    tenant_survey(c);
    for (int i = 0; !c->lost && i < 2; i++)
        tenant_ask(c);
    if (!c->lost) { /* half of the snapshot's files are only there */
        tenant_do(c, STEP_RESTORE);
        tenant_ask(c);
    }
    x->noticed |= c->refused > 0;
}

static void co_fn look_main(void *arg)
{
    rot *x = arg;
    err_info err = {0};
    int r = store_open(&x->st, &err);
    if (r < 0) {
        store_judge(&x->st, CONCERNS_LOG | CONCERNS_TABLES, "open", r, &err);
        x->noticed = true;
        return;
    }
    for (unsigned i = 0; i < N_TENANT_KINDS; i++)
        if (is_concerned(x, &x->reading[i]))
            look(x, &x->reading[i]);
    store_close(&x->st);
}

static void co_fn one_damage(rot *x, unsigned number)
{
    const char *what;
    do
        store_give_disk(&x->st, x->whole, false);
    while (!damage(x, &what));
    for (unsigned i = 0; i < N_TENANT_KINDS; i++) {
        tenant_copy(&x->reading[i], &x->tenants[i], &x->st);
        tenant_lost(&x->reading[i], x->marked ? LOST_UNSYNCED : LOST_MEMORY);
    }
    snprintf(x->st.phase, sizeof x->st.phase, "damage %u, %s in %s", number, what, x->file->path);
    x->st.faulty_path = x->file->path;
    x->noticed = false;
    store_run(&x->st, look_main, x);
    for (unsigned i = 0; i < N_TENANT_KINDS; i++)
        tenant_done(&x->reading[i]);
    x->counts[x->file->kind]++;
    x->detected[x->file->kind] += x->noticed;
}

static void co_fn run(sim *s, uint64_t seed, sim_report *report)
{
    rot *x = xzalloc(sizeof *x);
    random_seed(&x->random, seed);
    store_init(&x->st, s, 1);
    x->st.o.sync = SYNC_PERIODIC;
    x->st.o.sync_period_ms = 10000;
    x->st.o.segment_bytes = 8 << 10;
    x->st.o.disk_failure = POLICY_IGNORE;
    for (unsigned i = 0; i < N_TENANT_KINDS; i++)
        tenant_init(&x->tenants[i], &x->st, &menu_busy, (tenant_kind)i, i, seed);
    store_run(&x->st, fill_main, x);
    x->whole = sim_node_copy_disk(x->st.node);
    listing data = {x, x->st.o.data_dir}, log = {x, x->st.o.commitlog_dir};
    env_list(x->st.e, data.path, add_below, &data, NULL);
    env_list(x->st.e, log.path, add_below, &log, NULL);
    x->st.may_fail = x->st.lies = true;
    for (unsigned i = 0; i < DAMAGES; i++)
        one_damage(x, i);
    for (unsigned i = 0; i < N_FILE_KINDS; i++) {
        report->operations += x->counts[i];
        report->faults += x->detected[i];
    }
    sim_say(s,
            "%llu of %llu damages of SSTables were noticed, %llu of %llu of segments, %llu of "
            "%llu of the manifest",
            (unsigned long long)x->detected[0], (unsigned long long)x->counts[0],
            (unsigned long long)x->detected[1], (unsigned long long)x->counts[1],
            (unsigned long long)x->detected[2], (unsigned long long)x->counts[2]);
    for (unsigned i = 0; i < N_TENANT_KINDS; i++)
        tenant_done(&x->tenants[i]);
    sim_disk_free(x->whole);
    vec_done(&x->files);
    free(x);
}

const workload workload_storage_flip = {"storage-flip",
                                        "damaged files are noticed, and no answer is wrong", run};
