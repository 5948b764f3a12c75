#include "server/backup/restore/pieces.h"

#include <inttypes.h>

#include "base/hash.h"
#include "runtime/rare_path.h"
#include "server/backup/jobs/damage.h"
#include "server/backup/jobs/internal.h"
#include "storage/sstable/checked_file.h"

enum {
    CHUNK_BYTES = 512 << 10,
    ASK_US = 10000000,
    RETRY_US = 200000,
    GIVE_UP_US = 120000000, /* the leader notices a dead node sooner */
};
#define FIRST_LOG_NUMBER 100000000000000000ULL /* an SSTable's name has at most 18 digits */
#define LOADED "-Data.ldb"

/* ---- names ---- */

uint64_t piece_number(const char *object, key_ranges wanted, key_ranges ranges)
{
    uint8_t hash[16];
    buf key = {0};
    buf_vbytes(&key, bytes_str(object));
    key_ranges_encode(wanted, &key);
    key_ranges_encode(ranges, &key);
    hash_xxh128(buf_view(&key), hash);
    buf_done(&key);
    return get_be64(hash) % FIRST_LOG_NUMBER;
}

uint64_t piece_log_number(env *e)
{
    return FIRST_LOG_NUMBER + env_random(e) % FIRST_LOG_NUMBER;
}

const char *piece_path(backup_task *t, piece p, const char *ending)
{
    return arena_printf(&t->arena, "%s/%" PRIu64 "%s", p.target->directory, p.number, ending);
}

/* ---- all pieces of a table ---- */

static int set_aside(backup_task *t, const restore_target *x, const char *name)
{
    char *ending;
    piece p = {x, strtoull(name, &ending, 10)};
    const char *path = arena_printf(&t->arena, "%s/%s", x->directory, name);
    bool is_reusable = p.number < FIRST_LOG_NUMBER;
    if (is_reusable && strcmp(ending, LOADED) == 0)
        return env_rename(t->node->home, path, piece_path(t, p, ".kept"), &t->err);
    if (is_reusable && (strcmp(ending, ".kept") == 0 || strcmp(ending, ".empty") == 0))
        return 0;
    return env_unlink(t->node->home, path, &t->err);
}

int pieces_set_aside(backup_task *t, const restore_target *x)
{
    directory_entries all;
    int r = env_mkdirs(t->node->home, x->directory, &t->err);
    if (r == 0)
        r = directory_read(t->node->home, x->directory, &t->arena, &all, &t->err);
    for (unsigned i = 0; r == 0 && i < all.n; i++)
        r = set_aside(t, x, all.names[i]);
    return r;
}

/* 1: it was corrupt. */
static int co_fn check_piece(backup_task *t, const char *path)
{
    file *f;
    err_info why = {0};
    int r = env_open(t->node->home, path, FILE_READ, &f, &t->err);
    if (r < 0)
        return r;
    r = file_sync(f, &why);
    if (r == 0)
        r = sstable_check_file(t->node->home, f, &t->effort->stop, &why);
    file_close(f);
    if (r != ERR_CORRUPT)
        return r < 0 ? err_set(&t->err, r, "%s", why.text) : 0;
    err_set(&t->err, r, "the staged file %s is corrupt: %s", path, why.text);
    log_warn(t->node->home->log, "Deleting a file of a restore: %s", t->err.text);
    r = env_unlink(t->node->home, path, &t->err);
    return r < 0 ? r : 1;
}

int co_fn pieces_check(backup_task *t, const restore_target *x)
{
    directory_entries all;
    uint64_t number;
    int corrupt = 0, r = directory_read(t->node->home, x->directory, &t->arena, &all, &t->err);
    for (unsigned i = 0; r >= 0 && i < all.n; i++)
        if (sstable_name_parse(all.names[i], &number))
            corrupt += r = check_piece(t, piece_path(t, (piece){x, number}, LOADED));
    return r < 0 ? r : corrupt;
}

/* Drops the rows that other pieces (staged SSTables) have too from the pieces in `numbers` and from
 * those made of commit logs (staging_reduce). Each of the latter gets a higher number, which marks
 * it as reduced. After ERR_CORRUPT, a check deletes the corrupt pieces, so that the next attempt
 * stages them again. */
