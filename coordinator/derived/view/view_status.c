#include "coordinator/cluster/versions.h"
#include "coordinator/derived/view/views.h"

void co_fn view_status_write(coordinator *c, const table *view, const char *status)
{
    arena a;
    mutation m;
    const mutation *list = &m;
    err_info ignored;
    row_builder b;
    schema *s = coordinator_schema(c, c->home);
    const ring *r = current_ring(c, c->home);
    bytes host = uuid_bytes(&r->endpoints[r->local].host_id);
    const bytes key[] = {bytes_str(view->keyspace), bytes_str(view->name)};
    int64_t now = env_now_us(c->home);
    const table *t = schema_table(s, "system_distributed", "view_build_status");
    write_request w = {.mutations = &list, .keyspaces = &t->in, .n = 1, .cl = CL_ANY};
    arena_init(&a, 1024);
    row_builder_init(&b, t, &a, &m, key, now);
    if (status) {
        row_builder_row(&b, &host);
        row_builder_set_text(&b, "status", status);
    } else {
        m.deletion = (deletion){now, (int32_t)(now / 1000000)};
    }
    coordinate_write(c, REQUEST(c->home, &a, &ignored), &w);
    arena_done(&a);
    schema_unref(s);
}
