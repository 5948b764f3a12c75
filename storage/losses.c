#include "storage/losses.h"

#include "base/alloc.h"
#include "storage/core/parts.h"
#include "storage/files/manifest.h"

static char *marker_path(const storage *s)
{
    return xprintf("%s/DAMAGED", s->o.commitlog_dir);
}

int losses_note_log(storage *s, int result)
{
    autofree char *marker = marker_path(s);
    if (result == ERR_CORRUPT)
        env_write_file(s->env, marker, BYTES_EMPTY, NULL);
    s->had_damaged_log = env_exists(s->env, marker);
    return result;
}

storage_losses storage_get_losses(const storage *s)
{
    return (storage_losses){s->had_damaged_log, s->has_torn_log, s->torn_since_s};
}

uint64_t storage_edition(const storage *s)
{
    return manifest_edition(s->manifest);
}

void storage_accept_losses(storage *s)
{
    autofree char *marker = marker_path(s);
    if (s->had_damaged_log && env_unlink(s->env, marker, NULL) == 0)
        env_sync_dir(s->env, s->o.commitlog_dir, NULL);
    manifest_count_editions(s->manifest);
}
