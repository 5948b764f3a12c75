#include "server/backup/catalog/shipped_log.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

enum { SEGMENT_ID_AT = 8 };
#define FOLDER "log/"

/* ---- one node ---- */

const char *log_number_prefix(const uuid *host, uint64_t number, arena *a)
{
    return arena_printf(a, FOLDER "%s/%012" PRIu64 "-", uuid_text(*host, a), number);
}

const char *log_prefix(const uuid *host, arena *a)
{
    return arena_printf(a, FOLDER "%s/", uuid_text(*host, a));
}

const char *log_object_name(const uuid *host, const log_object *o, arena *a)
{
    return arena_printf(a, "%s%" PRId64 "-%" PRId64, log_number_prefix(host, o->number, a),
                        o->complete_ms, o->uploaded_ms);
}

const char *log_status_name(const uuid *host, arena *a)
{
    return arena_printf(a, FOLDER "%s/status", uuid_text(*host, a));
}

int host_log_write_status(backup_task *t, void *arg)
{
    const host_log *l = arg;
    buf out = {0};
    log_status_encode(&l->status, &out);
    return catalog_put(t, log_status_name(&l->host, &t->arena), &out);
}

/* A status that is damaged, or has another key, proves nothing. The node's next one replaces it. */
static int read_status(backup_task *t, host_log *l)
{
    bytes content;
    const char *name = log_status_name(&l->host, &t->arena);
    int r = catalog_get(t, name, &content);
    if (r == 0 && !log_status_decode(content, &t->arena, &l->status))
        r = catalog_malformed(t, name);
    if (r < 0)
        l->status = (log_status){0};
    if (r == ERR_CORRUPT || r == ERR_CONFIG)
        l->unreadable = arena_strdup(&t->arena, t->err.text);
    return r == ERR_NOT_FOUND || r == ERR_CORRUPT || r == ERR_CONFIG ? 0 : r;
}

static bool parse_object(const char *name, const uuid *host, arena *a, log_object *o)
{
    const char *file = strrchr(name, '/') + 1;
    return sscanf(file, "%12" SCNu64 "-%15" SCNd64 "-%15" SCNd64, &o->number, &o->complete_ms,
                  &o->uploaded_ms) == 3 &&
           strcmp(log_object_name(host, o, a), name) == 0;
}

/* Reads the status and the object list of a node's uploaded commit log. The objects are listed
 * after the status is read, so that the listing has every object that the status counts. */
int host_log_read(backup_task *t, void *arg)
{
    host_log *l = arg;
    object_listing all;
    const char *prefix = log_prefix(&l->host, &t->arena);
    int r = read_status(t, l);
    if (r < 0 || (r = object_list(t->destination, prefix, &t->arena, &all, &t->err)) < 0)
        return r;
    l->objects = arena_array(&t->arena, log_object, all.n + 1);
    for (unsigned i = 0; i < all.n; i++)
        l->n += parse_object(all.p[i].name, &l->host, &t->arena, &l->objects[l->n]);
    return 0;
}

/* ---- the cluster ---- */

host_log *cluster_log_find(const cluster_log *l, const uuid *host)
{
    for (unsigned i = 0; i < l->n; i++)
        if (uuid_eq(l->hosts[i].host, *host))
            return &l->hosts[i];
    return NULL;
}

static void add_host(cluster_log *l, const uuid *host, arena *a)
{
    if (cluster_log_find(l, host))
        return;
    *array_add(a, l->hosts, l->n) = (host_log){*host};
}

static void add_members(cluster_log *l, log_status s, arena *a)
{
    for (unsigned i = 0; i < s.n_members; i++)
        add_host(l, &s.members[i].host, a);
}

int cluster_log_read_all(backup_task *t, cluster_log *ret)
{
    object_listing objects;
    arena scratch;
    arena_init_shared(&scratch, 64 << 10);
    *ret = (cluster_log){0};
    int r = object_list(t->destination, FOLDER, &scratch, &objects, &t->err);
    for (unsigned i = 0; r == 0 && i < objects.n; i++) {
        const char *name = objects.p[i].name + strlen(FOLDER), *slash = strchrnul(name, '/');
        uuid host;
        if (uuid_parse(bytes_of(name, (size_t)(slash - name)), &host) == 0 &&
            !(ret->n && uuid_eq(ret->hosts[ret->n - 1].host, host)))
            add_host(ret, &host, &t->arena);
    }
    arena_done(&scratch);
    for (unsigned i = 0; r == 0 && i < ret->n; i++)
        r = host_log_read(t, &ret->hosts[i]);
    return r;
}

