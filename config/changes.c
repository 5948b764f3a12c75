/* changes.c: the guardrails and the seeds, which can change while the node runs. */
#include "base/alloc.h"
#include "base/must.h"
#include "base/text.h"
#include "config/internal.h"

/* ---- guardrails ---- */

static const char *const guardrail_names[] = {
#define BOOL(field, name, ...) name,
#define INT BOOL
#define MS BOOL
#define BYTES BOOL
#define LIST BOOL
#include "config/keys/guardrails.def"
};

static const config_key *find_guardrail(const char *name)
{
    bool known = text_is_among(name, guardrail_names, ARRAY_LEN(guardrail_names));
    return known ? config_key_find(name) : NULL;
}

static void *field_of(config *c, const config_key *k)
{
    return (char *)c + k->offset;
}

static config_list split_list(const char *text, arena *a)
{
    config_list list = {0};
    for (size_t n; *(text += strspn(text, "[], ")); text += n) {
        n = strcspn(text, "[], ");
        list.p = arena_grow(a, list.p, list.n, sizeof *list.p);
        list.p[list.n++] = arena_str(a, bytes_of(text, n));
    }
    return list;
}

static int change_guardrail(config *c, const config_property *change, arena *a, err_info *e)
{
    const config_key *k = find_guardrail(change->name);
    bool none = strcmp(change->value, "null") == 0;
    err_info why = {0};
    if (!k)
        return err_set(e, ERR_INVALID, "Guardrail %s not found.", change->name);
    if (k->type == T_LIST)
        *(config_list *)field_of(c, k) = split_list(none ? "" : change->value, a);
    else if (k->type != T_BOOL && (none || strcmp(change->value, "-1") == 0))
        *(int64_t *)field_of(c, k) = CONFIG_AUTO;
    else if (config_value_set(c, k, NULL, change->value, &(config_where){.name = k->name}, &why) <
             0)
        return err_set(e, ERR_INVALID, "%s", why.text + strlen("-D"));
    return 0;
}

/* If the name is that of a threshold, its warning must come before its failure. */
static int check_order(config *c, const char *name, err_info *e)
{
    const char *end = strstr(name, "_warn_threshold");
    end = end ? end : strstr(name, "_fail_threshold");
    if (!end)
        return 0;
    int n = (int)(end - name);
    char *warn_name autofree = xprintf("%.*s_warn_threshold", n, name);
    char *fail_name autofree = xprintf("%.*s_fail_threshold", n, name);
    int64_t warn = *(int64_t *)field_of(c, config_key_find(warn_name));
    int64_t fail = *(int64_t *)field_of(c, config_key_find(fail_name));
    bool is_minimum = strcmp(warn_name, "minimum_replication_factor_warn_threshold") == 0;
    if (warn <= 0 || fail <= 0 || (is_minimum ? warn >= fail : warn <= fail))
        return 0;
    return err_set(e, ERR_INVALID,
                   "The warn threshold %lld for %s should be %s than the fail threshold %lld",
                   (long long)warn, warn_name, is_minimum ? "greater" : "lower", (long long)fail);
}

int config_change_guardrails(config *copy, const config_property *changes, size_t n, arena *a,
                             err_info *e)
{
    config *next autofree = xmalloc(sizeof *next);
    err_info why = {0};
    int r = 0;
    *next = *copy;
    for (size_t i = 0; i < n && r == 0; i++)
        r = change_guardrail(next, &changes[i], a, e);
    for (size_t i = 0; i < n && r == 0; i++)
        r = check_order(next, changes[i].name, e);
    if (r == 0 && config_check_levels(next, &why) < 0) {
        const char *reason = strchr(why.text, '\''); /* without the place in the yaml */
        r = err_set(e, ERR_INVALID, "%s", reason ? reason : why.text);
    }
    if (r == 0)
        *copy = *next;
    return r;
}

/* ---- seeds ---- */

int config_reload_seeds(const config *c, arena *a, config_list *ret, err_info *e)
{
    config_where origin = config_origin(c, &c->seeds);
    if (!origin.file)
        return err_set(e, ERR_INVALID, "they were set by -D%s, which overrides cassandra.yaml",
                       origin.name);
    if (!c->file)
        return err_set(e, ERR_INVALID, "this node has no cassandra.yaml");
    config *fresh = config_new();
    err_info why = {0};
    bytes text;
    fresh->file = c->file;
    fresh->broadcast_address = c->broadcast_address;
    int r = config_slurp(fresh, c->file, &text, &why);
    if (r == 0)
        r = config_parse_yaml(fresh, c->file, text, &why);
    if (r == 0)
        r = config_settle_seeds(fresh, &config_host_system, &why);
    if (r == 0) {
        *ret = (config_list){arena_array(a, const char *, fresh->seeds.n), fresh->seeds.n};
        for (size_t i = 0; i < ret->n; i++)
            ret->p[i] = arena_strdup(a, fresh->seeds.p[i]);
    }
    config_free(fresh);
    return r < 0 ? err_set(e, ERR_INVALID, "%s", why.text) : 0;
}
