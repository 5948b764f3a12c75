/* worker.h: one thread of a node on libuv; private to runtime/uv.
 *
 * A worker owns a uv_loop and everything on it. Callbacks of the loop call worker_enter first (it
 * refreshes the clock); they resume the coroutine that waits, or make it ready. After the poll
 * (uv_check) and once more before it (uv_prepare, for timers) the turn runs: due timers, ready
 * coroutines, hooks, and then every dirty socket is written. Within a poll of many sockets, all
 * but the timers also runs after every few of them. The loop sleeps unless something is ready; an
 * idle worker has no wake-ups at all.
 *
 * Thread: a worker belongs to its thread; remote_push and the parked flag are the way in. A sender
 *         writes the loop's eventfd only if the worker is parked in epoll and nobody else did.
 */
#pragma once
#include <pthread.h>
#include <stdatomic.h>
#include <uv.h>

#include "base/must.h"
#include "runtime/env_ops.h"
#include "runtime/random.h"
#include "runtime/uv/pool.h"

/* Something another thread asks of a worker. */
typedef struct remote {
    struct remote *next;
    void (*run)(struct remote *r); /* on the worker's plain stack */
} remote;

enum {
    INPUT_BYTES = 64 * 1024,
    OUTPUT_BYTES = 4096,
    OUTPUT_KEEP_BYTES = 32 * 1024,
    OUTPUT_KEEP = 128
};

typedef struct worker {
    env env; /* first */
    sched sched;
    runtime *runtime;
    uv_loop_t loop;
    uv_prepare_t prepare;
    uv_check_t check;
    uv_idle_t idle;
    uv_timer_t timer;
    uv_poll_t wake;
    int wake_fd;       /* an eventfd */
    int64_t timer_set; /* what `timer` is set for, or NO_DEADLINE */
    bool fresh;        /* now_us was read since the last poll */
    bool idling;
    unsigned inputs; /* sockets that were read since the last turn */
    _Atomic bool parked;
    atomic_bool waits;         /* for events: from the poll until its first callback */
    unsigned last_asked;       /* the worker that env_take_idle looked at last */
    _Atomic(remote *) remotes; /* newest first */
    atomic_int called_on;      /* the core of the worker that posted last, and 1 */
    int64_t hurried_until_us;
    int64_t moved_us;    /* when this one last left such a core */
    unsigned late_reads; /* lately, less those that polling the disk got */
    random_state random;
    list dirty;   /* sockets with something to send */
    list sockets; /* all */
    list listeners;
    sched_timer sweep;
    uint8_t *input;           /* INPUT_BYTES that all sockets receive into */
    buf outputs[OUTPUT_KEEP]; /* idle output buffers */
    size_t n_outputs;
    pool *syncs; /* POOL_SYNC; the lock of a shared pool would be written for most durable writes */
    pthread_t thread;
} worker;

typedef struct signal_watch {
    uv_signal_t handle;
    struct runtime *runtime;
    void (*fn)(void *arg, int signo);
    void *arg;
    struct signal_watch *next;
} signal_watch;

struct runtime {
    runtime_options options;
    worker **workers;
    env **envs;
    pool *pools[POOL_COMMANDS + 1]; /* by env_pool, except for POOL_SYNC */
    _Atomic bool stopping;
    int fds_for_streams; /* connections get no descriptor from here on: files need some */
    pthread_mutex_t ports_lock;
    list ports; /* that our listeners are or were bound to; see listen.c */
    signal_watch *signals;
    void (*start)(void *arg);
};

static inline worker *worker_of(env *e)
{
    return (worker *)e;
}

void worker_enter(worker *w);
/* Input of at most SINGLE_REQUEST_BYTES shows a client that waits for each answer. Long work then
 * runs in short slices for a while. Where all clients pipeline, long slices save system calls. */
enum { SINGLE_REQUEST_BYTES = 512, HURRIED_US = 20000, PIPELINING_US = 1000000 };
static inline void worker_hurry(worker *w)
{
    w->hurried_until_us = w->sched.now_us + HURRIED_US;
}
/* Ends the callback of a socket that was read. It may run coroutines and send. */
void worker_count_input(worker *w);
void remote_push(worker *w, remote *r);
worker *worker_new(runtime *r, unsigned index);
void worker_run(worker *w);   /* on its thread, until runtime_stop */
void worker_nudge(worker *w); /* any thread: look at runtime.stopping */
void worker_free(worker *w);  /* after its thread ended */
extern const struct env_ops uv_ops;

