/* commands_samples.c: profileload: which partitions are asked for most. */
#include <stdlib.h>

#include "base/alloc.h"
#include "tools/nodetool/commands.h"
#include "tools/nodetool/format.h"

/* -a READS,writes */
static void add_samplers(buf *query, const char *list)
{
    for (size_t n; *list; list += n + (list[n] == ',')) {
        list += strspn(list, " ");
        n = strcspn(list, ",");
        char *name autofree = xprintf("%.*s", (int)n, list);
        query_add(query, "sampler", name);
    }
}

/* [keyspace table] [ms]: one, two or three words; which they are shows by how many. */
static int add_arguments(buf *query, const nodetool_options *o, err_info *err)
{
    if (o->n_args == 2)
        return err_set(err, ERR_INVALID,
                       "Invalid arguments, either [keyspace table duration] or [duration] or no "
                       "args");
    if (o->n_args == 3) {
        query_add(query, "keyspace", o->args[0]);
        query_add(query, "table", o->args[1]);
    }
    if (o->n_args)
        query_add(query, "duration_ms", o->args[o->n_args - 1]);
    return 0;
}

static int check_counts(const nodetool_options *o, err_info *err)
{
    long capacity = o->capacity ? strtol(o->capacity, NULL, 10) : 256;
    return o->top_count && strtol(o->top_count, NULL, 10) >= capacity
               ? err_set(err, ERR_INVALID,
                         "TopK count (-k) option must be smaller then the summary capacity (-s)")
               : 0;
}

int run_profile_load(const command *c, session *s, err_info *err)
{
    const nodetool_options *o = s->options;
    json_t *answer;
    buf query = {0};
    (void)c;
    buf_str(&query, "/api/v1/samples");
    if (o->capacity)
        query_add(&query, "capacity", o->capacity);
    if (o->top_count)
        query_add(&query, "top", o->top_count);
    if (o->samplers)
        add_samplers(&query, o->samplers);
    int r = check_counts(o, err);
    if (r == 0)
        r = add_arguments(&query, o, err);
    buf_u8(&query, 0);
    if (r == 0)
        r = http_ask(&s->at, "POST", (const char *)query.p, &answer, err);
    if (r == ERR_PROTOCOL) /* a node of an earlier release accepts only GET */
        r = http_ask(&s->at, "GET", (const char *)query.p, &answer, err);
    buf_done(&query);
    if (r < 0)
        return r;
    format_samples(&s->out, answer);
    json_decref(answer);
    return 0;
}
