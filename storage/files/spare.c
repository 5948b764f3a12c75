/* spare.c: see spare.h. */
#include "storage/files/spare.h"

#include <stdlib.h>
#include <sys/param.h>

enum {
    SPARE_BYTES = 1 << 20,
    LAST_BYTES = 256 << 10,
    BLOCK_BYTES = 4096,
    TRIES_MAX = 20,
    PAUSE_US = 50000
};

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
    r = file_append(f, zeros, *bytes = MIN(*bytes, SPARE_BYTES), NULL);
    free(zeros);
    return r;
}

static int spare_create(storage *s, const char *path, uint64_t *bytes)
{
    file *f;
    int r = env_open(s->env, path, FILE_WRITE | FILE_CREATE | FILE_EXCLUSIVE, &f, NULL);
    if (r < 0)
        return r;
    r = spare_fill(f, bytes);
    file_close(f);
    if (r < 0)
        env_unlink(s->env, path, NULL);
    return r;
}

/* It never takes the last free space. */
static int spare_make(void *arg, err_info *err)
{
    spare_job *j = arg;
    storage *s = j->storage;
    autofree char *path = spare_path(s);
    uint64_t there;
    env_unlink(s->env, path, NULL);
    if (env_free_space(s->env, s->o.data_dir, &there, err) < 0 ||
        there < j->bytes + UINT64_C(3) * SPARE_BYTES)
        return ERR_NO_SPACE;
    return spare_create(s, path, &j->bytes);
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
    return s->spare.bytes - MIN(s->spare.bytes, LAST_BYTES);
}

/* Returns false if there was no file. */
static bool spare_shrink(storage *s, uint64_t bytes)
{
    autofree char *path = spare_path(s);
    const bool existed = env_unlink(s->env, path, NULL) == 0;
    const bool stays = existed && bytes >= BLOCK_BYTES && spare_create(s, path, &bytes) == 0;
    s->spare.bytes = stays ? bytes : 0;
    s->spare.wanted = LAST_BYTES;
    return existed;
}

void spare_give_up(storage *s)
{
    if (s->spare.bytes > LAST_BYTES || !s->spare.wanted) /* an earlier run may have left one */
        spare_shrink(s, LAST_BYTES);
}

bool spare_try_again(storage *s, unsigned *tries)
{
    must_be_home(s);
    if (!spare_shrink(s, MIN(s->spare.bytes / 2, LAST_BYTES)))
        env_sleep_us(s->env, PAUSE_US);
    return (*tries)++ < TRIES_MAX;
}

void spare_give(storage *s)
{
    uint64_t there;
    if (env_free_space(s->env, s->o.data_dir, &there, NULL) == 0 && there < SPARE_BYTES)
        spare_give_up(s);
}
