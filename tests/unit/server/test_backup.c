/* The pure parts of backups: settings, sealed objects, and the choice of commit log segments. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <time.h>

#include <cmocka.h>

#include "base/must.h"
#include "config/backup.h"
#include "server/backup/catalog/log_coverage.h"
#include "server/backup/destination/container_role.h"
#include "server/backup/destination/credentials.h"
#include "server/backup/destination/seal.h"
#include "tests/unit/test_main.h"

#define KEY_A "0123456789abcdef0123456789abcdef"
#define KEY_B "fedcba9876543210fedcba9876543210"
enum { CHUNK = 64 << 10, HEADER = 32, TAG = 16 };

/* ---- settings ---- */

static int64_t time_ms(const char *text)
{
    struct tm t = {0};
    assert_non_null(strptime(text, "%Y-%m-%d %H:%M", &t));
    return (int64_t)timegm(&t) * 1000;
}

static void schedules_name_their_next_time(void **state)
{
    static const char *const cases[][3] = {
        {"hourly", "2026-03-31 11:00", "2026-03-31 12:00"},
        {"@daily", "2026-12-31 23:59", "2027-01-01 00:00"},
        {"weekly", "2026-03-31 11:00", "2026-04-05 00:00"},
        {"6h", "2026-03-31 11:00", "2026-03-31 12:00"},
        {"30 2 * * *", "2026-03-31 02:30", "2026-04-01 02:30"},
        {"*/20 9-17 * * 1-5", "2026-04-03 17:40", "2026-04-06 09:00"},
        {"0 0 * * 7", "2026-03-31 11:00", "2026-04-05 00:00"},
        {"0 0 15 * 4", "2026-03-31 11:00", "2026-04-02 00:00"}, /* either day field */
        {"0 0 29 2 *", "2026-03-31 11:00", "2028-02-29 00:00"},
    };
    static const char *const refused[] = {
        "", "0s", "often", "* * * *", "* * * * * *", "60 * * * *", "*/0 * * * *", "0 0 30 2 *"};
    backup_schedule s;
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_null(backup_schedule_parse(cases[i][0], &s));
        assert_int_equal(backup_schedule_next(&s, time_ms(cases[i][1])), time_ms(cases[i][2]));
    }
    for (size_t i = 0; i < ARRAY_LEN(refused); i++)
        assert_non_null(backup_schedule_parse(refused[i], &s));
}

static void locations_have_no_credentials_and_no_way_up(void **state)
{
    static const char *const refused[] = {
        "/backups",        "file://backups",      "file:///",
        "s3://",           "s3://key:secret@b",   "s3://b/a/../c",
        "s3://b?secret=1", "s3://b?region=a%0Ab", "s3://b?endpoint=http://key:secret@host"};
    arena a = {0};
    backup_location l;
    (void)state;
    assert_null(backup_location_parse("file:///my%20backups/", &a, &l));
    assert_string_equal(l.directory, "/my backups");
    assert_null(backup_location_parse("s3://b//x/y?region=r&endpoint=http://[::1]:9000", &a, &l));
    assert_string_equal(l.prefix, "x/y/");
    assert_string_equal(l.endpoint, "http://[::1]:9000");
    for (size_t i = 0; i < ARRAY_LEN(refused); i++)
        assert_non_null(backup_location_parse(refused[i], &a, &l));
    arena_done(&a);
}

static void only_the_url_selects_a_source_of_credentials(void **state)
{
    arena a = {0};
    backup_location l;
    (void)state;
    assert_null(backup_location_parse("s3://b?credentials=instance-role", &a, &l));
    assert_int_equal(l.credentials, BACKUP_CREDENTIALS_INSTANCE_ROLE);
    assert_null(backup_location_parse("s3://b?region=r&credentials=pod-identity", &a, &l));
    assert_int_equal(l.credentials, BACKUP_CREDENTIALS_CONTAINER_ROLE);
    assert_null(backup_location_parse("s3://b", &a, &l));
    assert_int_equal(l.credentials, BACKUP_CREDENTIALS_DEFAULT);
    assert_non_null(backup_location_parse("s3://b?credentials=key:secret", &a, &l));
    assert_non_null(backup_location_parse("s3://b?credentials=", &a, &l));
    arena_done(&a);
}

