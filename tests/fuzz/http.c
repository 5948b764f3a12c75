/* Any bytes as a Host header and an Origin. */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/must.h"
#include "server/admin/guard.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    char *text autofree = xmalloc(n + 1);
    memcpy(text, data, n);
    text[n] = 0;
    guard_headers h = {text, text, NULL};
    must(guard_check(&h, "db1")); /* no text is both a Host and an Origin */
    (void)guard_host_allowed(text, "db1");
    return 0;
}
