/* files.c: what a tenant has done to its table's files. See tenant.h.
 *
 * Rewriting changes nothing that a reader sees. Cleanup takes partitions away for good; until it is
 * done nobody knows what is in them. A snapshot is what the table was, whole or not at all; with
 * the files that were flushed since (incremental backups) it is what the table is.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/must.h"
#include "storage/maintenance/import.h"
#include "storage/snapshot/snapshot.h"
#include "storage/storage.h"
#include "tests/sim/storage/tenant_internal.h"

static bool one_in(tenant *c, uint64_t n)
{
    return random_below(&c->random, n) == 0;
}

/* ---- rewriting ---- */

void tenant_compact(tenant *c)
{
    err_info err = {0};
    if (tenant_succeeded(c, CONCERNS_TABLES, "compact", storage_compact(c->st->s, &c->table, &err),
                         &err))
        tenant_promised(c);
}

void tenant_upgrade(tenant *c)
{
    err_info err = {0};
    tenant_succeeded(c, CONCERNS_TABLES, "upgrade",
                     storage_upgrade_until(c->st->s, &c->table, true, 0, &err), &err);
}

void tenant_recompress(tenant *c)
{
    err_info err = {0};
    c->options.compression = tenant_draw_compression(&c->random);
    tenant_set_table(c);
    tenant_succeeded(c, CONCERNS_TABLES, "recompress",
                     storage_recompress(c->st->s, &c->table, &err), &err);
}

void tenant_collect_garbage(tenant *c)
{
    err_info err = {0};
    bool cells = one_in(c, 2);
    tenant_succeeded(c, CONCERNS_TABLES, "garbagecollect",
                     storage_collect_garbage(c->st->s, &c->table, cells, &err), &err);
}

void tenant_scrub(tenant *c)
{
    err_info err = {0};
    storage_scrubbed told;
    int r = storage_scrub(c->st->s, &c->table, true, &told, &err);
    if (tenant_succeeded(c, CONCERNS_TABLES, "scrub", r, &err) &&
        (told.holes || told.malformed || told.late))
        store_fail(c->st, "scrub found something to leave out");
}

void tenant_verify(tenant *c)
{
    err_info err = {0};
    storage_verified told;
    arena a;
    arena_init(&a, 1024);
    int r = storage_verify_with(c->st->s, REQUEST(c->st->e, &a, &err), &c->table,
                                &(verify_options){0}, &told);
    if (tenant_succeeded(c, CONCERNS_TABLES, "verify", r, &err) && told.n_faults &&
        !c->st->may_fail)
        store_fail(c->st, "verify: %s", told.faults[0]);
    arena_done(&a);
}

/* ---- cleanup ---- */

static void no_longer_has(tenant *c, unsigned partition)
{
    kept_partition_clear(&c->whole->must.p[partition]);
    kept_partition_clear(&c->whole->now.p[partition]);
}

void tenant_finish_cleanup(tenant *c)
{
    err_info err = {0};
    arena a;
    if (tenant_flush(c, false) < 0)
        return;
    arena_init(&a, 256);
    key_range keep = {tenant_prefix(c, c->keep_from, &a), tenant_prefix(c, c->keep_to, &a)};
    int r = storage_cleanup(c->st->s, &c->table, &keep, 1, &err);
    if (tenant_succeeded(c, CONCERNS_TABLES, "cleanup", r, &err)) {
        for (unsigned i = 0; i < PARTITIONS; i++)
            if (c->leaving & 1u << i)
                no_longer_has(c, i);
        c->leaving = 0;
    }
    arena_done(&a);
}

/* Keeps the partitions from one up to another. */
void tenant_cleanup(tenant *c)
{
    arena a;
    if (!tenant_is_certain(c))
        return;
    arena_init(&a, 256);
    c->backed = false;
    c->keep_from = (unsigned)random_below(&c->random, PARTITIONS);
    c->keep_to = (unsigned)random_below(&c->random, PARTITIONS);
    bytes from = tenant_prefix(c, c->keep_from, &a), to = tenant_prefix(c, c->keep_to, &a);
    for (unsigned i = 0; i < PARTITIONS; i++) {
        bytes p = tenant_prefix(c, i, &a);
        if (bytes_cmp(p, from) < 0 || bytes_cmp(p, to) >= 0)
            c->leaving |= 1u << i;
    }
    arena_done(&a);
    tenant_finish_cleanup(c);
}

/* ---- snapshots ---- */

kept_snapshot *kept_snapshot_unref(kept_snapshot *x)
{
    if (x && --x->refs == 0)
        free(x);
    return NULL;
}

static void tag_of(const tenant *c, char ret[16])
{
    snprintf(ret, 16, "t%u", c->number);
}