/* This only parses text, and sends no request. */
static void a_pods_token_leaves_the_machine_only_with_tls(void **state)
{
    static const char *const safe[] = {"http://127.0.0.1", "http://127.1.2.3:80/v1/credentials",
                                       "http://localhost/", "http://[::1]:80/a",
                                       "https://agent.invalid/a"};
    static const char *const unsafe[] = {"",
                                         "http://",
                                         "http://[",
                                         "127.0.0.1",
                                         "file:///token",
                                         "http://agent.invalid/",
                                         "http://192.0.2.1/",
                                         "http://127.0.0.1.invalid/",
                                         "http://127.0.0.1@agent.invalid/",
                                         "http://127.0.0.1:80@agent.invalid/",
                                         "http://[::1]@agent.invalid/"};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(safe); i++)
        assert_true(container_role_url_is_safe(safe[i]));
    for (size_t i = 0; i < ARRAY_LEN(unsafe); i++)
        assert_false(container_role_url_is_safe(unsafe[i]));
}

static void a_relative_uri_is_of_the_ecs_agent(void **state)
{
    arena a;
    (void)state;
    arena_init(&a, 256);
    const char *url = container_role_url("/v2/credentials/a", "http://127.0.0.1/", &a);
    assert_string_equal(url, "http://169.254.170.2/v2/credentials/a");
    assert_true(container_role_url_is_safe(url));
    assert_false(container_role_url_is_safe(container_role_url("@agent.invalid/", NULL, &a)));
    assert_null(container_role_url(NULL, NULL, &a));
    arena_done(&a);
}

static void credentials_files_keep_their_secrets_whole(void **state)
{
    arena a = {0};
    s3_credentials c;
    err_info e = {0};
    const char *profile = arena_printf(&a, "p%060d", 1),
               *token = arena_printf(&a, "a;#%09000d=", 2);
    const char *file = arena_printf(
        &a,
        "\ufeffA title\r\nregion = r\r\n[ profile %s ]\n"
        "aws_access_key_id: 'id' # remark\n  aws_session_token=%s\rcredential_process = a ; b #c\n"
        "[%s2]\naws_access_key_id = other",
        profile, token, profile);
    (void)state;
    assert_int_equal(s3_credentials_parse_file(bytes_str(file), "f", profile, &a, &c, &e), 0);
    assert_string_equal(c.key_id, "id");
    assert_string_equal(c.token, token);
    assert_string_equal(c.process, "a ; b #c");
    assert_null(c.region);
    assert_int_equal(s3_credentials_parse_file(bytes_str(file), "f", "default", &a, &c, &e), 0);
    assert_string_equal(c.region, "r");
    assert_int_equal(s3_credentials_parse_file(BYTES_LIT("[\0"), "f", "default", &a, &c, &e),
                     ERR_CONFIG);
    arena_done(&a);
}

/* ---- sealed objects ---- */

static seal_keys keys_of(const char *file)
{
    seal_keys k = {0};
    if (file)
        assert_int_equal(seal_keys_parse(bytes_str(file), &k, NULL), 0);
    return k;
}

/* Backwards and in odd pieces, as the retries of an upload may read it. */
static bytes seal(const char *key_file, bytes content, arena *a)
{
    seal_keys k = keys_of(key_file);
    object_source plain = object_source_of_bytes(&content), stored;
    sealer *s = sealer_new(&k, "name", (uint8_t[SEAL_SALT_BYTES]){1}, &plain, &stored);
    uint8_t *p = arena_array(a, uint8_t, stored.size);
    for (size_t end = stored.size, n; end; end -= n) {
        n = end < 50001 ? end : 50001;
        assert_int_equal(stored.read(stored.arg, end - n, p + end - n, n, NULL), 0);
    }
    sealer_free(s);
    return bytes_of(p, stored.size);
}

static int expect_piece(void *arg, bytes piece, err_info *err)
{
    bytes *rest = arg;
    (void)err;
    assert_true(piece.n <= rest->n);
    assert_memory_equal(piece.p, rest->p, piece.n);
    *rest = bytes_from(*rest, piece.n);
    return 0;
}

/* Fails the test if anything but the content comes out. */
static int unseal(const char *key_file, const char *name, bytes stored, bytes content)
{
    seal_keys k = keys_of(key_file);
    object_sink sink = {expect_piece, &content};
    unsealer *u = unsealer_new(&k, name, &sink);
    int r = unsealer_write(u, stored, NULL);
    r = r < 0 ? r : unsealer_finish(u, NULL);
    unsealer_free(u);
    assert_true(r < 0 || content.n == 0);
    return r;
}

static void check_damage(const char *key_file, bytes stored, bytes content)
{
    const size_t places[] = {0, 5, 20, HEADER, stored.n / 2, stored.n - TAG, stored.n - 1};
    for (size_t i = 0; i < ARRAY_LEN(places); i++) {
        uint8_t *p = (uint8_t *)stored.p + places[i];
        assert_true(unseal(key_file, "name", bytes_of(stored.p, places[i]), content) < 0);
        *p ^= 1;
        assert_true(unseal(key_file, "name", stored, content) < 0);
        *p ^= 1;
    }
    assert_int_equal(unseal(key_file, "other name", stored, content), ERR_CORRUPT);
}

