/* commands_auth_caches.c: getauthcacheconfig and setauthcacheconfig. */
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "tools/nodetool/commands.h"
#include "tools/nodetool/format.h"

#define MAX_ENTRIES "credentials_cache_max_entries"

typedef struct auth_cache {
    const char *name;
    const char *validity, *update_interval; /* settings; NULL: it has none */
} auth_cache;

static const auth_cache *find_cache(const char *name, err_info *err)
{
    static const auth_cache caches[] = {
        {"PermissionsCache", "permissions_validity", "permissions_update_interval"},
        {"RolesCache", "roles_validity", "roles_update_interval"},
        {"NetworkPermissionsCache", "roles_validity", "roles_update_interval"},
        {"CredentialsCache", "credentials_validity", NULL}};
    for (size_t i = 0; name && i < sizeof caches / sizeof *caches; i++)
        if (strcmp(caches[i].name, name) == 0)
            return &caches[i];
    err_set(err, ERR_INVALID,
            "--cache-name must be PermissionsCache, RolesCache, NetworkPermissionsCache or "
            "CredentialsCache");
    return NULL;
}

static long long number_of(const json_t *settings, const char *name)
{
    return name ? strtoll(field_str(settings, name), NULL, 10) : 0;
}

int run_get_auth_cache_config(session *s, err_info *err)
{
    const auth_cache *cache = find_cache(s->options->cache_name, err);
    json_t *settings;
    int r = cache ? session_get(s, API "settings", &settings, err) : ERR_INVALID;
    if (r < 0)
        return r;
    long long validity = number_of(settings, cache->validity),
              interval = number_of(settings, cache->update_interval);
    buf_printf(
        &s->out,
        "Validity Period: %lld\nUpdate Interval: %lld\nMax Entries: %lld\nActive Update: false\n",
        validity, interval ? interval : validity, number_of(settings, MAX_ENTRIES));
    return 0;
}

int run_set_auth_cache_config(session *s, err_info *err)
{
    const nodetool_options *o = s->options;
    const auth_cache *cache = find_cache(o->cache_name, err);
    int r = 0;
    if (!cache)
        return ERR_INVALID;
    if (!o->validity_period && !o->update_interval && !o->max_entries && !o->disable_active_update)
        return err_set(err, ERR_INVALID, "At least one optional parameter need to be passed");
    if (o->update_interval && !cache->update_interval)
        return err_set(err, ERR_INVALID,
                       "%s has no update interval: each login reads the credentials, and the cache "
                       "is only a fallback",
                       cache->name);
    const struct {
        const char *title, *setting, *value, *unit;
    } changes[] = {{"Validity Period", cache->validity, o->validity_period, "ms"},
                   {"Update Interval", cache->update_interval, o->update_interval, "ms"},
                   {"Max Entries", MAX_ENTRIES, o->max_entries, ""}};
    for (size_t i = 0; i < sizeof changes / sizeof *changes && r == 0; i++) {
        if (!changes[i].value)
            continue;
        char *value autofree = xprintf("%s%s", changes[i].value, changes[i].unit);
        r = session_set(s, changes[i].setting, value, err);
        if (r == 0)
            buf_printf(&s->out, "Changed %s to %s\n", changes[i].title, changes[i].value);
    }
    if (r == 0 && o->disable_active_update)
        buf_str(&s->out, "Changed Active Update to false\n");
    return r;
}
