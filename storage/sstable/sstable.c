/* sstable.c: reads an SSTable. See sstable.h. */
#include "storage/sstable/sstable_internal.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/cache/huge_heap.h"
#include "base/hash.h"
#include "base/must.h"
#include "model/key.h"
#include "storage/sstable/read_ahead.h"

enum { MAGIC = 0x53535442, LOOK_AGAIN_US = 1000, OWN_PAGES_BYTES = 256 << 10 };

/* ---- the file's name ---- */

char *sstable_path_of(const char *data_dir, const char *directory, uint64_t generation)
{
    return xprintf("%s/%s/%" PRIu64 "-Data.ldb", data_dir, directory, generation);
}

bool sstable_name_parse(const char *name, uint64_t *ret_generation)
{
    enum { DIGITS_MAX = 18 };
    size_t digits = strspn(name, "0123456789");
    if (digits == 0 || digits > DIGITS_MAX || strcmp(name + digits, "-Data.ldb") != 0)
        return false;
    *ret_generation = strtoull(name, NULL, 10);
    return true;
}

bool sstable_name_is_foreign(const char *name)
{
    const char *end = strrchr(name, '-');
    return end && strcmp(end, "-Data.db") == 0;
}

void sstable_unlink(env *e, const char *path)
{
    autofree char *unnamed = xprintf("%s" SSTABLE_UNNAMED, path);
    env_unlink(e, unnamed, NULL);
}

int sstable_link(const sstable *t, const char *to, err_info *err)
{
    must_be(t, MAGIC);
    autofree char *unnamed = xprintf("%s" SSTABLE_UNNAMED, t->path);
    int r = env_link(t->env, t->path, to, err);
    if (r == ERR_NOT_FOUND)
        r = env_link(t->env, unnamed, to, err);
    return r == ERR_NOT_FOUND ? env_link(t->env, t->path, to, err) : r; /* named in between */
}

/* ---- bytes ---- */

int sstable_read_file(void *arg, uint64_t offset, void *p, size_t n, err_info *err)
{
    sstable *t = arg;
    err_info why;
    int r = sstable_read_bytes(t, offset, p, n, &why);
    if (r == 0)
        return 0;
    return err_set(err, r == ERR_EOF ? ERR_CORRUPT : r, "offset %llu: %s",
                   (unsigned long long)offset, why.text);
}

/* Records the offset that is being read while the SSTable opens, and reads ahead from there. Format
 * 1 reads its index and its filters in many small pieces. */
static void note_opening(sstable_content *c, uint64_t offset)
{
    c->opening_at = offset;
    if (c->chunks || c->table)
        sstable_prefetch_bytes(c->arg, offset, SSTABLE_READ_AHEAD - offset % SSTABLE_READ_AHEAD);
}

static int read_source(void *arg, uint64_t offset, void *p, size_t n, err_info *err)
{
    sstable_content *c = arg;
    if (__builtin_expect(!c->opened, 0))
        note_opening(c, offset);
    return c->source(c->arg, offset, p, n, err);
}

/* Pages lie behind their blocks, so they are not read through a source that reads ahead. */
static int open_container(sstable_content *c, sstable *t, bool cached, err_info *err)
{
    file_footer f;
    int r = footer_read(read_source, c, t->size, &f, err);
    if (r < 0 || !f.format)
        return r;
    if (f.format == SSTABLE_FORMAT_1)
        return chunk_file_open(read_source, c, t->size, &c->chunks, err);
    page_source pages = {sstable_read_file, t, cached ? t->pages : NULL};
    c->opening_at = f.index_at;
    return paged_index_open(&pages, &f, &c->paged, err);
}

