#include "tests/sim/everything/nodetool.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum { PORT = 7199, PATH_BYTES = 256 };

#define FORMAT(text, fmt)                                                                          \
    do {                                                                                           \
        va_list ap;                                                                                \
        va_start(ap, fmt);                                                                         \
        vsnprintf(text, sizeof(text), fmt, ap);                                                    \
        va_end(ap);                                                                                \
    } while (0)

const char *json_text_of(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));
    return text ? text : "";
}

/* Reads until the node closes the connection or dies. */
static void co_fn exchange(host *h, const char *method, const char *path, buf *answer)
{
    world *w = h->world;
    stream *s;
    unsigned life = sim_node_lives(h->member->host);
    const char *address = h->member->address;
    if (env_connect(w->env, address, PORT, world_now(w) + 5 * SECOND, &s, &(err_info){0}) < 0)
        return;
    buf_printf(
        stream_output(s),
        "%s /api/v1/%s HTTP/1.1\r\nHost: %s\r\nContent-Length: 0\r\nConnection: close\r\n\r\n",
        method, path, address);
    stream_kick(s);
    for (int r = 0; r == 0 || (r == ERR_TIMEOUT && sim_node_lives(h->member->host) == life);) {
        r = stream_wait(s, 1, world_now(w) + SECOND);
        bytes in = stream_input(s);
        buf_put(answer, in.p, in.n);
        stream_consume(s, in.n);
    }
    stream_close(s);
}

static json_t *co_fn call(host *h, const char *method, const char *path)
{
    buf answer = {0};
    exchange(h, method, path, &answer);
    buf_u8(&answer, 0);
    const char *text = (const char *)answer.p, *body = strstr(text, "\r\n\r\n");
    json_t *json = body ? json_loads(body, 0, NULL) : NULL;
    bool succeeded = json && strncmp(text, "HTTP/1.1 200", 12) == 0;
    buf_done(&answer);
    if (succeeded)
        return json;
    log_warn(h->world->env->log, "%s on %s fails: %s", path, h->name,
             json ? json_text_of(json, "error") : "no answer");
    json_decref(json);
    return NULL;
}

json_t *co_fn nodetool_get(host *h, const char *fmt, ...)
{
    char path[PATH_BYTES];
    FORMAT(path, fmt);
    return call(h, "GET", path);
}

json_t *co_fn nodetool_post(host *h, const char *fmt, ...)
{
    char path[PATH_BYTES];
    FORMAT(path, fmt);
    return call(h, "POST", path);
}

bool co_fn nodetool_run(host *h, const char *fmt, ...)
{
    char path[PATH_BYTES];
    FORMAT(path, fmt);
    json_auto_t *answer = call(h, "POST", path);
    return answer != NULL;
}

static bool co_fn await_repair(host *h, int number)
{
    unsigned life = sim_node_lives(h->member->host);
    for (;; world_sleep(h->world, SECOND / 2)) {
        json_auto_t *repair = nodetool_get(h, "repair?number=%d", number);
        const char *state = json_text_of(repair, "state");
        if (strcmp(state, "failed") == 0)
            log_warn(h->world->env->log, "repair on %s fails: %s", h->name,
                     json_text_of(repair, "error"));
        if (strcmp(state, "running") != 0)
            return strcmp(state, "completed") == 0 && sim_node_lives(h->member->host) == life;
    }
}

bool co_fn nodetool_repair(host *h, const char *fmt, ...)
{
    char parameters[PATH_BYTES / 2];
    FORMAT(parameters, fmt);
    h->world->repairs.running++;
    json_auto_t *started = nodetool_post(h, "repair?%s", parameters);
    int number = (int)json_integer_value(json_object_get(started, "number"));
    bool succeeded = started && (!number || await_repair(h, number));
    activity_end(h->world, &h->world->repairs);
    return succeeded;
}
