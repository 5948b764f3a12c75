/* s3_address.h: the URL of a bucket. Only the configuration and a region's name decide its host.
 *
 * Thread: pure.
 */
#pragma once
#include "config/backup.h"

/* Without a final slash; malloc. endpoint NULL: Amazon's, in the partition of the region. */
char *s3_bucket_url(const backup_location *l, const char *endpoint, const char *region);
bool s3_region_is_valid(const char *region);
/* Whether Amazon serves both regions under one domain, and so with the same credentials. */
bool s3_regions_share_domain(const char *a, const char *b);
/* The region in a host name or a URL of Amazon S3; "": it has none. */
const char *s3_region_of_host(const char *host, arena *a);
