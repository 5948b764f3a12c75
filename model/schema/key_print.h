/* key_print.h: a table's partition keys as text. A malformed key gives "?". */
#pragma once
#include "model/schema/schema.h"

/* As nodetool accepts it, such as "1:a". */
const char *key_print(arena *a, const table *t, bytes key);
/* As a CQL condition, such as "k = 1 AND l = 'a'". */
const char *key_print_condition(arena *a, const table *t, bytes key);
