/* truncate.c: see truncate.h. One manifest edit says that the files are gone, and what of the log
 * is forgotten with them; then they go. */
#include "storage/truncate.h"

#include "storage/attached/attached.h"
#include "storage/cache/hot_rows.h"
#include "storage/compaction/compaction.h"
#include "storage/core/failure.h"
#include "storage/files/publish.h"
#include "storage/files/spare.h"
#include "storage/files/unopened.h"
#include "storage/flush/flush.h"
#include "storage/flush/pressure.h"
#include "storage/flush/space.h"
#include "storage/read/caches.h"
#include "storage/restore/restore.h"

static void truncate_put_edits(storage *s, const storage_table *t, const table_version *v,
                               bool drop, buf *edits)
{
    if (v->n_memtables > 1)
        publish_edit_flushed(s, t, v->memtables[1], edits); /* the newest switched: furthest */
    if (t->round) /* rows in memtables are lost without the removal of a file */
        manifest_edit_note(edits, NOTE_EPOCH, &t->id, 0, 0);
    for (unsigned i = 0; i < v->n_sstables; i++)
        manifest_edit_remove(edits, &t->id, sstable_generation(v->sstables[i]));
    unopened_edit_removed(t, edits);
    if (drop)
        manifest_edit_drop(edits, &t->id);
}

/* It frees space, so a full disk must not refuse it. */
static int co_fn publish_patiently(storage *s, const buf *edits, err_info *err)
{
    unsigned tries = 0;
    int r;
    spare_give(s);
    do
        r = edits->n ? publish_edits(s, edits, err) : 0;
    while (r == ERR_NO_SPACE && spare_try_again(s, &tries));
    return r;
}

static void truncate_let_go(storage *s, storage_table *t, const table_version *v)
{
    for (unsigned i = 0; i < v->n_sstables; i++)
        sstable_mark_obsolete(v->sstables[i]);
    unopened_remove(s, t);
    table_set_version(t, &(version_parts){.memtables = v->memtables, .n_memtables = 1});
    caches_forget(s, &t->id);
    hot_rows_forget(s->hot_rows, t);
    attached_update(s);
    flush_forgive(t);
}

/* Dropped for good: when the edit fails it may be there all the same, and what was written after it
 * would be gone with the next start. */
int co_fn truncate_table(storage *s, storage_table *t, bool drop, err_info *err)
{
    buf edits = {0};
    err_info why;
    must_be_home(s);
    compactor_begin_clearing(s, t);
    flush_lock(s, t);
    if (drop)
        table_set_dropped(s, &t->id, true);
    flush_switch(s, t);
    table_version *v = table_version_ref(t);
    truncate_put_edits(s, t, v, drop, &edits);
    int r = publish_patiently(s, &edits, &why);
    if (r == 0)
        truncate_let_go(s, t, v);
    if (r == 0)
        restore_note_truncation(s, t, drop);
    table_version_release(s, v);
    flush_unlock(s, t);
    compactor_end_clearing(s, t);
    buf_done(&edits);
    flusher_wake(s); /* whom it wakes finds the log discarded */
    flush_discard_log(s);
    space_measure(s);
    return failure_report(s, r, &why, err);
}
