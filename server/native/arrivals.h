/* arrivals.h: how long a message has waited in a connection's input.
 *
 * The reader notes now and then how much input has arrived. A message is at least as old as the
 * first note that covers it, so its wait is never overestimated.
 *
 * Positions count the bytes of the stream. Pure; zeros are an empty list.
 */
#pragma once
#include <stdint.h>

enum { ARRIVAL_NOTES = 48, ARRIVALS_PERIOD_US = 250000 };

typedef struct arrivals {
    int64_t next_note_us;
    unsigned first, n;
    struct arrival {
        uint64_t end;
        int64_t at_us;
    } notes[ARRIVAL_NOTES]; /* a ring buffer */
} arrivals;

/* Records that the input up to position `end` has arrived. Call it once now_us has reached
 * next_note_us. */
void arrivals_note(arrivals *a, uint64_t end, int64_t now_us);
/* Returns how long the message that ends at position `end` has waited. Successive calls must have
 * ascending positions. */
int64_t arrivals_wait_us(arrivals *a, uint64_t end, int64_t now_us);
