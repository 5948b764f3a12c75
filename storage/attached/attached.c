/* attached.c: decides which attached files are built and deleted. See attached.h. */
#include "storage/attached/attached_internal.h"
#include "storage/compaction/compaction.h"

enum { OPENED_AT_ONCE = 16 };

struct attached *attached_new(void)
{
    struct attached *all = xzalloc(sizeof *all);
    co_event_init(&all->changed);
    co_event_init(&all->removed);
    return all;
}

static void forget_found(struct attached *all)
{
    for (size_t i = 0; i < all->found.n; i++)
        free((char *)all->found.p[i].path);
    vec_done(&all->found);
}

struct attached *attached_free(struct attached *all)
{
    forget_found(all);
    free(all);
    return NULL;
}

static struct table_attached *attached_of(storage *s, storage_table *t)
{
    if (!t->attached) {
        struct table_attached *a = xzalloc(sizeof *a);
        pthread_mutex_init(&a->lock, NULL);
        t->attached = a;
    }
    s->attached->is_used = true;
    return t->attached;
}

void attached_free_table(storage_table *t)
{
    struct table_attached *a = t->attached;
    if (!a)
        return;
    for (size_t i = 0; i < a->indexes.n; i++)
        storage_index_unref(a->indexes.p[i].index);
    vec_done(&a->indexes);
    pthread_mutex_destroy(&a->lock);
    free(a);
}

/* ---- files that are found at startup ---- */

void attached_note_file(storage *s, const found_file *f)
{
    found_file own = *f;
    own.path = xstrdup(f->path);
    vec_push(&s->attached->found, own);
}

static sstable *find_sstable(const storage_table *t, uint64_t generation)
{
    for (unsigned i = 0; t && i < t->version->n_sstables; i++)
        if (sstable_generation(t->version->sstables[i]) == generation)
            return t->version->sstables[i];
    return NULL;
}

void attached_adopt_files(storage *s)
{
    for (size_t i = 0; i < s->attached->found.n; i++) {
        const found_file *f = &s->attached->found.p[i];
        storage_table *t = table_find(s, &f->table);
        sstable *of = find_sstable(t, f->generation);
        if (of && attached_of(s, t))
            slots_get(s, of, f->kind, f->number)->is_found = true;
        else
            env_unlink(s->env, f->path, NULL);
    }
    forget_found(s->attached);
}

typedef struct opening {
    storage *storage;
    storage_table *table;
    const table_version *version;
    const index_declaration *declaration;
} opening;

/* Opens the found files of one SSTable that belong to the declared indexes, and deletes its other
 * found files of that kind. */
static void co_fn open_found(void *arg, unsigned i)
{
    const opening *x = arg;
    const index_declaration *d = x->declaration;
    sstable *of = x->version->sstables[i];
    const slots *all = slots_of(of);
    for (unsigned k = 0; k < d->n; k++) {
        const slot *found = slots_find(all, d->kind, d->indexes[k]->number);
        if (found && found->is_found)
            attached_open_found(x->storage, &(build_order){x->table, of, {d->kind, d->indexes[k]}});
    }
    for (size_t k = all ? all->all.n : 0; k-- > 0;)
        if (all->all.p[k]->kind == d->kind && all->all.p[k]->is_found)
            slots_remove(x->storage, of, all->all.p[k]);
}

static bool has_found_files(const table_version *v, const attached_kind *kind)
{
    for (unsigned i = 0; i < v->n_sstables; i++) {
        const slots *all = slots_of(v->sstables[i]);
        for (size_t k = 0; all && k < all->all.n; k++)
            if (all->all.p[k]->kind == kind && all->all.p[k]->is_found)
                return true;
    }
    return false;
}

/* ---- following a table ---- */

static bool has_all_files(const storage_table *t, const declared_index *d)
{
    const table_version *v = t->version;
    for (unsigned i = 0; i < v->n_sstables; i++)
        if (!slot_has_file_for(slots_find(slots_of(v->sstables[i]), d->kind, d->index->number),
                               d->index))
            return false;
    for (unsigned i = 0; d->awaits_memtables && i < v->n_memtables; i++)
        if (!memtable_is_indexed_by(v->memtables[i], d->index))
            return false;
    return true;
}

static void trim_file(storage *s, slots *all, const slot *x)
{
    pthread_mutex_lock(&all->lock);
    if (x->file->refs == 1)
        x->kind->trim(s, x->file);
    pthread_mutex_unlock(&all->lock);
}

