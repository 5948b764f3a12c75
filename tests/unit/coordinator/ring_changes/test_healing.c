/* Corrupt SSTables heal from the other replicas, and no deleted row returns. */
#include <stdio.h>

#include "coordinator/recovery/heal.h"
#include "server/membership/leaving.h"
#include "storage/storage.h"
#include "tests/unit/coordinator/small_ring.h"
#include "tests/unit/test_main.h"

enum { ROWS = 20, DELETED = 10, VICTIM = 2, POLL_MS = 100, PATIENCE_MS = 120000, QUIET_MS = 40000 };
enum { IN_A_BLOCK = 20, IN_THE_FOOTER = -12 }; /* offsets; a negative one counts from the end */

#define CONFIG "hinted_handoff_enabled: false\n"
#define AWAIT(r, condition)                                                                        \
    for (unsigned waited_ms = 0; !(condition); waited_ms += POLL_MS) {                             \
        check(waited_ms < PATIENCE_MS);                                                            \
        small_ring_sleep_ms(r, POLL_MS);                                                           \
    }

typedef struct victim_file {
    unsigned member;
    uuid table;
    char path[256];
} victim_file;

static void co_fn run(small_ring *r, unsigned member, consistency cl, const char *text)
{
    check(small_ring_query(r, member, cl, text) == 0);
}

static void co_fn run_for_keys(small_ring *r, const char *start, unsigned n)
{
    char text[120];
    for (unsigned k = 0; k < n; k++) {
        snprintf(text, sizeof text, "%s k = %u", start, k);
        run(r, 0, CL_ALL, text);
    }
}

/* ---- files ---- */

static uuid table_id(small_ring *r, const char *keyspace, const char *name)
{
    schema *s = coordinator_newest_schema(r->members[0].node->coordinator);
    const table *t = schema_table(s, keyspace, name);
    uuid id = t->id;
    schema_unref(s);
    return id;
}

static void note_newest(void *arg, const char *name)
{
    char *newest = arg;
    if (strstr(name, "-Data.ldb") && strtoull(name, NULL, 10) > strtoull(newest, NULL, 10))
        snprintf(newest, 64, "%s", name);
}

static int co_fn flush_here(coordinator *c, request *rq, const table *t, const void *arg)
{
    victim_file *f = (victim_file *)arg;
    char newest[64] = "";
    (void)t;
    int r = storage_flush(c->storage, &f->table, rq->err);
    const char *directory = storage_directory(c->storage, &f->table, rq->arena);
    env_list(rq->env, directory, note_newest, newest, NULL);
    snprintf(f->path, sizeof f->path, "%s/%s", directory, newest);
    return r;
}

/* Returns the table's newest file. */
static victim_file co_fn flush(small_ring *r, unsigned member, uuid table)
{
    victim_file f = {member, table};
    check(small_ring_call(r, member, flush_here, &f) == 0);
    return f;
}

static int co_fn compact(coordinator *c, request *rq, const table *t, const void *arg)
{
    (void)arg;
    return storage_compact(c->storage, &t->id, rq->err);
}

static int co_fn verify(coordinator *c, request *rq, const table *t, const void *arg)
{
    storage_verified found;
    (void)t;
    int r = storage_verify_with(c->storage, rq, arg, &(verify_options){0}, &found);
    return r < 0 ? r : (int)found.n_faults;
}

static int co_fn scrub(coordinator *c, request *rq, const table *t, const void *arg)
{
    return heal_table(c, rq, &t->id, *(const heal_mode *)arg, &(storage_scrubbed){0});
}

static env *disk_of(small_ring *r, const victim_file *f)
{
    return sim_node_env(r->members[f->member].host);
}

static void flip(small_ring *r, const victim_file *f, int offset)
{
    file *opened;
    uint64_t size;
    check(env_open(disk_of(r, f), f->path, FILE_READ, &opened, NULL) == 0);
    file_size(opened, &size, NULL);
    file_close(opened);
    uint64_t at = offset < 0 ? size - (uint64_t)-offset : (uint64_t)offset;
    check(sim_node_corrupt(r->members[f->member].host, f->path, at, 1) == 0);
}

static void co_fn corrupt(small_ring *r, const victim_file *f)
{
    flip(r, f, IN_A_BLOCK);
    check(small_ring_call(r, f->member, verify, &f->table) == 1);
}

