#include "tools/loader/load.h"

#include <inttypes.h>

#include "base/clock.h"
#include "tools/loader/create.h"
#include "tools/loader/journal.h"
#include "tools/loader/meter.h"
#include "tools/loader/own_reader.h"
#include "tools/loader/sender.h"

#define CHECKPOINT_S 1.0
enum { PIECES_PER_UPDATE = 16 };

typedef struct totals {
    uint64_t files, bytes, partitions, rows, dropped_cells, key_cells;
} totals;

typedef struct load {
    env *env;
    const loader_options *options;
    cluster *cluster; /* NULL without hosts */
    sender *sender;   /* NULL in a dry run */
    cassandra_schema definitions;
    journal journal;
    meter meter;
    refusals refusals;
    totals done;
    unsigned failures, resumed;
} load;

/* Files that are read as one: a single file, or those whose counters must be merged. */
typedef struct source {
    const cassandra_file *files;
    unsigned n;
    uint64_t bytes;
    const table *table;
    journal_key key;
    cassandra_reader *cassandra; /* or: */
    own_reader *own;
} source;

static uint64_t size_of(const cassandra_file *files, unsigned n)
{
    uint64_t size = 0;
    for (unsigned i = 0; i < n; i++)
        size += files[i].bytes;
    return size;
}

static void report_failure(load *l, const err_info *why)
{
    meter_clear(&l->meter);
    fprintf(stderr, "sstableloader: %s\n", why->text);
    l->failures++;
}

/* ---- one source ---- */

static cassandra_progress progress_of(const source *s)
{
    return s->own ? own_progress_of(s->own) : cassandra_progress_of(s->cassandra);
}

static int name_source(const source *s, const err_info *why, err_info *err)
{
    return err_set(err, why->code, "%s: %s", s->files->path, why->text);
}

/* The position does not pass a refused row, so that a resumed load reports that row again. */
static int checkpoint(load *l, const source *s, uint64_t position, err_info *err)
{
    err_info why;
    if (l->sender && sender_flush(l->sender, &why) < 0)
        return name_source(s, &why, err);
    if (l->refusals.rows == l->refusals.before)
        journal_record(&l->journal, &s->key, position);
    return refusals_status(&l->refusals, err);
}

static int send_piece(load *l, const source *s, arena *a, err_info *err)
{
    mutation m;
    err_info why;
    arena_reset(a);
    int r = s->own ? own_next(s->own, a, &m, err) : cassandra_next(s->cassandra, a, &m, err);
    if (r == 0 && l->sender && sender_add(l->sender, s->table, &m, &why) < 0)
        return name_source(s, &why, err);
    return r < 0 ? r : refusals_status(&l->refusals, err);
}

static int send_all(load *l, const source *s, bool resumed, err_info *err)
{
    arena a;
    arena_init(&a, 64 << 10);
    refusals_begin_source(&l->refusals, s->files->path);
    if (s->own)
        own_on_refusal(s->own, l->refusals.handler);
    else
        cassandra_on_refusal(s->cassandra, l->refusals.handler);
    double checkpoint_s = clock_mono_s() + CHECKPOINT_S;
    int r = send_piece(l, s, &a, err);
    uint64_t skipped = resumed ? progress_of(s).bytes : 0;
    l->meter.skipped_bytes += skipped;
    for (unsigned n = 1; r == 0; n++) {
        if (n % PIECES_PER_UPDATE == 0 || a.used > (64 << 10)) {
            cassandra_progress p = progress_of(s);
            meter_update(&l->meter, l->done.bytes + p.bytes - skipped, l->done.rows + p.rows);
            if (clock_mono_s() >= checkpoint_s) {
                r = checkpoint(l, s, p.resume, err);
                checkpoint_s = clock_mono_s() + CHECKPOINT_S;
            }
        }
        r = r < 0 ? r : send_piece(l, s, &a, err);
    }
    arena_done(&a);
    l->done.bytes += s->bytes - skipped;
    l->done.partitions += progress_of(s).partitions;
    l->done.rows += progress_of(s).rows;
    l->done.dropped_cells += progress_of(s).dropped_cells;
    l->done.key_cells += progress_of(s).key_cells;
    if (r == ERR_EOF)
        return checkpoint(l, s, JOURNAL_DONE, err);
    if (l->sender) /* what is in flight must not count for the next source */
        sender_flush(l->sender, &(err_info){0});
    return r;
}

static int verify(load *l, const source *s, err_info *err)
{
    int r = 0;
    for (const cassandra_file *f = s->files; f < s->files + s->n && r == 0; f++)
        r = input_is_own(f) ? own_verify(l->env, f, err) : cassandra_verify(l->env, f, err);
    return r;
}

