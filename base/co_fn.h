/* co_fn.h: the mark of a function that may suspend the calling coroutine.
 *
 * The caller must hold no thread mutex. scripts/check-suspension checks that, and the marks.
 */
#pragma once

#define co_fn
