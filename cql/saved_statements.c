#include "cql/saved_statements.h"

#include "base/alloc.h"
#include "base/hash.h"
#include "base/vec.h"
#include "cql/parse/passwords.h"
#include "cql/statement/statement.h"
#include "runtime/background.h"

static const uint8_t MAGIC[4] = {'I', 'L', 'P', 'S'};
enum {
    FORMAT = 1,
    HEADER_BYTES = 12,
    FILE_BYTES_MAX = 64 << 20,
    CHECK_US = 1000000,
    /* The pause after a save grows with the file's size. This limits the disk writes for an
     * application that prepares new statements all the time. */
    PAUSE_US_PER_BYTE = 10,
};

struct saved_statements {
    cql *q;
    env *env;
    const char *directory;
    char *path;
    background tasks;
    uint64_t saved_changes; /* prepared_cache_changes at the last save */
    bool has_failed;        /* the last save has failed */
};

/* ---- saving ---- */

typedef struct statement_list {
    const saved_statements *owner;
    vec(statement *) all; /* each holds a reference */
    size_t file_bytes;
} statement_list;

static void list_statement(void *arg, const statement *s)
{
    statement_list *l = arg;
    vec_push(&l->all, statement_ref((statement *)s));
}

/* Whether the statement's text may contain a password. A text with a NUL counts too, because the
 * NUL would hide the rest from the search. */
static bool has_password(const statement *s)
{
    arena a;
    arena_init(&a, 4096);
    const bool has = !bytes_eq(bytes_str(without_passwords(s->info.text, &a)), s->ast->text);
    arena_done(&a);
    return has;
}

static void put_statement(const statement *s, buf *out)
{
    const table *t = statement_table(s);
    const uuid table_id = t && !(t->flags & TABLE_VIRTUAL) ? t->id : (uuid){0};
    buf_put(out, s->info.id, sizeof s->info.id);
    buf_put(out, s->promised, sizeof s->promised);
    buf_bytes(out, uuid_bytes(&table_id));
    buf_vbytes(out, bytes_str(s->keyspace));
    buf_vbytes(out, s->ast->text);
}

/* Runs on a pool thread. */
static int write_statements(void *arg, err_info *err)
{
    statement_list *l = arg;
    const saved_statements *x = l->owner;
    buf out = {0};
    buf_put(&out, MAGIC, sizeof MAGIC);
    buf_be32(&out, FORMAT);
    buf_be32(&out, 0);
    for (size_t i = 0; i < l->all.n; i++) {
        const size_t before = out.n;
        if (!has_password(l->all.p[i]))
            put_statement(l->all.p[i], &out);
        if (out.n > FILE_BYTES_MAX)
            out.n = before;
    }
    put_be32(out.p + HEADER_BYTES - 4, hash_crc32(0, bytes_from(buf_view(&out), HEADER_BYTES)));
    l->file_bytes = out.n;
    int r = env_mkdirs(x->env, x->directory, err);
    if (r == 0)
        r = env_write_file(x->env, x->path, buf_view(&out), err);
    buf_done(&out);
    return r;
}

/* Saves the cached statements if the cache has changed. Returns the size of the file, or 0 if the
 * cache has not changed. */
static size_t co_fn save_changes(saved_statements *x)
{
    const uint64_t changes = prepared_cache_changes(x->q->by_id);
    if (changes == x->saved_changes)
        return 0;
    statement_list l = {x};
    err_info err;
    prepared_cache_walk(x->q->by_id, list_statement, &l);
    const int r = env_offload_job(x->env, POOL_IO, write_statements, &l, &err);
    if (r == 0)
        x->saved_changes = changes;
    else if (!x->has_failed)
        log_warn(x->env->log, "Failed to save the prepared statements: %s", err.text);
    x->has_failed = r < 0;
    for (size_t i = 0; i < l.all.n; i++)
        statement_unref(l.all.p[i]);
    vec_done(&l.all);
    return l.file_bytes;
}

/* Saves the cache if it has changed. Returns the pause until the next check, which is longer after
 * a larger file. */
static int64_t co_fn save_periodically(void *arg)
{
    return CHECK_US + (int64_t)save_changes(arg) * PAUSE_US_PER_BYTE;
}

/* ---- loading ---- */

/* Reads one saved statement into the cache, without a plan. Skips a statement whose table was
 * dropped. */
static void load_statement(cql *q, const schema *current, reader *in, arena *a)
{
    statement stored = {0};
    memcpy(stored.info.id, rd_uuid(in).b, sizeof stored.info.id);
    memcpy(stored.promised, rd_uuid(in).b, sizeof stored.promised);
    const uuid table_id = rd_uuid(in);
    const bytes keyspace = rd_vbytes(in);
    const ast_statement ast = {.text = rd_vbytes(in)};
    stored.table = schema_table_by_id(current, &table_id);
    if (in->bad || (!stored.table && !uuid_eq(table_id, (uuid){0})))
        return;
    stored.keyspace = arena_str(a, keyspace);
    stored.ast = &ast;
    statement *s = statement_without_plan(&stored);
    prepared_cache_put(q->by_id, bytes_of(s->info.id, sizeof s->info.id), s);
    statement_unref(s);
}

/* Runs on a pool thread. */
static int read_statements(void *arg, err_info *err)
{
    const saved_statements *x = arg;
    bytes content = BYTES_EMPTY;
    arena a;
    arena_init(&a, 4096);
    int r = env_read_file(x->env, x->path, FILE_BYTES_MAX, &a, &content, err);
    reader in = reader_of(content);
    if (r == 0 && !(bytes_eq(rd_take(&in, sizeof MAGIC), bytes_of(MAGIC, sizeof MAGIC)) &&
                    rd_be32(&in) == FORMAT && content.n >= HEADER_BYTES &&
                    rd_be32(&in) == hash_crc32(0, bytes_from(content, HEADER_BYTES))))
        r = err_set(err, ERR_CORRUPT, "%s is damaged or has an unknown format", x->path);
    schema *current = coordinator_newest_schema(x->q->c);
    while (r == 0 && !in.bad && rd_left(&in))
        load_statement(x->q, current, &in, &a);
    schema_unref(current);
    arena_done(&a);
    return r;
}

/* ---- life cycle ---- */

saved_statements *co_fn saved_statements_open(cql *q, env *e, const char *directory)
{
    saved_statements *x = xzalloc(sizeof *x);
    err_info err;
    *x = (saved_statements){q, e, directory, xprintf("%s/StatementCache.db", directory)};
    const int r = env_offload_job(e, POOL_IO, read_statements, x, &err);
    if (r < 0 && r != ERR_NOT_FOUND)
        log_warn(e->log, "Ignoring the saved prepared statements: %s", err.text);
    x->saved_changes = prepared_cache_changes(q->by_id);
    background_init(&x->tasks, e);
    background_repeat(&x->tasks, CHECK_US, save_periodically, x);
    return x;
}

saved_statements *co_fn saved_statements_close(saved_statements *x)
{
    if (!x)
        return NULL;
    background_stop(&x->tasks);
    save_changes(x);
    free(x->path);
    free(x);
    return NULL;
}
