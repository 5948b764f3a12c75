/* repair.c: the endpoints that start, follow and cancel repairs. */
#include "coordinator/repair/repair.h"

#include <strings.h>

#include "coordinator/placement/local_ranges.h"
#include "server/admin/endpoints/handlers.h"
#include "server/membership/cluster.h"
#include "server/membership/leaving.h"
#include "server/membership/membership.h"

enum { PROGRESS_WAIT_US = 1000000 }; /* of a request for progress */

static repair_names names_of(admin_request *q, const char *param)
{
    repair_names names;
    names.n = request_names(q, param, &names.p);
    return names;
}

static int token_param(admin_request *q, const char *name, bytes *ret)
{
    const char *text = request_param(q, name);
    *ret = BYTES_NULL;
    return text ? token_from_text(q->node->info.partitioner, bytes_str(text), &q->arena, ret,
                                  &q->err)
                : 0;
}

/* Null tokens without the parameters. */
static int span_params(admin_request *q, bytes ret[2])
{
    int r = token_param(q, "start_token", &ret[0]);
    if (r == 0)
        r = token_param(q, "end_token", &ret[1]);
    if (r == 0 && !ret[0].p != !ret[1].p)
        r = err_set(&q->err, ERR_INVALID, "Both a start and an end token must be given");
    return r;
}

static int order_param(admin_request *q, repair_order *ret)
{
    static const char *const names[] = {"parallel", "sequential", "dc_parallel"};
    const char *name = request_param(q, "parallelism");
    for (unsigned i = 0; i < sizeof names / sizeof *names; i++)
        if (!name || !strcasecmp(name, names[i])) {
            *ret = (repair_order)i;
            return 0;
        }
    return err_set(&q->err, ERR_INVALID,
                   "parallelism must be parallel, sequential or dc_parallel, not '%s'", name);
}

/* Restricts the repair to this node's data center. */
static int restrict_to_local_dc(admin_request *q, repair_names *dcs)
{
    const char *const *local = &q->node->config->dc;
    for (unsigned i = 0; i < dcs->n; i++)
        if (strcmp(dcs->p[i], *local) != 0)
            return err_set(&q->err, ERR_INVALID,
                           "A repair of the local data center cannot include data center '%s'",
                           dcs->p[i]);
    *dcs = (repair_names){local, 1};
    return 0;
}

static int parse_request(admin_request *q, repair_request *ret)
{
    long threads = 1;
    *ret = (repair_request){.keyspace = request_param(q, "keyspace"),
                            .tables = names_of(q, "table"),
                            .dcs = names_of(q, "datacenter"),
                            .hosts = names_of(q, "host"),
                            .primary_range = request_flag(q, "primary_range"),
                            .preview = request_flag(q, "preview"),
                            .pull = request_flag(q, "pull"),
                            .force = request_flag(q, "force"),
                            .ignore_unreplicated = request_flag(q, "ignore_unreplicated")};
    if (!ret->keyspace)
        return err_set(&q->err, ERR_INVALID, "a repair requires a keyspace");
    int r = request_flag(q, "local") ? restrict_to_local_dc(q, &ret->dcs) : 0;
    if (r == 0)
        r = request_number(q, "threads", 1, 4, &threads);
    ret->threads = (unsigned)threads;
    if (r == 0)
        r = order_param(q, &ret->order);
    bytes span[2] = {0};
    if (r == 0)
        r = span_params(q, span);
    ret->start = span[0];
    ret->end = span[1];
    return r;
}

/* A repair that may skip replicas also runs by the old replication, if the new one has to wait. */
static int co_fn await_replicas(admin_request *q, const repair_request *wanted)
{
    int r = membership_await_replication(cluster_membership(q->node), wanted->keyspace, &q->err);
    return r == ERR_UNAVAILABLE && (wanted->force || wanted->dcs.n || wanted->hosts.n) ? 0 : r;
}

static bool shares_a_range(const ring *r, const replication *rep)
{
    uint16_t replicas[RING_NODES_MAX];
    for (unsigned i = 0; i < r->n_tokens; i++) {
        const unsigned n = ring_replicas(r, rep, r->tokens[i].token, replicas);
        if (n > 1 && replicas_contain(replicas, n, r->local))
            return true;
    }
    return false;
}

/* Decides the result of a repair that has found no range to compare. It succeeds if this node is
 * the only replica of its ranges, or has no ranges. It fails if the keyspace has no replicas, or
 * the other replicas are all down or excluded. */
static int check_nothing_to_repair(admin_request *q, const repair_request *wanted)
{
    const ring *r = request_ring(q);
    const schema *s = request_schema(q);
    const keyspace *ks = schema_keyspace(s, wanted->keyspace);
    const replication *rep = ks ? ring_replication(r, ks) : NULL;
    if (!rep || !keyspace_tables(s, ks).n || wanted->ignore_unreplicated ||
        coordinator_is_expendable(q->node->coordinator, ks->name))
        return 0;
    if (!ring_count_replicas(r, rep))
        return err_set(&q->err, ERR_INVALID,
                       "Keyspace %s has no replica on any node, so nothing was repaired. Correct "
                       "its replication with ALTER KEYSPACE; nodetool diagnose has the statement",
                       ks->name);
    const bool narrows = wanted->primary_range || wanted->start.p || wanted->dcs.n;
    if (!narrows && (wanted->force || wanted->hosts.n) && shares_a_range(r, rep))
        return err_set(&q->err, ERR_INVALID,
                       "Nothing was repaired in keyspace %s: all other replicas of this node's "
                       "ranges are down, or not among the given hosts",
                       ks->name);
    return 0;
}

