/* key_text.h: partition keys as readable text. */
#pragma once
#include "model/schema/schema.h"

/* "1:a", as nodetool takes it. */
const char *key_text(arena *a, const table *t, bytes key);
/* "k = 1 AND l = 'a'" */
const char *key_condition(arena *a, const table *t, bytes key);
