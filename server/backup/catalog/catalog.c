#include "server/backup/catalog/catalog.h"

#include <stdlib.h>

int catalog_list_backup(backup_task *t, const char *name, object_listing *ret)
{
    return object_list(t->destination, arena_printf(&t->arena, "backups/%s/", name), &t->arena, ret,
                       &t->err);
}

int catalog_get(backup_task *t, const char *object, bytes *ret)
{
    buf content = {0};
    int r = object_get_all(t->destination, object, RECORD_MAX_BYTES, &content, &t->err);
    if (r == 0)
        *ret = arena_copy(&t->arena, buf_view(&content));
    buf_done(&content);
    return r;
}

int catalog_put(backup_task *t, const char *object, buf *content)
{
    const bytes all = buf_view(content);
    const object_source from = object_source_of_bytes(&all);
    int r = object_put(t->destination, object, &from, &t->err);
    buf_done(content);
    return r;
}

int catalog_put_checked(backup_task *t, const char *object, buf *content)
{
    bytes sent = arena_copy(&t->arena, buf_view(content)), stored = BYTES_EMPTY;
    int r = catalog_put(t, object, content);
    if (r < 0 || ((r = catalog_get(t, object, &stored)) < 0 && r != ERR_NOT_FOUND))
        return r;
    return bytes_eq(stored, sent)
               ? 0
               : err_set(&t->err, ERR_IO, "the destination accepted %s, but does not return it",
                         object);
}

int catalog_malformed(backup_task *t, const char *object)
{
    return err_set(&t->err, ERR_CORRUPT, "Object %s is malformed, or from a later release", object);
}

int catalog_read_manifest(backup_task *t, const char *name, backup_manifest *ret)
{
    bytes content;
    const char *object = manifest_object(name, &t->arena);
    int r = catalog_get(t, object, &content);
    if (r == ERR_NOT_FOUND)
        return err_set(&t->err, r,
                       "There is no backup %s: the destination lacks %s. nodetool listbackups "
                       "shows the names",
                       name, object);
    if (r == 0 &&
        (!backup_manifest_decode(content, &t->arena, ret) || strcmp(ret->id.name, name) != 0))
        return catalog_malformed(t, object);
    return r;
}

int catalog_read_part(backup_task *t, const backup_id *id, const uuid *host, backup_part *ret)
{
    bytes content;
    const char *object = part_object(id, host, &t->arena);
    int r = catalog_get(t, object, &content);
    ret->host = *host;
    return r == 0 && !backup_part_decode(content, &t->arena, ret) ? catalog_malformed(t, object)
                                                                  : r;
}

int catalog_check_file(backup_task *t, const object_listing *stored, const char *name,
                       uint64_t size)
{
    const object_info *found = object_find(stored, name);
    if (found && found->stored_bytes == object_stored_bytes(size))
        return 0;
    return err_set(&t->err, ERR_CORRUPT, "Object %s %s", name,
                   found ? "has the wrong size" : "is missing from the destination");
}

int catalog_check_host(backup_task *t, const backup_id *id, const uuid *host)
{
    backup_part p = {0};
    object_listing stored;
    int r = catalog_read_part(t, id, host, &p);
    if (r == 0)
        r = object_list(t->destination, data_prefix(host, &t->arena), &t->arena, &stored, &t->err);
    for (const part_table *x = p.tables; r == 0 && x < p.tables + p.n_tables; x++)
        for (const part_file *f = x->files; r == 0 && f < x->files + x->n_files; f++)
            r = catalog_check_file(t, &stored, data_object(host, &x->id, f, &t->arena), f->size);
    return r;
}

/* ---- all backups ---- */

static int by_age(const void *a, const void *b)
{
    const backup_id *x = &((const catalog_entry *)a)->manifest.id;
    const backup_id *y = &((const catalog_entry *)b)->manifest.id;
    return x->started_ms != y->started_ms ? (x->started_ms > y->started_ms ? 1 : -1)
                                          : strcmp(x->name, y->name);
}

static int add_entry(backup_task *t, catalog *c, const char *name)
{
    catalog_entry e = {0};
    int r = catalog_read_manifest(t, name, &e.manifest);
    if (r == ERR_CORRUPT || r == ERR_CONFIG)
        e = (catalog_entry){
            {.id.name = name}, arena_strdup(&t->arena, t->err.text), r == ERR_CONFIG};
    else if (r < 0)
        return r == ERR_NOT_FOUND ? 0 : r; /* it was just purged */
    *array_add(&t->arena, c->entries, c->n) = e;
    return 0;
}

static unsigned first_of_cluster(catalog *c, unsigned i)
{
    while (c->entries[i].cluster != i)
        i = c->entries[i].cluster = c->entries[c->entries[i].cluster].cluster;
    return i;
}

/* Joins the entry's cluster with that of the last entry that had this id. */
static void link_by_id(catalog *c, map *last, const uuid *id, catalog_entry *e)
{
    const catalog_entry *other = uuid_eq(*id, (uuid){0}) ? NULL : map_put(last, uuid_bytes(id), e);
    if (other)
        c->entries[first_of_cluster(c, e->cluster)].cluster = first_of_cluster(c, other->cluster);
}

static void mark_own(catalog *c, const map *last, const uuid *id)
{
    const catalog_entry *e = map_get(last, uuid_bytes(id));
    if (e)
        c->entries[first_of_cluster(c, e->cluster)].is_own = true;
}

