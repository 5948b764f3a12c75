#include "runtime/sim/disk_tree.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/hash.h"

/* ---- entries and inodes ---- */

static void entries_done(entries *s)
{
    for (size_t i = 0; i < s->n; i++) {
        free(s->p[i].name);
        s->p[i].to->links -= s->is_current;
        inode_unref(s->p[i].to);
    }
    free(s->p);
    *s = (entries){.is_current = s->is_current};
}

static size_t position(const entries *s, bytes name)
{
    uint64_t hash = hash_fast(name);
    size_t i = 0;
    while (i < s->n && (s->p[i].hash != hash || !bytes_eq(bytes_str(s->p[i].name), name)))
        i++;
    return i;
}

static inode *entries_find(const entries *s, bytes name)
{
    size_t i = position(s, name);
    return i < s->n ? s->p[i].to : NULL;
}

static void entries_put(entries *s, const char *name, inode *to)
{
    size_t i = position(s, bytes_str(name));
    inode_ref(to);
    to->links += s->is_current;
    if (i == s->n) {
        vec_push(s, (entry){xstrdup(name), to, hash_fast(bytes_str(name))});
        return;
    }
    s->p[i].to->links -= s->is_current;
    inode_unref(s->p[i].to);
    s->p[i].to = to;
}

static void entries_remove(entries *s, const char *name)
{
    size_t i = position(s, bytes_str(name));
    if (i == s->n)
        return;
    entry gone = s->p[i];
    s->p[i] = s->p[--s->n];
    free(gone.name);
    gone.to->links -= s->is_current;
    inode_unref(gone.to);
}

inode *inode_new(bool is_dir)
{
    inode *i = xzalloc(sizeof *i);
    i->refs = 1;
    i->is_dir = is_dir;
    i->now.is_current = true;
    return i;
}

inode *inode_ref(inode *i)
{
    i->refs++;
    return i;
}

void inode_unref(inode *i)
{
    must(i->refs > 0);
    if (--i->refs)
        return;
    entries_done(&i->now);
    entries_done(&i->durable);
    buf_done(&i->data);
    buf_done(&i->before);
    buf_done(&i->under);
    vec_done(&i->arrivals_us);
    free(i);
}

void inode_read_under(const inode *i, size_t at, uint8_t *ret, size_t n)
{
    size_t there = at >= i->under.n ? 0 : n < i->under.n - at ? n : i->under.n - at;
    if (there)
        memcpy(ret, i->under.p + at, there);
    memset(ret + there, 0, n - there);
}

/* ---- paths ---- */

/* The name at the start of a path, without the slashes behind it. */
static bytes first_name(const char *path)
{
    return bytes_of(path, (size_t)(strchrnul(path, '/') - path));
}

inode *tree_parent(disk *d, const char *path, const char **ret_name)
{
    inode *dir = d->root;
    for (;;) {
        while (*path == '/' || (*path == '.' && (path[1] == '/' || !path[1])))
            path++;
        bytes name = first_name(path);
        const char *rest = path + name.n;
        while (*rest == '/')
            rest++;
        if (!*rest) {
            *ret_name = path;
            return dir->is_dir ? dir : NULL;
        }
        dir = entries_find(&dir->now, name);
        if (!dir || !dir->is_dir)
            return NULL;
        path = rest;
    }
}

inode *tree_find(disk *d, const char *path)
{
    const char *last;
    inode *dir = tree_parent(d, path, &last);
    if (!dir || !*last)
        return dir;
    bytes name = first_name(last);
    if (!bytes_eq(name, bytes_str("..")))
        return entries_find(&dir->now, name);
    char *below autofree = xprintf("%.*s", (int)(last - path), path);
    return tree_parent(d, below, &last);
}

/* ---- changes ---- */

/* A copy of the last name, without the slashes behind it. */
static char *plain(const char *name)
{
    char *copy = xstrdup(name);
    copy[first_name(name).n] = 0;
    return copy;
}

