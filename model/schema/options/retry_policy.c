/* retry_policy.c: see retry_policy.h. */
#include "model/schema/options/retry_policy.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/real.h"

static bool parse_threshold(const char *text, retry_threshold *ret)
{
    char *end;
    double value = real_scan(text, false, &end);
    bool percentile = !strcasecmp(end, "p") || !strcasecmp(end, "percentile");
    *ret = (retry_threshold){percentile ? RETRY_PERCENTILE : RETRY_MS, value};
    return end != text && strspn(text, "0123456789.") == (size_t)(end - text) &&
           (percentile ? value > 0 && value < 100 : value >= 0 && !strcasecmp(end, "ms"));
}

static bool parse_two(const char *text, retry_policy *ret)
{
    char first[32], second[32], end, behind;
    return sscanf(text, " %31[^, ] , %31[^) ] %c %c", first, second, &end, &behind) == 3 &&
           end == ')' && parse_threshold(first, &ret->first) &&
           parse_threshold(second, &ret->second);
}

bool retry_policy_parse(const char *text, retry_policy *ret)
{
    bool never = !strcasecmp(text, "none") || !strcasecmp(text, "never");
    *ret = (retry_policy){.greater = !strncasecmp(text, "max(", 4)};
    if (ret->greater || !strncasecmp(text, "min(", 4))
        return parse_two(text + 4, ret) && ret->first.kind != ret->second.kind;
    bool simple = never || !strcasecmp(text, "always");
    if (simple)
        ret->first.kind = never ? RETRY_NEVER : RETRY_ALWAYS;
    bool known = simple || parse_threshold(text, &ret->first);
    ret->second = ret->first;
    return known;
}

static int64_t threshold_us(const retry_threshold *t, const estimated_histogram *us)
{
    uint64_t reached;
    switch (t->kind) {
    case RETRY_ALWAYS:
        return 0;
    case RETRY_MS:
        return (int64_t)(t->value * 1000);
    case RETRY_PERCENTILE:
        reached = estimated_histogram_percentile(us, t->value / 100);
        return reached && reached < INT64_MAX ? (int64_t)reached : INT64_MAX;
    default:
        return INT64_MAX;
    }
}

int64_t retry_policy_wait_us(const retry_policy *p, const estimated_histogram *us)
{
    int64_t a = threshold_us(&p->first, us), b = threshold_us(&p->second, us);
    return (a > b) == p->greater ? a : b;
}