int sstable_content_open(sstable_content *c, sstable *t, bool cached, err_info *err)
{
    err_info why;
    int r = open_container(c, t, cached, &why);
    if (r == ERR_CORRUPT)
        return err_set(err, r, "%s: %s", t->path, why.text);
    if (r < 0)
        return sstable_failure(t, c->opening_at, &why, err);
    table_input in = {.read = read_source,
                      .arg = c,
                      .size = c->chunks ? chunk_file_size(c->chunks) : t->size,
                      .chunks = c->chunks,
                      .paged = c->paged,
                      .checked = c->chunks,
                      .cache = cached ? t->cache : NULL,
                      .id = t->generation};
    r = table_reader_open(&in, &c->table, &why);
    return r == 0 ? 0 : sstable_failure(t, c->opening_at, &why, err);
}

void sstable_content_done(sstable_content *c)
{
    table_reader_free(c->table);
    paged_index_free(c->paged);
    chunk_file_free(c->chunks);
}

bytes sstable_table_key(const sstable *t, bytes key, buf *room)
{
    if (!t->legacy)
        return key;
    buf_u8(room, key.p ? SSTABLE_DATA : SSTABLE_META);
    buf_bytes(room, key);
    return buf_view(room);
}

/* Returns the offset of the block that would hold the key. If the index page cannot be read, sets
 * *why and returns an offset near the key. */
static uint64_t co_fn locate_key(const sstable *t, bytes key, err_info *why)
{
    const table_reader *table = t->index->content.table;
    buf room = {0};
    page_hold h = {.is_scan = true};
    uint32_t number;
    table_find_block(table, &h, sstable_table_key(t, key, &room), &number, why);
    page_release(h.page);
    buf_done(&room);
    return table_locate_block(table, number);
}

uint64_t sstable_locate(const sstable *t, bytes key)
{
    return locate_key(t, key, &(err_info){0});
}

int sstable_range_bytes(sstable *t, bytes from, bytes to, uint64_t *ret, err_info *err)
{
    sstable_index *x;
    bool has_first = bytes_cmp(from, t->stats.min_key) <= 0;
    bool has_last = !to.p || bytes_cmp(to, t->stats.max_key) > 0;
    if (bytes_cmp(from, t->stats.max_key) > 0 || (to.p && bytes_cmp(to, t->stats.min_key) <= 0)) {
        *ret = 0;
        return 0;
    }
    int r = has_first && has_last ? 0 : sstable_get_index(t, &x, err);
    if (r < 0)
        return r;
    err_info why = {0};
    uint64_t begin = has_first ? 0 : locate_key(t, from, &why);
    uint64_t end = has_last ? t->size : locate_key(t, to, &why);
    if (why.code < 0) /* the estimate stands, but the disk failure policy applies */
        sstable_failure(t, begin, &why, &(err_info){0});
    *ret = end > begin ? end - begin : 0;
    return 0;
}

static void mark_unreadable(sstable *t, const err_info *why)
{
    if (atomic_exchange(&t->unreadable, true))
        return;
    err_info named = {0};
    err_set(&named, why->code, "%s: %s", t->path, why->text);
    log_error(t->env->log, "%s cannot be read: %s", t->path, why->text);
    if (t->alarm.fn)
        t->alarm.fn(t->alarm.arg, &named);
}

int sstable_failure(sstable *t, uint64_t offset, const err_info *why, err_info *err)
{
    if (why->code == ERR_NO_SPACE) /* no descriptor is left; the disk is sound */
        return err_set(err, why->code, "%s: %s", t->path, why->text);
    if (t->is_derived)
        return err_set(err, why->code == ERR_CORRUPT ? ERR_CORRUPT : ERR_IO, "%s: %s", t->path,
                       why->text);
    if (why->code != ERR_CORRUPT) {
        mark_unreadable(t, why);
        return err_set(err, ERR_IO, "%s: %s", t->path, why->text);
    }
    return err_set(
        err, ERR_CORRUPT,
        "%s is corrupt in the block at offset %" PRIu64
        ": %s; unless the node heals it, restore it from a snapshot or run nodetool scrub "
        "(sstablescrub may bring deleted rows back)",
        t->path, offset, why->text);
}

