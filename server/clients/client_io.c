#include "server/clients/client_io.h"

#include "server/clients/barred.h"
#include "server/identity/services.h"

enum {
    STALL_BYTES = 250 << 10,
    STALL_US = 10000000,
    CHECK_US = 250000,
    PROMPT_US = 1000, /* the kernel takes an answer within this time unless its buffer is full */
    CONNECTION_INPUT = 128 << 10, /* the most that a stream buffers unless it is limited */
};

void client_io_begin(worker *w, connection *c, stream *s, client_port port)
{
    worker_add(w, c, s, port);
    c->is_barred = node_bars(w->node, s);
    c->requires_login = node_requires_login(w->node) || c->is_barred;
    c->account = account_new(&w->node->client_memory);
}

void co_fn client_io_end(connection *c)
{
    stream_shut(c->stream);
    while (c->watched)
        env_yield(c->worker->env);
    c->account = account_unref(c->account);
    worker_remove(c->worker, c);
}

/* Whether a transfer has moved almost nothing for STALL_US while other connections wait for memory.
 * If so, logs why the connection must be closed. */
static bool is_stalled(const connection *c, transfer *t, uint64_t moved, const char *what)
{
    env *e = c->worker->env;
    const int64_t now_us = env_mono_us(e);
    if (!t->advanced_us || moved - t->moved >= STALL_BYTES) {
        t->advanced_us = now_us;
        t->moved = moved;
    }
    if (now_us - t->advanced_us < STALL_US || c->account->budget->waiting <= c->account->waiting)
        return false;
    log_warn(e->log,
             "Closing the connection of %s: the client stopped %s, and other clients are waiting "
             "for the memory that it holds (request_memory_budget)",
             stream_peer(c->stream), what);
    return true;
}

/* ---- input ---- */

size_t client_max_before_login(const connection *c)
{
    return node_takes_tokens(c->worker->node) ? TOKEN_LOGIN_MAX : BEFORE_LOGIN_MAX;
}

int64_t client_idle_deadline(const worker *w)
{
    int64_t ms = w->node->config->native_transport_idle_timeout_ms;
    return ms ? env_mono_us(w->env) + ms * 1000 : NO_DEADLINE;
}

/* Buffered input is charged to no account, so the buffer is small when there are many
 * connections. */
int co_fn client_wait(connection *c, size_t n, bool trusted)
{
    worker *w = c->worker;
    bool crowded = w->stats.connections * CONNECTION_INPUT > w->memory_share;
    stream_limit_input(c->stream, trusted && !crowded ? 0 : BEFORE_LOGIN_MAX);
    return stream_wait(c->stream, n, client_idle_deadline(w));
}

/* Waits for n bytes of input in the middle of a message. A message that took the memory budget's
 * reserve for lack of shared memory yields it while waiting, so that large reads can use it. */
int co_fn client_wait_more(connection *c, size_t n, transfer *t, uint64_t received)
{
    int64_t idle = client_idle_deadline(c->worker);
    stream_limit_input(c->stream, 0);
    while (!is_stalled(c, t, received, "sending its request")) {
        account_yield_reserve(t->account);
        int64_t check = env_mono_us(c->worker->env) + CHECK_US;
        int r = stream_wait(c->stream, n, check < idle ? check : idle);
        if (r != ERR_TIMEOUT || check >= idle)
            return r;
    }
    return ERR_CLOSED;
}

/* ---- output ---- */

static void charge_output(connection *c, size_t unsent)
{
    account_count_unsent(c->account, (int64_t)unsent - (int64_t)c->unsent_charged);
    account_resize(c->account, &c->unsent_charged, unsent);
}

/* Charges the unsent answers to the connection, and closes it if the client stalls. Runs while at
 * least ACCOUNT_ALLOWANCE bytes are unsent. That includes all the time that client_send_piece
 * waits, when its request holds the memory of a whole answer. */
static void co_fn watch_output(void *arg)
{
    connection *c = arg;
    transfer t = {0};
    int r = ERR_TIMEOUT;
    while (r == ERR_TIMEOUT) {
        charge_output(c, stream_unsent(c->stream));
        if (is_stalled(c, &t, stream_sent(c->stream), "reading its answers")) {
            c->closing = true;
            stream_shut(c->stream);
        }
        r = stream_drain(c->stream, ACCOUNT_ALLOWANCE, env_mono_us(c->worker->env) + CHECK_US);
    }
    charge_output(c, 0);
    c->watched = false;
}

void client_watch_output(connection *c)
{
    if (c->watched) {
        charge_output(c, stream_unsent(c->stream));
        return;
    }
    c->watched = true;
    env_spawn(c->worker->env, watch_output, c);
}

/* Waits until fewer than `below` bytes are unsent, and stops the client's clock if that is slow.
 * All memory of the connection then counts as unsent, because its other answers wait too. */
static int co_fn await_reader(connection *c, size_t below)
{
    env *e = c->worker->env;
    int r = stream_drain(c->stream, below, env_mono_us(e) + PROMPT_US);
    if (r != ERR_TIMEOUT)
        return r;
    const bool stops_clock = !c->unread_since_us;
    if (stops_clock)
        c->unread_since_us = env_mono_us(e);
    const int64_t held = stops_clock ? (int64_t)c->account->shared_all : 0;
    account_count_unsent(c->account, held);
    r = stream_drain(c->stream, below, NO_DEADLINE);
    account_count_unsent(c->account, -held);
    if (stops_clock) {
        c->unread_us += env_mono_us(e) - c->unread_since_us;
        c->unread_since_us = 0;
    }
    return r;
}

int co_fn client_wait_for_reader_slow(connection *c, bool trusted)
{
    size_t most = !trusted                               ? BEFORE_LOGIN_MAX
                  : account_fits(c->account, UNSENT_MAX) ? UNSENT_MAX
                                                         : ACCOUNT_ALLOWANCE;
    return stream_unsent(c->stream) <= most ? 0 : await_reader(c, most / 2);
}

int co_fn client_send_piece(connection *c)
{
    client_send(c);
    int r = await_reader(c, ACCOUNT_ALLOWANCE);
    env_yield_if_due(c->worker->env);
    return r;
}
