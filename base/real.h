/* real.h: floating-point numbers as text. With `single`, the number is a float.
 *
 * Thread: pure functions.
 */
#pragma once
#include "base/buf.h"

/* As Java prints it: the fewest digits that read back as the same number, plain from 0.001 up to
 * 10 million and else as "1.5E-4", and ".0" after a whole number. */
void real_put(buf *out, double d, bool single);
/* As "%.*g" prints it, with at most 17 digits. */
void real_put_rounded(buf *out, double d, int digits);
/* The same, with as many digits as a finite number needs to read back, and at least 6 or 15. */
void real_put_exact(buf *out, double d, bool single);
/* As strtod or strtof reads it. ret_end may be NULL. */
double real_scan(const char *text, bool single, char **ret_end);