/* ---- the index ---- */

static int bad_meta(const sstable *t, const sstable_index *x, const char *what, err_info *err)
{
    return err_set(err, ERR_CORRUPT,
                   "%s: its %s cannot be read (at offset %" PRIu64
                   "); unless the node heals it, restore it from a snapshot or run nodetool scrub "
                   "(sstablescrub may bring deleted rows back)",
                   t->path, what, x->content.opening_at);
}

static int read_filter(const sstable *t, sstable_index *x, bytes value, err_info *err)
{
    reader r = reader_of(value);
    bytes first = rd_vbytes(&r);
    if (r.bad || (x->filters.n && bytes_cmp(x->filters.p[x->filters.n - 1].first, first) >= 0))
        return bad_meta(t, x, "bloom filter", err);
    size_t n = rd_left(&r);
    bloom filter = bloom_of(bytes_of(memcpy(huge_heap_alloc(n), r.p, n), n));
    vec_push(&x->filters, (filter_part){arena_copy(&x->arena, first), filter});
    return 0;
}

static int read_stats(sstable *t, const sstable_index *x, bytes value, err_info *err)
{
    err_info why;
    if (sstable_stats_decode(value, &t->arena, &t->stats, &why) == 0)
        return 0;
    return err_set(err, ERR_CORRUPT, "%s cannot be read: %s (at offset %" PRIu64 ")", t->path,
                   why.text, x->content.opening_at);
}

/* Everything under the meta prefix, of which the statistics are last. first: they are not known
 * yet. */
static int read_meta(sstable *t, sstable_index *x, bool first, err_info *err)
{
    const uint8_t from = SSTABLE_META;
    err_info why;
    table_cursor c;
    bool stats = false;
    table_cursor_init(&c, x->content.table, false);
    int r = table_cursor_seek(&c, bytes_of(&from, 1), &why), taken = 0;
    while (r == 0 && taken == 0 && c.valid) {
        bytes name = bytes_of(c.key.p + 1, c.key.n - 1);
        stats = bytes_eq_str(name, SSTABLE_STATS);
        if (stats && first)
            taken = read_stats(t, x, c.value, err);
        else if (name.n == strlen(SSTABLE_BLOOM) + 4)
            taken = read_filter(t, x, c.value, err);
        r = table_cursor_next(&c, &why);
    }
    table_cursor_done(&c);
    if (taken < 0)
        return taken;
    if (r < 0)
        return sstable_failure(t, x->content.opening_at, &why, err);
    return stats ? 0 : bad_meta(t, x, "statistics", err);
}

/* Their order is that of the partitions. */
static void index_filters(sstable_index *x)
{
    uint32_t n = (uint32_t)x->filters.n;
    uint64_t *heads = xmalloc((n + 1) * sizeof *heads);
    for (uint32_t i = 0; i < n; i++)
        heads[i] = key_head(x->filters.p[i].first, 0);
    number_index_init(&x->firsts, heads, n);
}

static sstable_index *index_free(sstable_index *x)
{
    if (!x)
        return NULL;
    sstable_content_done(&x->content);
    number_index_done(&x->firsts);
    for (size_t i = 0; i < x->filters.n; i++)
        free((void *)x->filters.p[i].filter.bits);
    vec_done(&x->filters);
    arena_done(&x->arena);
    free(x);
    return NULL;
}

static int index_open(sstable *t, bool first, sstable_index **ret, err_info *err)
{
    sstable_index *x = xzalloc(sizeof *x);
    arena_init_shared(&x->arena, 1024);
    x->content.source = sstable_read_file;
    x->content.arg = t;
    int r = sstable_content_open(&x->content, t, true, err);
    const paged_index *paged = x->content.paged;
    if (r == 0 && !first && t->legacy != !paged)
        r = bad_meta(t, x, "footer", err);
    if (r == 0 && paged && first)
        r = read_stats(t, x, paged_index_facts(paged)->statistics, err);
    if (r == 0 && !paged)
        r = read_meta(t, x, first, err);
    if (r == 0 && !paged)
        index_filters(x);
    x->content.opened = true;
    *ret = r == 0 ? x : index_free(x);
    return r;
}

