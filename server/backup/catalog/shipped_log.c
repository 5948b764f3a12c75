#include "server/backup/catalog/shipped_log.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { FORMAT = 1, SEGMENT_ID_AT = 8, CLOCK_SKEW_MS = 60000 };
#define FOLDER "log/"

/* ---- one node ---- */

const char *log_object_name(const uuid *host, const log_object *o, arena *a)
{
    return arena_printf(a, FOLDER "%s/%012" PRIu64 "-%" PRId64 "-%" PRId64, uuid_text(*host, a),
                        o->number, o->complete_ms, o->uploaded_ms);
}

static const char *status_name(const uuid *host, arena *a)
{
    return arena_printf(a, FOLDER "%s/status", uuid_text(*host, a));
}

int log_status_write(backup_task *t, const uuid *host, const log_status *s)
{
    buf out = {0};
    buf_u8(&out, FORMAT);
    buf_vint(&out, (uint64_t)s->since_ms);
    buf_vint(&out, (uint64_t)s->until_ms);
    buf_vint(&out, s->next);
    buf_vint(&out, s->n_members);
    buf_put(&out, s->members, s->n_members * sizeof *s->members);
    return catalog_put(t, status_name(host, &t->arena), &out);
}

bool log_status_decode(bytes encoded, arena *a, log_status *s)
{
    reader in = reader_of(encoded);
    in.bad |= rd_u8(&in) != FORMAT;
    s->since_ms = rd_time_ms(&in);
    s->until_ms = rd_time_ms(&in);
    s->next = rd_vint(&in);
    s->n_members = rd_count(&in, sizeof(uuid));
    s->members = arena_array(a, uuid, s->n_members + 1);
    for (unsigned i = 0; i < s->n_members; i++)
        s->members[i] = rd_uuid(&in);
    return !in.bad && s->n_members <= RING_NODES_MAX;
}

/* A status that is damaged, or has another key, proves nothing. The node's next one replaces it. */
static int read_status(backup_task *t, host_log *l)
{
    bytes content;
    int r = catalog_get(t, status_name(&l->host, &t->arena), &content);
    if (r < 0 || !log_status_decode(content, &t->arena, &l->status))
        l->status = (log_status){0};
    return r == ERR_NOT_FOUND || r == ERR_CORRUPT || r == ERR_CONFIG ? 0 : r;
}

static bool parse_object(const char *name, const uuid *host, arena *a, log_object *o)
{
    const char *file = strrchr(name, '/') + 1;
    return sscanf(file, "%12" SCNu64 "-%15" SCNd64 "-%15" SCNd64, &o->number, &o->complete_ms,
                  &o->uploaded_ms) == 3 &&
           strcmp(log_object_name(host, o, a), name) == 0;
}

/* After the status, so that the listing has all that the status counts. */
static int list_objects(backup_task *t, host_log *l)
{
    object_listing all;
    const char *prefix = arena_printf(&t->arena, FOLDER "%s/", uuid_text(l->host, &t->arena));
    int r = object_list(t->destination, prefix, &t->arena, &all, &t->err);
    if (r < 0)
        return r;
    l->objects = arena_array(&t->arena, log_object, all.n + 1);
    for (unsigned i = 0; i < all.n; i++)
        l->n += parse_object(all.p[i].name, &l->host, &t->arena, &l->objects[l->n]);
    return 0;
}

int host_log_read(backup_task *t, const uuid *host, host_log *ret)
{
    *ret = (host_log){*host};
    int r = read_status(t, ret);
    return r < 0 ? r : list_objects(t, ret);
}

/* The first object that may hold a write which the backup lacks. */
static unsigned first_needed(const host_log *l, const backup_id *id)
{
    unsigned i = 0;
    while (i < l->n && l->objects[i].uploaded_ms < id->started_ms - CLOCK_SKEW_MS)
        i++;
    return i;
}

int host_log_select(backup_task *t, const host_log *l, const backup_id *id, int64_t at_ms,
                    unsigned *ret_first, unsigned *ret_end)
{
    unsigned first = first_needed(l, id), end = first;
    uint64_t next = first ? l->objects[first - 1].number + 1 : 1;
    while (end < l->n && l->objects[end].number <= next && l->objects[end].complete_ms < at_ms)
        next = l->objects[end++].number + 1;
    if (end < l->n ? l->objects[end].number > next && next < l->status.next : next < l->status.next)
        return err_set(&t->err, ERR_CORRUPT,
                       "Object " FOLDER "%s/%012" PRIu64 "-*, a commit log segment, is missing "
                       "from the destination",
                       uuid_text(l->host, &t->arena), next);
    *ret_first = first;
    *ret_end = end;
    return 0;
}

/* The last segment before the needed ones stays, and shows that no needed one is missing. */
int host_log_purge(backup_task *t, const host_log *l, const backup_id *oldest)
{
    int r = 0;
    for (unsigned i = 0, first = first_needed(l, oldest); i + 1 < first && r == 0; i++)
        r = object_remove(t->destination, log_object_name(&l->host, &l->objects[i], &t->arena),
                          &t->err);
    return r;
}

/* ---- the cluster ---- */

static host_log *find_host(const cluster_log *l, const uuid *host)
{
    for (unsigned i = 0; i < l->n; i++)
        if (uuid_eq(l->hosts[i].host, *host))
            return &l->hosts[i];
    return NULL;
}