int co_fn admin_repair(admin_request *q)
{
    repair_request wanted;
    unsigned number;
    int r = parse_request(q, &wanted);
    if (r == 0)
        r = leaving_check_in_ring(q->node, &q->err);
    if (r == 0)
        r = await_replicas(q, &wanted);
    if (r == 0)
        r = repair_begin(q->node->coordinator, &wanted, &number, &q->err);
    if (r == 0 && !number)
        r = check_nothing_to_repair(q, &wanted);
    if (r == 0)
        q->json = json_pack("{s:i}", "number", (int)number);
    return r;
}

static json_t *status_json(const repair_status *s, unsigned from_line)
{
    static const char *const states[] = {"running", "completed", "failed"};
    char id[UUID_TEXT];
    json_t *lines = json_array();
    uuid_format(s->id, id);
    for (unsigned i = from_line; i < s->n_lines; i++)
        json_array_append_new(lines, json_string(s->lines[i]));
    return json_pack("{s:i, s:s, s:s, s:s, s:I, s:I, s:I, s:I, s:i, s:i, s:s?, s:o}", "number",
                     (int)s->number, "id", id, "keyspace", s->keyspace, "state", states[s->state],
                     "began_ms", (json_int_t)(s->began_us / 1000), "ended_ms",
                     (json_int_t)(s->ended_us / 1000), "rows_compared",
                     (json_int_t)s->rows_compared, "rows_written", (json_int_t)s->rows_written,
                     "parts_done", (int)s->parts_done, "parts", (int)s->parts, "error", s->error,
                     "lines", lines);
}

/* Returns the progress lines from index `from` on. Waits briefly if there is none yet. */
int co_fn admin_repair_progress(admin_request *q)
{
    long number = 0, from = 0;
    repair_status s;
    env *home = q->admin->home;
    int64_t until = env_mono_us(home) + PROGRESS_WAIT_US;
    int r = request_number(q, "number", 1, INT32_MAX, &number);
    if (r == 0)
        r = request_number(q, "from", 0, INT32_MAX, &from);
    if (r == 0)
        r = repair_find(q->node->coordinator, (unsigned)number, &s, &q->err);
    while (r == 0 && s.state == REPAIR_RUNNING && s.n_lines <= (unsigned)from &&
           !q->admin->stopping && env_await_change(home, until))
        r = repair_find(q->node->coordinator, (unsigned)number, &s, &q->err);
    if (r == 0)
        q->json = status_json(&s, (unsigned)from);
    return r;
}

/* Also lists the keyspaces that are not local, which a repair of all keyspaces covers. */
int co_fn admin_repairs(admin_request *q)
{
    node *n = q->node;
    repair_status *const *all;
    bytes span[2];
    int r = span_params(q, span);
    if (r < 0)
        return r;
    unsigned count = repair_list(n->coordinator, &q->arena, &all);
    json_t *repairs = json_array(), *keyspaces = json_array();
    const schema *s = request_schema(q);
    for (unsigned i = 0; i < count; i++)
        if (repair_overlaps(all[i], span))
            json_array_append_new(repairs, status_json(all[i], all[i]->n_lines));
    for (unsigned i = 0; i < s->n_keyspaces; i++)
        if (!s->keyspaces[i]->virtual_ && !keyspace_is_local(s->keyspaces[i]->name))
            json_array_append_new(keyspaces, json_string(s->keyspaces[i]->name));
    const table *t = repair_automatic_table(n->coordinator);
    q->json =
        json_pack("{s:o, s:o, s:o?}", "repairs", repairs, "keyspaces", keyspaces, "automatic",
                  t ? json_pack("{s:s, s:s}", "keyspace", t->keyspace, "table", t->name) : NULL);
    return 0;
}

static int co_fn add_repaired(admin_request *q, const table *t, const bytes span[2], json_t *list)
{
    partitioner p = q->node->info.partitioner;
    repair_section *all;
    arena a;
    arena_init(&a, 4096);
    int n = repair_list_sections(q->node->coordinator, REQUEST(q->node->home, &a, &q->err), t, span,
                                 &all);
    json_t *ranges = json_array();
    for (int i = 0; i < n; i++)
        json_array_append_new(ranges, json_pack("{s:s, s:s, s:I}", "start_token",
                                                token_to_text(p, all[i].left, &a), "end_token",
                                                token_to_text(p, all[i].right, &a), "repaired_ms",
                                                (json_int_t)(all[i].repaired_at_us / 1000)));
    if (n > 0)
        json_array_append_new(list, json_pack("{s:s, s:s, s:O}", "keyspace", t->keyspace, "table",
                                              t->name, "ranges", ranges));
    json_decref(ranges);
    arena_done(&a);
    return n < 0 ? n : 0;
}

int co_fn admin_repaired(admin_request *q)
{
    table_list tables = {0};
    bytes span[2];
    int r = span_params(q, span);
    if (r == 0)
        r = request_tables(q, &tables);
    json_t *list = request_answer_list(q, "tables");
    for (unsigned i = 0; i < tables.n && r == 0 && (r = request_check_awaited(q)) == 0; i++)
        r = add_repaired(q, tables.p[i], span, list);
    return r;
}

int co_fn admin_cancel_repair(admin_request *q)
{
    const char *text = request_param(q, "id");
    uuid id;
    if (text && uuid_parse(bytes_str(text), &id) < 0)
        return err_set(&q->err, ERR_INVALID, "'%s' is not a repair id", text);
    unsigned n = repair_cancel(q->node->coordinator, text ? &id : NULL);
    if (text && !n)
        return err_set(&q->err, ERR_NOT_FOUND, "No repair with id %s is running", text);
    q->json = json_pack("{s:i}", "cancelled", (int)n);
    return 0;
}
