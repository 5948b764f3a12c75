/* system_views.settings and system_properties: the effective settings, from the file, the command
 * line or the defaults. */
#include <sys/utsname.h>

#include "server/inspect/virtual_tables/virtual_tables.h"
#include "server/operations/settings.h"

static void co_fn list_settings(void *arg)
{
    virtual_rows *v = arg;
    config_setting s;
    for (size_t i = 0; settings_next(node_of(v), &i, v->a, &s);) {
        virtual_row_text(v, s.name, NULL, NULL);
        virtual_text(v, "value", s.value);
    }
}

void co_fn fill_settings(virtual_rows *v)
{
    env_call(v->x->rq.env, node_of(v)->home, list_settings, v);
}

static void put_property(virtual_rows *v, const char *name, const char *value)
{
    virtual_row_text(v, name, NULL, NULL);
    virtual_text(v, "value", value);
}

/* Lists only properties that set a known key, because the value of any other may be a secret. */
void fill_system_properties(virtual_rows *v)
{
    const config *c = node_of(v)->config;
    struct utsname os;
    config_setting s;
    for (size_t i = 0; config_next(c, &i, v->a, &s);)
        if (s.property && strcmp(s.property, "cassandra.config") != 0)
            put_property(v, s.property, s.value);
    if (c->file)
        put_property(v, "cassandra.config", c->file);
    if (uname(&os) == 0) {
        put_property(v, "os.arch", os.machine);
        put_property(v, "os.name", os.sysname);
    }
}
