/* spare.c: see spare.h. */
#include "storage/files/spare.h"

#include <stdlib.h>
#include <sys/param.h>

enum { SPARE_BYTES = 1 << 20, TRIES_MAX = 20, PAUSE_US = 50000 };

static char *spare_path(const storage *s)
{
    return xprintf("%s/SPARE", s->o.data_dir);
}

typedef struct spare_job {
    storage *storage;
    uint64_t bytes; /* wanted, and then made */
} spare_job;

/* A file system that cannot reserve space gets only the least size, in zeros. */
static int spare_fill(file *f, uint64_t *bytes)
{
    int r = file_reserve(f, *bytes, NULL);
    if (r != ERR_NOT_SUPPORTED)
        return r;
    uint8_t *zeros = xzalloc(SPARE_BYTES);
    r = file_append(f, zeros, *bytes = SPARE_BYTES, NULL);
    free(zeros);
    return r;
}

/* It never takes the last free space. */
static int spare_make(void *arg, err_info *err)
{
    spare_job *j = arg;
    storage *s = j->storage;
    autofree char *path = spare_path(s);
    uint64_t there;
    file *f;
    env_unlink(s->env, path, NULL);
    if (env_free_space(s->env, s->o.data_dir, &there, NULL) < 0 ||
        there < j->bytes + UINT64_C(3) * SPARE_BYTES)
        return ERR_NO_SPACE;
    int r = env_open(s->env, path, FILE_WRITE | FILE_CREATE | FILE_EXCLUSIVE, &f, err);
    if (r < 0)
        return r;
    r = spare_fill(f, &j->bytes);
    file_close(f);
    if (r < 0)
        env_unlink(s->env, path, NULL);
    return r;
}

void spare_keep(storage *s, uint64_t bytes)
{
    must_be_home(s);
    spare_job j = {s, MAX(bytes, SPARE_BYTES)};
    const uint64_t wanted = j.bytes;
    if (s->spare.bytes && s->spare.wanted >= wanted * 3 / 4 && s->spare.wanted <= 2 * wanted)
        return;
    if (env_offload_job(s->env, POOL_IO, spare_make, &j, &(err_info){0}) < 0)
        j.bytes = 0;
    s->spare.bytes = j.bytes;
    s->spare.wanted = wanted;
}

uint64_t spare_bytes(const storage *s)
{
    return s->spare.bytes;
}

static bool spare_remove(storage *s)
{
    autofree char *path = spare_path(s);
    s->spare.bytes = 0;
    return env_unlink(s->env, path, NULL) == 0;
}

void spare_give_up(storage *s)
{
    if (s->spare.bytes || !s->spare.wanted) /* an earlier run may have left one */
        spare_remove(s);
    s->spare.wanted = SPARE_BYTES;
}

bool spare_try_again(storage *s, unsigned *tries)
{
    must_be_home(s);
    if (!spare_remove(s))
        env_sleep_us(s->env, PAUSE_US);
    return (*tries)++ < TRIES_MAX;
}

void spare_give(storage *s)
{
    uint64_t there;
    if (env_free_space(s->env, s->o.data_dir, &there, NULL) == 0 && there < SPARE_BYTES)
        spare_remove(s);
}
