/* driver.h: a kind of destination. It stores bytes as they are; destination.h has the contract. */
#pragma once
#include "config/backup.h"
#include "server/backup/destination/destination.h"

typedef struct driver driver;

typedef struct driver_ops {
    int (*put)(driver *d, const char *name, const object_source *from, err_info *err);
    /* From an offset to the end. */
    int (*get)(driver *d, const char *name, uint64_t offset, const object_sink *to, err_info *err);
    int (*remove)(driver *d, const char *name, err_info *err);
    /* Appends the objects with this prefix to the listing, with array_add and in any order. */
    int (*list)(driver *d, const char *prefix, arena *a, object_listing *to, err_info *err);
    /* NULL if interrupted uploads are listed as objects. */
    void (*abort_uploads)(driver *d, const char *prefix);
} driver_ops;

struct driver {
    const driver_ops *ops;
    env *env;
    const backup_location *location;
    const atomic_bool *stop;
    struct s3_client *client; /* NULL for a directory */
};

extern const driver_ops directory_ops, s3_ops;

static inline int driver_check_stop(const driver *d, err_info *err)
{
    return atomic_load(d->stop) ? err_set(err, ERR_CANCELLED, "it was stopped") : 0;
}
