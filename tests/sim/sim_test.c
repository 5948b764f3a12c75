#include "tests/sim/sim_test.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/must.h"

unsigned sim_stride(void)
{
    const char *text = getenv("ILION_SIM_STRIDE");
    unsigned stride = text ? (unsigned)strtoul(text, NULL, 10) : 1;
    return stride ? stride : 1;
}

void report_failure(sim_report *r, const char *fmt, ...)
{
    va_list ap;
    if (r->failure[0])
        return;
    va_start(ap, fmt);
    vsnprintf(r->failure, sizeof r->failure, fmt, ap);
    va_end(ap);
}

/* Each word is stored with a space before it. */
bool report_has_circumstance(const sim_report *r, const char *word)
{
    size_t n = strlen(word);
    for (const char *p = r->circumstances; (p = strchr(p, ' ')); p++)
        if (strncmp(p + 1, word, n) == 0 && (p[n + 1] == ' ' || !p[n + 1]))
            return true;
    return false;
}

void report_circumstance(sim_report *r, const char *word)
{
    size_t used = strlen(r->circumstances), room = sizeof r->circumstances - used;
    if (!report_has_circumstance(r, word))
        must((size_t)snprintf(r->circumstances + used, room, " %s", word) < room);
}