/* Deletes the files of an SSTable that are damaged, outdated or of no index. */
static void update_sstable(storage *s, const storage_table *t, const sstable *of)
{
    slots *all = slots_of(of);
    for (size_t i = all ? all->all.n : 0; i-- > 0;) {
        slot *x = all->all.p[i];
        const declared_index *d = attached_find_declared(t, x->kind, x->number);
        if (!d && x->work)
            x->work->stop = true;
        if (x->is_building || x->is_found || t->attached->is_declaring)
            continue;
        if (!d || (x->file && !slot_has_file_for(x, d->index)))
            slots_remove(s, of, x);
        else if (x->file && x->kind->trim)
            trim_file(s, all, x);
    }
}

static void update_table(storage *s, storage_table *t)
{
    struct table_attached *a = t->attached;
    for (unsigned i = 0; i < t->version->n_sstables; i++)
        update_sstable(s, t, t->version->sstables[i]);
    for (declared_index *d = a->indexes.p; d < a->indexes.p + a->indexes.n; d++) {
        if (d->is_built || !has_all_files(t, d))
            continue;
        pthread_mutex_lock(&a->lock);
        d->is_built = true;
        pthread_mutex_unlock(&a->lock);
    }
}

static void replace_declared(storage_table *t, const index_declaration *d)
{
    struct table_attached *a = t->attached;
    typeof(a->indexes) old = a->indexes, fresh = {0};
    for (size_t i = 0; i < old.n; i++)
        if (old.p[i].kind != d->kind)
            vec_push(&fresh, old.p[i]);
    for (unsigned i = 0; i < d->n; i++) {
        const declared_index *known = attached_find_declared(t, d->kind, d->indexes[i]->number);
        vec_push(&fresh, (declared_index){d->kind, storage_index_ref(d->indexes[i]),
                                          known && known->is_built,
                                          known ? known->awaits_memtables : d->awaits_memtables});
    }
    pthread_mutex_lock(&a->lock);
    a->indexes = fresh;
    pthread_mutex_unlock(&a->lock);
    for (size_t i = 0; i < old.n; i++)
        if (old.p[i].kind == d->kind)
            storage_index_unref(old.p[i].index);
    vec_done(&old);
}

void co_fn attached_declare(storage *s, storage_table *t, const index_declaration *d)
{
    must_be_home(s);
    TABLE_HOLD(t, s->env);
    if (!d->n && !t->attached)
        return;
    struct table_attached *a = attached_of(s, t);
    if (has_found_files(t->version, d->kind)) {
        table_version *v = table_files_ref(t);
        a->is_declaring = true;
        env_each(s->env, v->n_sstables, OPENED_AT_ONCE, open_found, &(opening){s, t, v, d});
        table_version_release(s, v);
        a->is_declaring = false;
    }
    replace_declared(t, d);
    update_table(s, t);
    compactor_kick(s, t);
    slots_await_removals(s);
}

/* ---- the background task ---- */

typedef struct choice {
    build_order order; /* without a table: nothing can begin now */
    uint64_t cost;
    int64_t retry_at; /* the earliest of those that must wait */
} choice;

/* The input of a compaction needs an expensive file only if it is being searched. */
static bool can_wait(const storage_table *t, const sstable *of, const attached_kind *kind)
{
    return !kind->is_cheap && !t->attached->hurried && sstable_is_used(of, USE_REWRITE);
}

static void choose_in_table(storage *s, storage_table *t, choice *best)
{
    struct table_attached *a = t->attached;
    bool is_complete = true;
    for (size_t i = 0; i < t->version->n_sstables * a->indexes.n; i++) {
        sstable *of = t->version->sstables[i / a->indexes.n];
        const declared_index *d = &a->indexes.p[i % a->indexes.n];
        const slot *x = slots_get(s, of, d->kind, d->index->number);
        is_complete &= x->file != NULL;
        if (x->file || x->is_building || can_wait(t, of, d->kind))
            continue;
        if (x->retry_at > env_mono_us(s->env))
            best->retry_at = x->retry_at < best->retry_at ? x->retry_at : best->retry_at;
        else if (sstable_size(of) < best->cost)
            *best = (choice){{t, of, *d, BUILD_MISSING}, sstable_size(of), best->retry_at};
    }
    if (is_complete)
        a->hurried = false;
}

