/* s3_address.h: the URL of a bucket. Only the configuration and a region's name decide its host.
 *
 * Thread: pure.
 */
#pragma once
#include "config/backup.h"

/* Returns the URL without a final slash; the caller frees it. If `endpoint` is NULL, uses Amazon's
 * endpoint in the region's AWS partition. */
char *s3_bucket_url(const backup_location *l, const char *endpoint, const char *region);
bool s3_region_is_valid(const char *region);
/* Returns the domain of Amazon's services in the region's AWS partition. */
const char *s3_domain(const char *region);
/* Whether Amazon serves both regions under one domain, and so with the same credentials. */
bool s3_regions_share_domain(const char *a, const char *b);
/* Returns the region in an Amazon S3 host name or URL, or "" if it has none. */
const char *s3_region_of_host(const char *host, arena *a);
