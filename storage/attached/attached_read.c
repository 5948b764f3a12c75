/* attached_read.c: what queries and listings need of attached files. See attached.h. */
#include <sys/param.h>

#include "runtime/rare_path.h"
#include "storage/attached/attached_internal.h"
#include "storage/flush/flush.h"

/* A memtable is flushed once scanning it has cost about as much as a flush and a build would. */
enum { FLUSH_COST_ENTRIES = 1000000, BUILD_COST_SCANS = 256 };
/* Scans run for at most half of this period at a time. A step that takes longer has waited for
 * other work. */
enum { SCAN_PERIOD_NS = 4000000 };
enum { ADMITTED_SCANS_MAX = 256 };

attached_file *attached_find(const sstable *of, const attached_kind *kind,
                             const storage_index *index)
{
    slots *all = slots_of(of);
    if (!all)
        return NULL;
    pthread_mutex_lock(&all->lock);
    const slot *x = slots_find(all, kind, index->number);
    attached_file *f = slot_has_file_for(x, index) ? x->file : NULL;
    if (f)
        f->refs++;
    pthread_mutex_unlock(&all->lock);
    return f;
}

/* ---- what queries report ---- */

static void run_update(void *storage)
{
    attached_update(storage);
}

void attached_report_damage(storage *s, attached_file *f, const err_info *why)
{
    if (f->is_retired || atomic_exchange(&f->damaged, true))
        return;
    log_warn(s->env->log, "Rebuilding %s: %s", f->kind->noun, why->text);
    env_post(s->env, run_update, s);
}

void attached_report_missing(storage *s, storage_table *t)
{
    struct table_attached *a = t->attached;
    if (a && !atomic_exchange(&a->hurried, true))
        env_post(s->env, run_update, s);
}

void attached_count_scan_time(storage *s, env *e, int64_t ns)
{
    _Atomic int64_t *until_ns = &s->attached->rest_until_ns;
    const int64_t now_ns = env_mono_us(e) * 1000, used_ns = MIN(2 * ns, SCAN_PERIOD_NS);
    if (!s->attached->is_building)
        return;
    int64_t old_ns = *until_ns;
    while (!atomic_compare_exchange_weak(until_ns, &old_ns, MAX(old_ns, now_ns) + used_ns))
        continue;
}

bool attached_scans_must_rest(storage *s, env *e)
{
    return s->attached->is_building &&
           (s->attached->rest_until_ns > env_mono_us(e) * 1000 + SCAN_PERIOD_NS ||
            SURPRISE("a scan rests for the build of an index"));
}

bool attached_admit_scan(storage *s)
{
    if (s->attached->admitted_scans++ < ADMITTED_SCANS_MAX)
        return true;
    attached_end_scan(s);
    return false;
}

void attached_end_scan(storage *s)
{
    s->attached->admitted_scans--;
}

void attached_report_scan(storage *s, storage_table *t, env *e, uint64_t entries)
{
    struct table_attached *a = t->attached;
    if (!a || !entries)
        return;
    pthread_mutex_lock(&a->lock);
    a->scanned = (a->scanned_switches == t->switches ? a->scanned : 0) + entries;
    a->scanned_switches = t->switches;
    bool is_worthwhile = a->scanned > FLUSH_COST_ENTRIES + BUILD_COST_SCANS * entries;
    if (is_worthwhile)
        a->scanned = 0;
    pthread_mutex_unlock(&a->lock);
    if (is_worthwhile)
        flush_soon(s, t, e);
}

/* ---- listings ---- */

bool attached_is_built(storage_table *t, const attached_kind *kind, uint64_t number)
{
    struct table_attached *a = t ? t->attached : NULL;
    if (!a)
        return false;
    pthread_mutex_lock(&a->lock);
    const declared_index *d = attached_find_declared(t, kind, number);
    bool is_built = d && d->is_built;
    pthread_mutex_unlock(&a->lock);
    return is_built;
}

unsigned attached_list_indexes(storage_table *t, const attached_kind *kind, arena *room,
                               storage_index **ret)
{
    struct table_attached *a = t ? t->attached : NULL;
    unsigned n = 0;
    if (!a)
        return 0;
    pthread_mutex_lock(&a->lock);
    *ret = arena_array(room, storage_index, a->indexes.n);
    for (size_t i = 0; i < a->indexes.n; i++) {
        const storage_index *x = a->indexes.p[i].index;
        if (a->indexes.p[i].kind == kind)
            (*ret)[n++] = (storage_index){.number = x->number, .definition = x->definition};
    }
    pthread_mutex_unlock(&a->lock);
    return n;
}

uint64_t attached_count_bytes(const sstable *of)
{
    slots *all = slots_of(of);
    uint64_t sum = 0;
    if (!all)
        return 0;
    pthread_mutex_lock(&all->lock);
    for (size_t i = 0; i < all->all.n; i++)
        sum += all->all.p[i]->file ? all->all.p[i]->file->size : 0;
    pthread_mutex_unlock(&all->lock);
    return sum;
}

bool attached_find_build(storage *s, attached_progress *ret)
{
    must_be_home(s);
    for (storage_table *t = NULL; (t = table_next(s, t));) {
        const struct table_attached *a = t->dropped ? NULL : t->attached;
        for (size_t i = 0; a && i < a->indexes.n; i++)
            if (!a->indexes.p[i].is_built && a->indexes.p[i].index->name) {
                *ret = (attached_progress){t->id, a->indexes.p[i].index->name,
                                           s->attached->built_bytes +
                                               file_work_done_bytes(s, COMPACTION_INDEX_BUILD)};
                return true;
            }
    }
    return false;
}

/* ---- verification ---- */

static int co_fn verify_file(void *arg, err_info *err)
{
    attached_file *f = arg;
    return f->kind->verify(f, err);
}

int co_fn attached_verify(storage *s, const sstable *of, err_info *err)
{
    must_be_home(s);
    const slots *all = slots_of(of);
    vec(attached_file *) files = {0};
    int result = 0;
    for (size_t i = 0; all && i < all->all.n; i++)
        if (all->all.p[i]->file && all->all.p[i]->kind->verify) {
            vec_push(&files, all->all.p[i]->file);
            all->all.p[i]->file->refs++;
        }
    for (size_t i = 0; i < files.n; i++) {
        err_info why = {0};
        int r = env_offload_job(s->env, POOL_LONG, verify_file, files.p[i], &why);
        r = files.p[i]->is_retired && !files.p[i]->damaged ? 0 : r;
        if (r < 0)
            attached_report_damage(s, files.p[i], &why);
        if (r < 0 && result == 0)
            result = err_set(err, r, "%s", why.text);
        attached_file_unref(files.p[i]);
    }
    vec_done(&files);
    return result;
}
