/* manifest.c: the file, and the names of the files it names. See manifest.h. */
#include "storage/files/manifest.h"

#include <stdio.h>

#include "base/hash.h"
#include "base/must.h"
#include "runtime/rare_path.h"
#include "storage/files/folder.h"
#include "storage/sstable/sstable.h"

enum { MAGIC = 0x4d414e49 };
enum { FORMAT = 1, HEADER = 8, RECORD = 12, MAX_MANIFEST = 1 << 30 };
/* Written anew when it is so many times as long as then, and at least so long. */
enum { GROWTH = 4, SMALL = 1 << 20 };

struct manifest {
    unsigned magic;
    env *env;
    const char *dir;
    char *path;
    file *lock, *file;        /* NULL: it is only looked at */
    bool broken;              /* an append failed: the next one rewrites the file */
    uint64_t size, rewritten; /* of the file; when it was written anew */
    atomic_bool counts_editions;
    manifest_state now;
};

const manifest_state *manifest_now(const manifest *m)
{
    must_be(m, MAGIC);
    return &m->now;
}

const char *manifest_path(const manifest *m)
{
    must_be(m, MAGIC);
    return m->path;
}

/* ---- the names of files ---- */

/* From its unnamed name to its own, or back. It may have been done already, or there is no file. */
static int rename_file(manifest *m, const manifest_table *t, uint64_t generation, bool named,
                       err_info *err)
{
    autofree char *own = sstable_path_of(m->dir, t->directory, generation);
    autofree char *unnamed = xprintf("%s" SSTABLE_UNNAMED, own);
    int r = env_rename(m->env, named ? unnamed : own, named ? own : unnamed, err);
    return r == ERR_NOT_FOUND ? 0 : r;
}

/* What fails is tried again by the next start; until then sstable.h finds the file all the same. */
static void name_all(manifest *m)
{
    const manifest_table *t;
    for (size_t i = 0; (t = manifest_next(&m->now, &i));)
        for (size_t k = 0; k < t->files.n && t->directory; k++)
            rename_file(m, t, t->files.p[k].generation, true, NULL);
}

static void name_added(manifest *m, bytes edits)
{
    reader r = reader_of(edits);
    manifest_edit x;
    while (rd_left(&r) > 0 && manifest_edit_read(&r, &x)) {
        const manifest_table *t = x.tag == EDIT_ADD ? manifest_find(&m->now, &x.table) : NULL;
        if (t && t->directory)
            rename_file(m, t, x.generation, true, NULL);
    }
}

static int sync_directory(manifest *m, const manifest_table *t, err_info *err)
{
    autofree char *path = xprintf("%s/%s", m->dir, t->directory);
    int r = env_sync_dir(m->env, path, err);
    return r == ERR_NOT_FOUND ? 0 : r;
}

/* Durably: else a power failure could leave a file its name that was removed. */
static int unname_removed(manifest *m, bytes edits, err_info *err)
{
    const manifest_table *changed = NULL;
    reader r = reader_of(edits);
    manifest_edit x;
    int result = 0;
    while (result == 0 && rd_left(&r) > 0 && manifest_edit_read(&r, &x)) {
        const manifest_table *t = x.tag == EDIT_REMOVE ? manifest_find(&m->now, &x.table) : NULL;
        if (!t || !t->directory)
            continue;
        if (changed && changed != t)
            result = sync_directory(m, changed, err);
        changed = t;
        if (result == 0)
            result = rename_file(m, t, x.generation, false, err);
    }
    return result == 0 && changed ? sync_directory(m, changed, err) : result;
}

/* ---- bytes ---- */

static void manifest_put_record(buf *b, bytes body)
{
    size_t at = b->n;
    buf_be32(b, (uint32_t)body.n);
    buf_be32(b, hash_crc32(0, bytes_of(b->p + at, 4)));
    buf_be32(b, hash_crc32(0, body));
    buf_bytes(b, body);
}

