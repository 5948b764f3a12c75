/* sstable_damage.c: blocks of an SSTable that turned out to be corrupt.
 *
 * The keys between the last entry that can be read before the damage and the first behind it may
 * be lost. It is told once; every read that needs the block fails, all others go on.
 */
#include <inttypes.h>

#include "storage/sstable/paged_dictionary.h"
#include "storage/sstable/sstable_internal.h"

static bool damage_is_known(const sstable *t, const sstable_damage *d)
{
    for (size_t i = 0; i < t->damages.n; i++)
        if (t->damages.p[i].from == d->from && t->damages.p[i].to == d->to)
            return true;
    return false;
}

/* Remembers it; false: it was known. */
static bool damage_remember(sstable *t, const sstable_damage *d)
{
    pthread_mutex_lock(&t->damage_lock);
    bool known = damage_is_known(t, d);
    if (!known) {
        sstable_damage kept = *d;
        kept.after = arena_copy(&t->damage_keys, sstable_data_key(t, d->after));
        kept.before = arena_copy(&t->damage_keys, sstable_data_key(t, d->before));
        vec_push(&t->damages, kept);
    }
    pthread_mutex_unlock(&t->damage_lock);
    return !known;
}

void sstable_damage_all(sstable *t)
{
    pthread_mutex_lock(&t->damage_lock);
    vec_push(&t->damages, (sstable_damage){.to = t->size});
    pthread_mutex_unlock(&t->damage_lock);
    sstable_set_suspect(t, true);
}

static bytes key_at(const table_cursor *c, int result, arena *a)
{
    return result == 0 && c->valid ? arena_copy(a, buf_view(&c->key)) : BYTES_NULL;
}

/* What lies around the corrupt blocks of which `number` is one; keys as in the table. */
static sstable_damage co_fn damage_around(const sstable_content *content, uint32_t number, arena *a)
{
    table_cursor c;
    uint32_t first = number, behind = number + 1;
    int r = ERR_CORRUPT;
    sstable_damage d = {0};
    if (content->paged && paged_has_corrupt_dictionary(content->paged))
        return (sstable_damage){.to = table_locate_block(content->table, UINT32_MAX)};
    table_cursor_init(&c, content->table, false);
    while (first > 0 && (r = table_cursor_last(&c, first - 1, NULL)) == ERR_CORRUPT)
        first--;
    d.after = key_at(&c, r, a);
    while ((r = table_cursor_first(&c, behind, NULL)) == ERR_CORRUPT)
        behind++;
    behind = c.number; /* after any value blocks */
    d.before = key_at(&c, r, a);
    d.from = table_locate_block(content->table, first);
    d.to = table_locate_block(content->table, behind);
    table_cursor_done(&c);
    return d;
}

int sstable_damage_met(sstable *t, const sstable_content *c, uint32_t number, const err_info *why,
                       err_info *err)
{
    if (why->code != ERR_CORRUPT || t->is_derived)
        return sstable_failure(t, 0, why, err);
    arena a;
    arena_init(&a, 1024);
    sstable_damage d = damage_around(c, number, &a);
    bool fresh = damage_remember(t, &d);
    arena_done(&a);
    sstable_set_suspect(t, true);
    if (fresh)
        log_error(
            t->env->log,
            "%s is corrupt between offsets %" PRIu64 " and %" PRIu64
            " (%s): reads of these keys fail on this node; the rest of the file remains in use",
            t->path, d.from, d.to, why->text);
    return err_set(
        err, ERR_CORRUPT,
        "%s is corrupt between offsets %" PRIu64 " and %" PRIu64
        ": %s; unless the node heals it, run nodetool scrub or restore it from a snapshot",
        t->path, d.from, d.to, why->text);
}

unsigned sstable_damages(sstable *t, arena *a, const sstable_damage **ret)
{
    pthread_mutex_lock(&t->damage_lock);
    unsigned n = (unsigned)t->damages.n;
    if (ret) {
        sstable_damage *list = arena_array(a, sstable_damage, n);
        for (unsigned i = 0; i < n; i++) {
            list[i] = t->damages.p[i];
            list[i].after = arena_copy(a, list[i].after);
            list[i].before = arena_copy(a, list[i].before);
        }
        *ret = list;
    }
    pthread_mutex_unlock(&t->damage_lock);
    return n;
}