static void journal(disk *d, inode *dir, const char *old_name, inode *to_dir, const char *new_name,
                    inode *node)
{
    change c = {.dir = dir ? inode_ref(dir) : NULL,
                .to_dir = to_dir ? inode_ref(to_dir) : NULL,
                .node = node ? inode_ref(node) : NULL,
                .old_name = old_name ? plain(old_name) : NULL,
                .new_name = new_name ? plain(new_name) : NULL};
    if (dir) {
        entries_remove(&dir->now, c.old_name);
        dir->journaled++;
    }
    if (to_dir) {
        entries_put(&to_dir->now, c.new_name, node);
        to_dir->journaled++;
    }
    vec_push(&d->journal, c);
}

void tree_add(disk *d, inode *dir, const char *name, inode *node)
{
    journal(d, NULL, NULL, dir, name, node);
}

void tree_remove(disk *d, inode *dir, const char *name)
{
    journal(d, dir, name, NULL, NULL, NULL);
}

void tree_move(disk *d, inode *from, const char *name, inode *to, const char *new_name)
{
    inode *node = inode_ref(entries_find(&from->now, first_name(name)));
    journal(d, from, name, to, new_name, node);
    inode_unref(node);
}

static void change_apply(const change *c)
{
    if (c->dir)
        entries_remove(&c->dir->durable, c->old_name);
    if (c->to_dir)
        entries_put(&c->to_dir->durable, c->new_name, c->node);
}

static void change_done(change *c)
{
    if (c->dir) {
        c->dir->journaled--;
        inode_unref(c->dir);
    }
    if (c->to_dir) {
        c->to_dir->journaled--;
        inode_unref(c->to_dir);
    }
    if (c->node)
        inode_unref(c->node);
    free(c->old_name);
    free(c->new_name);
}

/* Searches from the end: the journal begins with the directories that are never synced. */
static size_t first_change_of(const disk *d, const inode *dir)
{
    size_t i = d->journal.n;
    for (size_t left = dir->journaled; left;) {
        const change *c = &d->journal.p[--i];
        left -= (size_t)(c->dir == dir) + (size_t)(c->to_dir == dir);
    }
    return i;
}

void tree_sync_dir(disk *d, inode *dir)
{
    size_t kept = first_change_of(d, dir);
    for (size_t i = kept; i < d->journal.n; i++) {
        change c = d->journal.p[i];
        if (c.dir == dir || c.to_dir == dir) {
            change_apply(&c);
            change_done(&c);
        } else {
            d->journal.p[kept++] = c;
        }
    }
    d->journal.n = kept;
}

/* ---- power failure ---- */

enum { BLOCK = 512 };

/* What becomes of that which was not synced. */
typedef enum keep {
    KEEP_NONE,
    KEEP_ALL,
    KEEP_PREFIX, /* names: the first so many changes; data: chosen for each file */
    KEEP_SOME,   /* names: any of the changes; data: as KEEP_PREFIX */
    N_KEEP
} keep;

/* Of the unsynced tail stays: nothing, a prefix, or all of it with some blocks never written. */
static void tail_crash(disk *d, inode *f)
{
    size_t tail = f->data.n - f->synced, how = sim_choose(d->sim, 3);
    if (how < 2) {
        f->data.n = f->synced + (how ? sim_choose(d->sim, tail + 1) : 0);
        return;
    }
    for (size_t at = f->synced; at < f->data.n; at += BLOCK - at % BLOCK) {
        size_t n = BLOCK - at % BLOCK, left = f->data.n - at;
        if (sim_choose(d->sim, 2))
            inode_read_under(f, at, f->data.p + at, n < left ? n : left);
    }
}

static void file_crash(disk *d, inode *f, keep data)
{
    f->locked = f->lossy = false;
    if (f->before.p) {
        bool truncated = data == KEEP_ALL || (data != KEEP_NONE && sim_choose(d->sim, 2));
        if (!truncated) {
            buf_done(&f->data);
            f->data = f->before;
            f->before = (buf){0};
            f->synced = f->data.n;
            return;
        }
        buf_done(&f->before);
    }
    if (!f->fill_synced)
        f->filled = f->under.n;
    if (data == KEEP_NONE)
        f->data.n = f->synced;
    else if (data != KEEP_ALL)
        tail_crash(d, f);
    f->synced = f->data.n;
}

