/* restore_choice.c: the parameters of a restore, which decide the permissions that it needs. */
#include "model/type/calendar.h"
#include "server/admin/request/request.h"
#include "server/backup/backup.h"

/* "keyspace.table", or a table alone, which leaves *keyspace as it is. */
static const char *split_table(admin_request *q, const char *text, const char **keyspace)
{
    const char *dot = strchr(text, '.');
    if (dot)
        *keyspace = arena_str(&q->arena, bytes_of(text, (size_t)(dot - text)));
    return dot ? dot + 1 : text;
}

static int read_names(admin_request *q, job_order *o)
{
    const char *keyspace = request_param(q, "keyspace"), *table = request_param(q, "table");
    const char *as = request_param(q, "as");
    o->keyspace = keyspace;
    o->table = table ? split_table(q, table, &o->keyspace) : NULL;
    if (table && (!o->keyspace || (keyspace && strcmp(keyspace, o->keyspace) != 0)))
        return err_set(&q->err, ERR_INVALID, "Give the table as keyspace.table");
    if (as && !o->keyspace)
        return err_set(&q->err, ERR_INVALID, "Another name needs one keyspace or one table");
    if (as && table)
        o->as_table = split_table(q, as, &o->as_keyspace);
    else
        o->as_keyspace = as;
    return 0;
}

/* A time without a zone is in UTC, as in all output about backups. */
static int read_time(admin_request *q, const char *text, int64_t *ret_ms)
{
    const char *clock = strchr(text, ':');
    bool has_zone = !clock || clock[strspn(clock, "0123456789:.")];
    bool valid =
        clock && strchr(text, '-') &&
        timestamp_parse(bytes_str(has_zone ? text : arena_printf(&q->arena, "%sZ", text)), ret_ms);
    return valid && *ret_ms > 0
               ? 0
               : err_set(&q->err, ERR_INVALID,
                         "'%.100s' is not a point in time such as 2026-03-31T11:55:00Z", text);
}

int request_restore_order(admin_request *q, job_order *ret)
{
    const char *mode = request_param(q, "mode"), *at = request_param(q, "at");
    *ret = (job_order){OPERATION_RESTORE, request_param(q, "name"), .user = q->rq.user,
                       .client = q->rq.client};
    for (unsigned i = 0; i < q->n_params; i++)
        if (request_param(q, q->params[i].name) != q->params[i].value)
            return err_set(&q->err, ERR_INVALID, "parameter \"%s\" is repeated", q->params[i].name);
    if (mode && strcmp(mode, "merge") != 0 && strcmp(mode, "replace") != 0)
        return err_set(&q->err, ERR_INVALID, "mode must be merge or replace");
    ret->mode = !mode ? RESTORE_REFUSE : *mode == 'm' ? RESTORE_MERGE : RESTORE_REPLACE;
    int r = read_names(q, ret);
    if (r == 0)
        r = request_boolean(q, "dry_run", &ret->is_dry_run);
    if (r == 0)
        r = request_boolean(q, "allow_missing", &ret->allows_missing);
    if (r == 0)
        r = request_boolean(q, "abandon", &ret->abandons);
    return r == 0 && at ? read_time(q, at, &ret->at_ms) : r;
}
