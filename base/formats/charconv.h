/* charconv.h: C++'s conversions of floating-point numbers (Ryu and fast_float), for real.c. */
#pragma once
#include <stdbool.h>

#ifdef __cplusplus
extern "C" {
#endif

enum { CHARCONV_MAX = 32 }; /* characters that a number takes */
typedef enum charconv_style { CHARCONV_F, CHARCONV_E, CHARCONV_G } charconv_style; /* of printf */

/* These return the end of the text, which has no NUL. It must fit CHARCONV_MAX. */
char *charconv_shortest(char *out, double d, bool single, charconv_style style);
char *charconv_rounded(char *out, double d, int precision, charconv_style style);
/* Returns the end of the number, or NULL if there is none or it is out of range. */
const char *charconv_parse(const char *text, const char *end, bool single, double *ret);

#ifdef __cplusplus
}
#endif