static bool is_in_use(small_ring *r, const victim_file *f)
{
    return env_exists(disk_of(r, f), f->path);
}

static bool owes(small_ring *r, unsigned member)
{
    return holdings_refuse_any(r->members[member].node->coordinator);
}

static void co_fn await_healed(small_ring *r, const victim_file *f)
{
    const char *name = strrchr(f->path, '/');
    autofree char *kept = xprintf("%.*s/damaged%s", (int)(name - f->path), f->path, name);
    AWAIT(r, !is_in_use(r, f) && !owes(r, f->member));
    check(env_exists(disk_of(r, f), kept));
}

static void co_fn check_untouched(small_ring *r, const victim_file *f)
{
    small_ring_sleep_ms(r, QUIET_MS);
    check(is_in_use(r, f) && !owes(r, f->member));
}

static void kill_others(small_ring *r)
{
    for (unsigned i = 0; i < VICTIM; i++)
        sim_member_crash(&r->members[i], SIM_KILL);
}

static void co_fn start_others(small_ring *r)
{
    for (unsigned i = 0; i < VICTIM; i++)
        small_ring_start(r, i);
}

/* ---- deleted rows ---- */

/* The other replicas have purged the tombstones of the returned file. An older one has the rows. */
static victim_file co_fn write_last_tombstones(small_ring *r)
{
    uuid id = table_id(r, "ks", "t");
    run(r, 0, CL_ONE, "ALTER TABLE ks.t WITH gc_grace_seconds = 1");
    run_for_keys(r, "UPDATE ks.t SET v = 1 WHERE c = 0 AND", ROWS);
    flush(r, VICTIM, id);
    run_for_keys(r, "DELETE FROM ks.t WHERE", DELETED);
    run(r, 0, CL_ALL, "UPDATE ks.t SET v = 2 WHERE k = 15 AND c = 0");
    victim_file f = flush(r, VICTIM, id);
    small_ring_sleep_ms(r, 3000);
    for (unsigned i = 0; i < VICTIM; i++)
        check(small_ring_call(r, i, compact, NULL) == 0);
    return f;
}

static void co_fn check_rows(small_ring *r, consistency cl, size_t n)
{
    check(small_ring_select(r, VICTIM, cl, "SELECT k FROM ks.t") == n);
    check(small_ring_select(r, VICTIM, cl, "SELECT v FROM ks.t WHERE k = 15") == 1);
    check(small_ring_int(r, 0) == 2);
}

static void co_fn heal_after_a_read(small_ring *r)
{
    victim_file f = write_last_tombstones(r);
    kill_others(r);
    flip(r, &f, IN_A_BLOCK);
    run(r, VICTIM, CL_ONE, "INSERT INTO ks.t (k, c, v) VALUES (15, 1, 3)"); /* only here */
    check(small_ring_query(r, VICTIM, CL_ONE, "SELECT k FROM ks.t") < 0);
    check_untouched(r, &f);
    small_ring_start(r, 0);
    check_untouched(r, &f);
    small_ring_start(r, 1);
    await_healed(r, &f);
    kill_others(r);
    check(small_ring_select(r, VICTIM, CL_ONE, "SELECT k FROM ks.t") == ROWS - DELETED + 1);
    check(small_ring_select(r, VICTIM, CL_ONE, "SELECT v FROM ks.t WHERE k = 15") == 2);
    check(small_ring_int(r, 0) == 2);
}

static void co_fn heal_at_the_start(small_ring *r)
{
    victim_file f = write_last_tombstones(r);
    sim_member_stop(&r->members[VICTIM]);
    flip(r, &f, IN_THE_FOOTER);
    small_ring_start(r, VICTIM);
    await_healed(r, &f);
    kill_others(r);
    check_rows(r, CL_ONE, ROWS - DELETED);
}

static void co_fn scrub_by_hand(small_ring *r)
{
    victim_file f = write_last_tombstones(r);
    corrupt(r, &f);
    check_untouched(r, &f);
    kill_others(r);
    check(small_ring_call(r, VICTIM, scrub, &(heal_mode){HEAL_ALL}) == ERR_UNAVAILABLE &&
          is_in_use(r, &f));
    start_others(r);
    small_ring_sleep_ms(r, 5000);
    check(small_ring_call(r, VICTIM, scrub, &(heal_mode){HEAL_ALL}) == 0);
    await_healed(r, &f);
    check_rows(r, CL_ALL, ROWS - DELETED);
}