int co_fn pieces_reduce(backup_task *t, const restore_target *target, const staging *s,
                        piece_numbers *numbers)
{
    directory_entries all;
    piece p = {target};
    int r = directory_read(t->node->home, target->directory, &t->arena, &all, &t->err);
    for (unsigned i = 0; r == 0 && i < all.n; i++) {
        if (!sstable_name_parse(all.names[i], &p.number) || p.number / FIRST_LOG_NUMBER != 1)
            continue;
        const piece reduced = {target, p.number + FIRST_LOG_NUMBER};
        vec_push(numbers, reduced.number);
        r = env_rename(t->node->home, piece_path(t, p, LOADED), piece_path(t, reduced, LOADED),
                       &t->err);
    }
    if (r == 0 && numbers->n)
        r = staging_reduce(s, target->directory, numbers->p, numbers->n, &t->err);
    if (r == ERR_CORRUPT)
        pieces_check(t, target);
    return r;
}

static void remove_files(void *arg)
{
    backup_task t;
    task_init(&t, arg, NULL);
    env_remove_tree(t.node->home, staging_path(&t, "files"), NULL);
    task_done(&t);
}

void co_fn pieces_end_claim(node *n)
{
    if (atomic_exchange(&n->backups->lacks_space, false))
        env_offload(n->home, POOL_STREAM, remove_files, n);
}

/* ---- receiving ---- */

/* A question whether the piece is there, or some of its bytes. Each can be repeated. */
typedef struct arrival {
    backup_task *task;
    piece piece;
    bool is_question;
    uint64_t size, offset;
    bytes chunk;
    const char *whole; /* a file of this node that has all of it; or NULL */
    file *file;        /* `whole`, while the sender has it open */
    bool is_there;
} arrival;

static int append_chunk(const arrival *x, const char *path, err_info *err)
{
    file *f;
    uint64_t size = 0;
    int r = env_open(x->task->node->home, path, FILE_WRITE | FILE_CREATE, &f, err);
    if (r < 0)
        return r;
    r = file_size(f, &size, err);
    if (r == 0 && size < x->offset)
        r = err_set(err, ERR_IO, "%s lacks bytes that were written to it", path);
    if (r == 0 && size < x->offset + x->chunk.n)
        r = file_append(f, x->chunk.p + (size - x->offset), x->offset + x->chunk.n - size, err);
    file_close(f);
    return r;
}

static int store(const arrival *x)
{
    backup_task *t = x->task;
    const char *path = x->whole ? x->whole : piece_path(t, x->piece, ".part");
    int r = x->whole || x->offset ? 0 : task_check_space(t, x->size / 2);
    if (r == 0 && !x->whole)
        r = append_chunk(x, path, &t->err);
    if (r == ERR_NO_SPACE)
        t->node->backups->lacks_space = true;
    if (r < 0 || (!x->whole && x->offset + x->chunk.n < x->size))
        return r;
    return env_rename(t->node->home, path, piece_path(t, x->piece, x->size ? LOADED : ".empty"),
                      &t->err);
}

static int receive(void *arg, err_info *err)
{
    arrival *x = arg;
    backup_task *t = x->task;
    env *e = t->node->home;
    const char *loaded = piece_path(t, x->piece, LOADED), *kept = piece_path(t, x->piece, ".kept");
    if (env_exists(e, kept))
        env_rename(e, kept, loaded, NULL);
    x->is_there = env_exists(e, loaded) || env_exists(e, piece_path(t, x->piece, ".empty"));
    int r = x->is_there || x->is_question ? 0 : store(x);
    *err = t->err;
    return r;
}

