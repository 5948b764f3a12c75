#include "server/backup/jobs/writer.h"

#include "base/hash.h"
#include "config/backup.h"
#include "server/backup/catalog/owner.h"
#include "server/backup/jobs/internal.h"
#include "server/core/state.h"

enum { RENEW_MS = 60000, SILENT_MS = 150000, RETRY_MS = 5000, POLL_US = 250000 };
#define STATE_KEY "backup writer"
#define TAKE_OVER "nodetool backup --take-over"

void writer_init(writer *w, node *n)
{
    *w = (writer){n};
    co_mutex_init(&w->checking);
}

/* ---- the stored state ---- */

static int co_fn save_state(writer *w, const writer_state *s, err_info *err)
{
    const uint64_t numbers[] = {s->data_inode, s->confirmed, s->token, s->destination,
                                s->destination_inode};
    buf out = {0};
    if (w->is_saved && memcmp(s, &w->state, sizeof *s) == 0)
        return 0;
    w->state = *s;
    w->node->cluster_id = s->cluster;
    buf_bytes(&out, uuid_bytes(&s->host));
    buf_bytes(&out, uuid_bytes(&s->cluster));
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        buf_be64(&out, numbers[i]);
    for (size_t i = 0; i < LEFT_TOKENS_MAX && s->left[i]; i++)
        buf_be64(&out, s->left[i]);
    w->is_saved = false;
    int r = state_put(w->node, STATE_KEY, buf_view(&out), err);
    w->is_saved = r == 0;
    buf_done(&out);
    return r;
}

/* All zeros if there is none. */
static writer_state co_fn read_state(node *n, arena *a)
{
    bytes saved = BYTES_NULL;
    writer_state s = {0};
    uint64_t *numbers[] = {&s.data_inode, &s.confirmed, &s.token, &s.destination,
                           &s.destination_inode};
    state_get(n, STATE_KEY, a, &saved, &(err_info){0});
    reader in = reader_of(saved.p ? saved : BYTES_EMPTY);
    s.host = rd_uuid(&in);
    s.cluster = rd_uuid(&in);
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        *numbers[i] = rd_be64(&in);
    for (size_t i = 0; i < LEFT_TOKENS_MAX && !in.bad && rd_left(&in); i++)
        s.left[i] = rd_be64(&in);
    return in.bad ? (writer_state){0} : s;
}

static uint64_t site_of(node *n, arena *a)
{
    bytes boot = BYTES_EMPTY;
    file *f;
    char id[UUID_TEXT - 1];
    if (env_open(n->home, "/proc/sys/kernel/random/boot_id", FILE_READ, &f, NULL) == 0) {
        boot = file_pread(f, id, sizeof id, 0, NULL) == 0 ? bytes_of(id, sizeof id) : boot;
        file_close(f);
    }
    const char *text = arena_printf(a, "%s %s %s", arena_str(a, boot), n->config->broadcast_address,
                                    n->config->data_file_directories.p[0]);
    return hash_seeded(bytes_str(text), 0);
}

/* A copy of a data directory keeps nothing that would prove it a writer. A token that is not
 * confirmed may have reached the destination, so it is used again. */
void co_fn writer_load(writer *w)
{
    node *n = w->node;
    if (!n->config->backup)
        return;
    file_id data = {0};
    arena a;
    arena_init(&a, 1024);
    env_file_id(n->home, n->config->data_file_directories.p[0], &data, NULL);
    writer_state s = read_state(n, &a);
    if (!s.token || s.data_inode != data.inode)
        s = (writer_state){n->host_id, .data_inode = data.inode};
    if (s.token == s.confirmed)
        s.token = env_random(n->home) | 1;
    w->site = site_of(n, &a);
    save_state(w, &s, &(err_info){0}); /* or else the next check does */
    arena_done(&a);
}

/* Whether this data directory has left the token (its mark as the writer) in one destination, and
 * then written to another destination. */
static bool has_left_token(const writer_state *s, uint64_t token)
{
    for (size_t i = 0; i < LEFT_TOKENS_MAX && s->left[i]; i++)
        if (s->left[i] == token)
            return true;
    return false;
}

/* Records that this run's token (its mark as the writer) has replaced the token `found` in the
 * destination. If `found` was not the confirmed token, another destination still has the confirmed
 * one. It is then kept in s->left, because the node may return to that destination. */