/* ---- crashes ---- */

static struct {
    sim_node *host;
    vec(sim_disk *) disks;
} cuts;

static void copy_disk(void *arg, sim_op op, const char *path)
{
    (void)arg, (void)op, (void)path;
    vec_push(&cuts.disks, sim_node_copy_disk(cuts.host));
}

/* The node starts from its disk as it was before each sync and each change of a name. */
static void co_fn crash_at_each_step(small_ring *r)
{
    sim_member *m = &r->members[VICTIM];
    victim_file f = write_last_tombstones(r);
    corrupt(r, &f);
    cuts.host = m->host;
    sim_node_watch(m->host, SIM_SYNC | SIM_NAMES, copy_disk, NULL);
    await_healed(r, &f);
    sim_node_watch(m->host, 0, NULL, NULL);
    check(cuts.disks.n > 10);
    m->config->allow_stale_data = true;
    for (size_t i = 0; i < cuts.disks.n; i++) {
        sim_member_crash(m, SIM_KILL);
        sim_node_restore_disk(m->host, cuts.disks.p[i]);
        sim_disk_free(cuts.disks.p[i]);
        sim_member_crash(m, i % 2 ? SIM_LOSE_UNSYNCED : SIM_KILL);
        small_ring_sleep_ms(r, 1500);
        small_ring_start(r, VICTIM);
        check_rows(r, CL_ONE, ROWS - DELETED);
        check_rows(r, CL_ALL, ROWS - DELETED);
        AWAIT(r, !owes(r, VICTIM));
        check(!is_in_use(r, &f));
        check_rows(r, CL_ONE, ROWS - DELETED);
    }
    vec_done(&cuts.disks);
}

/* ---- without a sound replica ---- */

static void co_fn corrupt_all_replicas(small_ring *r)
{
    uuid id = table_id(r, "ks", "t");
    run_for_keys(r, "UPDATE ks.t SET v = 1 WHERE c = 0 AND", ROWS);
    victim_file files[] = {flush(r, 0, id), flush(r, 1, id), flush(r, VICTIM, id)};
    flip(r, &files[0], IN_A_BLOCK);
    flip(r, &files[1], IN_A_BLOCK);
    corrupt(r, &files[VICTIM]);
    for (size_t i = 0; i < ARRAY_LEN(files); i++)
        check_untouched(r, &files[i]);
}

/* The node serves what it has left, and gets the rest when the others return. */
static void co_fn skip_corrupt_rows(small_ring *r)
{
    run_for_keys(r, "UPDATE ks.t SET v = 1 WHERE c = 0 AND", ROWS);
    victim_file f = flush(r, VICTIM, table_id(r, "ks", "t"));
    kill_others(r);
    corrupt(r, &f);
    check(small_ring_call(r, VICTIM, scrub, &(heal_mode){HEAL_OR_SKIP}) == 0);
    check(small_ring_select(r, VICTIM, CL_ONE, "SELECT k FROM ks.t") < ROWS);
    const holdings *h = r->members[VICTIM].node->coordinator->holdings;
    check(h->causes == CAUSE_SKIPPED);
    start_others(r);
    AWAIT(r, !h->causes);
    kill_others(r);
    check(small_ring_select(r, VICTIM, CL_ONE, "SELECT k FROM ks.t") == ROWS);
}

/* Each replica loses another flush of the same keys, so none can read the damaged range. */
static void co_fn corrupt_different_files(small_ring *r)
{
    static const char *const writes[] = {"UPDATE ks.t SET v = 1 WHERE c = 0 AND",
                                         "UPDATE ks.t SET v = 1 WHERE c = 1 AND",
                                         "UPDATE ks.t SET v = 1 WHERE c = 2 AND"};
    const uuid id = table_id(r, "ks", "t");
    victim_file files[ARRAY_LEN(writes)];
    for (unsigned i = 0; i < ARRAY_LEN(files); i++) {
        run_for_keys(r, writes[i], ROWS);
        files[i] = flush(r, i, id);
        flush(r, (i + 1) % 3, id);
        flush(r, (i + 2) % 3, id);
    }
    for (unsigned i = 0; i < ARRAY_LEN(files); i++)
        flip(r, &files[i], IN_A_BLOCK);
    check(small_ring_call(r, VICTIM, verify, &id) == 1);
    for (unsigned i = 0; i < ARRAY_LEN(files); i++)
        await_healed(r, &files[i]);
    kill_others(r);
    check(small_ring_select(r, VICTIM, CL_ONE, "SELECT k FROM ks.t") == ARRAY_LEN(writes) * ROWS);
}

