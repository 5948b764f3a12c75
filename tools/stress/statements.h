/* statements.h: the table, the two prepared statements and the bound values of each kind of load.
 */
#pragma once
#include "tools/stress/stress.h"

typedef struct statements {
    const char *table, *write, *read;
} statements;

statements statements_of(const stress_options *o, arena *a);
/* The values of the next request, in the connection's arena. Returns their number. */
unsigned statements_bind(stress_connection *c, bool write, uint64_t key, bytes **ret);