/* A file is verified first, so that nothing of a damaged one is loaded. */
static int read_source(load *l, source *s, uint64_t position, err_info *err)
{
    int r = position ? 0 : verify(l, s, err);
    if (r == 0 && s->table)
        r = input_is_own(s->files)
                ? own_open(l->env, s->files, s->table, position, &s->own, err)
                : cassandra_open(l->env, s->files, s->n, s->table, position, &s->cassandra, err);
    if (r == 0 && s->table)
        r = send_all(l, s, position > 0, err);
    else
        l->done.bytes += s->bytes;
    own_close(s->own);
    cassandra_close(s->cassandra);
    return r;
}

/* t: NULL in a dry run without the table. Returns only errors that end the run. */
static int load_source(load *l, const table *t, const cassandra_file *files, unsigned n,
                       err_info *err)
{
    source s = {.files = files, .n = n, .bytes = size_of(files, n), .table = t};
    if (t)
        s.key = journal_key_of(t, files, n);
    uint64_t position = journal_position(&l->journal, &s.key);
    meter_clear(&l->meter);
    if (position && !l->resumed++)
        printf("Resuming an interrupted load; --restart loads everything again\n");
    if (position == JOURNAL_DONE) {
        l->meter.skipped_bytes += s.bytes;
        return 0;
    }
    for (unsigned i = 0; l->options->verbose && i < n; i++)
        printf("Reading %s\n", files[i].path);
    int r = read_source(l, &s, position, err);
    if (r < 0 && r != ERR_UNAVAILABLE)
        report_failure(l, err);
    l->done.files += r == 0 ? n : 0;
    meter_update(&l->meter, l->done.bytes, l->done.rows);
    return r == ERR_UNAVAILABLE ? r : 0;
}

/* ---- one table ---- */

static const cassandra_definition *find_definition(const load *l, const cassandra_file *f)
{
    for (unsigned i = 0; i < l->definitions.n; i++) {
        const cassandra_definition *d = &l->definitions.p[i];
        if ((d->object == CASSANDRA_TABLE || d->object == CASSANDRA_VIEW) &&
            !strcmp(d->keyspace, f->keyspace) && !strcmp(d->name, f->table))
            return d;
    }
    return NULL;
}

static int report_missing(load *l, const cassandra_file *f, unsigned n)
{
    err_info why;
    if (!f->keyspace || !f->table)
        err_set(&why, ERR_INVALID, "%s: name its table with --target-keyspace and --target-table",
                f->folder);
    else
        err_set(
            &why, ERR_INVALID, "%s: table %s.%s does not exist. %s", f->folder, f->keyspace,
            f->table,
            l->options->create_schema
                ? "Create it: no usable definition lies with its files"
                : "Create it, add --create-schema, or use --target-keyspace and --target-table");
    report_failure(l, &why);
    l->meter.skipped_bytes += size_of(f, n);
    return 0;
}

static void print_totals(const load *l, const totals *before, bool parsed)
{
    printf("%" PRIu64 " file%s, %.1f MiB", l->done.files - before->files,
           l->done.files - before->files == 1 ? "" : "s",
           (double)(l->done.bytes - before->bytes) / (1 << 20));
    if (parsed)
        printf(", %" PRIu64 " partitions, %" PRIu64 " rows",
               l->done.partitions - before->partitions, l->done.rows - before->rows);
}

static void print_notes(const load *l, const totals *before)
{
    if (l->done.dropped_cells > before->dropped_cells)
        printf("Note: %" PRIu64
               " values were left out because the table has dropped their columns\n",
               l->done.dropped_cells - before->dropped_cells);
    if (l->done.key_cells > before->key_cells)
        printf("Note: %" PRIu64 " cells are named after a key column; as in Cassandra, their rows "
               "exist and their values cannot be read\n",
               l->done.key_cells - before->key_cells);
}