/* socket.c */
void sockets_flush(worker *w);
void sockets_done(worker *w);
int uv_stream_wait(stream *s, size_t n, int64_t deadline);
void uv_stream_take_output(stream *s);
void uv_stream_kick(stream *s);
int uv_stream_drain(stream *s, size_t below, int64_t deadline);
bool uv_stream_has_ended(stream *s);
bool uv_stream_is_broken(stream *s);
bool uv_stream_peer_is_local(stream *s);
bool co_fn uv_stream_peer_is_operator(stream *s);
bool posix_has_address(env *e, const char *ip);
void uv_stream_send_ahead(stream *s, uint8_t first);
void uv_stream_shut(stream *s);
void uv_stream_close(stream *s);
/* move.c */
bool uv_stream_move(stream *s, env *to, void (*on_accept)(void *arg, stream *s), void *arg);
/* Reads exactly n bytes from the socket, and leaves all further bytes there. See preamble.c. */
int uv_stream_read_preamble(stream *s, uint8_t *to, size_t n, int64_t deadline);

/* tls.c */
int uv_tls_new(env *e, const tls_options *o, tls **ret, err_info *err);
void uv_tls_free(tls *t);
int uv_tls_reload(tls *t, err_info *err);
certificate_list uv_tls_list_certificates(tls *t, arena *a);
int uv_stream_secure(stream *s, const tls_handshake *h);
bool uv_stream_is_secure(stream *s, const char **ret_protocol, const char **ret_cipher);
bool uv_stream_is_certified_for(stream *s, const char *ip);
bytes uv_stream_certified_uri(stream *s, const char *prefix, arena *a);
bytes uv_stream_certified_name(stream *s, arena *a);

/* Takes the connected fd. */
stream *socket_new(worker *w, int fd);

/* connect.c */
int uv_stream_connect(env *e, const char *address, uint16_t port, int64_t deadline,
                      stream **ret_stream, err_info *err);

/* listen.c */
int uv_env_listen(env *e, const char *address, uint16_t port,
                  void (*on_accept)(void *arg, stream *s), void *arg, listener **ret_listener,
                  err_info *err);
void uv_env_listener_close(listener *l);
void listeners_done(worker *w);
void ports_done(runtime *r); /* after the listeners of all workers */

/* address.c */
struct sockaddr_storage;
/* Length of the address, or ERR_INVALID. */
int address_parse(const char *text, uint16_t port, struct sockaddr_storage *ret, err_info *err);
void address_format(const struct sockaddr_storage *a, char ip[48], char ip_port[64]);
uint16_t address_port(const struct sockaddr_storage *a);
/* The port a socket is bound to. */
uint16_t address_bound_port(int fd);

/* files.c */
int posix_open(env *e, const char *path, int flags, file **ret_file, err_info *err);
void posix_close(file *f);
int posix_append(file *f, const void *p, size_t n, err_info *err);
int posix_pread(file *f, void *p, size_t n, uint64_t offset, err_info *err);
int co_fn posix_pread_nowait(file *f, void *p, size_t n, uint64_t offset, err_info *err);
size_t posix_own_read_ahead(file *f);
void posix_prefetch(file *f, uint64_t offset, size_t n);
int posix_sync(file *f, err_info *err);
int posix_size(file *f, uint64_t *ret_size, err_info *err);
int posix_truncate(file *f, uint64_t size, err_info *err);
int posix_resolve(const char *name, host_addresses *ret, err_info *err);
int posix_capture(const char *const *argv, const atomic_bool *stop, buf *output, err_info *err);
int posix_run(env *e, const char *const *argv, const atomic_bool *stop, err_info *err);
int posix_reserve(file *f, uint64_t size, err_info *err);
int posix_fill(file *f, uint64_t size, err_info *err);
int posix_reuse(file *f, err_info *err);
int posix_map(file *f, size_t size, err_info *err);
bool posix_store(file *f, size_t offset, const void *p, size_t n);
int posix_lock_file(env *e, const char *path, file **ret_file, err_info *err);
int posix_mkdir(env *e, const char *path, err_info *err);
int posix_rename(env *e, const char *from, const char *to, err_info *err);
int posix_link(env *e, const char *from, const char *to, err_info *err);
int posix_unlink(env *e, const char *path, err_info *err);
int posix_rmdir(env *e, const char *path, err_info *err);
int posix_sync_dir(env *e, const char *path, err_info *err);
bool posix_exists(env *e, const char *path);
int posix_list(env *e, const char *path, void (*fn)(void *arg, const char *name), void *arg,
               err_info *err);
uint64_t posix_cache_id(env *e, const char *path);
int posix_free_space(env *e, const char *path, uint64_t *ret_bytes, err_info *err);
int posix_file_id(env *e, const char *path, file_id *ret, err_info *err);