static void confirm_token(writer_state *s, uint64_t found)
{
    uint64_t known[1 + LEFT_TOKENS_MAX] = {s->confirmed};
    memcpy(known + 1, s->left, sizeof s->left);
    memset(s->left, 0, sizeof s->left);
    for (size_t i = 0, n = 0; i <= LEFT_TOKENS_MAX && n < LEFT_TOKENS_MAX; i++)
        if (known[i] && known[i] != found && known[i] != s->token)
            s->left[n++] = known[i];
    s->confirmed = s->token;
}

/* ---- one check ---- */

typedef struct check {
    writer_intent intent;
    writer_state state;   /* becomes the state after a success */
    bool is_replacement;  /* the node has adopted the host id of a dead one */
    writer_record record; /* that it writes */
    /* Findings. */
    owner owner;
    bool claims, displaces, renews;
    uint64_t found_token; /* in this node's record; 0: there is none */
    int64_t rival_seen_ms;
} check;

/* An empty directory on the file system of its parent may be a mount point without its mount. */
static bool may_be_unmounted(env *e, const char *path, arena *a)
{
    file_id here, above;
    directory_entries entries;
    return env_file_id(e, path, &here, NULL) < 0 ||
           env_file_id(e, arena_printf(a, "%s/..", path), &above, NULL) < 0 ||
           directory_read(e, path, a, &entries, NULL) < 0 ||
           (!entries.n && here.device == above.device);
}

/* Creates it only before its first use. */
static int find_directory(backup_task *t, const char *path, bool was_used, file_id *ret)
{
    env *e = t->node->home;
    const char *parent =
        arena_str(&t->arena, bytes_of(path, (size_t)(strrchr(path, '/') + 1 - path)));
    int r = env_file_id(e, path, ret, &t->err);
    if (r != ERR_NOT_FOUND)
        return r;
    if (was_used || may_be_unmounted(e, parent, &t->arena))
        return err_set(&t->err, ERR_IO,
                       "backup_destination %s does not exist. Mount or create it; "
                       "a directory must be shared by all nodes",
                       path);
    if ((r = env_mkdirs(e, path, &t->err)) < 0 || (r = env_sync_dir(e, parent, &t->err)) < 0)
        return r;
    return env_file_id(e, path, ret, &t->err);
}

static int read_owner(backup_task *t, check *x)
{
    const char *path = t->node->config->backup->location.directory;
    uint64_t destination = hash_seeded(bytes_str(t->node->config->backup_destination), 0);
    bool was_used = x->state.destination == destination;
    file_id id = {0};
    int r = path ? find_directory(t, path, was_used, &id) : 0;
    if (r < 0 || (r = owner_read(t, &x->owner)) < 0)
        return r;
    if (!x->owner.term && was_used && id.inode != x->state.destination_inode &&
        x->intent < INTENT_TAKE_OVER)
        return err_set(&t->err, ERR_IO,
                       "%s is not the directory that this node has written its backups to. Mount "
                       "that one. To begin again in this one, run " TAKE_OVER,
                       path);
    x->state.destination = destination;
    x->state.destination_inode = id.inode;
    return 0;
}

static int refuse_cluster(backup_task *t, const char *other)
{
    return err_set(
        &t->err, ERR_UNAUTHORIZED,
        "backup_destination belongs to another cluster (%s), and a destination has one "
        "writer. Give this cluster its own. If the other is gone for good, run " TAKE_OVER,
        other);
}

/* A claim of a cluster that had an id keeps it, and with it its earlier backups. */
static void plan_claim(backup_task *t, check *x)
{
    if (uuid_eq(x->state.cluster, (uuid){0}))
        x->state.cluster = uuid_random(x->record.token, x->record.site ^ (uint64_t)task_now_ms(t));
    x->owner = (owner){x->owner.term + 1, task_now_ms(t), x->state.cluster};
    x->claims = x->renews = true;
}

/* Release 0.4.0 wrote no claims, so the backups decide. A node claims an empty destination only
 * when it has something to write. */
