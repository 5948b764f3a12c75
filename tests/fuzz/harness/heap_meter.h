/* heap_meter.h: measures the peak of the heap, whichever allocator the build uses.
 *
 * The linker routes the program's allocations here (--wrap, see meson.build). Allocations inside
 * shared libraries are not counted.
 *
 * Thread: one.
 */
#pragma once
#include <stddef.h>

void heap_meter_start(void);
/* Bytes by which the peak since the start exceeds both the heap at the start and the heap now.
 * Memory that stays, such as a memtable's, therefore does not count. */
size_t heap_meter_transient_bytes(void);