/* ---- beside replicas that lack rows themselves ---- */

static void co_fn corrupt_two_replicas(small_ring *r)
{
    uuid id = table_id(r, "ks", "t");
    run_for_keys(r, "UPDATE ks.t SET v = 1 WHERE c = 0 AND", ROWS);
    victim_file unnoticed = flush(r, 1, id), f = flush(r, VICTIM, id);
    flip(r, &unnoticed, IN_A_BLOCK);
    corrupt(r, &f);
    await_healed(r, &f);
    await_healed(r, &unnoticed);
    kill_others(r);
    check(small_ring_select(r, VICTIM, CL_ONE, "SELECT k FROM ks.t") == ROWS);
}

/* Member 0 misses the rows. The others have them in a file that stays sound. */
static void co_fn write_to_a_quorum(small_ring *r, uuid id)
{
    char text[80];
    run(r, 0, CL_ONE, "ALTER TABLE ks.t WITH gc_grace_seconds = 300");
    sim_member_stop(&r->members[0]);
    for (unsigned k = 0; k < ROWS; k++) {
        snprintf(text, sizeof text, "UPDATE ks.t SET v = 1 WHERE c = 0 AND k = %u", k);
        run(r, 1, CL_QUORUM, text);
    }
    flush(r, 1, id);
    flush(r, VICTIM, id);
    small_ring_start(r, 0);
    small_ring_sleep_ms(r, 5000);
    run_for_keys(r, "DELETE FROM ks.t WHERE c = 1 AND", ROWS);
}

static void co_fn corrupt_both_copies(small_ring *r)
{
    const uuid id = table_id(r, "ks", "t");
    write_to_a_quorum(r, id);
    victim_file unnoticed = flush(r, 1, id), f = flush(r, VICTIM, id);
    flip(r, &unnoticed, IN_A_BLOCK);
    flip(r, &f, IN_A_BLOCK);
    check(small_ring_call(r, 1, verify, &id) == 1 && small_ring_call(r, VICTIM, verify, &id) == 1);
    await_healed(r, &f);
    await_healed(r, &unnoticed);
    check(small_ring_select(r, 0, CL_ALL, "SELECT k FROM ks.t") == ROWS);
}

static int co_fn assassinate_the_second(coordinator *c, request *rq, const table *t,
                                        const void *arg)
{
    const small_ring *r = arg;
    (void)c, (void)t;
    return leaving_assassinate(r->members[0].node, r->members[1].address, rq->err);
}

/* Two nodes remain for a factor of 3, so none is missing. */
static void co_fn corrupt_the_last_copy(small_ring *r)
{
    const uuid id = table_id(r, "ks", "t");
    write_to_a_quorum(r, id);
    sim_member_crash(&r->members[1], SIM_KILL);
    small_ring_sleep_ms(r, QUIET_MS);
    check(small_ring_call(r, 0, assassinate_the_second, r) == 0);
    small_ring_sleep_ms(r, QUIET_MS);
    victim_file f = flush(r, VICTIM, id);
    corrupt(r, &f);
    await_healed(r, &f);
    check(small_ring_select(r, 0, CL_QUORUM, "SELECT k FROM ks.t") == ROWS);
}

static void co_fn set_factor(small_ring *r, unsigned factor)
{
    char text[120];
    snprintf(text, sizeof text,
             "ALTER KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', "
             "'replication_factor': %u}",
             factor);
    run(r, 0, CL_ONE, text);
    check(sim_cluster_await_replication(r->members[0].cluster, PATIENCE_MS * 1000LL));
}