static int judge_unowned(backup_task *t, check *x)
{
    catalog c;
    int r = catalog_read(t, &c);
    const catalog_entry *own = r == 0 ? catalog_newest_own(&c) : NULL;
    if (r < 0)
        return r;
    if (!own && c.n && x->intent != INTENT_TAKE_OVER)
        return refuse_cluster(
            t, arena_printf(&t->arena, "see its backup %s", c.entries[c.n - 1].manifest.id.name));
    if (own && uuid_eq(x->state.cluster, (uuid){0}))
        x->state.cluster = own->manifest.cluster;
    if (own || x->intent != INTENT_RENEW)
        plan_claim(t, x);
    return 0;
}

/* Checks whether this node may write to the backup destination, given the destination's record of
 * its host id. An image of a running node's disk has the same token (the writer's mark in that
 * record), so only a record that is no longer renewed shows that the node has moved. A token from
 * before a change of the destination counts only at the same address, because an image that was
 * given its own destination has that token too. */
static int judge_record(backup_task *t, check *x, const writer_record *found)
{
    bool has_token =
        found->token == x->state.token || found->token == x->state.confirmed ||
        (has_left_token(&x->state, found->token) && strcmp(found->address, x->record.address) == 0);
    int64_t age_ms = task_now_ms(t) - found->seen_ms;
    x->renews = found->token != x->state.token || found->generation != x->record.generation ||
                age_ms >= RENEW_MS || age_ms < 0;
    x->displaces = !has_token;
    x->found_token = found->token;
    if (x->intent >= INTENT_TAKE_OVER || x->is_replacement)
        return 0;
    if (!has_token)
        return err_set(&t->err, ERR_UNAUTHORIZED,
                       "this node's data directory is a copy, or was moved or rolled back: another "
                       "one with its host id has written to backup_destination, from %.60s. A "
                       "destination has one writer. Give a copy its own. If the other is gone for "
                       "good, run " TAKE_OVER,
                       found->address);
    if (found->site == x->record.site || found->token == x->state.token || age_ms >= SILENT_MS)
        return 0;
    x->rival_seen_ms = found->seen_ms;
    return err_set(&t->err, ERR_TIMEOUT,
                   "this node last wrote to backup_destination from %.60s, before a reboot or a "
                   "move. It waits %d seconds, in case it is a copy of a node that still runs",
                   found->address, (int)((SILENT_MS - age_ms) / 1000 + 1));
}

static int judge_owned(backup_task *t, check *x)
{
    writer_record found;
    const uuid *cluster = &x->owner.cluster;
    int r = writer_record_read(t, cluster, &x->state.host, &found);
    bool is_known = r != ERR_NOT_FOUND;
    if (r < 0 && r != ERR_NOT_FOUND && r != ERR_CORRUPT)
        return r;
    x->renews = true;
    if (r == 0 && (r = judge_record(t, x, &found)) < 0)
        return r;
    bool is_member = uuid_eq(*cluster, x->state.cluster) ||
                     (is_known && (r == 0 || x->is_replacement || x->intent == INTENT_TAKE_OVER));
    r = is_member ? 1 : owner_has_peer(t, cluster);
    if (r > 0)
        x->state.cluster = *cluster;
    else if (r == 0 && x->intent == INTENT_TAKE_OVER)
        plan_claim(t, x);
    else if (r == 0)
        return refuse_cluster(t, owner_text(t, &x->owner));
    return r < 0 ? r : 0;
}

/* A task_fn: reads the destination, and decides what to write. The claim follows a change of the
 * key at once, so that the old key can be retired. */
static int judge(backup_task *t, void *arg)
{
    check *x = arg;
    int r = read_owner(t, x);
    if (r == 0 && x->intent == INTENT_FOLLOW && !uuid_eq(x->owner.cluster, x->state.cluster))
        return err_set(&t->err, ERR_CONFIG,
                       "it does not see what the leader has written. All nodes need the same "
                       "backup_destination, and a directory must be shared and mounted");
    t->keeps_keys = true;
    if (r < 0 || !x->owner.term)
        return r < 0 ? r : judge_unowned(t, x);
    int key = owner_check_key(t, &x->owner);
    bool replaces_key = x->intent == INTENT_TAKE_OVER && destination_encrypts(t->destination);
    if (key < 0 && !(key == ERR_CONFIG && replaces_key))
        return key;
    if ((r = judge_owned(t, x)) < 0 || key == 0 || x->claims)
        return r;
    x->renews = true;
    r = owner_write(t, &x->owner);
    return r == ERR_NO_SPACE && x->intent == INTENT_DELETE ? 0 : r;
}

