/* script.h: bodies of user-defined functions, in a subset of Java
 * (docs/develop/user-defined-functions.md).
 *
 * A body is typed as javac types it, and gives what the JDK gives. What is outside the subset is
 * refused when the function is created. A body reaches nothing but its arguments, and is ended when
 * it takes too much time or memory.
 *
 * Parts:  parser.h compiles text to a typed tree (tree.h), which run.c and evaluate.c walk;
 *         classes.h has the types, machine.h values and limits, methods.h the library.
 * Thread: a script is immutable; any worker.
 * Errors: ERR_INVALID "Java source compilation failed: ..."; ERR_FUNCTION_FAILURE as Java says it;
 *         those of request_checkpoint.
 * Suspend: a running body yields, so every function that takes a machine may suspend.
 */
#pragma once
#include "cql/statement/exec.h"

typedef struct script script;

/* For CREATE FUNCTION: refuses what javac refuses. */
int script_check(const function_def *f, arena *a, err_info *err);
/* For a stored function, which may predate script_check: tolerates errors that leave no doubt about
 * the result, such as unreachable code or an int where a Long is required. */
int script_compile(const function_def *f, arena *a, const script **ret, err_info *err);
/* Would a body see this argument as null? Only strings and blobs can be empty. */
bool script_is_null(const type *t, bytes v);
/* `args` has one serialized CQL value for each parameter of the function. A CQL null is null
 * bytes. */
int co_fn script_run(const script *s, exec *x, const bytes *args, bytes *ret);
/* At the end of an execution with a slow_function: warns the client and the log. */
void script_warn_slow(exec *x);
