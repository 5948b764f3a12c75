#include "tools/loader/journal.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/hash.h"

static void put_path(buf *out, const char *path)
{
    autofree char *full = realpath(path, NULL);
    buf_vbytes(out, bytes_str(full ? full : path));
}

static journal_key finish_key(buf *in)
{
    journal_key key;
    uint8_t hash[16];
    hash_xxh128(buf_view(in), hash);
    snprintf(key.text, sizeof key.text, "%016" PRIx64 "%016" PRIx64, get_be64(hash),
             get_be64(hash + 8));
    buf_done(in);
    return key;
}

journal_key journal_key_of(const table *t, const cassandra_file *files, unsigned n)
{
    buf in = {0};
    buf_bytes(&in, uuid_bytes(&t->id));
    buf_svint(&in, t->written_us); /* tells clusters apart that have the same id */
    for (unsigned i = 0; i < n; i++) {
        struct stat s = {0};
        stat(files[i].path, &s);
        put_path(&in, files[i].path);
        buf_svint(&in, s.st_size);
        buf_svint(&in, s.st_mtim.tv_sec);
        buf_svint(&in, s.st_mtim.tv_nsec);
    }
    return finish_key(&in);
}

/* Named after the paths, so that the same command finds it again. */
static const char *default_path(env *e, const loader_options *o, arena *a)
{
    const char *state = getenv("XDG_STATE_HOME"), *home = getenv("HOME");
    const char *folder = state && *state
                             ? arena_printf(a, "%s/ilion", state)
                             : arena_printf(a, "%s/.local/state/ilion", home ? home : ".");
    buf in = {0};
    for (size_t i = 0; i < o->paths.n; i++)
        put_path(&in, o->paths.p[i]);
    buf_str(&in, o->snapshot ? o->snapshot : "");
    env_mkdirs(e, folder, NULL);
    return arena_printf(a, "%s/sstableloader-%s", folder, finish_key(&in).text);
}

/* False: the file has other content. */
static bool read_positions(journal *j, arena *a)
{
    char line[80], end;
    journal_key key;
    uint64_t position;
    while (fgets(line, sizeof line, j->file)) {
        if (sscanf(line, "%32[0-9a-f] %" SCNu64 "%c", key.text, &position, &end) != 3 ||
            end != '\n')
            return j->positions.n > 0; /* a last line may be torn */
        uint64_t *known = map_get(&j->positions, bytes_str(key.text));
        if (!known)
            map_put(&j->positions, bytes_str(arena_strdup(a, key.text)),
                    known = arena_new(a, uint64_t));
        *known = position;
    }
    return true;
}

static void give_up(journal *j, const char *why)
{
    fprintf(stderr,
            "sstableloader: warning: %s: %s. This load cannot be resumed; see --progress-file\n",
            j->path, why);
    if (j->file)
        fclose(j->file);
    j->file = NULL;
}

void journal_open(journal *j, env *e, const loader_options *o, arena *a)
{
    struct stat s;
    *j = (journal){.path = o->progress_file ? o->progress_file : default_path(e, o, a),
                   .positions = {.arena = a}};
    j->file = fopen(j->path, "a+e");
    if (!j->file)
        give_up(j, strerror(errno));
    else if (fstat(fileno(j->file), &s) < 0 || !S_ISREG(s.st_mode) || !read_positions(j, a))
        give_up(j, "not a progress file");
    else if (o->restart && ftruncate(fileno(j->file), 0) < 0)
        give_up(j, strerror(errno));
    if (o->restart)
        j->positions = (map){.arena = a};
    if (j->file)
        fseek(j->file, 0, SEEK_END);
}

void journal_close(journal *j, bool finished)
{
    if (!j->file)
        return;
    if (finished || ftell(j->file) == 0)
        unlink(j->path);
    fclose(j->file);
}

uint64_t journal_position(const journal *j, const journal_key *key)
{
    const uint64_t *position = map_get(&j->positions, bytes_str(key->text));
    return position ? *position : 0;
}

void journal_record(journal *j, const journal_key *key, uint64_t position)
{
    if (j->file &&
        (fprintf(j->file, "%s %" PRIu64 "\n", key->text, position) < 0 || fflush(j->file) != 0))
        give_up(j, strerror(errno));
}