/* The others still have the tombstones of the corrupt file, so no sound file is touched. */
static void co_fn corrupt_young_tombstones(small_ring *r)
{
    const uuid id = table_id(r, "ks", "t");
    run_for_keys(r, "UPDATE ks.t SET v = 1 WHERE c = 0 AND", ROWS);
    const victim_file sound = flush(r, VICTIM, id);
    run_for_keys(r, "DELETE FROM ks.t WHERE", DELETED);
    victim_file f = flush(r, VICTIM, id);
    corrupt(r, &f);
    await_healed(r, &f);
    check(is_in_use(r, &sound));
    kill_others(r);
    check(small_ring_select(r, VICTIM, CL_ONE, "SELECT k FROM ks.t") == ROWS - DELETED);
}

/* The other data center has a quorum of all replicas, but has missed the local writes. */
static void co_fn corrupt_the_only_local_replica(small_ring *r)
{
    enum { FAR = 3 };
    r->members[FAR].config->dc = "far";
    small_ring_start(r, FAR);
    small_ring_sleep_ms(r, QUIET_MS);
    run(r, 0, CL_ONE,
        "ALTER KEYSPACE ks WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': "
        "1, 'far': 1}");
    check(sim_cluster_await_replication(r->members[0].cluster, PATIENCE_MS * 1000LL));
    run(r, 0, CL_ONE, "ALTER TABLE ks.t WITH gc_grace_seconds = 1");
    const uuid id = table_id(r, "ks", "t");
    sim_member_stop(&r->members[FAR]);
    for (unsigned k = 0; k < ROWS; k++) {
        char text[80];
        snprintf(text, sizeof text, "UPDATE ks.t SET v = 1 WHERE c = 0 AND k = %u", k);
        run(r, 0, CL_LOCAL_QUORUM, text);
    }
    flush(r, VICTIM, id);
    r->members[FAR].config->allow_stale_data = true;
    small_ring_start(r, FAR);
    small_ring_sleep_ms(r, 5000);
    run_for_keys(r, "DELETE FROM ks.t WHERE c = 1 AND", ROWS);
    victim_file f = flush(r, VICTIM, id);
    corrupt(r, &f);
    await_healed(r, &f);
    check(small_ring_select(r, 0, CL_LOCAL_QUORUM, "SELECT k FROM ks.t") == ROWS);
}

/* The other replicas were added without their rows. One file of the only copy is corrupt. */
static void co_fn corrupt_beside_unrepaired_replicas(small_ring *r)
{
    const uuid id = table_id(r, "ks", "t");
    run(r, 0, CL_ONE, "ALTER TABLE ks.t WITH gc_grace_seconds = 1");
    set_factor(r, 1);
    run_for_keys(r, "UPDATE ks.t SET v = 1 WHERE c = 0 AND", ROWS);
    flush(r, VICTIM, id);
    set_factor(r, 3);
    run_for_keys(r, "DELETE FROM ks.t WHERE c = 1 AND", ROWS);
    victim_file f = flush(r, VICTIM, id);
    small_ring_sleep_ms(r, 5000);
    corrupt(r, &f);
    await_healed(r, &f);
    check(small_ring_select(r, 0, CL_ALL, "SELECT k FROM ks.t") == ROWS);
}

/* The node that has missed the change meets the corrupt block when it fetches its ranges. */
static void co_fn corrupt_the_source_of_owed_ranges(small_ring *r)
{
    set_factor(r, 2);
    run_for_keys(r, "UPDATE ks.t SET v = 1 WHERE c = 0 AND", ROWS);
    sim_member_crash(&r->members[1], SIM_KILL);
    small_ring_sleep_ms(r, QUIET_MS);
    set_factor(r, 3);
    victim_file f = flush(r, VICTIM, table_id(r, "ks", "t"));
    sim_member_stop(&r->members[VICTIM]); /* which empties its cache */
    flip(r, &f, IN_A_BLOCK);
    small_ring_start(r, VICTIM);
    small_ring_start(r, 1);
    await_healed(r, &f);
    AWAIT(r, !owes(r, 1));
    check(small_ring_select(r, 1, CL_ALL, "SELECT k FROM ks.t") == ROWS);
}

