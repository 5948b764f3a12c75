#include "server/backup/restore/download.h"

#include "server/backup/jobs/coverage.h"
#include "server/backup/jobs/internal.h"
#include "server/backup/restore/fetch.h"

enum { STAGING_ATTEMPTS = 3, FILE_COST_BYTES = 256 << 10 };

/* An SSTable of the backup that belongs to one of the restored tables. */
typedef struct source {
    const backup_part *part;
    part_table *table;
    const part_file *file;
    unsigned target;
    bool is_lost;
} source;

typedef struct download {
    backup_task *task;
    job *job;
    const restore_order *order;
    backup_contents contents;
    map judged; /* the ids of the tables whose rows come from the parts */
    unsigned n_sources;
    source *sources; /* the largest first */
    fetch_work work;
    source **planned; /* for each file of the work */
} download;

/* ---- the plan ---- */

static void add_sources(download *d, const backup_part *p, part_table *x, const restore_target *to)
{
    if (!to || replay_truncates_part(&d->order->replay, &p->host, x))
        return;
    for (const part_file *f = x->files; f < x->files + x->n_files; f++) {
        d->sources = arena_grow(&d->task->arena, d->sources, d->n_sources, sizeof(source));
        d->sources[d->n_sources++] = (source){p, x, f, (unsigned)(to - d->order->targets)};
    }
}

static int largest_first(const void *a, const void *b)
{
    uint64_t x = ((const source *)a)->file->size, y = ((const source *)b)->file->size;
    return (x < y) - (x > y);
}

static int find_sources(backup_task *t, void *arg)
{
    download *d = arg;
    backup_contents *c = &d->contents;
    const restore_order *o = d->order;
    map targets = {.arena = &t->arena};
    d->judged.arena = &t->arena;
    c->only = &d->judged;
    for (restore_target *x = o->targets; x < o->targets + o->n; x++) {
        map_put(&targets, uuid_bytes(&x->source), x);
        if (replay_last_event_us(&o->replay, &x->source, true) <= c->manifest->frozen_ms * 1000)
            map_put(&d->judged, uuid_bytes(&x->source), x);
    }
    int r = contents_read(t, c);
    for (const backup_part *p = c->parts; p < c->parts + c->n_parts; p++)
        for (part_table *x = p->tables; x < p->tables + p->n_tables; x++)
            add_sources(d, p, x, map_get(&targets, uuid_bytes(&x->id)));
    if (d->n_sources)
        qsort(d->sources, d->n_sources, sizeof *d->sources, largest_first);
    return r;
}

static unsigned least_loaded(uint64_t *loads, unsigned n, uint64_t bytes)
{
    unsigned least = 0;
    for (unsigned i = 1; i < n; i++)
        least = loads[i] < loads[least] ? i : least;
    loads[least] += bytes + FILE_COST_BYTES;
    return least;
}

static key_ranges trusted_ranges(const download *d, const source *s, map *known)
{
    bytes key = bytes_of(&s->table, sizeof s->table);
    key_ranges *found = map_get(known, key);
    if (!found) {
        map_put(known, key, found = arena_new(known->arena, key_ranges));
        *found = contents_trusted(&d->contents, s->part, s->table, known->arena);
    }
    return *found;
}

/* Assesses what is known to be lost, and shares out the files that are still needed. */
static int plan_files(backup_task *t, void *arg)
{
    download *d = arg;
    fetch_work *w = &d->work;
    map known = {.arena = &t->arena};
    uint64_t *loads = arena_array(&t->arena, uint64_t, w->n_nodes);
    int r = contents_assess(t, &d->contents);
    w->n_files = 0;
    w->files = arena_array(&t->arena, fetch_file, d->n_sources + 1);
    d->planned = arena_array(&t->arena, source *, d->n_sources + 1);
    for (source *s = d->sources; r == 0 && s < d->sources + d->n_sources; s++) {
        key_ranges wanted = trusted_ranges(d, s, &known);
        if (s->is_lost || !part_file_may_overlap(s->file, wanted))
            continue;
        d->planned[w->n_files] = s;
        w->files[w->n_files++] = (fetch_file){s->part->host, s->target, *s->file, wanted,
                                              least_loaded(loads, w->n_nodes, s->file->size)};
    }
    return r;
}

/* ---- what is lost ---- */

static const char *object_of(const source *s, arena *a)
{
    return data_object(&s->part->host, &s->table->id, s->file, a);
}

static void lose(download *d, source *s, const char *why)
{
    arena *a = &d->task->arena;
    const restore_target *x = &d->order->targets[s->target];
    s->is_lost = true;
    why = arena_printf(a, "%s (table %s.%s)", why, x->keyspace, x->name);
    contents_lose_file(&d->contents, s->table, s->file, (lost_object){object_of(s, a), why}, a);
}

