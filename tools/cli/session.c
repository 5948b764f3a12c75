/* session.c: connect, use, consistencylevel, trace next query, exit. */
#include "model/consistency.h"
#include "tools/cli/assume.h"
#include "tools/cli/run.h"

static void take_user(cli *c, const statement *s)
{
    if (!s->user.p)
        return;
    c->to.user = arena_str(&c->kept, s->user);
    c->to.password = arena_str(&c->kept, s->password);
}

int run_connect(cli *c, const statement *s, err_info *e)
{
    take_user(c, s);
    c->to.host = arena_str(&c->kept, s->name);
    c->to.port = s->port;
    c->keyspace = NULL;
    return cli_connect(c, e);
}

int run_use(cli *c, const statement *s, err_info *e)
{
    const thrift_ks_def *ks;
    take_user(c, s);
    int r = s->user.p ? cli_log_in(c, e) : 0;
    if (r == 0)
        r = keyspaces_need(c, s->name, &ks, e);
    if (r == 0)
        r = cli_use(c, ks->name, e);
    if (r == 0)
        buf_printf(&c->out, "Authenticated to keyspace: %s\n", c->keyspace);
    return r;
}

int run_consistency_level(cli *c, const statement *s, err_info *e)
{
    consistency level;
    if (!consistency_from_name(arena_str(&c->arena, s->type), &level))
        return err_set(e, ERR_INVALID,
                       "'%s' is invalid. Available: ONE, TWO, THREE, QUORUM, ALL, LOCAL_ONE, "
                       "LOCAL_QUORUM, EACH_QUORUM, ANY, SERIAL, LOCAL_SERIAL",
                       arena_str(&c->arena, s->type));
    c->level = client_thrift_consistency(level);
    buf_printf(&c->out, "Consistency level is set to '%s'.\n", consistency_name(level));
    return 0;
}

int run_trace_next_query(cli *c, const statement *s, err_info *e)
{
    char text[UUID_TEXT];
    uuid id = {0};
    (void)s;
    const thrift_trace_next_query_reply *reply =
        cli_call(c, THRIFT_METHOD_TRACE_NEXT_QUERY, &thrift_trace_next_query_args_default, e);
    if (!reply)
        return e->code;
    if (reply->success.n == sizeof id.b)
        memcpy(id.b, reply->success.p, sizeof id.b);
    buf_printf(&c->out, "Will trace next query. Session ID: %s\n", uuid_format(id, text));
    return 0;
}

int run_exit(cli *c, const statement *s, err_info *e)
{
    (void)s;
    (void)e;
    assume_save(c);
    c->quit = true;
    return 0;
}
