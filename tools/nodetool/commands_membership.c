/* commands_membership.c: nodes that leave the ring, or move in it. */
#include <string.h>

#include "tools/nodetool/commands.h"
#include "tools/nodetool/format.h"

#define API "/api/v1/"

static int post(session *s, const char *path, const char *param, const char *value, err_info *err)
{
    buf query = {0};
    buf_str(&query, path);
    if (value)
        query_add(&query, param, value);
    return session_post(s, &query, err);
}

int run_decommission(session *s, err_info *err)
{
    return post(s, API "decommission", "force", s->options->force ? "true" : NULL, err);
}

static int removal_status(session *s, err_info *err)
{
    json_t *answer;
    int r = http_ask(&s->at, "GET", API "removenode", &answer, err);
    if (r < 0)
        return r;
    buf_printf(&s->out, "%s\n", field_str(answer, "status"));
    json_decref(answer);
    return 0;
}

int run_removenode(session *s, err_info *err)
{
    const char *what = s->options->args[0];
    if (!strcmp(what, "status"))
        return removal_status(s, err);
    if (!strcmp(what, "force"))
        return post(s, API "removenode/force", NULL, NULL, err);
    return post(s, API "removenode", "host_id", what, err);
}

/* Cassandra's wants a backslash before a minus. */
int run_move(session *s, err_info *err)
{
    const char *token = s->options->args[0];
    return post(s, API "move", "token", token + strspn(token, "\\"), err);
}

int run_rebuild(session *s, err_info *err)
{
    const nodetool_options *o = s->options;
    const char *const params[][2] = {{"datacenter", o->n_args ? o->args[0] : NULL},
                                     {"keyspace", o->keyspace},
                                     {"tokens", o->token_ranges},
                                     {"source", o->sources},
                                     {"exclude_local_dc", o->exclude_local_dc ? "true" : NULL}};
    buf query = {0};
    buf_str(&query, API "rebuild");
    for (size_t i = 0; i < sizeof params / sizeof *params; i++)
        if (params[i][1])
            query_add(&query, params[i][0], params[i][1]);
    return session_post(s, &query, err);
}

int run_bootstrap(session *s, err_info *err)
{
    json_t *answer;
    if (strcmp(s->options->args[0], "resume") != 0)
        return err_set(err, ERR_INVALID, "nodetool bootstrap supports only: resume");
    int r = http_ask(&s->at, "POST", API "bootstrap/resume", &answer, err);
    if (r < 0)
        return r;
    buf_str(&s->out, field_bool(answer, "resumed") ? "Resuming bootstrap\n"
                                                   : "Node is already bootstrapped.\n");
    json_decref(answer);
    return 0;
}
