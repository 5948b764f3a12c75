/* What peers, or whoever connects to storage_port, send: greetings, frames, bodies.
 *
 * The first byte chooses the decoder. What decodes must encode to the same bytes again where the
 * encoding is a function of the content. */
#include <stdlib.h>

#include "base/must.h"
#include "model/schema/table_history.h"
#include "proto/internode/blocks.h"
#include "proto/internode/internode.h"
#include "proto/internode/repair.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void try_greetings(bytes in, arena *a)
{
    internode_hello h;
    internode_answer w;
    internode_proofs p;
    size_t size;
    buf out = {0};
    (void)a;
    if (internode_read_hello(in, &h, &size, NULL) == 0) {
        must(size <= in.n);
        internode_put_hello(&out, &h);
        must(internode_read_hello(buf_view(&out), &h, &size, NULL) == 0);
        internode_agree(h.version_min, h.version_max);
    }
    out.n = 0;
    if (internode_read_answer(in, &w, &size, NULL) == 0)
        internode_put_answer(&out, &w);
    if (internode_read_proofs(in, &p, &size, NULL) == 0)
        internode_put_proofs(&out, &p);
    buf_done(&out);
}

/* Checksums keep mutations away from the bodies, so a bad one does not end the look. */
static void try_frames(bytes in, arena *a)
{
    internode_frame f;
    size_t size;
    gossip_body g;
    while (internode_read_frame(in, &f, &size, NULL) == 0) {
        must(size <= in.n && size >= INTERNODE_HEADER);
        gossip_body_decode(f.body, a, &g, NULL);
        in = bytes_of(in.p + size, in.n - size);
    }
}

static void try_blocks(bytes in, arena *a)
{
    block_window w = {0};
    for (size_t size; blocks_read(&w, in, &size, NULL) == 0; in = bytes_from(in, size)) {
        must(size <= in.n && block_window_pending(&w).n <= BLOCK_CONTENT_MAX);
        try_frames(block_window_pending(&w), a);
        w.pending_at = w.data.n;
    }
    block_window_done(&w);
}

static void try_gossip(bytes in, arena *a)
{
    gossip_body b, again;
    buf out = {0};
    if (gossip_body_decode(in, a, &b, NULL) == 0) {
        gossip_body_encode(&b, &out);
        must(gossip_body_decode(buf_view(&out), a, &again, NULL) == 0);
        must(again.n_digests == b.n_digests && again.n_nodes == b.n_nodes);
    }
    buf_done(&out);
}

static void try_mutations(bytes in, arena *a)
{
    const mutation *const *list;
    size_t n, again;
    buf out = {0};
    if (mutations_decode(in, a, &list, &n, NULL) == 0) {
        mutations_encode(list, n, &out);
        must(mutations_decode(buf_view(&out), a, &list, &again, NULL) == 0 && again == n);
    }
    buf_done(&out);
}

static void try_counter(bytes in, arena *a)
{
    counter_body b;
    buf out = {0};
    if (counter_body_decode(in, a, &b, NULL) == 0) {
        counter_body_encode(&b, &out);
        must(counter_body_decode(buf_view(&out), a, &b, NULL) == 0);
    }
    buf_done(&out);
}

static void try_small(bytes in, arena *a)
{
    schema_body s;
    truncate_body t;
    uint8_t digest[16];
    err_info e;
    buf out = {0};
    schema_update u;
    schema_lock_body lock;
    table_history history = {0};
    schema_body_decode(in, a, &s, NULL);
    schema_lock_body_decode(in, &lock, NULL);
    if (schema_update_decode(in, a, &u, NULL) == 0)
        table_history_decode(u.history, &history, NULL);
    table_history_done(&history);
    truncate_body_decode(in, &t, NULL);
    digest_body_decode(in, digest, NULL);
    if (error_body_decode(in, &e, NULL) == 0) {
        error_body_encode(&e, &out);
        must(error_body_decode(buf_view(&out), &e, NULL) == 0);
    }
    buf_done(&out);
}

/* A page that is accepted must let the next query begin further on. */
static void try_repair(bytes in, arena *a)
{
    const change_query asked = {.from = BYTES_LIT("b"), .to = BYTES_LIT("y")};
    change_query query;
    change_page page, again;
    repaired_body ranges;
    buf out = {0};
    if (change_page_decode(in, &asked, a, &page, NULL) == 0) {
        must(!page.next.p || bytes_cmp(page.next, asked.from) > 0);
        change_page_encode(&page, &out);
        must(change_page_decode(buf_view(&out), &asked, a, &again, NULL) == 0 && again.n == page.n);
    }
    out.n = 0;
    if (change_query_decode(in, &query, NULL) == 0) {
        change_query_encode(&query, &out);
        must(change_query_decode(buf_view(&out), &query, NULL) == 0);
    }
    out.n = 0;
    if (repaired_body_decode(in, a, &ranges, NULL) == 0) {
        repaired_body_encode(&ranges, &out);
        must(repaired_body_decode(buf_view(&out), a, &ranges, NULL) == 0);
    }
    buf_done(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static void (*const decoders[])(bytes, arena *) = {try_greetings, try_frames, try_gossip,
                                                       try_mutations, try_small,  try_counter,
                                                       try_blocks,    try_repair};
    arena a;
    if (size == 0)
        return 0;
    uint8_t *exact = memcpy(malloc(size), data + 1, size - 1);
    arena_init(&a, 4096);
    decoders[data[0] % ARRAY_LEN(decoders)](bytes_of(exact, size - 1), &a);
    arena_done(&a);
    free(exact);
    return 0;
}
