/* cidr.c: the CIDR groups of the cluster, and this node's figures of CIDR checks. */
#include "cql/auth/cidr.h"

#include "server/admin/endpoints/handlers.h"

static int no_group(admin_request *q, const char *name)
{
    return err_set(&q->err, ERR_INVALID, "CIDR group '%s' doesn't exist", name);
}

static int group_name(admin_request *q, const char **ret)
{
    *ret = request_param(q, "group");
    return *ret && **ret ? 0 : err_set(&q->err, ERR_INVALID, "parameter \"group\" is required");
}

static json_t *networks_json(admin_request *q, const cidr_group *g)
{
    json_t *list = json_array();
    for (unsigned i = 0; i < g->n; i++)
        json_array_append_new(list, json_string(cidr_text(&g->at[i], &q->arena)));
    return list;
}

int co_fn admin_cidr_groups(admin_request *q)
{
    const char *name = request_param(q, "group"), *ip = request_param(q, "ip");
    cidr address;
    cidr_groups all;
    if (ip && !cidr_parse_address(bytes_str(ip), &address))
        return err_set(&q->err, ERR_INVALID, "Invalid IP %s", ip);
    int r = cidr_groups_read(q->node->cql, &q->rq, &all);
    if (r < 0)
        return r;
    const cidr_group *one = name ? cidr_groups_find(&all, name) : NULL;
    if (name && !one)
        return no_group(q, name);
    if (ip)
        all = cidr_groups_of(&all, &address, &q->arena);
    json_t *names = json_array();
    for (unsigned i = 0; i < all.n; i++)
        json_array_append_new(names, json_string(all.at[i].name));
    q->json =
        json_pack("{s:o, s:o*}", "groups", names, "cidrs", one ? networks_json(q, one) : NULL);
    return 0;
}

int co_fn admin_update_cidr_group(admin_request *q)
{
    cidr_group g = {.at = arena_array(&q->arena, cidr, q->n_params + 1)};
    int r = group_name(q, &g.name);
    for (unsigned i = 0; i < q->n_params && r == 0; i++)
        if (strcmp(q->params[i].name, "cidr") == 0)
            r = cidr_parse(q->params[i].value, &g.at[g.n++], &q->err);
    if (r == 0 && !g.n)
        r = err_set(&q->err, ERR_INVALID, "parameter \"cidr\" is required");
    return r < 0 ? r : cidr_group_write(q->node->cql, &q->rq, &g);
}

int co_fn admin_drop_cidr_group(admin_request *q)
{
    cidr_group g = {0};
    cidr_groups all;
    int r = group_name(q, &g.name);
    if (r < 0 || (r = cidr_groups_read(q->node->cql, &q->rq, &all)) < 0)
        return r;
    if (!cidr_groups_find(&all, g.name))
        return no_group(q, g.name);
    r = cidr_group_write(q->node->cql, &q->rq, &g);
    if (r == 0)
        q->json = json_pack("{s:s}", "group", g.name);
    return r;
}

int co_fn admin_cidr_stats(admin_request *q)
{
    const cidr_figures f = cidr_get_figures(q->node->cql, &q->arena);
    json_t *counts = json_object(), *latencies = json_object();
    for (unsigned i = 0; i < f.n_counts; i++)
        json_object_set_new(counts, f.counts[i].name, json_integer((json_int_t)f.counts[i].value));
    for (unsigned i = 0; i < CIDR_LATENCIES; i++) {
        json_t *one = json_object();
        for (unsigned k = 0; k < CIDR_PERCENTILES; k++)
            json_object_set_new(one, cidr_percentile_names[k], json_real(f.latencies[i].ns[k]));
        json_object_set_new(latencies, f.latencies[i].name, one);
    }
    q->json = json_pack("{s:o, s:o}", "counts", counts, "latencies", latencies);
    return 0;
}
