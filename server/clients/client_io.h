/* client_io.h: waiting for a client, within the node's memory budget. Both protocols use it.
 *
 * Unsent answers are charged to the connection's account. A client may be as slow as it likes until
 * other connections wait for memory. Then a connection that holds memory, and has moved almost
 * nothing for ten seconds, is closed. The reads that wait for it do not time out meanwhile.
 *
 * Thread: the connection's worker.
 * Errors: those of stream_wait and stream_drain; any of them ends the connection.
 */
#pragma once
#include "server/core/node.h"

enum {
    BEFORE_LOGIN_MAX = 8 << 10, /* of a message, of buffered input and of unsent answers */
    TOKEN_LOGIN_MAX = 32 << 10, /* the size of a message before login, if tokens are on */
    UNSENT_MAX = 1 << 20,       /* no request starts while more than this is unsent */
    ANSWER_PIECE = 256 << 10,   /* larger answers are encoded while the client reads them */
};

/* Call these at the start and end of a connection that carries requests, in place of worker_add and
 * worker_remove. */
void client_io_begin(worker *w, connection *c, stream *s, client_port port);
void co_fn client_io_end(connection *c);

/* ---- input ---- */
/* Returns the size limit for a message of a client that has not logged in. */
size_t client_max_before_login(const connection *c);
int64_t client_idle_deadline(const worker *w);
/* Waits for n bytes of input, up to the idle timeout. `trusted` means that the client has logged
 * in, or needs no login. */
int co_fn client_wait(connection *c, size_t n, bool trusted);

/* The progress of a message or of answers that hold memory. It begins with zeros. */
typedef struct transfer {
    memory_account *account; /* the account that the arriving message is charged to */
    int64_t advanced_us;     /* when the transfer last advanced; 0: it has not begun */
    uint64_t moved;          /* the bytes transferred by advanced_us */
} transfer;
/* Waits for n bytes of input, after `received` bytes of the message. */
int co_fn client_wait_more(connection *c, size_t n, transfer *t, uint64_t received);

/* ---- output ---- */
/* Returns the time by a clock that stops while the client leaves answers unread. Requests wait by
 * this clock, so the requests of a slow client do not time out behind each other. Any worker; e is
 * the caller's env. */
static inline int64_t client_clock_us(const connection *c, env *e)
{
    const int64_t since_us = c->unread_since_us;
    return (since_us ? since_us : env_mono_us(e)) - c->unread_us;
}
void client_watch_output(connection *c);
/* Call it after appending answers to the stream's output. */
static inline void client_send(connection *c)
{
    stream_kick(c->stream);
    if (__builtin_expect(stream_unsent(c->stream) >= ACCOUNT_ALLOWANCE, 0))
        client_watch_output(c);
}
int co_fn client_wait_for_reader_slow(connection *c, bool trusted);
/* Before a request starts: waits while the client leaves too many answers unread. */
static inline int co_fn client_wait_for_reader(connection *c, bool trusted)
{
    return stream_unsent(c->stream) <= BEFORE_LOGIN_MAX ? 0
                                                        : client_wait_for_reader_slow(c, trusted);
}
/* After a piece of a large answer was appended: waits until the next one may follow. */
int co_fn client_send_piece(connection *c);
