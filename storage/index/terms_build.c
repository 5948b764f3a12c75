/* terms_build.c: writes the terms file of an SSTable, one segment at a time. See terms_file.h. */
#include <sys/param.h>

#include "storage/index/terms_file.h"

enum {
    SEGMENT_BYTES_MAX = 32 << 20,
    /* An occurrence, its posting, the copy that sorting makes, and spare capacity. */
    OCCURRENCE_BYTES = 64,
    CHUNK_POSTINGS = 128,
    GROUP_POSTINGS = 256, /* at level 1, at least */
    LEVEL_FACTOR = 16,
    FEW_TERMS = 4, /* a group with no more has no list */
    GIVE_WAY_BYTES = 16 << 10,
    RANGES_BYTES_MAX = 1 << 20
};
#define FALSE_POSITIVES 0.01

/* One term of one row. */
typedef struct occurrence {
    uint64_t head;    /* the term's first bytes */
    uint32_t term_at; /* in the segment's terms: be16 length | term */
    uint32_t row;     /* in the segment's postings */
} occurrence;

typedef vec(uint32_t) number_list;

typedef struct terms_build {
    attached_source from;
    sstable_iter *rows;
    arena scratch;
    buf partition;
    deletion deletion; /* of that partition */
    /* Its first range tombstones that end after the current row. */
    arena of_ranges;
    range_tombstone *ranges;
    uint32_t n_ranges;
    /* The current segment. */
    vec(occurrence) found;
    vec(uint64_t) postings;
    buf terms;
    /* The file. */
    char *unnamed;
    sstable_writer *writer;
    uint32_t segments;
    uint64_t n_postings;
    buf key, value, directory;
} terms_build;

static bytes term_of(const terms_build *b, const occurrence *x)
{
    const uint8_t *p = b->terms.p + x->term_at;
    return bytes_of(p + 2, get_be16(p));
}

static int compare_terms(const terms_build *b, const occurrence *x, const occurrence *y)
{
    if (x->head != y->head)
        return x->head < y->head ? -1 : 1;
    return bytes_cmp(term_of(b, x), term_of(b, y));
}

static int by_term_and_row(const void *first, const void *second, void *build)
{
    const occurrence *x = first, *y = second;
    int order = compare_terms(build, x, y);
    return order ? order : (x->row > y->row) - (x->row < y->row);
}

/* ---- writing a segment ---- */

/* The list that `key` begins. The rows ascend, and may repeat. */
static int write_list(terms_build *b, const uint32_t *rows, size_t n, err_info *err)
{
    size_t list_bytes = b->key.n, i = 0;
    int r;
    do {
        uint64_t previous = 0;
        b->value.n = 0;
        for (unsigned taken = 0; i < n && taken < CHUNK_POSTINGS; taken++) {
            posting_encode(&b->value, previous, b->postings.p[rows[i]]);
            previous = b->postings.p[rows[i]];
            while (++i < n && rows[i] == rows[i - 1])
                continue;
        }
        b->key.n = list_bytes;
        terms_key_end(&b->key, i < n ? previous : NO_POSTING);
        r = sstable_writer_add(
            b->writer, &(sstable_entry){buf_view(&b->key), list_bytes, buf_view(&b->value)}, err);
    } while (r == 0 && i < n);
    return r;
}

/* Lists of one level. List i has the sorted occurrences up to ends[i], which hold terms[i] terms.
 */
typedef struct level {
    unsigned number;
    number_list ends, terms;
} level;

static int write_level(terms_build *b, const level *l, const uint32_t *rows, err_info *err)
{
    int r = 0;
    for (uint32_t i = 0, begin = 0; i < l->ends.n && r == 0; begin = l->ends.p[i++]) {
        bool has_list = l->number == 0 || l->terms.p[i] > FEW_TERMS;
        terms_key_begin(&b->key, b->segments, l->number, term_of(b, &b->found.p[l->ends.p[i] - 1]));
        r = write_list(b, rows + begin, has_list ? l->ends.p[i] - begin : 0, err);
    }
    return r;
}

static void find_terms(const terms_build *b, level *ret, uint32_t *ret_rows)
{
    for (uint32_t i = 0; i < b->found.n; i++) {
        ret_rows[i] = b->found.p[i].row;
        if (i + 1 < b->found.n && compare_terms(b, &b->found.p[i], &b->found.p[i + 1]) == 0)
            continue;
        vec_push(&ret->ends, i + 1);
        vec_push(&ret->terms, 1);
    }
}

/* Joins the lists of a level to groups of at least so many occurrences. */
static void join_lists(level *l, uint64_t least)
{
    size_t n = 0;
    uint32_t begin = 0, terms = 0;
    for (size_t i = 0; i < l->ends.n; i++) {
        terms += l->terms.p[i];
        if (l->ends.p[i] - begin < least && i + 1 < l->ends.n)
            continue;
        begin = l->ends.p[n] = l->ends.p[i];
        l->terms.p[n++] = terms;
        terms = 0;
    }
    l->ends.n = l->terms.n = n;
    l->number++;
}

