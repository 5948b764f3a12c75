#include "server/backup/catalog/catalog.h"

#include <stdlib.h>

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
    int r = object_put_bytes(t->destination, object, buf_view(content), &t->err);
    buf_done(content);
    return r;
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

int catalog_check_part(backup_task *t, const backup_part *p)
{
    object_listing stored;
    int r =
        object_list(t->destination, data_prefix(&p->host, &t->arena), &t->arena, &stored, &t->err);
    for (const part_table *x = p->tables; r == 0 && x < p->tables + p->n_tables; x++)
        for (unsigned i = 0; r == 0 && i < x->n_files; i++) {
            const char *name = data_object(&p->host, &x->id, &x->files[i], &t->arena);
            const object_info *found = object_find(&stored, name);
            if (!found || found->stored_bytes != object_stored_bytes(x->files[i].size))
                r = err_set(&t->err, ERR_CORRUPT, "Object %s %s", name,
                            found ? "has the wrong size" : "is missing from the destination");
        }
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
        e = (catalog_entry){{.id.name = name}, arena_strdup(&t->arena, t->err.text)};
    else if (r < 0)
        return r == ERR_NOT_FOUND ? 0 : r; /* it was just purged */
    c->entries = arena_grow(&t->arena, c->entries, c->n, sizeof e);
    c->entries[c->n++] = e;
    return 0;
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
    return r;
}

const catalog_entry *catalog_find(const catalog *c, const char *name)
{
    for (unsigned i = 0; i < c->n; i++)
        if (strcmp(c->entries[i].manifest.id.name, name) == 0)
            return &c->entries[i];
    return NULL;
}

bool backup_is_own(const backup_manifest *m, const ring *r)
{
    for (unsigned i = 0; i < m->n_hosts; i++)
        if (ring_host(r, &m->hosts[i].id))
            return true;
    return false;
}