static bool co_fn clear(tenant *c)
{
    err_info err = {0};
    char tag[16];
    tag_of(c, tag);
    c->saved_surely = c->backed = false;
    if (!tenant_succeeded(c, CONCERNS_COPIES, "clearing a snapshot",
                          snapshot_clear(c->st->s, NULL, tag, &err), &err))
        return false;
    if (snapshot_exists(c->st->s, &c->table, tag))
        store_fail(c->st, "table %u: the snapshot is still there", c->number);
    c->saved = kept_snapshot_unref(c->saved);
    return true;
}

void tenant_clear_snapshot(tenant *c)
{
    clear(c);
}

/* What was backed up before has its place in the snapshot. */
static bool co_fn clear_backups(tenant *c)
{
    err_info err = {0};
    arena a;
    arena_init(&a, 256);
    const char *directory = storage_directory(c->st->s, &c->table, &a);
    int r = env_remove_tree(c->st->e, arena_printf(&a, "%s/backups", directory), &err);
    arena_done(&a);
    return tenant_succeeded(c, CONCERNS_COPIES, "clearing backups", r, &err);
}

void tenant_take_snapshot(tenant *c)
{
    err_info err = {0};
    char tag[16];
    if (!tenant_is_certain(c) || !clear(c) || !clear_backups(c))
        return;
    tag_of(c, tag);
    c->saved = xmalloc(sizeof *c->saved);
    c->saved->refs = 1;
    c->saved->table = c->whole->now; /* larger than a coroutine's stack */
    int r = snapshot_take(c->st->s, &c->table, tag, true, &err);
    if (!tenant_succeeded(c, CONCERNS_COPIES, "snapshot", r, &err))
        return;
    tenant_promised(c);
    c->saved_surely = true;
    c->backed = storage_has_backups(c->st->s) && !c->st->may_fail;
}

/* ---- restoring ---- */

typedef struct links {
    env *env;
    const char *from, *to;
    int result;
    err_info err;
} links;

static void link_one(void *arg, const char *name)
{
    links *x = arg;
    uint64_t generation;
    if (x->result < 0 || !sstable_name_parse(name, &generation))
        return;
    autofree char *from = xprintf("%s/%s", x->from, name), *to = xprintf("%s/%s", x->to, name);
    x->result = env_link(x->env, from, to, &x->err);
    if (x->result == ERR_EXISTS) /* in the snapshot and in the backups */
        x->result = 0;
}

/* What a person does before `nodetool refresh`. */
static bool co_fn fill_upload(tenant *c, const char *directory, const char *snapshot, bool backups,
                              arena *a)
{
    env *e = c->st->e;
    links x = {.env = e, .from = snapshot, .to = arena_printf(a, "%s/upload", directory)};
    x.result = env_remove_tree(e, x.to, &x.err);
    if (x.result == 0)
        x.result = env_mkdirs(e, x.to, &x.err);
    if (x.result == 0)
        env_list(e, x.from, link_one, &x, NULL);
    x.from = arena_printf(a, "%s/backups", directory);
    if (x.result == 0 && backups)
        env_list(e, x.from, link_one, &x, NULL);
    return tenant_succeeded(c, CONCERNS_COPIES, "filling upload", x.result, &x.err);
}

static void co_fn import(tenant *c, const import_options *o, const kept_table *expected, arena *a)
{
    err_info err = {0};
    imported told;
    tenant_may_become(c, expected);
    int r = storage_import(c->st->s, REQUEST(c->st->e, a, &err), &c->table, o, &told);
    if (tenant_succeeded(c, CONCERNS_COPIES, "import", r, &err))
        tenant_becomes(c, expected);
}

static void co_fn restore_from(tenant *c, const char *directory, const char *snapshot, arena *a)
{
    bool backups = c->backed && one_in(c, 2), upload = backups || one_in(c, 2);
    import_options o = {.directory = upload ? NULL : snapshot,
                        .quick = !c->st->lies && one_in(c, 3)};
    if (backups && tenant_flush(c, false) < 0)
        return;
    kept_table *expected = xmalloc(sizeof *expected);
    *expected = backups ? c->whole->now : c->saved->table;
    if (!upload || fill_upload(c, directory, snapshot, backups, a)) {
        tenant_truncate(c);
        if (!c->other)
            import(c, &o, expected, a);
    }
    free(expected);
}

void tenant_restore(tenant *c)
{
    arena a;
    char tag[16];
    if (!tenant_is_certain(c) || !c->saved)
        return;
    tag_of(c, tag);
    arena_init(&a, 1024);
    const char *directory = storage_directory(c->st->s, &c->table, &a);
    const char *snapshot = arena_printf(&a, "%s/snapshots/%s", directory, tag);
    if (snapshot_exists(c->st->s, &c->table, tag))
        restore_from(c, directory, snapshot, &a);
    else if (c->saved_surely)
        store_fail(c->st, "table %u: its snapshot is gone", c->number);
    arena_done(&a);
}
