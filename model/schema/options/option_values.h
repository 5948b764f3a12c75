/* option_values.h: values of map options, which are text, as Java reads them. */
#pragma once
#include "model/schema/schema.h"

/* A sign and digits, in the bounds of Java's int or long. */
bool option_whole(const char *text, int64_t least, int64_t most, int64_t *ret);
/* Digits only. */
bool option_digits(const char *text, int64_t most, int64_t *ret);
bool option_real(const char *text, double *ret);
/* Parses a size with a unit, such as "64KiB" or "1.5 GB". Returns false if it is malformed. */
bool option_size(const char *text, double *ret_bytes);
/* As Java writes a double. */
const char *option_real_text(arena *a, double d);
bool option_is_boolean(const char *text); /* "true" or "false" in any case */
bool option_is_true(const char *text);    /* NULL is false */

/* Maps in the making: room for n options. */
typedef struct option_list {
    unsigned n;
    option *p;
} option_list;
option_list option_list_new(arena *a, unsigned n);
void option_put(option_list *l, const char *name, const char *value); /* the last one counts */
/* "[a, b]": names joined, for sentences. */
const char *option_names(arena *a, options o);
/* A class's name with its package; name without a point is in `package`. */
const char *option_class(arena *a, const char *package, const char *name);
/* A name without that package, or with every point it has. */
const char *option_class_short(const char *package, const char *name);

/* A map option without a column in system_schema is stored among the table's extensions, each entry
 * under a prefix and its key. The first function replaces the stored entries by those of `map`, and
 * the second removes and returns them. */
options extensions_put_map(options extensions, const char *prefix, options map, arena *a);
options extensions_take_map(options *extensions, const char *prefix, arena *a);