static int load_table(load *l, const cassandra_file *files, unsigned n, err_info *err)
{
    const schema *s = NULL;
    if (!files->keyspace || !files->table)
        return report_missing(l, files, n);
    int r = l->cluster ? cluster_schema(l->cluster, files->keyspace, &s, err) : 0;
    if (r < 0)
        return r;
    const table *t = s ? schema_table(s, files->keyspace, files->table) : NULL;
    const cassandra_definition *d = find_definition(l, files);
    bool is_log = t && table_is_cdc_log(t);
    if (t ? is_log || (t->view && !files->source) : d && d->object == CASSANDRA_VIEW) {
        meter_clear(&l->meter);
        printf("Skipped %s %s.%s: it is built from its base table\n", is_log ? "CDC log" : "view",
               files->keyspace, files->table);
        l->meter.skipped_bytes += size_of(files, n);
        return 0;
    }
    if (!t && s && !(l->options->dry_run && l->options->create_schema && d && !d->unsupported))
        return report_missing(l, files, n);
    const totals before = l->done;
    const uint64_t faults = l->failures + l->refusals.rows;
    unsigned step = t && !input_is_own(files) && cassandra_must_merge(l->env, files, n, t) ? n : 1;
    for (unsigned i = 0; i < n && r == 0; i += step)
        r = load_source(l, t, files + i, step, err);
    if (r < 0)
        return r;
    meter_clear(&l->meter);
    printf("%s %s.%s: ", l->sender ? "Loaded" : "Would load", files->keyspace, files->table);
    print_totals(l, &before, t);
    puts(l->failures + l->refusals.rows > faults ? "; INCOMPLETE, see the errors above" : "");
    print_notes(l, &before);
    return 0;
}

/* ---- the whole ---- */

static int load_tables(load *l, const cassandra_files *all, err_info *err)
{
    const loader_options *o = l->options;
    uint64_t size = 0;
    unsigned files = 0;
    for (const cassandra_file *f = all->p; f < all->p + all->n; f++) {
        size += cassandra_is_system(f->keyspace) ? 0 : f->bytes;
        files += !cassandra_is_system(f->keyspace);
    }
    if (!files && !(o->create_schema && l->definitions.n))
        return err_set(err, ERR_NOT_FOUND, "no SSTables of users' keyspaces found%s",
                       o->snapshot ? ""
                                   : "; to load a snapshot, name its folder or use --snapshot");
    meter_start(&l->meter, !o->no_progress, size);
    int r = 0;
    for (unsigned i = 0, n; i < all->n && r == 0; i += n) {
        n = inputs_of_table(all, i);
        r = cassandra_is_system(all->p[i].keyspace) ? 0 : load_table(l, &all->p[i], n, err);
    }
    meter_clear(&l->meter);
    if (r < 0)
        return r;
    if (l->refusals.rows && o->refused_file) {
        err_info why;
        err_set(&why, ERR_INVALID, "%" PRIu64 " rows were refused; see %s", l->refusals.rows,
                o->refused_file);
        report_failure(l, &why);
    }
    double took_s = clock_mono_s() - l->meter.started_s;
    printf("Total: ");
    print_totals(l, &(totals){0}, l->sender);
    printf(" in %.1f s (%.2f MiB/s); %u error%s\n", took_s,
           (double)l->done.bytes / (1 << 20) / took_s, l->failures, l->failures == 1 ? "" : "s");
    return 0;
}

/* Without --create-schema the definitions only identify views and what is not supported. */
static int read_definitions(load *l, const cassandra_files *all, arena *a, err_info *err)
{
    const loader_options *o = l->options;
    int r = cassandra_schema_read(l->env, all, a, &l->definitions, err);
    if (!o->create_schema) {
        for (unsigned i = 0; o->dry_run && i < l->definitions.n; i++)
            if (l->definitions.p[i].unsupported)
                print_unsupported(&l->definitions.p[i], a);
        return 0;
    }
    r = r < 0 ? r : create_schema(o, l->cluster, &l->definitions, a, err);
    l->failures += r > 0 ? (unsigned)r : 0;
    return r < 0 ? r : 0;
}

int load_run(env *e, const loader_options *o, arena *a, err_info *err)
{
    cluster c;
    cassandra_files all;
    load l = {.env = e, .options = o, .cluster = o->hosts.n ? &c : NULL};
    cluster_init(&c, o, 0);
    int r = refusals_open(&l.refusals, o->refused_file, &l.meter, err);
    r = r < 0 || !l.cluster ? r : cluster_connect(&c, err);
    r = r < 0 ? r : inputs_find(e, o, l.cluster, a, &all, err);
    r = r < 0 ? r : read_definitions(&l, &all, a, err);
    if (r == 0 && !o->dry_run) {
        l.sender = sender_new(o, l.refusals.handler);
        journal_open(&l.journal, e, o, a);
    }
    r = r < 0 ? r : load_tables(&l, &all, err);
    journal_close(&l.journal, r == 0);
    sender_free(l.sender);
    refusals_close(&l.refusals);
    cluster_done(&c);
    return r < 0 ? r : (int)l.failures;
}