int cluster_log_read_statuses(backup_task *t, const backup_manifest *m, cluster_log *all)
{
    unsigned i = all->n;
    int r = 0;
    for (unsigned k = 0; k < m->n_hosts; k++)
        add_host(all, &m->hosts[k].id, &t->arena);
    for (; i < all->n && r == 0; i++) {
        r = read_status(t, &all->hosts[i]);
        add_members(all, all->hosts[i].status, &t->arena);
    }
    return r;
}

static bool is_related(const cluster_log *l, const host_log *h)
{
    bool related = cluster_log_find(l, &h->host);
    for (unsigned i = 0; i < h->status.n_members && !related; i++)
        related = cluster_log_find(l, &h->status.members[i].host);
    return related;
}

/* Returns the latest time at which a node may have left, if no status has noted its departure. The
 * end of its log says nothing, because its uploads may have stopped earlier. But it was gone when a
 * node joined that has never seen it. Release 0.4.0 noted no times, so there the log's end counts.
 */
static int64_t latest_departure_ms(const cluster_log *l, const host_log *h)
{
    int64_t ms = TIME_MAX_MS;
    for (const host_log *other = l->hosts; other < l->hosts + l->n; other++) {
        const log_status *s = &other->status;
        const log_member *itself = log_status_member(s, &other->host);
        if (itself && s->until_ms > h->status.until_ms && !log_status_member(s, &h->host))
            ms = MIN(ms, itself->joined_ms);
    }
    return MAX(ms, h->status.until_ms);
}

/* Finds when a node was in the ring. Each node notes a change of the ring when it learns of it, so
 * the earliest note is the closest. */
static void find_membership(const cluster_log *l, const backup_manifest *m, host_log *h)
{
    const log_status *newest = &h->status;
    int64_t joined_ms = TIME_MAX_MS, left_ms = TIME_MAX_MS;
    for (const host_log *other = l->hosts; other < l->hosts + l->n; other++) {
        const log_member *seen = log_status_member(&other->status, &h->host);
        newest = other->status.until_ms > newest->until_ms ? &other->status : newest;
        joined_ms = seen ? MIN(joined_ms, seen->joined_ms) : joined_ms;
        left_ms = seen && seen->left_ms ? MIN(left_ms, seen->left_ms) : left_ms;
    }
    const log_member *now = log_status_member(newest, &h->host);
    h->joined_ms = manifest_host(m, &h->host) ? 0 : joined_ms;
    if (now && !now->left_ms && !h->status.has_left)
        h->left_ms = TIME_MAX_MS;
    else if (left_ms < TIME_MAX_MS || !h->status.next)
        h->left_ms = MAX(left_ms, h->status.has_left ? h->status.until_ms : 0);
    else
        h->left_ms = h->status.has_left ? h->status.until_ms : latest_departure_ms(l, h);
}

cluster_log cluster_log_of(const cluster_log *all, const backup_manifest *m, arena *a)
{
    cluster_log own = {0};
    for (unsigned i = 0; i < m->n_hosts; i++)
        add_host(&own, &m->hosts[i].id, a);
    for (unsigned known = 0; known < own.n;) {
        known = own.n;
        for (const host_log *h = all->hosts; h < all->hosts + all->n; h++) {
            if (!is_related(&own, h))
                continue;
            add_host(&own, &h->host, a);
            *cluster_log_find(&own, &h->host) = *h;
            add_members(&own, h->status, a);
        }
    }
    for (unsigned i = 0; i < own.n; i++)
        find_membership(&own, m, &own.hosts[i]);
    return own;
}

/* ---- a segment ---- */

static int visit_segment(backup_task *t, bytes file, logged_fn *fn, void *arg)
{
    segment_reader segment;
    record x;
    logged_mutation m = {&x};
    uint64_t id = file.n >= SEGMENT_HEADER ? get_be64(file.p + SEGMENT_ID_AT) : 1;
    int r = segment_open(&segment, file, id, &t->err);
    while (r >= 0 && (r = segment_next(&segment, &x, &t->err)) > 0) {
        size_t at = 0;
        if (record_time_mark(&x, &m.time_ms))
            continue;
        while (r >= 0 && (r = record_next(&x, &at, &m.table, &m.encoded, &t->err)) > 0)
            r = fn ? fn(t, arg, &m) : 0;
    }
    return r;
}

int log_object_read(backup_task *t, const char *name, logged_fn *fn, void *arg)
{
    buf file = {0};
    int r = object_get_all(t->destination, name, SEGMENT_FILE_MAX, &file, &t->err);
    if (r == 0 && (r = visit_segment(t, buf_view(&file), fn, arg)) == ERR_CORRUPT)
        err_set(&t->err, r, "Object %s is damaged: %s", name, arena_strdup(&t->arena, t->err.text));
    env_give_way(t->node->home, false);
    buf_done(&file);
    return r;
}