static void co_fn corrupt_the_source_of_a_replacement(small_ring *r)
{
    sim_member *m = &r->members[1];
    sim_disk *empty = sim_node_copy_disk(r->members[3].host);
    run_for_keys(r, "UPDATE ks.t SET v = 1 WHERE c = 0 AND", ROWS);
    victim_file f = flush(r, VICTIM, table_id(r, "ks", "t"));
    flip(r, &f, IN_A_BLOCK);
    sim_member_crash(m, SIM_KILL);
    small_ring_sleep_ms(r, QUIET_MS);
    sim_node_restore_disk(m->host, empty);
    sim_disk_free(empty);
    m->config->replace_address_first_boot = m->address;
    m->config->is_seed = false;
    m->config->seeds.n = 1;
    check(sim_member_start(m, PATIENCE_MS * 1000LL) == 0);
    await_healed(r, &f);
    check(small_ring_select(r, 1, CL_ALL, "SELECT k FROM ks.t") == ROWS);
}

/* ---- without another replica ---- */

static void co_fn corrupt_the_only_replica(small_ring *r)
{
    run(r, 0, CL_ONE,
        "CREATE KEYSPACE one WITH replication = {'class': 'SimpleStrategy', 'replication_factor': "
        "1}");
    run(r, 0, CL_ONE, "CREATE TABLE one.t (k int PRIMARY KEY, v int)");
    run_for_keys(r, "UPDATE one.t SET v = 1 WHERE", ROWS);
    victim_file f = flush(r, VICTIM, table_id(r, "one", "t"));
    corrupt(r, &f);
    check_untouched(r, &f);
    sim_member_stop(&r->members[VICTIM]);
    flip(r, &f, IN_THE_FOOTER);
    check(sim_member_start(&r->members[VICTIM], PATIENCE_MS * 1000LL) == ERR_CORRUPT);
}

static int co_fn scrub_alone(coordinator *c, request *rq, const table *t, const void *id)
{
    storage_scrubbed found;
    (void)t;
    const int r = storage_scrub(c->storage, id, false, &found, rq->err);
    return r < 0 ? r : (int)found.put_aside;
}

static void co_fn corrupt_the_footer_of_an_open_file(small_ring *r)
{
    run_for_keys(r, "UPDATE ks.t SET v = 1 WHERE c = 0 AND", ROWS);
    victim_file f = flush(r, VICTIM, table_id(r, "ks", "t"));
    flip(r, &f, IN_THE_FOOTER);
    check(small_ring_call(r, VICTIM, scrub_alone, &f.table) == 1);
    await_healed(r, &f);
}

static void co_fn corrupt_again_and_again(small_ring *r)
{
    enum { HEALINGS = 5 };
    for (unsigned i = 0; i <= HEALINGS; i++) {
        run_for_keys(r, "UPDATE ks.t SET v = 1 WHERE c = 0 AND", 2);
        victim_file f = flush(r, VICTIM, table_id(r, "ks", "t"));
        corrupt(r, &f);
        (i < HEALINGS ? await_healed : check_untouched)(r, &f);
    }
}

/* ---- other kinds of tables ---- */

static void co_fn heal_table_of(small_ring *r, const char *keyspace, const char *name)
{
    victim_file f = flush(r, VICTIM, table_id(r, keyspace, name));
    corrupt(r, &f);
    await_healed(r, &f);
}

static void co_fn corrupt_other_tables(small_ring *r)
{
    run(r, 0, CL_ONE, "CREATE INDEX ON ks.t (v)");
    run(r, 0, CL_ONE, "CREATE TABLE ks.n (k int PRIMARY KEY, n counter)");
    run(r, 0, CL_ONE,
        "CREATE MATERIALIZED VIEW ks.by_v AS SELECT * FROM ks.t WHERE v IS NOT NULL AND k IS NOT "
        "NULL AND c IS NOT NULL PRIMARY KEY (v, k, c)");
    small_ring_sleep_ms(r, 5000);
    run_for_keys(r, "UPDATE ks.t SET v = 1 WHERE c = 0 AND", ROWS);
    run(r, 0, CL_ALL, "UPDATE ks.t SET v = 2 WHERE k = 1 AND c = 0 IF v = 1");
    run(r, VICTIM, CL_ALL, "UPDATE ks.n SET n = n + 5 WHERE k = 1");
    small_ring_sleep_ms(r, 1000);
    heal_table_of(r, "ks", "by_v");
    heal_table_of(r, "ks", "n");
    heal_table_of(r, "system", "paxos");
    heal_table_of(r, "ks", "t");
    kill_others(r);
    run(r, VICTIM, CL_ONE, "UPDATE ks.n SET n = n + 1 WHERE k = 1");
    check(small_ring_select(r, VICTIM, CL_ONE, "SELECT CAST(n AS int) FROM ks.n") == 1);
    check(small_ring_int(r, 0) == 6);
    check(small_ring_select(r, VICTIM, CL_ONE, "SELECT k FROM ks.t WHERE v = 1") == ROWS - 1);
    check(small_ring_select(r, VICTIM, CL_ONE, "SELECT k FROM ks.by_v") == ROWS);
    check(small_ring_select(r, VICTIM, CL_ONE, "SELECT row_key FROM system.paxos") == 1);
}