static choice choose(storage *s)
{
    choice best = {.cost = UINT64_MAX, .retry_at = NO_DEADLINE};
    for (storage_table *t = NULL; (t = table_next(s, t));)
        if (t->attached && !t->dropped)
            choose_in_table(s, t, &best);
    return best;
}

static void co_fn build_missing(void *arg)
{
    storage *s = arg;
    while (!background_is_stopping(&s->tasks)) {
        choice c = choose(s);
        TABLE_HOLD(c.order.table, s->env);
        if (!c.order.table && c.retry_at == NO_DEADLINE)
            break;
        if (!c.order.table) {
            co_wait(s->env, &s->attached->changed, c.retry_at);
            continue;
        }
        s->attached->is_building = true;
        attached_build(s, &c.order, &(err_info){0});
        s->attached->is_building = false;
        update_table(s, c.order.table);
    }
    s->attached->is_running = false;
}

void attached_update(storage *s)
{
    bool has_indexes = false;
    if (!s->attached->is_used)
        return;
    for (storage_table *t = NULL; (t = table_next(s, t));) {
        if (t->attached)
            update_table(s, t);
        has_indexes |= t->attached && t->attached->indexes.n;
    }
    co_signal(s->env, &s->attached->changed);
    env_signal_change(s->env);
    if (has_indexes && !s->attached->is_running) {
        s->attached->is_running = true;
        background_spawn(&s->tasks, build_missing, s);
    }
}

/* ---- builds that their caller waits for ---- */

static bool replaces_files(const file_change *c, const declared_index *d)
{
    for (unsigned i = 0; i < c->n_gone; i++)
        if (!slot_has_file_for(slots_find(slots_of(c->gone[i]), d->kind, d->index->number),
                               d->index))
            return false;
    return c->n_gone > 0;
}

/* The list of indexes may change during a build. The background task makes up for that. */
static void co_fn prepare(storage *s, build_order o, const file_change *c, bool only_cheap)
{
    const struct table_attached *a = o.table->attached;
    for (unsigned i = 0; a && i < c->n_fresh; i++)
        for (size_t k = 0; k < a->indexes.n; k++) {
            o.sstable = c->fresh[i];
            o.of = a->indexes.p[k];
            o.replaces = replaces_files(c, &o.of);
            if ((only_cheap && !o.of.kind->is_cheap) ||
                slots_find(slots_of(o.sstable), o.of.kind, o.of.index->number))
                continue;
            if (attached_build(s, &o, &(err_info){0}) < 0)
                return;
        }
}

void co_fn attached_prepare(storage *s, storage_table *t, const file_change *c)
{
    prepare(s, (build_order){t, .reason = BUILD_UNPUBLISHED}, c, true);
}

void co_fn attached_prepare_flush(storage *s, storage_table *t, const file_change *c)
{
    prepare(s, (build_order){t, .reason = BUILD_FLUSH}, c, true);
}

void co_fn attached_prepare_compaction(storage *s, storage_table *t, const file_change *c)
{
    prepare(s, (build_order){t, .reason = BUILD_UNPUBLISHED}, c, false);
}

static int co_fn rebuild_file(storage *s, build_order o, uint64_t number, err_info *err)
{
    const slot *x;
    while ((x = slots_find(slots_of(o.sstable), o.of.kind, number)) && x->is_building)
        co_wait(s->env, &s->attached->changed, NO_DEADLINE);
    const declared_index *d = attached_find_declared(o.table, o.of.kind, number);
    if (!d)
        return 0;
    o.of = *d;
    int r = attached_build(s, &o, err);
    attached_update(s);
    return sstable_is_obsolete(o.sstable) ? 0 : r; /* a compaction has built a new one */
}

int co_fn attached_rebuild(storage *s, const uuid *table, const attached_kind *kind,
                           uint64_t number, err_info *err)
{
    must_be_home(s);
    storage_table *t = table_find(s, table);
    TABLE_HOLD(t, s->env);
    if (!attached_find_declared(t, kind, number))
        return 0;
    table_version *v = table_files_ref(t);
    int r = 0;
    for (unsigned i = 0; r == 0 && i < v->n_sstables; i++)
        r = rebuild_file(s, (build_order){t, v->sstables[i], {kind}, BUILD_MISSING}, number, err);
    table_version_release(s, v);
    return r;
}
