/* counter_clock.h: the age of a counter's value (counter.c). Thread: pure. */
#pragma once
#include "model/row/row.h"

/* The highest clock of its shards: the time of the last increment, in microseconds. */
int64_t counter_last_clock(bytes shards);
