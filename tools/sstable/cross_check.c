#include "tools/sstable/cross_check.h"

#include "base/alloc.h"
#include "storage/sstable/chunk_file.h"
#include "storage/sstable/sstable_format.h"
#include "tools/sstable/leveldb_table.h"

typedef struct comparison {
    file *file;
    chunk_file *chunks; /* or NULL */
    sstable_iter *ours;
    uint64_t entries; /* that matched */
    err_info error;   /* code 0: none */
} comparison;

static int read_file(void *arg, uint64_t offset, void *to, size_t n, err_info *err)
{
    return file_pread_co(arg, to, n, offset, err);
}

static bool read_table(void *arg, uint64_t offset, void *to, size_t n)
{
    comparison *c = arg;
    return (c->chunks ? chunk_file_read(c->chunks, (chunk_span){offset, n}, to, &c->error)
                      : read_file(c->file, offset, to, n, &c->error)) == 0;
}

static int mismatch(comparison *c)
{
    return err_set(&c->error, ERR_CORRUPT, "LevelDB and Ilion read entry %llu differently",
                   (unsigned long long)c->entries + 1);
}

static bool compare_entry(void *arg, const char *key, size_t key_bytes, const char *value,
                          size_t value_bytes)
{
    comparison *c = arg;
    bool more = sstable_iter_valid(c->ours);
    if (!more && key_bytes && key[0] == SSTABLE_META)
        return true;
    if (!more || !key_bytes || key[0] != SSTABLE_DATA ||
        !bytes_eq(bytes_of(key + 1, key_bytes - 1), sstable_iter_key(c->ours)) ||
        !bytes_eq(bytes_of(value, value_bytes), sstable_iter_value(c->ours))) {
        mismatch(c);
        return false;
    }
    c->entries++;
    return sstable_iter_next(c->ours, &c->error) == 0;
}

static int compare(comparison *c, uint64_t file_bytes)
{
    const leveldb_scan scan = {c->chunks ? chunk_file_size(c->chunks) : file_bytes, read_table,
                               compare_entry, c};
    char *why autofree = leveldb_table_scan(&scan);
    if (c->error.code)
        return c->error.code;
    if (why)
        return err_set(&c->error, ERR_CORRUPT, "LevelDB cannot read the table: %s", why);
    return sstable_iter_valid(c->ours) ? mismatch(c) : 0;
}

int cross_check_leveldb(env *e, sstable *t, err_info *err)
{
    comparison c = {0};
    int r = env_open(e, sstable_path(t), FILE_READ, &c.file, &c.error);
    if (r == 0)
        r = chunk_file_open(read_file, c.file, sstable_size(t), &c.chunks, &c.error);
    if (r == 0)
        r = sstable_iter_new_sequential(t, SSTABLE_READ_AHEAD, &c.ours, &c.error);
    if (r == 0)
        r = sstable_iter_seek(c.ours, BYTES_EMPTY, false, &c.error);
    if (r == 0)
        r = compare(&c, sstable_size(t));
    sstable_iter_free(c.ours);
    chunk_file_free(c.chunks);
    file_close(c.file);
    return r < 0 ? err_set(err, r, "%s: %s", sstable_path(t), c.error.text) : 0;
}
