/* write.h: what storage_apply needs of each worker. */
#pragma once
#include "storage/core/parts.h"

struct writers *writers_new(const env *e);
struct writers *writers_free(struct writers *w); /* returns NULL */
/* Sets whether writes are refused from now on. Any thread. */
void writers_refuse(storage *s, bool refuse);
bool writers_are_refused(const storage *s);