static bool manifest_record_at(bytes file, uint64_t at, bytes *ret_body)
{
    if (file.n < RECORD || at > file.n - RECORD)
        return false;
    const uint8_t *h = file.p + at;
    uint32_t size = get_be32(h);
    if (size > file.n - at - RECORD || get_be32(h + 4) != hash_crc32(0, bytes_of(h, 4)))
        return false;
    *ret_body = bytes_of(h + RECORD, size);
    return get_be32(h + 8) == hash_crc32(0, *ret_body);
}

/* Offset of the first valid record behind `at`, or 0. */
static uint64_t manifest_find_record(bytes file, uint64_t at)
{
    bytes body;
    for (uint64_t o = at + 1; o + RECORD <= file.n; o++)
        if (manifest_record_at(file, o, &body))
            return o;
    return 0;
}

/* Backups have no manifest, and an older one names other SSTables. */
#define ADVICE                                                                                     \
    "In a cluster, replace the node (docs/runbooks/replace-node.md). Otherwise move the data "     \
    "directory aside, and copy only its SSTables (*/*/*-Data.ldb) to the same paths in an empty "  \
    "one; after a crash, recently truncated rows can then return"

static int corrupt(const manifest *m, uint64_t at, const char *what, err_info *err)
{
    return err_set(err, ERR_CORRUPT, "%s: %s at offset %llu. " ADVICE, m->path, what,
                   (unsigned long long)at);
}

static int manifest_parse(manifest *m, bytes file, err_info *err)
{
    if (file.n < HEADER || memcmp(file.p, "ILMF", 4) != 0)
        return corrupt(m, 0, "this is not a manifest", err);
    uint32_t version = get_be32(file.p + 4);
    if (version != FORMAT)
        return err_set(err, ERR_CORRUPT, "%s has format %u (at offset 4); this version supports %d",
                       m->path, version, FORMAT);
    bytes body;
    for (uint64_t at = HEADER; at < file.n; at += RECORD + body.n) {
        if (manifest_record_at(file, at, &body)) {
            if (!manifest_state_apply(&m->now, body))
                return corrupt(m, at, "an edit that this version does not support", err);
            continue;
        }
        REACHED("the manifest has a torn record");
        uint64_t next = manifest_find_record(file, at);
        if (!next)
            break;
        if (next - at != RECORD)
            return corrupt(m, at, "a damaged record", err);
        body.n = 0; /* an empty record was lost: harmless */
    }
    return 0;
}

/* Replaces the file by one that says what holds now, and opens it to append. */
static int rewrite_manifest(manifest *m, err_info *err)
{
    must(m->lock && m->now.cluster_name);
    buf body = {0}, out = {0};
    manifest_state_put(&m->now, &body);
    buf_str(&out, "ILMF");
    buf_be32(&out, FORMAT);
    manifest_put_record(&out, buf_view(&body));
    manifest_put_record(&out, BYTES_EMPTY);
    file_close(m->file);
    m->file = NULL;
    m->broken = true;
    int r = env_write_file(m->env, m->path, buf_view(&out), err);
    if (r == 0)
        r = env_open(m->env, m->path, FILE_WRITE, &m->file, err);
    m->broken = r < 0;
    m->size = m->rewritten = out.n;
    if (r == 0)
        name_all(m);
    buf_done(&body);
    buf_done(&out);
    return r;
}

static int append_record(manifest *m, bytes body, err_info *err)
{
    buf out = {0};
    manifest_put_record(&out, body);
    int r = file_append(m->file, out.p, out.n, err);
    m->size += out.n;
    buf_done(&out);
    return r;
}

/* Without a trace when it found no space. */
static int manifest_append_edits(manifest *m, bytes edits, bool *ret_doubtful, err_info *err)
{
    uint64_t before = m->size;
    int r = append_record(m, edits, err);
    if (r == ERR_NO_SPACE && file_truncate(m->file, before, NULL) == 0) {
        m->size = before;
        name_all(m);
        return r;
    }
    if (r == 0)
        r = file_sync(m->file, err);
    m->broken = *ret_doubtful = r < 0;
    return r;
}

static bool is_long(const manifest *m)
{
    return m->size > SMALL && m->size / GROWTH > m->rewritten;
}

