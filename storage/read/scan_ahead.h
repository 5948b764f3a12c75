/* scan_ahead.h: prefetches what a scan will read from its files, so that the disk reads overlap.
 *
 * An early read saves time, but a needless one costs the disk as much as any. So a file is started
 * only if the merge is sure to open it: the sources before it cannot fill the reader's demand, even
 * if each has as many rows as the largest partition of its file. This is only advice, and changes
 * no result. It applies to scans that have a `reader`.
 *
 * Thread:  that of the scan.
 * Suspend: functions marked co_fn, for index pages.
 */
#pragma once
#include "storage/read/scan.h"

/* Finds the sources of the heap that the merge is sure to open. */
typedef struct scan_forecast {
    scan_demand left; /* the least demand that the sources so far leave unmet */
    bytes first_key;  /* of the file that the merge opens now */
    unsigned n_first; /* sources that wait for this key */
} scan_forecast;

scan_forecast scan_forecast_begin(const scan *s, const scan_source *first);
/* Whether the merge is sure to reach source x before the read has all that it wants. If so, deducts
 * what x can supply from the forecast. Call it for the sources in the order of the merge. */
bool scan_forecast_reaches(scan_forecast *f, const scan *s, scan_source *x);
/* Starts the first reads of those sources that are files and were not started before. It
 * overwrites the array. */
void co_fn scan_start_files(scan *s, scan_source **sources, unsigned n);
/* Tells an open file where the scan ends, and how much it will take. */
void scan_advise_file(const scan *s, scan_source *x);
