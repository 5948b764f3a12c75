/* release_number.h: Ilion's releases, in order. See docs/internals/releases.md. */
#pragma once

typedef enum release_number {
    RELEASE_UNKNOWN,
#define RELEASE(name, ...) name,
#include "base/releases.def"
#undef RELEASE
    RELEASE_END,
    RELEASE_CURRENT = RELEASE_END - 1,
    RELEASE_PREVIOUS = RELEASE_CURRENT - 1
} release_number;
