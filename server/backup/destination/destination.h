/* destination.h: the directory or bucket that backup_destination names, as a store of objects.
 *
 * An object appears whole or not at all. It carries its own checksums, which also cover its name,
 * and with backup_key_file it is encrypted and authenticated (seal.h). Names have the form
 * "kind/folder/file", and callers build them from checked parts only.
 *
 * Owner:  a task. Thread: a plain stack of any thread, one at a time; all functions block.
 * Errors: ERR_NOT_FOUND and ERR_CORRUPT name the object; ERR_CONFIG: the key or the credentials are
 *         unusable; ERR_CANCELLED once *stop is true; ERR_NO_SPACE, ERR_IO.
 */
#pragma once
#include "config/config.h"
#include "server/backup/destination/credential_cache.h"

typedef struct destination destination;

/* Opens the configured destination. It reads the key file, and does not contact the destination.
 * `cache` is the node's credential cache, and may be NULL if no object is accessed. */
int destination_open(env *e, const config *c, credential_cache *cache, const atomic_bool *stop,
                     destination **ret, err_info *err);
destination *destination_close(destination *d); /* NULL is fine; returns NULL */
/* Reads the key file again. After a failure, no object may be read or written. */
int destination_read_keys(destination *d, err_info *err);
bool destination_encrypts(const destination *d);
/* A hash for an object's name, which depends on the current key. */
uint64_t destination_fingerprint(const destination *d, bytes content);

/* Content that may be read more than once. */
typedef struct object_source {
    uint64_t size;
    int (*read)(void *arg, uint64_t offset, void *p, size_t n, err_info *err);
    void *arg;
} object_source;
object_source object_source_of_bytes(const bytes *content);

/* Receives content in order. */
typedef struct object_sink {
    int (*write)(void *arg, bytes piece, err_info *err);
    void *arg;
} object_sink;

int object_put(destination *d, const char *name, const object_source *from, err_info *err);
/* The sink gets only pieces that have passed their check. One that fails it is read again. */
int object_get(destination *d, const char *name, const object_sink *to, err_info *err);
/* Appends the content to `out`. More than max_bytes is ERR_CORRUPT. */
int object_get_all(destination *d, const char *name, size_t max_bytes, buf *out, err_info *err);
/* Checks which key a small object is stored with. Returns 0 if it is stored as this node would
 * store it, 1 if it uses another of the node's keys or no encryption, or ERR_CONFIG if the node
 * lacks its key. */
int object_check_key(destination *d, const char *name, err_info *err);
int object_remove(destination *d, const char *name, err_info *err); /* a missing one is fine */
/* Discards what interrupted uploads have left below a prefix, as far as possible. */
void object_abort_uploads(destination *d, const char *prefix);
/* Returns the size that content of this length has in the destination. */
uint64_t object_stored_bytes(uint64_t content_bytes);

typedef struct object_info {
    const char *name;
    uint64_t stored_bytes;
} object_info;
typedef struct object_listing {
    unsigned n;
    object_info *p; /* by name */
} object_listing;
/* prefix: "kind/" or "kind/folder/". */
int object_list(destination *d, const char *prefix, arena *a, object_listing *ret, err_info *err);
const object_info *object_find(const object_listing *l, const char *name); /* NULL: absent */
