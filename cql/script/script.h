/* script.h: bodies of functions that users write: Java, as far as such bodies go.
 *
 * That is statements and expressions over the classes that CQL's values come as: String, numbers,
 * List, Set, Map, tuples and user types, with their usual methods (methods.c). What a body says
 * beyond that is refused when the function is made. It reaches nothing but its arguments, and is
 * ended when it takes too much time or memory.
 *
 * Rooms:  parser.h text to a tree; run.c and evaluate.c walk it; values.c Java's values and CQL's;
 *         methods.h.
 * Thread: a script is immutable; any worker.
 * Errors: ERR_INVALID "Java source compilation failed: ..."; ERR_FUNCTION_FAILURE as Java says it;
 *         those of request_checkpoint.
 * Suspend: a running body yields, so every function that takes a machine may suspend.
 */
#pragma once
#include "cql/statement/exec.h"

typedef struct script script;

int script_compile(const function_def *f, arena *a, const script **ret, err_info *err);
/* args: as many as the function has, as CQL has them; null for null. */
int co_fn script_run(const script *s, exec *x, const bytes *args, bytes *ret);
/* At the end of an execution with a slow_function: warns the client and the log. */
void script_warn_slow(exec *x);