#define TEST(name, config, story)                                                                  \
    static void name(void **state)                                                                 \
    {                                                                                              \
        (void)state;                                                                               \
        small_ring_run(CONFIG config, story);                                                      \
    }

TEST(healing_waits_for_the_replicas_and_keeps_young_writes, "", heal_after_a_read)
TEST(a_file_that_cannot_be_opened_heals, "", heal_at_the_start)
TEST(without_auto_heal_a_scrub_is_as_safe, "auto_heal: false\n", scrub_by_hand)
TEST(no_crash_during_healing_brings_a_row_back, "", crash_at_each_step)
TEST(replicas_that_are_all_corrupt_stay_as_they_are, "", corrupt_all_replicas)
TEST(a_scrub_that_skips_rows_owes_them, "", skip_corrupt_rows)
TEST(replicas_that_have_lost_different_writes_heal, "", corrupt_different_files)
TEST(unrepaired_replicas_allow_no_discarding, "auto_replication_change: false\n",
     corrupt_beside_unrepaired_replicas)
TEST(young_tombstones_cost_no_sound_row, "", corrupt_young_tombstones)
TEST(nor_does_a_quorum_in_another_data_center, "", corrupt_the_only_local_replica)
TEST(two_corrupt_replicas_heal_from_the_third, "", corrupt_two_replicas)
TEST(without_a_sound_quorum_no_row_is_discarded, "", corrupt_both_copies)
TEST(nor_where_the_factor_exceeds_the_nodes, "", corrupt_the_last_copy)
TEST(healing_does_not_wait_for_a_node_that_owes, "", corrupt_the_source_of_owed_ranges)
TEST(healing_does_not_wait_for_a_replacement, "", corrupt_the_source_of_a_replacement)
TEST(the_only_replica_stays_as_it_is, "", corrupt_the_only_replica)
TEST(a_scrub_sets_aside_what_no_longer_opens, "", corrupt_the_footer_of_an_open_file)
TEST(a_failing_disk_is_not_healed_forever, "", corrupt_again_and_again)
TEST(indexes_views_counters_and_paxos_state_heal, "", corrupt_other_tables)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(healing_waits_for_the_replicas_and_keeps_young_writes),
        cmocka_unit_test(a_file_that_cannot_be_opened_heals),
        cmocka_unit_test(without_auto_heal_a_scrub_is_as_safe),
        cmocka_unit_test(no_crash_during_healing_brings_a_row_back),
        cmocka_unit_test(replicas_that_are_all_corrupt_stay_as_they_are),
        cmocka_unit_test(a_scrub_that_skips_rows_owes_them),
        cmocka_unit_test(replicas_that_have_lost_different_writes_heal),
        cmocka_unit_test(unrepaired_replicas_allow_no_discarding),
        cmocka_unit_test(young_tombstones_cost_no_sound_row),
        cmocka_unit_test(nor_does_a_quorum_in_another_data_center),
        cmocka_unit_test(two_corrupt_replicas_heal_from_the_third),
        cmocka_unit_test(without_a_sound_quorum_no_row_is_discarded),
        cmocka_unit_test(nor_where_the_factor_exceeds_the_nodes),
        cmocka_unit_test(healing_does_not_wait_for_a_node_that_owes),
        cmocka_unit_test(healing_does_not_wait_for_a_replacement),
        cmocka_unit_test(the_only_replica_stays_as_it_is),
        cmocka_unit_test(a_scrub_sets_aside_what_no_longer_opens),
        cmocka_unit_test(a_failing_disk_is_not_healed_forever),
        cmocka_unit_test(indexes_views_counters_and_paxos_state_heal)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