static int append_and_apply(manifest *m, bytes edits, bool *ret_doubtful, err_info *err)
{
    /* nothing is tried again on a file whose write or sync failed */
    if (m->broken || is_long(m) || SURPRISE("the manifest is rewritten early")) {
        int r = rewrite_manifest(m, err);
        if (r < 0)
            return r;
    }
    int r = unname_removed(m, edits, err);
    if (r < 0) {
        m->broken = true;
        return r;
    }
    r = manifest_append_edits(m, edits, ret_doubtful, err);
    if (r < 0)
        return r;
    manifest_state_apply(&m->now, edits);
    name_added(m, edits);
    m->broken = append_record(m, BYTES_EMPTY, NULL) < 0; /* says that what is before was synced */
    return 0;
}

int manifest_append(manifest *m, bytes edits, bool *ret_doubtful, err_info *err)
{
    must_be(m, MAGIC);
    must(m->lock && edits.n > 0);
    const uint64_t now_ms = (uint64_t)env_now_us(m->env) / 1000, next = m->now.edition + 1;
    buf all = {0};
    buf_bytes(&all, edits);
    if (m->counts_editions)
        manifest_edit_note(&all, NOTE_EDITION, &(uuid){0}, 0, now_ms > next ? now_ms : next);
    *ret_doubtful = false;
    int r = append_and_apply(m, buf_view(&all), ret_doubtful, err);
    buf_done(&all);
    return r;
}

void manifest_count_editions(manifest *m)
{
    m->counts_editions = true;
}

uint64_t manifest_edition(const manifest *m)
{
    return m->now.edition;
}

/* ---- opening ---- */

static int manifest_check_identity(const manifest *m, const manifest_identity *own, err_info *err)
{
    if (!m->now.cluster_name)
        return corrupt(m, HEADER, "no identity", err);
    if (strcmp(m->now.cluster_name, own->cluster_name) != 0)
        return err_set(err, ERR_CONFIG,
                       "Saved cluster name %s != configured name %s in data directory %s",
                       m->now.cluster_name, own->cluster_name, m->dir);
    if (m->now.partitioner != own->partitioner)
        return err_set(err, ERR_CONFIG, "data directory %s was written with %s, not with %s",
                       m->dir, partitioner_class(m->now.partitioner),
                       partitioner_class(own->partitioner));
    return 0;
}

typedef struct search {
    env *env;
    const char *dir;
    int depth;
    bool found, foreign; /* SSTables of ours, of Apache Cassandra */
    bool used;           /* files that a node writes and no snapshot contains */
} search;

static void look_for_tables(void *arg, const char *name)
{
    search *s = arg;
    uint64_t generation;
    s->found |= s->depth == 2 && sstable_name_parse(name, &generation);
    s->foreign |= s->depth == 2 && sstable_name_is_foreign(name);
    s->used |= s->depth == 2
                   ? !strcmp(name, FOLDER_MARKER)
                   : !s->depth && (!strcmp(name, "SPARE") || !strcmp(name, MANIFEST_MARKED));
    if (s->depth == 2)
        return;
    autofree char *path = xprintf("%s/%s", s->dir, name);
    search below = {s->env, path, s->depth + 1};
    env_list(s->env, path, look_for_tables, &below, NULL);
    s->found |= below.found;
    s->foreign |= below.foreign;
    s->used |= below.used;
}

static search search_directory(env *e, const char *data_dir)
{
    search s = {e, data_dir};
    env_list(e, data_dir, look_for_tables, &s, NULL);
    return s;
}

bool manifest_finds_sstables(env *e, const char *data_dir)
{
    return search_directory(e, data_dir).found;
}

/* Initializes a new manifest with the node's cluster name and partitioner. Fails if the data
 * directory has tables whose manifest is lost, or has SSTables of Cassandra. */