static void dir_crash(disk *d, inode *dir, keep data)
{
    entries_done(&dir->now);
    for (size_t i = 0; i < dir->durable.n; i++) {
        entry *e = &dir->durable.p[i];
        entries_put(&dir->now, e->name, e->to);
        if (e->to->is_dir)
            dir_crash(d, e->to, data);
        else
            file_crash(d, e->to, data); /* twice for a second hard link: by then all is durable */
    }
}

static void names_crash(disk *d, keep names)
{
    size_t reached = names == KEEP_NONE     ? 0
                     : names == KEEP_PREFIX ? sim_choose(d->sim, d->journal.n + 1)
                                            : d->journal.n;
    for (size_t i = 0; i < d->journal.n; i++) {
        if (i < reached && (names != KEEP_SOME || sim_choose(d->sim, 2)))
            change_apply(&d->journal.p[i]);
        change_done(&d->journal.p[i]);
    }
    d->journal.n = 0;
}

void tree_crash(disk *d)
{
    keep names = (keep)sim_choose(d->sim, N_KEEP), data = (keep)sim_choose(d->sim, N_KEEP);
    names_crash(d, names);
    dir_crash(d, d->root, data);
}

/* ---- copies ---- */

typedef vec(inode *) inodes;

/* The copy of an inode, made when first asked for; `seen` are the originals that have one. */
static inode *copy_of(inode *i, inodes *seen);

static void entries_copy(entries *to, const entries *from, inodes *seen)
{
    for (size_t i = 0; i < from->n; i++) {
        const entry *e = &from->p[i];
        vec_push(to, (entry){xstrdup(e->name), inode_ref(copy_of(e->to, seen)), e->hash});
        to->p[to->n - 1].to->links += to->is_current;
    }
}

static inode *copy_of(inode *i, inodes *seen)
{
    if (i->copy)
        return i->copy;
    inode *c = i->copy = inode_new(i->is_dir);
    vec_push(seen, i);
    c->journaled = i->journaled;
    c->synced = i->synced;
    c->lossy = i->lossy;
    c->reserved = i->reserved;
    c->filled = i->filled;
    c->fill_synced = i->fill_synced;
    c->errors = i->errors;
    buf_put(&c->data, i->data.p, i->data.n);
    if (i->before.p)
        buf_put(&c->before, i->before.p, i->before.n);
    buf_put(&c->under, i->under.p, i->under.n);
    entries_copy(&c->now, &i->now, seen);
    entries_copy(&c->durable, &i->durable, seen);
    return c;
}

static inode *copy_ref(inode *i, inodes *seen)
{
    return i ? inode_ref(copy_of(i, seen)) : NULL;
}

static void journal_copy(disk *to, const disk *from, inodes *seen)
{
    for (size_t i = 0; i < from->journal.n; i++) {
        const change *c = &from->journal.p[i];
        vec_push(&to->journal, (change){.dir = copy_ref(c->dir, seen),
                                        .to_dir = copy_ref(c->to_dir, seen),
                                        .node = copy_ref(c->node, seen),
                                        .old_name = c->old_name ? xstrdup(c->old_name) : NULL,
                                        .new_name = c->new_name ? xstrdup(c->new_name) : NULL});
    }
}

void tree_copy(disk *to, const disk *from)
{
    inodes seen = {0};
    tree_free(to);
    to->root = inode_ref(copy_of(from->root, &seen));
    journal_copy(to, from, &seen);
    for (size_t i = 0; i < seen.n; i++) {
        inode_unref(seen.p[i]->copy); /* those who point to it have their own */
        seen.p[i]->copy = NULL;
    }
    vec_done(&seen);
}

void tree_free(disk *d)
{
    for (size_t i = 0; i < d->journal.n; i++)
        change_done(&d->journal.p[i]);
    vec_done(&d->journal);
    inode_unref(d->root);
}
