/* transactional_mode.h: the table option transactional_mode. Unless it is off, the table's row in
 * system_schema has it as an extension.
 *
 * Thread: pure functions.
 */
#pragma once
#include "model/schema/schema.h"

const char *transactional_mode_name(transactional_mode mode);
/* Ignores case. Returns false if there is no such mode. */
bool transactional_mode_parse(const char *text, transactional_mode *ret);

/* The extensions to store: the given ones and the mode. */
options transactional_mode_to_extensions(transactional_mode mode, options extensions, arena *a);
/* Moves the mode from the extensions of a stored table to its own member. */
void transactional_mode_from_extensions(table_options *o, arena *a);
