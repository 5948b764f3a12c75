/* complete.h: what the word before the cursor may become: words of CQL and of the shell, keyspaces,
 * tables, columns, types, functions, indexes, roles of options, and names of files. */
#pragma once
#include "tools/cqlsh/shell.h"
#include "tools/terminal/completions.h"

/* statement: up to the cursor. *ret starts zeroed. Asks the server for names of its schema. */
void complete(shell *s, bytes statement, completions *ret);
