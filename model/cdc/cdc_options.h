/* cdc_options.h: the table option cdc = {...}, as a map and as it is stored.
 *
 * Thread: pure functions. Format: docs/internals/formats.md, "change data capture".
 */
#pragma once
#include "model/schema/schema.h"

/* Replaces the options with those of the map. ERR_CONFIG: an unknown key or a bad value. */
int cdc_options_parse(options map, cdc_options *to, err_info *err);
/* Returns the options as a map with all five keys, sorted by name. */
options cdc_options_map(const cdc_options *o, arena *a);

/* The extensions of system_schema.tables that hold the options. Their values are binary, so they
 * are never among table_options.extensions, and a client cannot write them as text. */
enum { CDC_EXTENSIONS_MAX = 2 };
typedef struct cdc_extension {
    bytes name, value;
} cdc_extension;
/* Writes the extensions to ret, sorted by name, and returns their number. */
unsigned cdc_extensions_encode(const cdc_options *o, arena *a,
                               cdc_extension ret[CDC_EXTENSIONS_MAX]);
/* Returns false, and leaves *to unchanged, if e is not a CDC extension. */
bool cdc_extension_decode(cdc_extension e, arena *a, cdc_options *to);
