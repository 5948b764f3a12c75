#include "server/native/arrivals.h"

void arrivals_note(arrivals *a, uint64_t end, int64_t now_us)
{
    a->next_note_us = now_us + ARRIVALS_PERIOD_US;
    if (a->n == ARRIVAL_NOTES ||
        (a->n && a->notes[(a->first + a->n - 1) % ARRIVAL_NOTES].end == end))
        return;
    a->notes[(a->first + a->n++) % ARRIVAL_NOTES] = (struct arrival){end, now_us};
}

int64_t arrivals_wait_us(arrivals *a, uint64_t end, int64_t now_us)
{
    for (; a->n && a->notes[a->first].end < end; a->n--)
        a->first = (a->first + 1) % ARRIVAL_NOTES;
    return a->n && now_us > a->notes[a->first].at_us ? now_us - a->notes[a->first].at_us : 0;
}