/* Sorts the rows of each group. Both steps are counting sorts: by row, then by group. */
static void sort_groups(const terms_build *b, const level *l, uint32_t *ret_rows)
{
    autofree uint32_t *row_at = xzalloc((b->postings.n + 1) * sizeof *row_at);
    autofree uint32_t *groups = xmalloc(b->found.n * sizeof *groups);
    autofree uint32_t *group_at = xmalloc(l->ends.n * sizeof *group_at);
    for (size_t i = 0; i < b->found.n; i++)
        row_at[b->found.p[i].row + 1]++;
    for (size_t i = 0; i < b->postings.n; i++)
        row_at[i + 1] += row_at[i];
    for (uint32_t group = 0, i = 0; group < l->ends.n; group++)
        for (group_at[group] = i; i < l->ends.p[group]; i++)
            groups[row_at[b->found.p[i].row]++] = group;
    for (uint32_t row = 0, i = 0; row < b->postings.n; row++)
        for (; i < row_at[row]; i++)
            ret_rows[group_at[groups[i]]++] = row;
}

static bytes bound_of(const terms_build *b, size_t i)
{
    bytes term = term_of(b, &b->found.p[i]);
    return bytes_of(term.p, MIN(term.n, TERMS_BOUND_BYTES));
}

static int write_segment(terms_build *b, err_info *err)
{
    const indexer *by = (const indexer *)b->from.index;
    level l = {0};
    if (!b->found.n)
        return 0;
    qsort_r(b->found.p, b->found.n, sizeof *b->found.p, by_term_and_row, b);
    autofree uint32_t *rows = xmalloc(b->found.n * sizeof *rows);
    find_terms(b, &l, rows);
    int r = write_level(b, &l, rows, err);
    for (uint64_t least = GROUP_POSTINGS;
         r == 0 && by->has_ranges && l.ends.n > LEVEL_FACTOR && b->found.n > 2 * least;
         least *= LEVEL_FACTOR) {
        join_lists(&l, least);
        sort_groups(b, &l, rows);
        r = write_level(b, &l, rows, err);
    }
    terms_directory_add(&b->directory,
                        &(terms_segment){b->postings.p[b->postings.n - 1], l.number, bound_of(b, 0),
                                         bound_of(b, b->found.n - 1)});
    b->segments++;
    b->n_postings += b->found.n;
    b->found.n = b->postings.n = b->terms.n = 0;
    vec_done(&l.ends);
    vec_done(&l.terms);
    return r;
}

/* ---- reading the SSTable ---- */

static void add_terms(terms_build *b, term_list terms)
{
    for (uint32_t i = 0; i < terms.n; i++) {
        must(terms.p[i].n <= TERM_BYTES_MAX);
        vec_push(&b->found, (occurrence){key_head(terms.p[i], 0), (uint32_t)b->terms.n,
                                         (uint32_t)b->postings.n});
        buf_be16(&b->terms, (uint16_t)terms.p[i].n);
        buf_bytes(&b->terms, terms.p[i]);
    }
    if (terms.n)
        vec_push(&b->postings, sstable_iter_place(b->rows));
}

/* Keeps a partition or range deletion for the rows that follow. */
static void take_deletion(terms_build *b, bytes prefix, bytes rest, uint8_t part, bytes value)
{
    if (!bytes_eq(prefix, buf_view(&b->partition))) {
        b->partition.n = b->n_ranges = 0;
        buf_bytes(&b->partition, prefix);
        b->deletion = DELETION_NONE;
        b->ranges = NULL;
        arena_reset(&b->of_ranges);
    }
    if (part == PART_DELETION && deletion_decode(value, &b->deletion) < 0)
        b->deletion = DELETION_NONE;
    if (part == PART_RANGE && b->of_ranges.used < RANGES_BYTES_MAX)
        entry_collect_range(rest, value, &b->of_ranges, &b->ranges, &b->n_ranges);
}

/* A deletion of the current partition that covers the row, though not always the newest. */
static deletion find_covering(terms_build *b, uint8_t part, bytes clustering)
{
    if (part == PART_STATIC)
        return b->deletion;
    for (; b->n_ranges && bytes_cmp(b->ranges->end, clustering) <= 0; b->n_ranges--)
        b->ranges++;
    return b->n_ranges && bytes_cmp(b->ranges->start, clustering) <= 0
               ? deletion_max(b->deletion, b->ranges->deletion)
               : b->deletion;
}

/* Adds the terms of one entry of the SSTable. Values that have expired, or that a partition or
 * range deletion covers, get no terms. */