static void sealed_objects_open_only_unchanged(void **state)
{
    static const size_t sizes[] = {0, 1, CHUNK - 1, CHUNK, CHUNK + 1, 2 * CHUNK};
    arena a = {0};
    uint8_t *p = arena_array(&a, uint8_t, 2 * CHUNK);
    (void)state;
    for (size_t i = 0; i < 2 * CHUNK; i++)
        p[i] = (uint8_t)(i % 251);
    for (size_t i = 0; i < 2 * ARRAY_LEN(sizes); i++) {
        const char *key_file = i % 2 ? KEY_A : NULL;
        bytes content = bytes_of(p, sizes[i / 2]), stored = seal(key_file, content, &a);
        assert_int_equal(unseal(key_file, "name", stored, content), 0);
        check_damage(key_file, stored, content);
    }
    arena_done(&a);
}

static void the_first_key_encrypts_and_all_decrypt(void **state)
{
    arena a = {0};
    bytes content = BYTES_LIT("a secret row"), stored = seal(KEY_A "\r\n" KEY_B, content, &a);
    (void)state;
    assert_null(memmem(stored.p, stored.n, content.p, content.n));
    assert_int_equal(unseal("# new\n" KEY_B "\n " KEY_A " \n", "name", stored, content), 0);
    assert_int_equal(unseal(KEY_B, "name", stored, content), ERR_CONFIG);
    assert_int_equal(unseal(NULL, "name", stored, content), ERR_CONFIG);
    assert_int_equal(unseal(KEY_A, "name", seal(NULL, content, &a), content), ERR_CONFIG);
    arena_done(&a);
}

/* ---- commit logs ---- */

enum { MINUTE = 60000, START = 100 * MINUTE, NODES = 3 };

/* Three nodes with a backup at START, whose logs are complete for an hour. */
typedef struct fixture {
    arena arena;
    backup_host hosts[NODES];
    backup_manifest backup;
    log_member members[NODES][NODES];
    log_gap gaps[NODES][LOG_GAPS_MAX];
    host_log logs[NODES];
    cluster_log related;
} fixture;

static int set_up(void **state)
{
    fixture *x = *state = calloc(1, sizeof *x);
    for (int i = 0; i < NODES; i++) {
        x->hosts[i] = (backup_host){{{i + 1}}, "address", true, START};
        for (int k = 0; k < NODES; k++)
            x->members[k][i].host = x->hosts[i].id;
        x->logs[i] =
            (host_log){x->hosts[i].id,
                       {START - 1, START + 60 * MINUTE, 1, NODES, 0, x->members[i], x->gaps[i]}};
    }
    x->backup = (backup_manifest){{"b", START}, .n_hosts = NODES, .hosts = x->hosts};
    return 0;
}

static int tear_down(void **state)
{
    arena_done(&((fixture *)*state)->arena);
    free(*state);
    return 0;
}

static log_holes holes_at(fixture *x, int64_t at_ms)
{
    x->related = cluster_log_of(&(cluster_log){NODES, x->logs}, &x->backup, &x->arena);
    return log_holes_find(&x->related, &x->backup, at_ms, &x->arena);
}

/* In minutes after the backup. */
static int64_t end_of(fixture *x, int at_minute, unsigned tolerated)
{
    log_holes holes = holes_at(x, START + at_minute * MINUTE);
    return (log_holes_end(&holes, tolerated) + 1 - START) / MINUTE;
}

static void add_gap(fixture *x, int node, gap_kind kind, int from_minute, int to_minute)
{
    log_status_add_gap(&x->logs[node].status,
                       (log_gap){kind, START + from_minute * MINUTE, START + to_minute * MINUTE});
}

static void a_replay_takes_the_segments_between_the_backup_and_the_time(void **state)
{
    fixture *x = *state;
    log_object objects[6];
    for (int64_t i = 0; i < 6; i++)
        objects[i] = (log_object){(uint64_t)i + 1, START + (i - 3) * 10 * MINUTE,
                                  START + (i - 2) * 10 * MINUTE};
    x->logs[0].objects = objects;
    x->logs[0].status.next = (x->logs[0].n = 6) + 1;
    log_holes holes = holes_at(x, 0);
    unsigned stated = holes.n;
    assert_int_equal(host_log_start(x->logs, &x->backup).first, 2);
    assert_int_equal(log_holes_select(&holes, x->related.hosts, START + 5 * MINUTE), 4);
    assert_int_equal(holes.n, stated);
    x->hosts[0].log_number = 2; /* the clock was behind when that one was uploaded */
    assert_int_equal(host_log_start(x->logs, &x->backup).first, 1);

    objects[4] = objects[5];
    for (x->logs[0].n = 5; x->logs[0].n >= 4; x->logs[0].n--) {
        holes = holes_at(x, 0);
        log_holes_select(&holes, x->related.hosts, START + 25 * MINUTE);
        assert_non_null(strstr(holes.p[holes.n - 1].why, "/000000000005-*"));
        assert_int_equal(log_holes_end(&holes, 0), START);
        assert_int_equal(log_holes_end(&holes, 1), START + 60 * MINUTE);
    }
}

