/* trace.c: what the nodes have told of a traced statement. */
#include <time.h>

#include "base/clock.h"
#include "base/uuid.h"
#include "tools/cqlsh/shell.h"

enum { TRIES_PER_S = 10, COLUMNS = 5 };
#define PAUSE_NS (1000000000L / TRIES_PER_S)

static int ask_traces(shell *s, const char *what, const char *table, const uuid *id,
                      client_result *ret)
{
    char text[UUID_TEXT];
    err_info e;
    const client_params params = {.cl = CL_ONE};
    char *query = arena_printf(&s->arena, "SELECT %s FROM system_traces.%s WHERE session_id = %s",
                               what, table, uuid_format(*id, text));
    return shell_query(s, bytes_str(query), &params, ret, &e, true);
}

/* ---- the table ---- */

typedef struct listing {
    arena *arena;
    bytes client;
    size_t n;
    bytes *values;
} listing;

static bytes time_text(arena *a, int64_t us)
{
    const char *second = clock_utc_text(a, "%Y-%m-%d %H:%M:%S", us / 1000000);
    return bytes_str(arena_printf(a, "%s.%06d", second, (int)(us % 1000000)));
}

static void listing_add(listing *l, bytes activity, int64_t at_us, bytes source, bytes elapsed)
{
    const bytes row[COLUMNS] = {activity, time_text(l->arena, at_us), source, elapsed, l->client};
    for (unsigned i = 0; i < COLUMNS; i++)
        l->values[l->n++] = arena_copy(l->arena, row[i]);
}

static void listing_add_event(listing *l, const client_result *events, size_t i)
{
    bytes activity = client_value(&events->rows, i, "activity"),
          thread = client_value(&events->rows, i, "thread");
    bytes id = client_value(&events->rows, i, "event_id");
    uuid at = {{0}};
    if (id.n == sizeof at.b)
        memcpy(at.b, id.p, sizeof at.b);
    char *text = arena_printf(l->arena, "%.*s [%.*s]", (int)activity.n, (const char *)activity.p,
                              (int)thread.n, (const char *)thread.p);
    listing_add(l, bytes_str(text), uuid_unix_us(at), client_value(&events->rows, i, "source"),
                client_value(&events->rows, i, "source_elapsed"));
}

static void show_listing(shell *s, const uuid *id, const listing *l)
{
    char text[UUID_TEXT];
    const type *words = type_native(TYPE_TEXT), *address = type_native(TYPE_INET);
    const column_spec columns[COLUMNS] = {{.name = "activity", .type = words},
                                          {.name = "timestamp", .type = words},
                                          {.name = "source", .type = address},
                                          {.name = "source_elapsed", .type = type_native(TYPE_INT)},
                                          {.name = "client", .type = address}};
    client_result a = {.has_rows = true,
                       .rows = {.n_columns = COLUMNS,
                                .columns = columns,
                                .n_rows = l->n / COLUMNS,
                                .values = l->values}};
    buf_printf(&s->out, "\nTracing session: %s\n", uuid_format(*id, text));
    shell_show(s, BYTES_EMPTY, (client_params){0}, &a, false);
}

/* ---- the session ---- */

/* Its row is written when it has ended, a moment after the answer. */
static int find_session(shell *s, const uuid *id, int tries, client_result *ret)
{
    const struct timespec pause = {.tv_nsec = PAUSE_NS};
    for (;;) {
        int r = ask_traces(s, "request, coordinator, started_at, duration, client", "sessions", id,
                           ret);
        if (r < 0 || ret->rows.n_rows || --tries <= 0)
            return r;
        if (nanosleep(&pause, NULL) < 0) /* Ctrl-C */
            return 0;
    }
}

static void show_session(shell *s, const uuid *id, int tries)
{
    char text[UUID_TEXT];
    client_result session, events;
    if (find_session(s, id, tries, &session) < 0)
        return;
    if (!session.rows.n_rows) {
        shell_fail(s, "Session %s wasn't found.", uuid_format(*id, text));
        return;
    }
    static const uint8_t zero[4];
    listing l = {.arena = &s->arena,
                 .client = arena_copy(&s->arena, client_value(&session.rows, 0, "client"))};
    bytes request = arena_copy(l.arena, client_value(&session.rows, 0, "request")),
          source = arena_copy(l.arena, client_value(&session.rows, 0, "coordinator")),
          duration = arena_copy(l.arena, client_value(&session.rows, 0, "duration"));
    int64_t began_us = get_signed(client_value(&session.rows, 0, "started_at")) * 1000;
    if (ask_traces(s, "event_id, activity, source, source_elapsed, thread", "events", id, &events) <
        0)
        return;
    l.values = arena_array(l.arena, bytes, (events.rows.n_rows + 2) * COLUMNS);
    listing_add(&l, request, began_us, source, bytes_of(zero, sizeof zero));
    for (size_t i = 0; i < events.rows.n_rows; i++)
        listing_add_event(&l, &events, i);
    listing_add(&l, BYTES_LIT("Request complete"), began_us + get_signed(duration), source,
                duration);
    show_listing(s, id, &l);
}

void shell_show_trace(shell *s, const uuid *id)
{
    show_session(s, id, (int)(s->options->trace_wait_s * TRIES_PER_S));
}

void shell_show_session(shell *s, const char *word)
{
    uuid id;
    if (uuid_parse(bytes_str(word), &id) < 0)
        shell_fail(s, "Improper SHOW command.");
    else
        show_session(s, &id, 1);
}