/* The file will not get better: it is not read again, and left out of compactions. */
static void note_corrupt(sstable *t, const err_info *why)
{
    log_error(t->env->log, "%s", why->text);
    t->corrupt = xmalloc(sizeof *why);
    *t->corrupt = *why;
    sstable_damage_all(t);
}

typedef struct index_job {
    sstable *table;
    bool may_wait, busy; /* busy: somebody else is reading it */
    sstable_index *index;
    int result;
    err_info err;
} index_job;

static void do_get_index(void *arg)
{
    index_job *j = arg;
    sstable *t = j->table;
    if (j->may_wait)
        pthread_mutex_lock(&t->index_lock);
    else if ((j->busy = pthread_mutex_trylock(&t->index_lock) != 0))
        return;
    j->index = t->index;
    if (!j->index && t->corrupt) {
        j->err = *t->corrupt;
        j->result = ERR_CORRUPT;
    } else if (!j->index) {
        /* Does not suspend: this job never runs on a coroutine. */
        j->result = index_open(t, false, &j->index, &j->err);
        if (j->result == ERR_CORRUPT)
            note_corrupt(t, &j->err);
        t->index = j->index;
    }
    pthread_mutex_unlock(&t->index_lock);
}

/* Many may want it at the same time: the others wait without an I/O thread. */
static void co_fn sstable_read_index(index_job *j)
{
    env *e = env_here();
    j->may_wait = !e;
    if (!e) {
        do_get_index(j);
        return;
    }
    for (;;) {
        env_offload(e, POOL_IO, do_get_index, j);
        if (!j->busy)
            return;
        env_sleep_us(e, LOOK_AGAIN_US);
    }
}

int sstable_get_index(sstable *t, sstable_index **ret, err_info *err)
{
    *ret = atomic_load_explicit(&t->index, memory_order_acquire);
    if (__builtin_expect(*ret != NULL, 1))
        return 0;
    index_job j = {.table = t};
    sstable_read_index(&j);
    *ret = j.index;
    if (j.result < 0 && err)
        *err = j.err;
    return j.result;
}

void sstable_rest(sstable *t)
{
    must_be(t, MAGIC);
    const sstable_index *x = t->index;
    if (x && (t->legacy || !paged_has_resident_filter(x->content.paged)))
        t->index = index_free(t->index);
}

/* ---- opening ---- */

static int open_table(sstable *t, err_info *err)
{
    int r = sstable_open_file(t, err);
    if (r == 0)
        r = file_size(t->file, &t->size, err);
    sstable_index *x;
    if (r == 0)
        r = index_open(t, true, &x, err);
    if (r < 0)
        return r;
    t->index = x;
    t->legacy = !x->content.paged;
    t->encoding = (sstable_encoding){SSTABLE_FORMAT_1, (compression_kind)t->stats.compression};
    if (!t->legacy) {
        const paged_facts *f = paged_index_facts(x->content.paged);
        t->bloom_bytes = f->filter_bytes;
        t->encoding = (sstable_encoding){f->format, f->compression, f->dictionary_bytes};
    }
    for (size_t i = 0; i < x->filters.n; i++)
        t->bloom_bytes += x->filters.p[i].filter.n_bits / 8 + 1;
    return 0;
}

