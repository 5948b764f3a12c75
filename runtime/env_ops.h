/* env_ops.h: what an implementation of env provides.
 *
 * runtime/env.c holds the public functions: they dispatch through these tables, and all that is
 * the same everywhere (events, locks, sleeping, reads and syncs that suspend, whole files) is
 * written there once on top of them. For the meaning of an entry see the function of the same
 * name in runtime/env.h.
 *
 * An implementation embeds the structs below as the first member of its own.
 */
#pragma once
#include "runtime/certificates.h"
#include "runtime/env.h"
#include "runtime/sched.h"

struct stream {
    env *env;
    bytes in; /* arrived and not consumed; the implementation says where it lies */
    buf out;  /* appended and not sent, from out_at on */
    size_t out_at;
    uint64_t sent;
    size_t input_max; /* stream_limit_input */
    bool aborted;     /* stream_close must not linger */
    bool forwarded;   /* stream_set_peer has replaced the address */
    char peer[64], peer_ip[48];
};

struct listener {
    env *env;
    uint16_t port;
    bool uses_reserve;
};

struct tls {
    env *env;
};

/* What stream_secure was given. */
typedef struct tls_handshake {
    tls *tls;
    tls_side side;
    int64_t deadline;
    err_info *err;
} tls_handshake;

struct file {
    env *env;
    char *path;
    size_t prefetch_max; /* the result of file_own_read_ahead; 0 before it */
    /* file_sync_co: one sync serves all who asked before it began. Used on env's thread only. */
    uint64_t sync_asked, sync_done;
    bool syncing;
    co_event synced;
    err_info *sync_failed; /* kept for ever: what a failed fdatasync dropped is gone */
};

struct env_ops {
    int64_t (*now_us)(env *e);
    int64_t (*machine_us)(env *e);
    int64_t (*boot_us)(env *e);
    int64_t (*mono_us)(env *e);
    int64_t (*tick_ns)(env *e);      /* NULL: no time passes within a turn */
    int64_t (*cpu_ns)(void);         /* NULL: computing takes no time */
    uint64_t (*blocked_count)(void); /* NULL: a thread never blocks */
    uint64_t (*random)(env *e);
    uint64_t (*secret)(void); /* NULL: `random` will do */
    void (*post)(env *to, void (*fn)(void *arg), void *arg);
    env *(*take_idle)(env *e); /* NULL: any other worker will do */
    void (*offload)(env *e, env_pool pool, void (*fn)(void *arg), void *arg);
    void (*give_way)(env *e, bool hurried); /* NULL: nobody waits */

    int (*listen)(env *e, const char *address, uint16_t port,
                  void (*on_accept)(void *arg, stream *s), void *arg, listener **ret_listener,
                  err_info *err);
    void (*listener_close)(listener *l);
    /* A blocking call. NULL: no name resolves. */
    int (*resolve)(const char *name, host_addresses *ret, err_info *err);
    int (*connect)(env *e, const char *address, uint16_t port, int64_t deadline,
                   stream **ret_stream, err_info *err);
    int (*stream_wait)(stream *s, size_t n, int64_t deadline);
    /* NULL: there is no TLS, so stream_wait will do. */
    int (*stream_read_preamble)(stream *s, uint8_t *to, size_t n, int64_t deadline);
    void (*stream_take_output)(stream *s); /* out.p is NULL: provide memory, or leave it */
    void (*stream_kick)(stream *s);
    int (*stream_drain)(stream *s, size_t below, int64_t deadline);
    bool (*stream_has_ended)(stream *s);
    bool (*stream_is_broken)(stream *s); /* NULL, for the next too: it is not known */
    void (*stream_send_ahead)(stream *s, uint8_t first);
    void (*stream_shut)(stream *s);
    /* NULL: streams do not move. */
    bool (*stream_move)(stream *s, env *to, void (*on_accept)(void *arg, stream *s), void *arg);
    void (*stream_close)(stream *s);
    bool (*has_address)(env *e, const char *ip);
    bool (*stream_peer_is_local)(stream *s);    /* NULL: its address decides */
    bool (*stream_peer_is_operator)(stream *s); /* NULL: a machine has only one user */

    /* All NULL: there is no TLS. */
    int (*tls_new)(env *e, const tls_options *o, tls **ret, err_info *err);
    void (*tls_free)(tls *t);
    int (*tls_reload)(tls *t, err_info *err);
    certificate_list (*tls_list_certificates)(tls *t, arena *a);
    int (*stream_secure)(stream *s, const tls_handshake *h);
    bool (*stream_is_secure)(stream *s, const char **ret_protocol, const char **ret_cipher);
    bool (*stream_is_certified_for)(stream *s, const char *ip);
    bytes (*stream_certified_uri)(stream *s, const char *prefix, arena *a);
    bytes (*stream_certified_name)(stream *s, arena *a);

    int (*open)(env *e, const char *path, int flags, file **ret_file, err_info *err);
    void (*file_close)(file *f);
    int (*file_append)(file *f, const void *p, size_t n, err_info *err);
    int (*file_pread)(file *f, void *p, size_t n, uint64_t offset, err_info *err);
    /* On a coroutine, which it may suspend for a moment. 1: not without a thread that waits. */
    int (*file_pread_nowait)(file *f, void *p, size_t n, uint64_t offset, err_info *err);
    /* Returns the most bytes that one file_prefetch can start, or 0 if the file system cannot
     * prefetch. */
    size_t (*file_own_read_ahead)(file *f);
    void (*file_prefetch)(file *f, uint64_t offset, size_t n);
    int (*file_sync)(file *f, err_info *err);
    int (*file_size)(file *f, uint64_t *ret_size, err_info *err);
    int (*file_truncate)(file *f, uint64_t size, err_info *err);
    int (*file_reserve)(file *f, uint64_t size, err_info *err);
    int (*file_fill)(file *f, uint64_t size, err_info *err);
    int (*file_reuse)(file *f, err_info *err);
    int (*file_map)(file *f, size_t size, err_info *err);
    bool (*file_store)(file *f, size_t offset, const void *p, size_t n);
    int (*run)(env *e, const char *const *argv, const atomic_bool *stop, err_info *err);
    int (*capture)(const char *const *argv, const atomic_bool *stop, buf *output, err_info *err);
    int (*lock_file)(env *e, const char *path, file **ret_file, err_info *err);

    int (*mkdir)(env *e, const char *path, err_info *err); /* one level; there already: 0 */
    int (*rename)(env *e, const char *from, const char *to, err_info *err);
    int (*link)(env *e, const char *from, const char *to, err_info *err);
    int (*unlink)(env *e, const char *path, err_info *err);
    int (*rmdir)(env *e, const char *path, err_info *err);
    int (*sync_dir)(env *e, const char *path, err_info *err);
    bool (*exists)(env *e, const char *path);
    int (*list)(env *e, const char *path, void (*fn)(void *arg, const char *name), void *arg,
                err_info *err);
    int (*free_space)(env *e, const char *path, uint64_t *ret_bytes, err_info *err);
    uint64_t (*cache_id)(env *e, const char *path);
    int (*file_id)(env *e, const char *path, file_id *ret, err_info *err);
};
