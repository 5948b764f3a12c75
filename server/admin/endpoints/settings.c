/* settings.c: the node's settings, and changes to those of server/operations/settings.h. */
#include "server/admin/endpoints/settings.h"

#include <stdlib.h>
#include <strings.h>

#include "base/must.h"
#include "base/unicode.h"
#include "server/admin/endpoints/handlers.h"
#include "server/operations/kept_settings.h"

int request_set_numbers(admin_request *q, const setting_param *params, size_t n)
{
    long *given = arena_array(&q->arena, long, n);
    int r = 0;
    for (size_t i = 0; i < n && r == 0; i++) {
        given[i] = -1;
        r = request_number(q, params[i].name, params[i].least, params[i].most, &given[i]);
    }
    for (size_t i = 0; i < n && r == 0; i++)
        if (given[i] >= 0 && params[i].setting < SETTINGS_N)
            setting_set(q->node, params[i].setting, (double)(given[i] * params[i].unit));
    return r;
}

/* ---- all settings ---- */

/* Properties on the command line need not be UTF-8. */
static json_t *value_json(const char *text, arena *a)
{
    return text ? json_string(unicode_valid_copy(a, bytes_str(text))) : json_null();
}

/* A command line may hold credentials. */
static bool next_setting(admin_request *q, size_t *i, config_setting *ret)
{
    if (!settings_next(q->node, i, &q->arena, ret))
        return false;
    if (access_only_looks(q) && !ret->idle && strstr(ret->name, "_command")) {
        ret->value = NULL;
        ret->hidden = true;
    }
    return true;
}

int co_fn admin_settings(admin_request *q)
{
    config_setting s;
    q->json = json_object();
    for (size_t i = 0; next_setting(q, &i, &s);)
        json_object_set_new(q->json, s.name, value_json(s.value, &q->arena));
    return 0;
}

static json_t *kept_json(admin_request *q, setting s)
{
    double value;
    return setting_kept(q->node, s, &value)
               ? value_json(config_number_text(setting_name(s), value, &q->arena), &q->arena)
               : json_null();
}

static json_t *details_json(admin_request *q, const config_setting *c)
{
    setting s = setting_find(c->name);
    arena *a = &q->arena;
    json_t *one = json_pack("{s:s, s:o, s:s?, s:b, s:b, s:b}", "name", c->name, "value",
                            value_json(c->value, a), "default", c->fallback, "hidden", c->hidden,
                            "acts", !c->idle, "editable", s < SETTINGS_N);
    if (s < SETTINGS_N)
        json_object_update_new(
            one, json_pack("{s:o, s:s, s:s, s:s*}", "kept", kept_json(q, s), "value",
                           config_number_text(c->name, setting_get(q->node, s), a), "initial",
                           config_number_text(c->name, setting_initial(q->node, s), a), "choices",
                           config_number_choices(c->name)));
    return one;
}

int co_fn admin_setting_details(admin_request *q)
{
    config_setting c;
    bool listed[SETTINGS_N + 1] = {0};
    json_t *list = request_answer_list(q, "settings");
    for (size_t i = 0; next_setting(q, &i, &c);) {
        listed[setting_find(c.name)] = true;
        json_array_append_new(list, details_json(q, &c));
    }
    for (setting s = 0; s < SETTINGS_N; s++)
        if (!listed[s])
            json_array_append_new(list, details_json(q, &(config_setting){setting_name(s)}));
    return 0;
}

int co_fn admin_kept_settings(admin_request *q)
{
    double value;
    json_t *list = request_answer_list(q, "settings");
    for (setting s = 0; s < SETTINGS_N; s++)
        if (setting_kept(q->node, s, &value))
            json_array_append_new(list, details_json(q, &(config_setting){setting_name(s)}));
    return 0;
}

static int answer_with_value(admin_request *q, setting s)
{
    const char *name = setting_name(s);
    q->json = json_pack("{s:s, s:s}", "name", name, "value",
                        config_number_text(name, setting_get(q->node, s), &q->arena));
    return 0;
}

