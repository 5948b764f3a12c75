/* Which ranges a damaged backup covers, how far the logs continue one, and the URL of a bucket. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/must.h"
#include "server/backup/catalog/log_coverage.h"
#include "server/backup/destination/s3_address.h"
#include "server/backup/jobs/coverage.h"
#include "tests/unit/test_main.h"

static arena room;

/* "bd" is the keys from "b" up to "d". '<' and '>' are the ends of the ring. */
static key_ranges ranges_of(const char *text)
{
    key_ranges r = {0};
    for (; *text; text += 2)
        key_ranges_add(&r,
                       (key_range){text[0] == '<' ? BYTES_EMPTY : bytes_of(text, 1),
                                   text[1] == '>' ? BYTES_NULL : bytes_of(text + 1, 1)},
                       &room);
    return r;
}

static const char *text_of(key_ranges r)
{
    const char *text = "";
    for (const key_range *k = r.p; k < r.p + r.n; k++)
        text = arena_printf(&room, "%s%c%c", text, k->from.n ? k->from.p[0] : '<',
                            k->to.p ? k->to.p[0] : '>');
    return text;
}

typedef struct replica {
    const char *held; /* NULL: there is no part; "": the part lacks the table */
    const char *damaged, *behind;
} replica;

static backup_contents contents_of(const replica *replicas, unsigned n)
{
    backup_manifest *m = arena_new(&room, backup_manifest);
    backup_contents c = {m, .parts = arena_array(&room, backup_part, n)};
    m->n_hosts = n;
    for (const replica *x = replicas; x < replicas + n; x++) {
        key_ranges *held = arena_new(&room, key_ranges);
        part_table *t = arena_new(&room, part_table);
        if (!x->held)
            continue;
        *held = ranges_of(x->held);
        t->damaged = ranges_of(x->damaged ? x->damaged : "");
        t->behind = ranges_of(x->behind ? x->behind : "");
        c.parts[c.n_parts++] = (backup_part){.n_lists = 1, *x->held != 0, held, t};
    }
    return c;
}

static void a_range_needs_a_complete_replica_in_every_quorum(void **state)
{
    static const struct {
        unsigned factor;
        replica replicas[3];
        const char *lost, *doubtful, *trusted; /* the last of the first replica */
    } cases[] = {
        {3, {{"<>", "bf"}, {"<>"}, {"<>"}}, "", "", "<bf>"},
        {3, {{"<>", "bf"}, {"<>", "dh"}, {"<>"}}, "", "df", "<bd>"},
        {3, {{"<>", "bf"}, {"<>", "dh"}, {"<>", "e>"}}, "ef", "defh", "<bd>"},
        {3, {{"<>", "bf"}, {NULL}, {"<>"}}, "", "bf", "<>"},
        {3, {{"<>"}, {NULL}, {NULL}}, "", "<>", "<>"},
        {3, {{"<>", "bf"}, {"<>", NULL, "<d"}, {"<>"}}, "", "bd", "<df>"},
        {3, {{""}, {""}, {NULL}}, "", "", ""},
        {2, {{"<p", "<>"}, {"h>"}, {"<hp>"}}, "", "", ""},
        {2, {{"<p", "<>"}, {NULL}, {"<hp>"}}, "hp", "", "hp"},
        {1, {{"<h"}, {NULL}, {"p>"}}, "hp", "", "<h"},
        {1, {{"<h", NULL, "<>"}, {"hp"}, {"p>"}}, "", "<h", "<h"},
        {5, {{"<>", "bf"}, {"<>"}, {"<>"}}, "", "", "<bf>"}, /* more replicas than nodes */
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        backup_contents c = contents_of(cases[i].replicas, 3);
        table_coverage found = coverage_compute(&c, &(uuid){0}, cases[i].factor, &room);
        c.gaps = &found;
        c.n_gaps = 1;
        assert_string_equal(text_of(found.lost), cases[i].lost);
        assert_string_equal(text_of(found.doubtful), cases[i].doubtful);
        assert_string_equal(text_of(contents_trusted(&c, c.parts, c.parts->tables, &room)),
                            cases[i].trusted);
    }
}