static host_log *add_host(cluster_log *l, const uuid *host, arena *a)
{
    if (!find_host(l, host)) {
        l->hosts = arena_grow(a, l->hosts, l->n, sizeof *l->hosts);
        l->hosts[l->n++] = (host_log){*host};
    }
    return find_host(l, host);
}

static int read_all_statuses(backup_task *t, cluster_log *all)
{
    object_listing objects;
    int r = object_list(t->destination, FOLDER, &t->arena, &objects, &t->err);
    for (unsigned i = 0; r == 0 && i < objects.n; i++) {
        const char *name = objects.p[i].name + strlen(FOLDER), *slash = strchrnul(name, '/');
        uuid host;
        if (strcmp(slash, "/status") == 0 &&
            uuid_parse(bytes_of(name, (size_t)(slash - name)), &host) == 0)
            r = read_status(t, add_host(all, &host, &t->arena));
    }
    return r;
}

static bool is_related(const cluster_log *l, const host_log *h)
{
    bool related = find_host(l, &h->host);
    for (unsigned i = 0; i < h->status.n_members && !related; i++)
        related = find_host(l, &h->status.members[i]);
    return related;
}

int cluster_log_read(backup_task *t, const backup_manifest *m, cluster_log *ret)
{
    cluster_log all = {0}, own = {0};
    int r = read_all_statuses(t, &all);
    for (unsigned i = 0; i < m->n_hosts; i++)
        add_host(&own, &m->hosts[i].id, &t->arena);
    for (unsigned known = 0; known < own.n;) {
        known = own.n;
        for (const host_log *h = all.hosts; h < all.hosts + all.n; h++) {
            if (!is_related(&own, h))
                continue;
            add_host(&own, &h->host, &t->arena)->status = h->status;
            for (unsigned i = 0; i < h->status.n_members; i++)
                add_host(&own, &h->status.members[i], &t->arena);
        }
    }
    for (unsigned i = 0; i < own.n && r == 0; i++)
        r = list_objects(t, &own.hosts[i]);
    *ret = own;
    return r;
}

static bool has_member(const log_status *s, const uuid *host)
{
    for (unsigned i = 0; i < s->n_members; i++)
        if (uuid_eq(s->members[i], *host))
            return true;
    return false;
}

static bool took_part(const backup_manifest *m, const uuid *host)
{
    for (unsigned i = 0; i < m->n_hosts; i++)
        if (uuid_eq(m->hosts[i].id, *host))
            return true;
    return false;
}

static int by_time(const void *a, const void *b)
{
    return (*(const int64_t *)a > *(const int64_t *)b) -
           (*(const int64_t *)a < *(const int64_t *)b);
}

/* A node that has left the ring holds nothing back, unless its log does not reach the backup. */
int64_t cluster_log_end(const cluster_log *l, const backup_manifest *m, unsigned tolerated)
{
    const log_status *newest = &l->hosts[0].status;
    autofree int64_t *ends = xmalloc(l->n * sizeof *ends);
    unsigned n = 0;
    for (const host_log *h = l->hosts; h < l->hosts + l->n; h++)
        newest = h->status.until_ms > newest->until_ms ? &h->status : newest;
    for (const host_log *h = l->hosts; h < l->hosts + l->n; h++) {
        bool continues = h->status.next && h->status.since_ms <= m->id.started_ms;
        if (has_member(newest, &h->host) || (!continues && took_part(m, &h->host)))
            ends[n++] = continues ? h->status.until_ms : 0;
    }
    qsort(ends, n, sizeof *ends, by_time);
    return n ? ends[tolerated < n ? tolerated : n - 1] : 0;
}

/* ---- a segment ---- */

static int visit_record(backup_task *t, logged_mutation *m, logged_fn *fn, void *arg)
{
    size_t at = 0;
    int r;
    while ((r = record_next(m->record, &at, &m->table, &m->encoded, &t->err)) > 0)
        if ((r = fn(t, arg, m)) < 0)
            return r;
    return r;
}

static int visit_segment(backup_task *t, bytes file, int64_t at_ms, logged_fn *fn, void *arg)
{
    segment_reader segment;
    record x;
    logged_mutation m = {&x};
    uint64_t id = file.n >= SEGMENT_HEADER ? get_be64(file.p + SEGMENT_ID_AT) : 1;
    int r = segment_open(&segment, file, id, &t->err);
    while (r >= 0 && (r = segment_next(&segment, &x, &t->err)) > 0)
        if (!record_time_mark(&x, &m.time_ms) && m.time_ms <= at_ms)
            r = visit_record(t, &m, fn, arg);
    return r;
}

int log_object_read(backup_task *t, const char *name, int64_t at_ms, logged_fn *fn, void *arg)
{
    buf file = {0};
    int r = object_get_all(t->destination, name, SEGMENT_FILE_MAX, &file, &t->err);
    if (r == 0 && (r = visit_segment(t, buf_view(&file), at_ms, fn, arg)) == ERR_CORRUPT)
        err_set(&t->err, r, "Object %s is damaged: %s", name, arena_strdup(&t->arena, t->err.text));
    env_give_way(t->node->home, false);
    buf_done(&file);
    return r;
}
