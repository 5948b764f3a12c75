/* short_ttl.c: see short_ttl.h. */
#include "model/cdc/short_ttl.h"

#include <inttypes.h>
#include <stdlib.h>

#include "model/schema/options/option_values.h"

short_ttl short_ttl_parse(const char *text)
{
    char *end;
    if (!text)
        return (short_ttl){0};
    short_ttl x = {strtoll(text, &end, 10)};
    x.until_ms = strtoll(end, &end, 10);
    return !*end && x.ttl_s > 0 && x.until_ms > 0 ? x : (short_ttl){0};
}

/* An earlier period counts only until the ttl that followed it has expired too. */
options short_ttl_extensions(const table *log, int32_t old_s, int32_t new_s, int64_t now_ms,
                             arena *a)
{
    options old = log->options.extensions;
    if (!old_s || (new_s && new_s <= old_s))
        return old;
    short_ttl earlier = short_ttl_parse(options_get(old, SHORT_TTL_EXTENSION));
    bool counts = earlier.until_ms > now_ms - 1000 * (int64_t)old_s && earlier.ttl_s < old_s;
    option_list all = option_list_new(a, old.n + 1);
    for (unsigned i = 0; i < old.n; i++)
        option_put(&all, old.p[i].name, old.p[i].value);
    option_put(&all, SHORT_TTL_EXTENSION,
               arena_printf(a, "%" PRId64 " %" PRId64, counts ? earlier.ttl_s : old_s, now_ms));
    return (options){all.n, all.p};
}
