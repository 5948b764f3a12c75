/* streams.h: the partitions of a change log.
 *
 * The Murmur3 token space is cut into equal slices, each with one stream. They are the same for all
 * tables and all clusters and do not depend on the ring, so one generation is enough. The
 * id of a stream is chosen so that its own token lies in its slice. It therefore has the replicas
 * of its base rows, unless a node's token cuts the slice between them.
 *
 * Thread: any. Format: docs/internals/formats.md, "change data capture".
 */
#pragma once
#include "base/bytes.h"

enum {
    CDC_STREAMS = 256,
    CDC_GROUP_STREAMS = 16, /* readers query this many streams together */
    CDC_CLOSE_US = 500000,  /* a timestamp this close to the clock becomes the cdc$time */
    /* A write is acknowledged only if its log rows were stored within this time of their cdc$time.
     */
    CDC_LATE_US = 2000000,
    /* A reader that stays this far behind misses no acknowledged write. The difference is the
     * allowance for the nodes' clocks. */
    CDC_READER_DELAY_US = 3000000,
};

bytes cdc_stream_id(unsigned index);
/* The stream of a base partition. */
bytes cdc_stream_of(bytes partition_key);
bool cdc_is_stream(bytes partition_key);
/* The last token of a stream's slice. */
int64_t cdc_stream_range_end(unsigned index);