static void the_log_ends_where_too_many_nodes_are_missing(void **state)
{
    fixture *x = *state;
    for (int i = 0; i < NODES; i++)
        x->logs[i].status.until_ms = START + 10 * (i + 1) * MINUTE;
    assert_int_equal(end_of(x, 0, 0), 10);
    assert_int_equal(end_of(x, 0, 1), 20);
    assert_int_equal(end_of(x, 0, 9), 30);
    x->members[2][0].left_ms = START + 15 * MINUTE; /* the first node was removed */
    assert_int_equal(end_of(x, 0, 0), 10);
    assert_int_equal(end_of(x, 0, 1), 30);
    x->logs[0].status.has_left = true; /* it was decommissioned */
    assert_int_equal(end_of(x, 0, 0), 20);
    x->logs[1].status.since_ms = START + 1; /* the second began after the backup */
    assert_int_equal(end_of(x, 0, 0), 0);
}

static void lost_records_count_while_they_overlap(void **state)
{
    fixture *x = *state;
    add_gap(x, 0, GAP_DISCARDED, -9, -1);
    assert_int_equal(end_of(x, 0, 0), 60);
    add_gap(x, 0, GAP_DISCARDED, 10, 20);
    add_gap(x, 1, GAP_REPLACED, 30, 40);
    assert_int_equal(end_of(x, 0, 0), 10);
    assert_int_equal(end_of(x, 0, 1), 60);
    add_gap(x, 2, GAP_DISCARDED, 35, 50);
    assert_int_equal(end_of(x, 0, 1), 35);
}

static void a_wrong_clock_counts_only_for_the_times_that_it_concerns(void **state)
{
    fixture *x = *state;
    add_gap(x, 0, GAP_CLOCK, 10, 20);
    assert_int_equal(end_of(x, 15, 0), 10);
    assert_int_equal(end_of(x, 15, 1), 60);
    assert_int_equal(end_of(x, 25, 0), 60);
    add_gap(x, 0, GAP_CLOCK, -5, 1); /* it was set back after the backup */
    assert_true(host_log_start(x->logs, &x->backup).replay_ms <= START - 5 * MINUTE);
}

static void a_status_forgets_no_gap(void **state)
{
    fixture *x = *state;
    log_status read;
    buf encoded = {0};
    for (int i = 0; i < 2 * LOG_GAPS_MAX; i++)
        add_gap(x, 0, i == 1 ? GAP_DISCARDED : GAP_CLOCK, 2 * i, 2 * i + 1);
    log_status_encode(&x->logs[0].status, &encoded);
    assert_true(log_status_decode(buf_view(&encoded), &x->arena, &read));
    assert_int_equal(read.n_gaps, LOG_GAPS_MAX);
    assert_true(read.gaps->kind == GAP_DISCARDED && read.gaps->from_ms == START + 2 * MINUTE);
    for (int64_t i = 0; i < 2 * LOG_GAPS_MAX; i++)
        assert_true(i == 1 || log_status_clock_gap(&read, START + 2 * i * MINUTE));
    buf_done(&encoded);
}

#define WITH_LOGS(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(schedules_name_their_next_time),
        cmocka_unit_test(locations_have_no_credentials_and_no_way_up),
        cmocka_unit_test(only_the_url_selects_a_source_of_credentials),
        cmocka_unit_test(a_pods_token_leaves_the_machine_only_with_tls),
        cmocka_unit_test(a_relative_uri_is_of_the_ecs_agent),
        cmocka_unit_test(credentials_files_keep_their_secrets_whole),
        cmocka_unit_test(sealed_objects_open_only_unchanged),
        cmocka_unit_test(the_first_key_encrypts_and_all_decrypt),
        WITH_LOGS(a_replay_takes_the_segments_between_the_backup_and_the_time),
        WITH_LOGS(the_log_ends_where_too_many_nodes_are_missing),
        WITH_LOGS(lost_records_count_while_they_overlap),
        WITH_LOGS(a_wrong_clock_counts_only_for_the_times_that_it_concerns),
        WITH_LOGS(a_status_forgets_no_gap),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
