#include "gossip/parked.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/must.h"

void parked_init(parked_frames *p, size_t *lane_bytes)
{
    list_init(&p->frames);
    p->lane_bytes = lane_bytes;
}

void parked_done(parked_frames *p)
{
    while (parked_first(p))
        parked_pop(p);
}

void parked_push(parked_frames *p, bytes encoded, int64_t now_us)
{
    parked_frame *f = xmalloc(sizeof *f + encoded.n);
    f->arrived_us = now_us;
    f->size = encoded.n;
    memcpy(f->encoded, encoded.p, encoded.n);
    list_push(&p->frames, &f->link);
    *p->lane_bytes += sizeof *f + f->size;
}

const parked_frame *parked_first(const parked_frames *p)
{
    return list_empty(&p->frames) ? NULL : container_of(p->frames.next, parked_frame, link);
}

bool parked_decode_first(const parked_frames *p, int64_t now_us, internode_frame *ret)
{
    const parked_frame *f = parked_first(p);
    size_t size;
    const int r = internode_read_frame(bytes_of(f->encoded, f->size), ret, &size, NULL);
    must(r == 0);
    if (ret->timeout_ms == UINT32_MAX)
        return true;
    const int64_t left_ms = ret->timeout_ms - (now_us - f->arrived_us) / 1000;
    ret->timeout_ms = left_ms > 0 ? (uint32_t)left_ms : 0;
    return left_ms > 0;
}

void parked_pop(parked_frames *p)
{
    parked_frame *f = container_of(list_pop(&p->frames), parked_frame, link);
    *p->lane_bytes -= sizeof *f + f->size;
    free(f);
}
