/* snapshots.c: snapshots and incremental backups. */
#include "model/type/calendar.h"
#include "server/admin/endpoints/handlers.h"
#include "server/operations/settings.h"
#include "storage/snapshot/snapshot.h"
#include "storage/storage.h"

int co_fn admin_snapshots(admin_request *q)
{
    snapshot_info *all;
    size_t n;
    snapshot_list(q->node->storage, &q->arena, &all, &n);
    json_t *list = request_answer_list(q, "snapshots");
    for (size_t i = 0; i < n; i++)
        json_array_append_new(
            list, json_pack("{s:s, s:s, s:s, s:I, s:I, s:I, s:I}", "tag", all[i].tag, "keyspace",
                            all[i].keyspace, "table", all[i].table, "true_bytes",
                            (json_int_t)all[i].true_bytes, "bytes", (json_int_t)all[i].bytes,
                            "created_ms", (json_int_t)all[i].created_ms, "expires_ms",
                            (json_int_t)all[i].expires_ms));
    return 0;
}

/* A restore empties the commit log, so the schema and the node's identity must not be only there.
 * A failure, such as a full disk, does not prevent the snapshot. */
static void co_fn flush_definitions(node *n)
{
    err_info ignored;
    table_list tables = keyspace_tables(n->fixed, schema_keyspace(n->fixed, "system_schema"));
    for (unsigned i = 0; i < tables.n; i++)
        storage_flush(n->storage, &tables.p[i]->id, &ignored);
    storage_flush(n->storage, &schema_table(n->fixed, "system", "ilion_state")->id, &ignored);
}

enum { DAY_MS = 86400000, DAYS_MAX = 36500 };

/* "90m", "7d"; negative if it is no duration. */
static int64_t duration_ms(const char *text, arena *a)
{
    duration d = {0};
    bool valid = !duration_parse(bytes_str(text), a, &d) && !d.months;
    return valid ? (int64_t)d.days * DAY_MS + d.nanoseconds / 1000000 : -1;
}

/* 0 without the parameter. */
static int parse_expiry(admin_request *q, int64_t *ret_ms)
{
    const char *ttl = request_param(q, "ttl");
    int64_t ms = ttl ? duration_ms(ttl, &q->arena) : 0;
    if (ttl && (ms < 1000 || ms > (int64_t)DAYS_MAX * DAY_MS))
        return err_set(&q->err, ERR_INVALID,
                       "Invalid ttl '%s': give a number with the unit s, m, h or d, from 1s to %dd",
                       ttl, DAYS_MAX);
    *ret_ms = ttl ? env_now_us(q->node->home) / 1000 + ms : 0;
    return 0;
}

int co_fn admin_snapshot(admin_request *q)
{
    storage *s = q->node->storage;
    const char *tag = request_param(q, "tag");
    table_list tables = {0};
    int64_t expires_ms = 0;
    if (!tag)
        return err_set(&q->err, ERR_INVALID, "parameter \"tag\" is missing");
    int r = parse_expiry(q, &expires_ms);
    if (r == 0)
        r = request_tables(q, &tables);
    /* Check all first, to avoid a partial snapshot. */
    for (unsigned i = 0; i < tables.n && r == 0; i++)
        if (snapshot_exists(s, &tables.p[i]->id, tag))
            r = err_set(&q->err, ERR_EXISTS, "Snapshot %s already exists.", tag);
    bool flush = !request_flag(q, "skip_flush");
    if (r == 0 && flush)
        flush_definitions(q->node);
    for (unsigned i = 0; i < tables.n && r == 0; i++)
        r = snapshot_take_with(s, &tables.p[i]->id, &(snapshot_options){tag, flush, expires_ms},
                               &q->err);
    return r;
}

/* Each keyspace must exist, or have left snapshots when it was dropped. */
static int co_fn check_keyspaces(admin_request *q)
{
    snapshot_info *all;
    size_t n;
    snapshot_list(q->node->storage, &q->arena, &all, &n);
    for (const admin_param *p = q->params; p < q->params + q->n_params; p++) {
        bool found =
            strcmp(p->name, "keyspace") != 0 || schema_keyspace(request_schema(q), p->value);
        for (size_t i = 0; i < n && !found; i++)
            found = !strcmp(all[i].keyspace, p->value);
        if (!found)
            return err_set(&q->err, ERR_INVALID,
                           "Keyspace [%s] does not exist and has no snapshots.", p->value);
    }
    return 0;
}

/* The time before which snapshots are cleared; INT64_MAX without such a parameter. */
static int parse_age(admin_request *q, int64_t *ret_ms)
{
    const char *age = request_param(q, "older_than"),
               *at = request_param(q, "older_than_timestamp");
    int64_t age_ms = age ? duration_ms(age, &q->arena) : 0;
    *ret_ms = age ? env_now_us(q->node->home) / 1000 - age_ms : INT64_MAX;
    if (age && at)
        return err_set(&q->err, ERR_INVALID,
                       "Specify only one of --older-than or --older-than-timestamp");
    if ((age || at) && request_param(q, "tag"))
        return err_set(&q->err, ERR_INVALID,
                       "Specifying snapshot name together with --older-than%s flag is not allowed",
                       at ? "-timestamp" : "");
    if (age_ms < 0)
        return err_set(&q->err, ERR_INVALID,
                       "Invalid duration '%s': give a number with the unit s, m, h or d", age);
    if (at && !(strchr(at, 'T') && strpbrk(strchr(at, 'T'), "Z+-") &&
                timestamp_parse(bytes_str(at), ret_ms)))
        return err_set(&q->err, ERR_INVALID,
                       "Parameter --older-than-timestamp has to be a valid instant in ISO format, "
                       "such as 2026-03-31T11:55:00Z");
    return 0;
}

static int co_fn clear_keyspace(admin_request *q, const char *keyspace, int64_t before_ms)
{
    storage *s = q->node->storage;
    return before_ms < INT64_MAX ? snapshot_clear_before(s, keyspace, before_ms, &q->err)
                                 : snapshot_clear(s, keyspace, request_param(q, "tag"), &q->err);
}

int co_fn admin_clear_snapshot(admin_request *q)
{
    const char *tag = request_param(q, "tag");
    int64_t before_ms;
    int r = parse_age(q, &before_ms);
    if (r < 0)
        return r;
    if (!tag && !request_flag(q, "all") && before_ms == INT64_MAX)
        return err_set(&q->err, ERR_INVALID, "Specify snapshot name or --all");
    if (tag && request_flag(q, "all"))
        return err_set(&q->err, ERR_INVALID, "Specify only one of snapshot name or --all");
    if (request_param(q, "older_than"))
        q->json =
            json_pack("{s:I}", "older_than_s",
                      (json_int_t)(duration_ms(request_param(q, "older_than"), &q->arena) / 1000));
    if (!request_param(q, "keyspace"))
        return clear_keyspace(q, NULL, before_ms);
    r = check_keyspaces(q);
    for (unsigned i = 0; i < q->n_params && r == 0; i++)
        if (strcmp(q->params[i].name, "keyspace") == 0)
            r = clear_keyspace(q, q->params[i].value, before_ms);
    return r;
}

int co_fn admin_enable_backup(admin_request *q)
{
    setting_set(q->node, SETTING_BACKUPS, true);
    return 0;
}

int co_fn admin_disable_backup(admin_request *q)
{
    setting_set(q->node, SETTING_BACKUPS, false);
    return 0;
}
