/* system_views.streaming. */
#include "base/hash.h"
#include "coordinator/stream/stream.h"
#include "server/inspect/virtual_tables/virtual_tables.h"

/* Streams have no IDs, so this derives one from the peer, the table and the direction. */
static bytes stream_id(virtual_rows *v, const stream_progress *s)
{
    const char *name = arena_printf(v->a, "%s %s %d", s->peer, s->table, s->sending);
    uuid id = uuid_time(0, 0, hash_fast(bytes_str(name)));
    return arena_copy(v->a, uuid_bytes(&id));
}

static void put_stream(virtual_rows *v, const stream_progress *s)
{
    const char *peer = s->peer;
    uint64_t total = s->bytes + s->left_bytes;
    bytes key = stream_id(v, s);
    virtual_row(v, &key, NULL);
    virtual_int(v, s->sending ? "bytes_sent" : "bytes_received", (int64_t)s->bytes);
    virtual_int(v, s->sending ? "bytes_to_send" : "bytes_to_receive", (int64_t)total);
    virtual_flag(v, "follower", !s->sending);
    virtual_list(v, "peers", &peer, 1);
    virtual_text(v, "status", "start");
}

void fill_streaming(virtual_rows *v)
{
    const stream_progress *all;
    unsigned n = coordinator_list_streams(node_of(v)->coordinator, v->a, &all);
    for (unsigned i = 0; i < n; i++)
        put_stream(v, &all[i]);
}
