/* streams.c: see streams.h. */
#include "model/cdc/streams.h"

#include <pthread.h>

#include "model/token.h"

enum { ID_BYTES = 16, SLICE_SHIFT = 56, ID_VERSION = 1, GROUP_SHIFT = 4, NONCE_SHIFT = 26 };
#define SIGN_BIT (UINT64_C(1) << 63)

static uint8_t ids[CDC_STREAMS][ID_BYTES]; /* computed once, at the first use */
static pthread_once_t ids_found = PTHREAD_ONCE_INIT;

static unsigned slice_of(uint64_t token)
{
    return (unsigned)((token ^ SIGN_BIT) >> SLICE_SHIFT);
}

int64_t cdc_stream_range_end(unsigned index)
{
    return (int64_t)(((((uint64_t)index + 1) << SLICE_SHIFT) - 1) ^ SIGN_BIT);
}

static void find_ids(void)
{
    for (unsigned i = 0; i < CDC_STREAMS; i++) {
        uint64_t nonce = 0, group = i / CDC_GROUP_STREAMS;
        put_be64(ids[i], (uint64_t)cdc_stream_range_end(i));
        do
            put_be64(ids[i] + 8, nonce++ << NONCE_SHIFT | group << GROUP_SHIFT | ID_VERSION);
        while (slice_of((uint64_t)token_murmur3(bytes_of(ids[i], ID_BYTES))) != i);
    }
}

bytes cdc_stream_id(unsigned index)
{
    pthread_once(&ids_found, find_ids);
    return bytes_of(ids[index], ID_BYTES);
}

bytes cdc_stream_of(bytes partition_key)
{
    return cdc_stream_id(slice_of((uint64_t)token_murmur3(partition_key)));
}

bool cdc_is_stream(bytes partition_key)
{
    return partition_key.n == ID_BYTES &&
           bytes_eq(partition_key, cdc_stream_id(slice_of(get_be64(partition_key.p))));
}
