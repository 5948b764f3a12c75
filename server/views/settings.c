/* system_views.settings: what acts, from the file, the command line or by default. */
#include "server/views/views.h"

static void co_fn list_settings(void *arg)
{
    virtual_rows *v = arg;
    config_setting s;
    for (size_t i = 0; settings_next(node_of(v), &i, v->a, &s);) {
        virtual_row_text(v, s.name, NULL, NULL);
        virtual_text(v, "value", s.value);
    }
}

void co_fn view_settings(virtual_rows *v)
{
    env_call(v->x->rq.env, node_of(v)->home, list_settings, v);
}