int co_fn admin_set_setting(admin_request *q)
{
    const char *name = request_param(q, "name"), *text = request_param(q, "value");
    double value;
    if (!name || !text)
        return err_set(&q->err, ERR_INVALID, "%s is missing", name ? "value" : "name");
    setting s = setting_find(name);
    if (s == SETTINGS_N)
        return err_set(&q->err, ERR_INVALID,
                       "'%s' is not a setting that can change at run time. Edit cassandra.yaml and "
                       "restart the node",
                       name);
    int r = setting_parse(s, text, &value, &q->err);
    if (r < 0)
        return r;
    if (request_flag(q, "keep"))
        r = setting_keep(q->node, s, text, &q->err);
    else
        setting_set(q->node, s, value);
    return r < 0 ? r : answer_with_value(q, s);
}

int co_fn admin_forget_setting(admin_request *q)
{
    const char *name = request_param(q, "name");
    double value;
    if (!name)
        return err_set(&q->err, ERR_INVALID, "name is missing");
    setting s = setting_find(name);
    if (s == SETTINGS_N || !setting_kept(q->node, s, &value))
        return err_set(&q->err, ERR_NOT_FOUND, "'%s' is not a kept setting of this node", name);
    int r = setting_forget(q->node, s, &q->err);
    return r < 0 ? r : answer_with_value(q, s);
}

/* ---- single settings, as nodetool names them ---- */

/* Whether the type is "misc", Cassandra's name for request_timeout, which Ilion accepts but does
 * not use. */
static bool is_misc(const char *type)
{
    return type && strcasecmp(type, "misc") == 0;
}

/* Returns request_timeout. The key has no effect, so its value exists only in the listing of all
 * keys. */
static json_int_t misc_timeout_ms(admin_request *q)
{
    config_setting s;
    for (size_t i = 0; config_next(q->node->config, &i, &q->arena, &s);)
        if (strcmp(s.name, "request_timeout") == 0)
            return strtoll(s.value, NULL, 10);
    return 0;
}

int co_fn admin_timeout(admin_request *q)
{
    const char *type = request_param(q, "type");
    setting s = type ? setting_find_timeout(type) : SETTINGS_N;
    if (s == SETTINGS_N && !is_misc(type))
        return err_set(
            &q->err, ERR_INVALID,
            "type must be read, range, write, counterwrite, cascontention, truncate or misc");
    json_int_t ms = is_misc(type) ? misc_timeout_ms(q) : (json_int_t)setting_get(q->node, s);
    json_decref(q->json);
    q->json = json_pack("{s:s, s:I}", "type", type, "ms", ms);
    return 0;
}

int co_fn admin_set_timeout(admin_request *q)
{
    if (is_misc(request_param(q, "type")))
        return err_set(&q->err, ERR_INVALID,
                       "The timeout misc has no effect, because each kind of request has its own");
    int r = admin_timeout(q);
    if (r < 0)
        return r;
    if (!request_param(q, "ms"))
        return err_set(&q->err, ERR_INVALID, "parameter \"ms\" is missing");
    setting_param ms = {"ms", setting_find_timeout(request_param(q, "type")), 1, 86400000, 1};
    r = request_set_numbers(q, &ms, 1);
    return r < 0 ? r : admin_timeout(q);
}

/* Without a level, restores the configured one. */
int co_fn admin_log_level(admin_request *q)
{
    const char *wanted = request_param(q, "level");
    double level = q->node->config->log_level;
    if (wanted && (!strcasecmp(wanted, "TRACE") || !strcasecmp(wanted, "ALL")))
        wanted = "DEBUG";
    if (wanted && setting_parse(SETTING_LOG_LEVEL, wanted, &level, &q->err) < 0)
        return err_set(&q->err, ERR_INVALID, "level must be DEBUG, INFO, WARN or ERROR, not '%s'",
                       wanted);
    setting_set(q->node, SETTING_LOG_LEVEL, level);
    q->json = json_pack("{s:s}", "level", config_number_text("log_level", level, &q->arena));
    return 0;
}