/* The directory exists only while a restore is under way. */
static int co_fn handle_piece(void *arg, request *rq, const message *q, buf *reply)
{
    backup_task t;
    restore_target target = {0};
    reader in = reader_of(q->body);
    target.folder = rd_uuid(&in);
    arrival x = {&t, {&target, rd_vint(&in)}};
    x.is_question = rd_u8(&in);
    x.size = rd_vint(&in);
    x.offset = rd_vint(&in);
    x.chunk = rd_vbytes(&in);
    if (in.bad || x.piece.number >= 2 * FIRST_LOG_NUMBER || x.offset > x.size ||
        x.chunk.n > x.size - x.offset)
        return err_set(rq->err, ERR_PROTOCOL, "a malformed body: piece of a restore");
    task_init(&t, arg, NULL);
    target.directory = staging_directory(&t, &target.folder);
    int r = env_offload_job(rq->env, POOL_STREAM, receive, &x, rq->err);
    buf_u8(reply, x.is_there);
    task_done(&t);
    return r;
}

void pieces_serve(node *n)
{
    messaging_handle(n->messaging, VERB_RESTORE_PIECE, handle_piece, n);
}

/* ---- sending ---- */

/* A frame with a wrong checksum closes its connection. */
static bool is_passing(int code)
{
    return code == ERR_CLOSED || code == ERR_REFUSED || code == ERR_TIMEOUT ||
           code == ERR_OVERLOADED || code == ERR_BOOTSTRAPPING;
}

static int co_fn ask_with_retries(backup_task *t, const message *q, bytes *ret)
{
    env *e = t->node->home;
    int64_t until_us = env_mono_us(e) + GIVE_UP_US;
    int r;
    while ((r = task_check_stop(t)) == 0) {
        request rq = *TASK_REQUEST(t);
        rq.deadline = env_mono_us(e) + ASK_US;
        r = messaging_ask(t->node->messaging, &rq, q, ret);
        if (r == 0 && SURPRISE("a piece of a restore is sent twice"))
            continue;
        if (!is_passing(r) || env_mono_us(e) > until_us)
            break;
        env_sleep_us(e, RETRY_US);
    }
    return r < 0 ? err_set(&t->err, r, "cannot pass rows to node %s: %s", q->peer,
                           arena_strdup(&t->arena, t->err.text))
                 : 0;
}

static int co_fn send_arrival(const char *peer, arrival *x)
{
    backup_task *t = x->task;
    buf body = {0};
    bytes reply = BYTES_EMPTY;
    if (!peer)
        return env_offload_job(t->node->home, POOL_STREAM, receive, x, &t->err);
    buf_bytes(&body, uuid_bytes(&x->piece.target->folder));
    buf_vint(&body, x->piece.number);
    buf_u8(&body, x->is_question);
    buf_vint(&body, x->size);
    buf_vint(&body, x->offset);
    buf_vbytes(&body, x->chunk);
    int r = ask_with_retries(t, &(message){peer, VERB_RESTORE_PIECE, buf_view(&body)}, &reply);
    x->is_there = r == 0 && reply.n && reply.p[0];
    buf_done(&body);
    return r;
}

int co_fn piece_reuse(backup_task *t, const char *peer, piece p)
{
    arrival x = {t, p, .is_question = true};
    int r = send_arrival(peer, &x);
    return r < 0 ? r : x.is_there;
}

static int co_fn send_chunks(const char *peer, arrival *x)
{
    size_t most = SURPRISE("a piece of a restore is sent in small chunks") ? 1024 : CHUNK_BYTES;
    autofree uint8_t *chunk = xmalloc(most);
    int r;
    do {
        x->chunk = bytes_of(chunk, x->size - x->offset < most ? x->size - x->offset : most);
        r = x->size ? file_pread_co(x->file, chunk, x->chunk.n, x->offset, &x->task->err) : 0;
        if (r == 0)
            r = send_arrival(peer, x);
        x->offset += x->chunk.n;
    } while (r == 0 && x->offset < x->size);
    return r;
}

static int open_piece(void *arg, err_info *err)
{
    arrival *x = arg;
    int r = env_open(x->task->node->home, x->whole, FILE_READ, &x->file, err);
    return r < 0 ? r : file_size(x->file, &x->size, err);
}

int co_fn piece_deliver(backup_task *t, const char *peer, piece p, const char *path)
{
    arrival x = {t, p, .whole = path};
    int r = env_offload_job(t->node->home, POOL_STREAM, open_piece, &x, &t->err);
    if (r == 0)
        r = peer ? send_chunks(peer, &x) : send_arrival(NULL, &x);
    file_close(x.file);
    return r;
}
