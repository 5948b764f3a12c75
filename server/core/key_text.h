/* key_text.h: partition keys as readable text. */
#pragma once
#include "config/config.h"
#include "model/schema/key_print.h"

/* Formats the key for the log. Returns "?" for a system table, a table with masks or a view of one,
 * or if log_partition_keys is false. */
const char *key_text_logged(const config *c, arena *a, const schema *s, const table *t, bytes key);
/* Parses a partition key from its values joined by ':', as key_print prints them. Any value may
 * contain ':', as a timestamp does. ERR_INVALID: the text is no key of the table, or stands for
 * several. */
int key_from_text(arena *a, const table *t, const char *text, bytes *ret, err_info *err);