static int begin_fresh(manifest *m, const manifest_identity *own, err_info *err)
{
    const search s = search_directory(m->env, m->dir);
    if (s.found && s.used)
        return err_set(err, ERR_CORRUPT, "data directory %s holds tables but no MANIFEST. " ADVICE,
                       m->dir);
    if (s.foreign)
        return err_set(
            err, ERR_CONFIG,
            "data directory %s holds SSTables of Apache Cassandra; start the node on an empty "
            "directory, then load them with sstableloader --create-schema",
            m->dir);
    m->now.cluster_name = xstrdup(own->cluster_name);
    m->now.partitioner = own->partitioner;
    return 0;
}

static int sync_unchanged(manifest *m, err_info *err)
{
    file *f;
    int r = env_open(m->env, m->path, FILE_WRITE, &f, err);
    if (r < 0)
        return r;
    r = file_sync(f, err);
    file_close(f);
    return r < 0 ? r : env_sync_dir(m->env, m->dir, err);
}

/* Reads the manifest and compares its identity, or begins one if the directory has none. */
static int load(manifest *m, const manifest_identity *own, err_info *err)
{
    arena a;
    bytes content;
    arena_init(&a, 4096);
    int r = env_exists(m->env, m->path)
                ? env_read_file(m->env, m->path, MAX_MANIFEST, &a, &content, err)
                : ERR_NOT_FOUND;
    if (r == 0) {
        r = manifest_parse(m, content, err);
        if (r == 0)
            r = manifest_check_identity(m, own, err);
    } else if (r == ERR_NOT_FOUND) {
        r = begin_fresh(m, own, err);
    }
    arena_done(&a);
    return r;
}

static int open_locked(manifest *m, const manifest_identity *own, err_info *err)
{
    int r = load(m, own, err);
    if (r < 0)
        return r;
    r = rewrite_manifest(m, err);
    if (r != ERR_NO_SPACE || !env_exists(m->env, m->path))
        return r;
    /* The old file serves on a full disk, and the first append rewrites it. It is synced, because
     * the start removes files and segments on the strength of what it says. */
    name_all(m);
    return sync_unchanged(m, err);
}

static manifest *manifest_new(env *e, const char *data_dir)
{
    manifest *m = xzalloc(sizeof *m);
    m->magic = MAGIC;
    m->env = e;
    m->dir = data_dir;
    m->path = xprintf("%s/MANIFEST", data_dir);
    return m;
}

int manifest_open(env *e, const char *data_dir, const manifest_identity *own, manifest **ret,
                  err_info *err)
{
    manifest *m = manifest_new(e, data_dir);
    autofree char *lock = xprintf("%s/LOCK", data_dir);
    file *held;
    int r = env_lock_file(e, lock, &held, err);
    if (r == ERR_EXISTS)
        err_set(err, r, "data directory %s is in use by another process", data_dir);
    if (r == 0) {
        m->lock = held;
        r = open_locked(m, own, err);
    }
    if (r < 0)
        manifest_close(m);
    else
        *ret = m;
    return r;
}

int manifest_check(env *e, const char *data_dir, const manifest_identity *own, bool *ret_fresh,
                   err_info *err)
{
    manifest *m = manifest_new(e, data_dir);
    int r = load(m, own, err);
    if (r == 0)
        *ret_fresh = !env_exists(e, m->path);
    manifest_close(m);
    return r;
}

int manifest_peek(env *e, const char *data_dir, manifest **ret, err_info *err)
{
    manifest *m = manifest_new(e, data_dir);
    arena a;
    bytes content;
    arena_init(&a, 4096);
    int r = env_read_file(e, m->path, MAX_MANIFEST, &a, &content, err);
    if (r == 0)
        r = manifest_parse(m, content, err);
    if (r == 0 && !m->now.cluster_name)
        r = corrupt(m, HEADER, "no identity", err);
    arena_done(&a);
    if (r < 0)
        manifest_close(m);
    else
        *ret = m;
    return r;
}

manifest *manifest_close(manifest *m)
{
    if (!m)
        return NULL;
    must_be(m, MAGIC);
    manifest_state_done(&m->now);
    file_close(m->file);
    file_close(m->lock);
    free(m->path);
    m->magic = 0;
    free(m);
    return NULL;
}
