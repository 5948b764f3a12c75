/* What a node reads from a backup destination, and the settings that lead to it. The first byte
 * selects the parser. */
#include "config/backup.h"
#include "base/must.h"
#include "server/backup/catalog/saved_schema.h"
#include "server/backup/destination/container_role.h"
#include "server/backup/destination/credentials.h"
#include "server/backup/destination/s3_client.h"
#include "server/backup/destination/seal.h"
#include "server/backup/jobs/roles.h"
#include "server/backup/restore/replay.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void must_stay_inside(const char *object)
{
    must(!strstr(object, "/.") && !strstr(object, "//"));
}

static void manifest(bytes in, arena *a)
{
    backup_manifest m;
    if (backup_manifest_decode(in, a, &m))
        must_stay_inside(part_object(&m.id, &m.hosts[0].id, a));
}

static void part(bytes in, arena *a)
{
    backup_part p;
    if (backup_part_decode(in, a, &p))
        for (unsigned i = 0; i < p.n_tables; i++)
            must(p.tables[i].ranges < p.n_lists);
}

static void definitions(bytes in, arena *a)
{
    static node owner;
    backup_task t = {.node = &owner};
    saved_schema saved;
    schema *built = NULL;
    if (!owner.fixed)
        owner.fixed = schema_system(PARTITIONER_MURMUR3);
    if (!saved_schema_decode(in, a, &saved))
        return;
    must(saved_schema_build(owner.fixed, &saved.rows, a, &built, &t.err) == 0 || *t.err.text);
    must(roles_check(&t, saved.roles) == 0 || *t.err.text);
    schema_unref(built);
    arena_done(&t.arena);
}

static void log_records(bytes in, arena *a)
{
    log_status status;
    reader r = reader_of(in);
    log_status_decode(in, a, &status);
    replay_plan plan = replay_plan_decode(&r, a);
    for (unsigned i = 0; i < plan.n_events && !r.bad; i++)
        replay_truncates_part(&plan, &plan.events[i].host, &(part_table){plan.events[i].table});
}

static int discard(void *arg, bytes piece, err_info *err)
{
    (void)arg, (void)piece, (void)err;
    return 0;
}

static void sealed(bytes in, arena *a)
{
    err_info err = {0};
    object_sink sink = {discard};
    unsealer *u = unsealer_new(arena_new(a, seal_keys), "backups/first/manifest", &sink);
    must((unsealer_write(u, in, &err) == 0 && unsealer_finish(u, &err) == 0) || *err.text);
    unsealer_free(u);
}

static void listing(bytes in, arena *a)
{
    for (bytes item; (item = s3_xml_next(&in, "Contents")).p;) {
        record_name name = record_name_parse(s3_xml_text(item, "Key", a), a);
        if (name.id.name)
            must_stay_inside(manifest_object(name.id.name, a));
    }
}

static void secrets(bytes in, arena *a)
{
    seal_keys keys;
    s3_credentials credentials;
    s3_credentials_parse_file(in, "file", "default", a, &credentials, NULL);
    must(seal_keys_parse(in, &keys, NULL) < 0 || keys.n > 0);
    if (s3_credentials_parse_output(in, a, &credentials, NULL) == 0)
        must(credentials.key_id && credentials.secret);
}

static void settings(bytes in, arena *a)
{
    backup_location location;
    backup_schedule schedule;
    must(!container_role_url_is_safe(arena_str(a, in)) || in.p[0] == 'h');
    if (!backup_location_parse(arena_str(a, in), a, &location))
        must(location.directory ? *location.directory == '/' : !strstr(location.prefix, "/../"));
    if (!backup_schedule_parse(arena_str(a, in), &schedule))
        must(backup_schedule_next(&schedule, 1800000000000) > 1800000000000);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static void (*const parsers[])(bytes, arena *) = {manifest, part,    definitions, log_records,
                                                      sealed,   listing, secrets,     settings};
    arena a = {0};
    if (size)
        parsers[data[0] % ARRAY_LEN(parsers)](bytes_of(data + 1, size - 1), &a);
    arena_done(&a);
    return 0;
}
