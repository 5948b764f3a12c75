/* Any bytes as a commit log segment: read to the end, every mutation decoded and encoded again; and
 * as a segment made whole again (record headers recomputed), so that damage in the bodies gets past
 * the checksums; and as a buffer file beside a segment. */
#include "base/hash.h"
#include "base/must.h"
#include "model/mutation.h"
#include "storage/format/segment.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_mutation(bytes encoded)
{
    arena a;
    mutation m, again;
    err_info e;
    buf once = {0}, twice = {0};
    arena_init(&a, 4096);
    if (mutation_decode(encoded, &a, &m, &e) == 0) {
        mutation_encode(&m, &once);
        must(mutation_decode(buf_view(&once), &a, &again, &e) == 0);
        mutation_encode(&again, &twice);
        must(bytes_eq(buf_view(&once), buf_view(&twice)));
    }
    buf_done(&once);
    buf_done(&twice);
    arena_done(&a);
}

static void check_content(const record *r)
{
    size_t at = 0;
    uuid table;
    bytes m;
    while (record_next(r, &at, &table, &m, NULL) > 0) {
        must(m.p + m.n <= r->content.p + r->content.n);
        check_mutation(m);
    }
}

static void read_segment(bytes file)
{
    segment_reader s;
    record r;
    err_info e;
    int result = segment_open(&s, file, 1, &e);
    while (result >= 0 && (result = segment_next(&s, &r, &e)) > 0) {
        must(r.end <= file.n && r.offset < r.end);
        check_content(&r);
    }
    must(result == 0 || result == ERR_CORRUPT);
}

static void read_to_end(segment_reader *s)
{
    record r;
    int result;
    while ((result = segment_next(s, &r, NULL)) > 0)
        ;
    must(result == 0);
}

/* Returns the end of the first `kept` bytes of a segment, once a buffer file has extended them.
 * Whatever that file holds, the segment's own records stay as they are. */
static uint64_t extended_end(bytes whole, size_t kept, bytes buffer)
{
    buf content = {0};
    segment_reader s;
    buf_put(&content, whole.p, kept);
    must(segment_open(&s, buf_view(&content), 1, NULL) == 0);
    read_to_end(&s);
    uint64_t own_end = s.end;
    size_t added = segment_extend(&s, &content, buffer);
    must(memcmp(content.p, whole.p, own_end) == 0);
    record r;
    while (segment_next(&s, &r, NULL) > 0)
        must(r.offset >= own_end);
    must(s.end <= own_end + added);
    buf_done(&content);
    return s.end;
}

/* An append of all records was cut short at a place that the input chooses. */
static void extend_framed(bytes whole, bytes data)
{
    size_t records = whole.n - SEGMENT_HEADER;
    size_t kept = SEGMENT_HEADER + hash_crc32(0, data) % (records + 1);
    buf buffer = {0};
    buffer_put_header(buf_reserve(&buffer, BUFFER_HEADER), 1, SEGMENT_HEADER);
    buffer.n = BUFFER_HEADER;
    buf_put(&buffer, whole.p + SEGMENT_HEADER, records);
    must(extended_end(whole, kept, buf_view(&buffer)) == whole.n);
    buffer_put_header(buffer.p, 2, SEGMENT_HEADER);
    must(extended_end(whole, kept, buf_view(&buffer)) <= kept);
    extended_end(whole, kept, data);
    buf_done(&buffer);
}

/* Two records out of the input, framed properly. */
static void read_framed(bytes data)
{
    buf b = {0};
    segment_put_header(&b, 1, 0, data.n & 1);
    size_t half = data.n / 2;
    bytes parts[2] = {bytes_of(data.p, half), bytes_of(data.p + half, data.n - half)};
    for (int i = 0; i < 2; i++) {
        if (parts[i].n < RECORD_BODY_MIN)
            continue;
        size_t at = b.n;
        buf_reserve(&b, RECORD_HEADER + parts[i].n);
        memcpy(b.p + at + RECORD_HEADER, parts[i].p, parts[i].n);
        record_frame(b.p + at, 1, at, (uint32_t)parts[i].n, SEGMENT_HEADER);
        b.n += RECORD_HEADER + parts[i].n;
    }
    read_segment(buf_view(&b));
    extend_framed(buf_view(&b), data);
    buf_done(&b);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    bytes b = bytes_of(data, size);
    read_segment(b);
    read_framed(b);
    check_mutation(b);
    return 0;
}