/* A task_fn. The record precedes the claim, so that the other nodes of the cluster recognize it.
 * Returns 1 if another claim has won. */
static int announce(backup_task *t, void *arg)
{
    check *x = arg;
    x->record.seen_ms = task_now_ms(t);
    int r = writer_record_write(t, &x->state.cluster, &x->state.host, &x->record);
    if (r < 0 || !x->claims || (r = owner_write(t, &x->owner)) < 0 ||
        (r = owner_read(t, &x->owner)) < 0)
        return r;
    return !uuid_eq(x->owner.cluster, x->state.cluster);
}

/* A record that another site renews while this node runs shows that this node is the copy. */
static void co_fn note_rival(writer *w, int64_t seen_ms)
{
    writer_state s = w->state;
    bool has_renewed = w->rival_seen_ms && w->rival_seen_ms != seen_ms;
    w->rival_seen_ms = seen_ms;
    s.confirmed = 0;
    memset(s.left, 0, sizeof s.left);
    if (has_renewed)
        save_state(w, &s, &(err_info){0});
}

/* Checks that this node may write to the destination, and renews its record there. Returns 1 if
 * another claim has won. */
static int co_fn check_once(writer *w, backup_task *t, writer_intent i, const uuid *cluster)
{
    node *n = w->node;
    check x = {i,
               w->state,
               !uuid_eq(w->state.host, n->host_id),
               {w->state.token, w->site, 0, n->config->broadcast_address, n->generation}};
    t->keeps_keys = false;
    x.state.host = n->host_id;
    x.state.cluster = cluster ? *cluster : x.state.cluster;
    int r = w->is_saved ? 0 : save_state(w, &w->state, &t->err);
    if (r == 0)
        r = task_run(t, judge, &x);
    if (x.rival_seen_ms)
        note_rival(w, x.rival_seen_ms);
    if (r < 0 || !x.owner.term)
        return r;
    if (x.displaces || x.is_replacement)
        r = shipper_note_replacement(n->backups->shipper, &t->err);
    if (r == 0 && x.renews && (r = task_run(t, announce, &x)) == ERR_NO_SPACE && i == INTENT_DELETE)
        return 0;
    confirm_token(&x.state, x.found_token);
    return r != 0 ? r : save_state(w, &x.state, &t->err);
}

/* Jobs, the continuous backup and the renewal check in turn. Otherwise two of them could claim an
 * empty destination with different cluster ids. */
int co_fn writer_check(backup_task *t, writer_intent i, const uuid *cluster)
{
    writer *w = &t->node->backups->writer;
    env *e = t->node->home;
    while (co_lock_until(e, &w->checking, env_mono_us(e) + POLL_US) < 0)
        if (task_check_stop(t) < 0)
            return ERR_CANCELLED;
    int r = check_once(w, t, i, cluster);
    if (r > 0)
        r = check_once(w, t, INTENT_CLAIM, NULL);
    w->is_refused = r == ERR_UNAUTHORIZED;
    if (r == 0 || w->is_refused || r == ERR_CONFIG) {
        w->is_accepted = r == 0 && w->state.confirmed == w->state.token;
        w->problem = r == ERR_CONFIG ? t->err : (err_info){0};
        env_signal_change(e);
    }
    co_unlock(e, &w->checking);
    return r > 0 ? refuse_cluster(t, "it has just claimed it") : r;
}

/* ---- renewal ---- */

/* Renews this node's record in the destination periodically, and when its generation or the number
 * of nodes changes. A new node must learn the cluster's id while the nodes that know it are in the
 * ring. */
void co_fn writer_keep_renewing(void *arg)
{
    writer *w = arg;
    node *n = w->node;
    int64_t next_us = 0;
    unsigned n_endpoints = 0;
    int32_t generation = 0;
    do {
        if (env_mono_us(n->home) < next_us && n->ring->n_endpoints == n_endpoints &&
            n->generation == generation)
            continue;
        backup_task t;
        n_endpoints = n->ring->n_endpoints;
        generation = n->generation;
        task_init(&t, n, &n->backups->listing);
        int r = writer_check(&t, INTENT_RENEW, NULL);
        task_done(&t);
        next_us = env_mono_us(n->home) + 1000LL * (r < 0 && !w->is_refused ? RETRY_MS : RENEW_MS);
    } while (background_await(&n->backups->tasks, NO_DEADLINE));
}