/* Refuses a backup with gaps, unless the operator allows them. A point in time accepts no doubt. */
static int check_coverage(download *d)
{
    backup_task *t = d->task;
    const lost_objects *lost = &d->contents.lost;
    const char *gaps = coverage_summary(&d->contents, d->order->replay.at_ms, &t->arena);
    if (!gaps || d->job->order.allows_missing)
        return 0;
    return err_set(&t->err, ERR_CORRUPT,
                   "%.350s%s%s. Restore another backup, or add --allow-missing to restore the rest",
                   lost->n ? lost->p->why : "", lost->n ? ", and " : "", gaps);
}

/* ---- the phases ---- */

/* Returns the answers of all nodes, one behind the other. */
static int co_fn run_phase(download *d, fetch_phase phase, bytes *ret)
{
    buf encoded = {0}, args = {0}, answers = {0};
    fetch_work w = d->work;
    restore_order order = *d->order;
    w.phase = phase;
    w.n_files = phase == FETCH_FILES ? w.n_files : 0;
    fetch_work_encode(&w, &encoded);
    order.fetch = buf_view(&encoded);
    restore_order_encode(&order, &args);
    buf_done(&encoded);
    int r = job_run_step(d->job, STEP_FETCH, &args);
    for (unsigned i = 0; r == 0 && i < d->job->op.n; i++)
        buf_bytes(&answers, d->job->op.nodes[i].answer);
    *ret = buf_finish(&answers, &d->task->arena);
    return r;
}

/* 1: more objects are lost, so the plan has to change. */
static int co_fn try_files(download *d)
{
    bytes faults;
    int r = task_run(d->task, plan_files, d);
    if (r < 0 || (r = check_coverage(d)) < 0 || (r = run_phase(d, FETCH_PREPARE, &faults)) < 0 ||
        (r = run_phase(d, FETCH_FILES, &faults)) < 0)
        return r;
    for (reader in = reader_of(faults); rd_left(&in);) {
        uint64_t i = rd_vint(&in);
        bytes why = rd_vbytes(&in);
        if (in.bad || i >= d->work.n_files)
            return err_set(&d->task->err, ERR_PROTOCOL, "a malformed body: step of a restore");
        lose(d, d->planned[i], arena_str(&d->task->arena, why));
    }
    return faults.n > 0;
}

/* A file that was corrupted between the nodes or on their disks is staged again. */
static int co_fn stage(download *d)
{
    bytes corrupt = BYTES_EMPTY;
    for (unsigned attempt = 0; attempt < STAGING_ATTEMPTS; attempt++) {
        int r;
        do
            r = try_files(d);
        while (r > 0);
        if (r == 0 && d->order->replay.n_segments)
            r = run_phase(d, FETCH_LOGS, &corrupt);
        if (r < 0 || (r = run_phase(d, FETCH_CHECK, &corrupt)) < 0 || !corrupt.n)
            return r;
    }
    return err_set(&d->task->err, ERR_IO, "the files keep being corrupted on a node's disk: %.*s",
                   (int)corrupt.n, (const char *)corrupt.p);
}

int co_fn step_fetch(backup_task *t, reader *args, buf *answer)
{
    restore_order o;
    fetch_work w;
    int r = restore_order_read(t, args, &o);
    return r < 0 || (r = fetch_work_decode(t, &o, &w)) < 0 ? r : fetch_run(t, &o, &w, answer);
}

/* ---- the leader ---- */

static int find_unlisted(backup_task *t, void *arg)
{
    download *d = arg;
    object_listing stored;
    int r = object_list(t->destination, "data/", &t->arena, &stored, &t->err);
    for (source *s = d->sources; r == 0 && s < d->sources + d->n_sources; s++)
        if (catalog_check_file(t, &stored, object_of(s, &t->arena), s->file->size) < 0)
            lose(d, s, t->err.text);
    return r < 0 ? r : plan_files(t, d);
}

static int co_fn rehearse(download *d)
{
    unsigned segments = d->order->replay.n_segments;
    uint64_t bytes = 0;
    int r = task_run(d->task, find_unlisted, d);
    if (r < 0)
        return r;
    for (unsigned i = 0; i < d->work.n_files; i++)
        bytes += d->work.files[i].file.size;
    job_say(d->job, "The restore would download %u SSTable%s with %s, and %u commit log segment%s",
            d->work.n_files, d->work.n_files == 1 ? "" : "s", task_size_text(d->task, bytes),
            segments, segments == 1 ? "" : "s");
    return check_coverage(d);
}

int co_fn restore_download(restore_plan *p)
{
    job *j = p->job;
    backup_task *t = &j->task;
    download d = {t, j, &p->order, {&p->manifest}, .work.n_nodes = j->op.n};
    d.work.nodes = arena_array(&t->arena, uuid, j->op.n);
    for (unsigned i = 0; i < j->op.n; i++)
        d.work.nodes[i] = j->op.nodes[i].endpoint->host_id;
    int r = task_run(t, find_sources, &d);
    if (r == 0)
        r = j->order.is_dry_run ? rehearse(&d) : stage(&d);
    coverage_report(j, &d.contents);
    if (r == 0 && d.contents.lost.n && !d.contents.n_gaps)
        job_say(j, "Other replicas cover the damaged or missing objects");
    if (!j->order.is_dry_run)
        damage_remember(t, (damage_report){&p->manifest, d.contents.lost});
    return r;
}