static void a_lost_file_is_named_by_its_tokens(void **state)
{
    static const struct {
        partitioner partitioner;
        uint64_t first, last;
        const char *range;
    } cases[] = {
        {PARTITIONER_MURMUR3, 0x8000000000000100, 0x8000000000000200, "(255,512]"},
        {PARTITIONER_MURMUR3, 0, UINT64_MAX, "(-9223372036854775808,9223372036854775807]"},
        {PARTITIONER_RANDOM, 0, 0, "(-1,18446744073709551615]"},
        {PARTITIONER_BYTE_ORDERED, 0x6100000000000000, 0x6162636465666768, "(61,6162636465666769]"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        part_file f = {.first = cases[i].first, .last = cases[i].last};
        table_coverage gap = {.name = "ks.t", part_file_span(&f, cases[i].partitioner, &room)};
        backup_contents c = {&(backup_manifest){.partitioner = cases[i].partitioner}, .n_gaps = 1,
                             &gap};
        assert_string_equal(strchr(coverage_summary(&c, false, &room), '('), cases[i].range);
    }
}

/* The uploads of both nodes of a backup stop, at 10 s and at 20 s. The second node is then lost,
 * which only the first has seen. A third node joins later, and uploads its log up to 100 s. */
static int64_t end_with_unseen_departure(int64_t third_joined_ms, bool second_has_left)
{
    const uuid first = {{1}}, second = {{2}}, third = {{3}};
    backup_host hosts[] = {{.id = first}, {.id = second}};
    const backup_manifest m = {.id.started_ms = 1000, .n_hosts = 2, .hosts = hosts};
    log_member before[] = {{first}, {second}};
    log_member after[] = {{first, third_joined_ms}, {third, third_joined_ms}};
    host_log all[] = {
        {first, {.until_ms = 10000, .next = 1, .n_members = 2, .members = before}},
        {second,
         {.until_ms = 20000,
          .next = 1,
          .n_members = 2,
          .members = before,
          .has_left = second_has_left}},
        {third, {.until_ms = 100000, .next = 1, .n_members = 2, .members = after}},
    };
    const cluster_log logs = cluster_log_of(&(cluster_log){3, all}, &m, &room);
    const log_holes holes = log_holes_find(&logs, &m, 0, &room);
    if (second_has_left)
        assert_int_equal(cluster_log_find(&logs, &second)->left_ms, 20000);
    return log_holes_end(&holes, 1);
}

static void a_log_that_ends_is_no_departure(void **state)
{
    (void)state;
    assert_int_equal(end_with_unseen_departure(60000, false), 20000);
    assert_int_equal(end_with_unseen_departure(60000, true), 100000);
    assert_int_equal(end_with_unseen_departure(0, false), 100000); /* as release 0.4.0 wrote it */
}

static void a_bucket_has_the_host_of_its_partition(void **state)
{
    static const char *const cases[][2] = {
        {"s3://b/x?region=eu-west-1", "https://b.s3.eu-west-1.amazonaws.com"},
        {"s3://b.c?region=eu-west-1", "https://s3.eu-west-1.amazonaws.com/b.c"},
        {"s3://Old_b?region=us-east-1", "https://s3.us-east-1.amazonaws.com/Old_b"},
        {"s3://b?region=us-gov-west-1&addressing=path", "https://s3.us-gov-west-1.amazonaws.com/b"},
        {"s3://b?region=cn-north-1", "https://b.s3.cn-north-1.amazonaws.com.cn"},
        {"s3://b?region=us-isob-east-1", "https://b.s3.us-isob-east-1.sc2s.sgov.gov"},
        {"s3://b?region=cn-north-1&endpoint=http://h:9/", "http://h:9/b"},
        {"s3://b?endpoint=https://h&addressing=virtual", "https://b.h"},
    };
    backup_location l;
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_null(backup_location_parse(cases[i][0], &room, &l));
        autofree char *url = s3_bucket_url(&l, l.endpoint, l.region);
        assert_string_equal(url, cases[i][1]);
    }
    assert_non_null(backup_location_parse("s3://b?addressing=host", &room, &l));
    assert_string_equal(s3_region_of_host("https://b.s3-eu-west-1.amazonaws.com/x", &room),
                        "eu-west-1");
    assert_string_equal(s3_region_of_host("b.s3.amazonaws.com", &room), "");
    assert_false(s3_region_is_valid("x.example/"));
    assert_false(s3_regions_share_domain("us-east-1", "cn-north-1"));
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_range_needs_a_complete_replica_in_every_quorum),
        cmocka_unit_test(a_lost_file_is_named_by_its_tokens),
        cmocka_unit_test(a_log_that_ends_is_no_departure),
        cmocka_unit_test(a_bucket_has_the_host_of_its_partition),
    };
    arena_init_shared(&room, 4096);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    arena_done(&room);
    return failed;
}