int sstable_open(env *e, const sstable_source *from, sstable **ret, err_info *err)
{
    sstable *t = xzalloc(sizeof *t);
    t->magic = MAGIC;
    t->refs = 1;
    t->env = e;
    t->path = xstrdup(from->path);
    t->generation = from->generation;
    t->is_derived = from->is_derived;
    t->cache = from->cache;
    t->own_pages = from->pages ? NULL : page_cache_new(OWN_PAGES_BYTES, NULL);
    t->pages = from->pages ? from->pages : t->own_pages;
    arena_init_shared(&t->arena, 1024);
    arena_init_shared(&t->damage_keys, 1024);
    pthread_mutex_init(&t->damage_lock, NULL);
    pthread_mutex_init(&t->index_lock, NULL);
    int r = open_table(t, err);
    if (r < 0) {
        sstable_unref(t);
        return r;
    }
    sstable_limit_file(t, from->descriptors);
    t->alarm = from->alarm;
    *ret = t;
    return 0;
}

sstable *sstable_ref(sstable *t)
{
    atomic_fetch_add_explicit(&t->refs, 1, memory_order_relaxed);
    return t;
}

sstable *sstable_unref(sstable *t)
{
    if (!t || atomic_fetch_sub_explicit(&t->refs, 1, memory_order_acq_rel) != 1)
        return NULL;
    must_be(t, MAGIC);
    sstable_attached *attached = t->attached;
    if (attached)
        attached->release(attached, t->obsolete);
    recent_runs_free(t);
    const sstable_index *index = t->index;
    if (t->obsolete && index)
        table_uncache_blocks(index->content.table);
    index_free(t->index);
    page_cache_free(t->own_pages);
    sstable_close_file(t);
    if (t->obsolete)
        sstable_unlink(t->env, t->path); /* else the next start removes it */
    vec_done(&t->damages);
    top_partitions_done(&t->top);
    free(t->corrupt);
    arena_done(&t->damage_keys);
    pthread_mutex_destroy(&t->damage_lock);
    pthread_mutex_destroy(&t->index_lock);
    arena_done(&t->arena);
    free(t->path);
    t->magic = 0;
    free(t);
    return NULL;
}

void sstable_set_top(sstable *t, top_partitions *from)
{
    top_partitions_move(&t->top, from);
    t->has_top = true;
}

const top_partitions *sstable_get_top(const sstable *t)
{
    return t->has_top ? &t->top : NULL;
}

void sstable_mark_obsolete(sstable *t)
{
    must_be(t, MAGIC);
    t->obsolete = true;
}

bool sstable_is_obsolete(const sstable *t)
{
    return t->obsolete;
}

void sstable_set_attached(sstable *t, sstable_attached *x)
{
    must(!t->attached);
    t->attached = x;
}

sstable_attached *sstable_get_attached(const sstable *t)
{
    return t->attached;
}

uint64_t sstable_fingerprint(const sstable *t)
{
    const sstable_stats *st = &t->stats;
    uint64_t facts[] = {t->size,
                        st->entries,
                        (uint64_t)st->created_s,
                        (uint64_t)st->min_timestamp,
                        (uint64_t)st->max_timestamp,
                        hash_crc32c(hash_crc32c(0, st->min_key), st->max_key)};
    uint8_t hash[16];
    hash_xxh128(bytes_of(facts, sizeof facts), hash);
    return get_be64(hash);
}

void sstable_set_suspect(sstable *t, bool suspect)
{
    must_be(t, MAGIC);
    t->suspect = suspect;
}

bool sstable_is_suspect(const sstable *t)
{
    return t->suspect;
}

bool sstable_is_unreadable(const sstable *t)
{
    return atomic_load_explicit(&t->unreadable, memory_order_relaxed);
}

void sstable_set_readable(sstable *t)
{
    must_be(t, MAGIC);
    t->unreadable = false;
}

const sstable_stats *sstable_get_stats(const sstable *t)
{
    return &t->stats;
}

sstable_encoding sstable_get_encoding(const sstable *t)
{
    return t->encoding;
}

uint64_t sstable_size(const sstable *t)
{
    return t->size;
}

uint64_t sstables_size(sstable *const *files, size_t n)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < n; i++)
        sum += files[i]->size;
    return sum;
}