static int take_entry(terms_build *b, bytes key, bytes value, err_info *err)
{
    const indexer *by = (const indexer *)b->from.index;
    bytes prefix, rest;
    row r;
    uint8_t part = entry_part(b->from.storage->o.partitioner, key, &prefix, &rest);
    if (part == PART_DELETION || part == PART_RANGE)
        take_deletion(b, prefix, rest, part, value);
    if (part != PART_ROW && part != PART_STATIC)
        return 0;
    arena_reset(&b->scratch);
    int result = entry_decode_row(bytes_from(key, prefix.n), value, &b->scratch, &r, err);
    if (result < 0)
        return result;
    if (bytes_eq(prefix, buf_view(&b->partition)))
        row_apply_deletion(&r, find_covering(b, part, r.clustering));
    if (row_can_die(&r))
        row_purge(&r, sstable_get_stats(b->from.sstable)->created_s, INT64_MIN, INT64_MIN);
    add_terms(b, by->terms(by, prefix, &r, &b->scratch));
    return 0;
}

static bool is_segment_full(const terms_build *b)
{
    return b->found.n * OCCURRENCE_BYTES + 2 * b->terms.n >=
           MIN(b->from.memory_bytes, SEGMENT_BYTES_MAX);
}

static int co_fn take_entries(terms_build *b, uint64_t budget_bytes, err_info *err)
{
    uint64_t taken = 0, given_way = 0;
    int r = 0;
    while (r == 0 && sstable_iter_valid(b->rows) && taken < budget_bytes) {
        bytes key = sstable_iter_key(b->rows), value = sstable_iter_value(b->rows);
        taken += key.n + value.n;
        r = take_entry(b, key, value, err);
        if (r == 0 && is_segment_full(b))
            r = write_segment(b, err);
        if (r == 0)
            r = sstable_iter_next(b->rows, err);
        if (taken - given_way >= GIVE_WAY_BYTES) {
            env_give_way(b->from.storage->env, *b->from.hurried);
            given_way = taken;
        }
    }
    tally_add(b->from.done_bytes, (int64_t)taken);
    return r;
}

/* ---- the file ---- */

static int co_fn begin_file(terms_build *b, err_info *err)
{
    env *e = b->from.storage->env;
    sstable_write_options o = {FALSE_POSITIVES, compression_params_default,
                               .format = SSTABLE_FORMAT_2, .is_derived = true};
    o.compression.min_ratio = 1.25;
    env_unlink(e, b->unnamed, NULL);
    int r = sstable_writer_open(e, b->unnamed, &o, &b->writer, err);
    if (r == 0)
        r = sstable_iter_new_sequential(b->from.sstable, SSTABLE_READ_AHEAD, &b->rows, err);
    return r < 0 ? r : sstable_iter_seek(b->rows, BYTES_EMPTY, false, err);
}

/* A name that a power failure loses only costs another build, so the directory is not synced. */
static int finish_file(terms_build *b, err_info *err)
{
    uint64_t size;
    int r = write_segment(b, err);
    terms_directory_end(&b->directory, b->n_postings);
    const sstable_entry last = {TERMS_DIRECTORY_KEY, TERMS_HEAD_BYTES, buf_view(&b->directory)};
    if (r == 0)
        r = sstable_writer_add(b->writer, &last, err);
    if (r == 0)
        r = sstable_writer_finish(b->writer, &size, err);
    return r < 0 ? r : env_rename(b->from.storage->env, b->unnamed, b->from.path, err);
}

void *terms_build_new(const attached_source *from)
{
    terms_build *b = xzalloc(sizeof *b);
    b->from = *from;
    b->unnamed = xprintf("%s" SSTABLE_UNNAMED, from->path);
    arena_init_shared(&b->scratch, 4096);
    arena_init_shared(&b->of_ranges, 4096);
    terms_directory_begin(&b->directory, from);
    return b;
}

int co_fn terms_build_step(void *build, uint64_t budget_bytes, err_info *err)
{
    terms_build *b = build;
    int r = b->writer ? 0 : begin_file(b, err);
    if (r < 0)
        return r;
    sstable_writer_hurry(b->writer, *b->from.hurried);
    r = take_entries(b, budget_bytes, err);
    return r < 0 ? r : sstable_iter_valid(b->rows) ? 1 : finish_file(b, err);
}

void terms_build_free(void *build)
{
    terms_build *b = build;
    buf *all[] = {&b->partition, &b->terms, &b->key, &b->value, &b->directory};
    for (size_t i = 0; i < ARRAY_LEN(all); i++)
        buf_done(all[i]);
    sstable_iter_free(b->rows);
    sstable_writer_free(b->writer);
    env_unlink(b->from.storage->env, b->unnamed, NULL);
    arena_done(&b->scratch);
    arena_done(&b->of_ranges);
    vec_done(&b->found);
    vec_done(&b->postings);
    free(b->unnamed);
    free(b);
}
