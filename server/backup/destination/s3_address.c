#include "server/backup/destination/s3_address.h"

#include "base/alloc.h"

#define LOWER "abcdefghijklmnopqrstuvwxyz0123456789-"

enum { REGION_MAX = 63 };

const char *s3_domain(const char *region)
{
    static const char *const partitions[][2] = {
        {"cn-", "amazonaws.com.cn"},    {"eusc-", "amazonaws.eu"},
        {"us-iso-", "c2s.ic.gov"},      {"us-isob-", "sc2s.sgov.gov"},
        {"us-isof-", "csp.hci.ic.gov"}, {"eu-isoe-", "cloud.adc-e.uk"}};
    for (size_t i = 0; i < sizeof partitions / sizeof *partitions; i++)
        if (strncmp(region, partitions[i][0], strlen(partitions[i][0])) == 0)
            return partitions[i][1];
    return "amazonaws.com";
}

/* Amazon's certificate does not cover a bucket whose name has a dot. */
static bool is_in_host(const backup_location *l, const char *endpoint)
{
    if (l->addressing)
        return strcmp(l->addressing, "virtual") == 0;
    return !endpoint && !l->bucket[strspn(l->bucket, LOWER)];
}

char *s3_bucket_url(const backup_location *l, const char *endpoint, const char *region)
{
    autofree char *origin =
        endpoint ? xstrdup(endpoint) : xprintf("https://s3.%s.%s", region, s3_domain(region));
    char *host = strstr(origin, "://") + strlen("://");
    host[strcspn(host, "/")] = 0;
    return is_in_host(l, endpoint)
               ? xprintf("%.*s%s.%s", (int)(host - origin), origin, l->bucket, host)
               : xprintf("%s/%s", origin, l->bucket);
}

bool s3_region_is_valid(const char *region)
{
    size_t n = strspn(region, LOWER "ABCDEFGHIJKLMNOPQRSTUVWXYZ_");
    return n && n <= REGION_MAX && !region[n];
}

bool s3_regions_share_domain(const char *a, const char *b)
{
    return strcmp(s3_domain(a), s3_domain(b)) == 0;
}

/* The forms are [bucket.]s3.REGION.amazonaws.com and [bucket.]s3-REGION.amazonaws.com. */
const char *s3_region_of_host(const char *host, arena *a)
{
    const char *end = strstr(host, ".amazonaws."), *from = end;
    if (!end)
        return "";
    while (from > host && from[-1] != '.' && from[-1] != '/')
        from--;
    from += strncmp(from, "s3-", strlen("s3-")) == 0 ? strlen("s3-") : 0;
    const char *label = arena_str(a, bytes_of(from, (size_t)(end - from)));
    return strchr(label, '-') ? label : "";
}