/* A backup of release 0.4.0 has no cluster id, so its nodes link it to the later ones. */
static void find_clusters(backup_task *t, catalog *c)
{
    map last = {.arena = &t->arena};
    for (catalog_entry *e = c->entries; e < c->entries + c->n; e++) {
        e->cluster = (unsigned)(e - c->entries);
        link_by_id(c, &last, &e->manifest.cluster, e);
        for (unsigned i = 0; i < e->manifest.n_hosts; i++)
            link_by_id(c, &last, &e->manifest.hosts[i].id, e);
    }
    mark_own(c, &last, &t->cluster);
    for (unsigned i = 0; i < t->ring->n_endpoints; i++)
        mark_own(c, &last, &t->ring->endpoints[i].host_id);
    for (unsigned i = 0; i < c->n; i++) {
        c->entries[i].cluster = first_of_cluster(c, i);
        c->entries[i].is_own = c->entries[c->entries[i].cluster].is_own;
    }
}

static bool has_all_records(const catalog *c, const backup_manifest *m, arena *a)
{
    for (const backup_host *h = m->hosts; h < m->hosts + m->n_hosts; h++)
        if (h->present && !object_find(&c->objects, part_object(&m->id, &h->id, a)))
            return false;
    return object_find(&c->objects, record_object(&m->id, RECORD_SCHEMA, a));
}

/* Sets what the names of the other records say about each backup. */
static void find_marks(backup_task *t, catalog *c)
{
    for (catalog_entry *e = c->entries; e < c->entries + c->n; e++) {
        e->has_expired_logs =
            object_find(&c->objects, record_object(&e->manifest.id, RECORD_EXPIRY, &t->arena));
        e->is_intact = !e->unreadable && has_all_records(c, &e->manifest, &t->arena);
        e->is_exact = e->is_intact && !manifest_lacks_keyspace(&e->manifest, NULL);
        e->is_postdated = !e->unreadable && !time_if_past(t->node, e->manifest.id.started_ms);
    }
    for (unsigned i = 0; i < c->objects.n; i++) {
        record_name x = record_name_parse(c->objects.p[i].name, &t->arena);
        bool is_mark = x.kind == RECORD_PIN || x.kind == RECORD_DAMAGE;
        catalog_entry *e = is_mark ? (catalog_entry *)catalog_find(c, x.id.name) : NULL;
        if (e && x.pinned_until_ms > e->pinned_until_ms)
            e->pinned_until_ms = x.pinned_until_ms;
        if (e && x.kind == RECORD_DAMAGE)
            e->is_intact = e->is_exact = false;
    }
}

int catalog_read(backup_task *t, void *arg)
{
    catalog *c = arg;
    *c = (catalog){0};
    int r = object_list(t->destination, "backups/", &t->arena, &c->objects, &t->err);
    for (unsigned i = 0; i < c->objects.n && r == 0; i++) {
        record_name x = record_name_parse(c->objects.p[i].name, &t->arena);
        if (x.kind == RECORD_MANIFEST)
            r = add_entry(t, c, x.id.name);
    }
    if (c->n)
        qsort(c->entries, c->n, sizeof *c->entries, by_age);
    find_clusters(t, c);
    find_marks(t, c);
    return r;
}

/* Fails unless the destination itself says that it lacks the object. */
static int prove_absent(backup_task *t, const char *object, bool is_listed)
{
    int r = is_listed ? 0 : catalog_get(t, object, &(bytes){0});
    if (r < 0)
        return r == ERR_NOT_FOUND ? 0 : r;
    return err_set(&t->err, ERR_IO,
                   "nothing is purged, because the destination %s %s but has reported it "
                   "as missing or deleted",
                   is_listed ? "lists" : "returns", object);
}

static int prove_parts(backup_task *t, const catalog *c, const backup_manifest *m)
{
    int r = 0;
    for (unsigned i = 0; r == 0 && i < m->n_hosts; i++) {
        const char *part = part_object(&m->id, &m->hosts[i].id, &t->arena);
        if (m->hosts[i].present && !object_find(&c->objects, part))
            r = prove_absent(t, part, false);
    }
    return r;
}

/* The second listing shows a backup that the first one has omitted as a whole. */
int catalog_read_whole(backup_task *t, const map *deleted, catalog *c)
{
    object_listing again;
    map seen = {.arena = &t->arena};
    int r = catalog_read(t, c);
    if (r == 0)
        r = object_list(t->destination, "backups/", &t->arena, &again, &t->err);
    for (unsigned i = 0; r == 0 && i < again.n + c->objects.n; i++) {
        const object_info *record = i < again.n ? &again.p[i] : &c->objects.p[i - again.n];
        const char *name = record_name_parse(record->name, &t->arena).id.name;
        if (!name || map_put(&seen, bytes_str(name), c))
            continue;
        const char *manifest = manifest_object(name, &t->arena);
        const catalog_entry *e = map_get(deleted, bytes_str(name)) ? NULL : catalog_find(c, name);
        r = e ? prove_parts(t, c, &e->manifest)
              : prove_absent(t, manifest,
                             object_find(&c->objects, manifest) || object_find(&again, manifest));
    }
    return r;
}

const catalog_entry *catalog_find(const catalog *c, const char *name)
{
    for (unsigned i = 0; i < c->n; i++)
        if (strcmp(c->entries[i].manifest.id.name, name) == 0)
            return &c->entries[i];
    return NULL;
}

const catalog_entry *catalog_newest_own(const catalog *c)
{
    const catalog_entry *found = NULL;
    for (const catalog_entry *e = c->entries; e < c->entries + c->n; e++)
        if (e->is_own && !(found && e->is_postdated))
            found = e;
    return found;
}