uint64_t sstables_range_bytes(sstable *const *files, size_t n, bytes from, bytes to)
{
    uint64_t sum = 0, one;
    for (size_t i = 0; i < n; i++)
        if (sstable_range_bytes(files[i], from, to, &one, &(err_info){0}) == 0)
            sum += one;
    return sum;
}

const char *sstable_path(const sstable *t)
{
    return t->path;
}

uint64_t sstable_generation(const sstable *t)
{
    return t->generation;
}

unsigned sstable_level(const sstable *t)
{
    return atomic_load_explicit(&t->level, memory_order_relaxed);
}

void sstable_set_level(sstable *t, unsigned level)
{
    atomic_store_explicit(&t->level, level, memory_order_relaxed);
}

sstable_origin sstable_get_origin(const sstable *t)
{
    return (sstable_origin){t->run, t->round};
}

void sstable_set_origin(sstable *t, sstable_origin o)
{
    t->run = o.run;
    t->round = o.round;
}

garbage_notes *sstable_garbage(sstable *t)
{
    return &t->garbage;
}

uint64_t sstable_disk_bytes(const sstable *t)
{
    const sstable_attached *attached = t->attached;
    return t->size + (attached ? attached->count_bytes(t) : 0);
}

void sstable_set_used(sstable *t, sstable_use use, bool used)
{
    t->used[use] = used;
}

bool sstable_is_used(const sstable *t, sstable_use use)
{
    return t->used[use];
}

void sstable_count_reads(sstable *t, unsigned n)
{
    if (n)
        atomic_fetch_add_explicit(&t->reads, n, memory_order_relaxed);
}

uint64_t sstable_reads(const sstable *t)
{
    return atomic_load_explicit(&t->reads, memory_order_relaxed);
}

uint64_t sstable_index_bytes(const sstable *t)
{
    const sstable_index *x = t->index;
    if (!x)
        return 0;
    const chunk_file *c = x->content.chunks;
    return table_reader_bytes(x->content.table) + (c ? chunk_file_index_bytes(c) : 0);
}

uint64_t sstable_bloom_bytes(const sstable *t)
{
    return t->bloom_bytes;
}

double sstable_compression_ratio(const sstable *t)
{
    if (t->stats.compression == COMPRESSION_NONE || t->stats.data_bytes == 0)
        return -1;
    return (double)t->size / (double)t->stats.data_bytes;
}

typedef struct wanted_partition {
    const sstable_index *index;
    bytes prefix;
} wanted_partition;

static bool begins_here_or_before(const void *arg, uint32_t i)
{
    const wanted_partition *w = arg;
    return bytes_cmp(w->index->filters.p[i].first, w->prefix) <= 0;
}

/* The only one that may know the partition. */
static const filter_part *filter_of(const sstable_index *x, bytes prefix)
{
    uint32_t i = number_index_find(&x->firsts, key_head(prefix, 0), begins_here_or_before,
                                   &(wanted_partition){x, prefix});
    return &x->filters.p[i ? i - 1 : 0];
}

bool sstable_may_contain(sstable *t, bytes partition_prefix)
{
    sstable_index *x;
    if (sstable_get_index(t, &x, NULL) < 0)
        return true;
    if (x->content.paged)
        return paged_may_contain(x->content.paged, partition_prefix);
    if (x->filters.n == 0)
        return true;
    return bloom_may_have(&filter_of(x, partition_prefix)->filter, bloom_hash(partition_prefix));
}

void sstable_prefetch(const sstable *t, bytes partition_prefix)
{
    const sstable_index *x = atomic_load_explicit(&t->index, memory_order_acquire);
    if (!x)
        return;
    if (x->content.paged) {
        paged_prefetch(x->content.paged, partition_prefix);
        return;
    }
    if (x->filters.n)
        bloom_prefetch(&filter_of(x, partition_prefix)->filter, bloom_hash(partition_prefix));
    table_prefetch_find(x->content.table,
                        (uint64_t)SSTABLE_DATA << 56 | key_head(partition_prefix, 0) >> 8);
}
