/* reshape.c: see reshape.h. */
#include "tests/sim/reshape.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "server/membership/cluster.h"
#include "server/membership/leaving.h"
#include "server/membership/membership.h"

enum {
    OLD = RESHAPE_OLD,
    NEW = RESHAPE_NEW,
    COPIES = 3,
    CHANGES = 4,
    CHUNK_US = 500000,
    CHANGE_US = 900000000,
    POLL_US = 200000,
    TROUBLE_US = 15000000,
    STEP_POLL_US = 2000,
    SWITCH_WAIT_US = 40000000,
    WIPE_US = 3000000 /* a bootstrap takes longer */
};

typedef enum change_kind {
    JOINS,
    LEAVES,
    MOVES,
    IS_REMOVED,
    REPLACES,
    LOSES_DISK,
    N_KINDS
} change_kind;

typedef struct change {
    reshape *w;
    sim_member *m;
    change_kind kind;
    int64_t until_us;
    sim_member *dead; /* whom it replaces */
} change;

static env *home_of(const reshape *w)
{
    return sim_env(w->s);
}

static int64_t now(const reshape *w)
{
    return env_mono_us(home_of(w));
}

/* ---- asking a node, which may die over it ---- */

typedef struct order {
    sim_member *m;
    change_kind kind;
    char text[64]; /* a token, or a host's id */
    bool over;
    int result;
    err_info err;
} order;

static void co_fn carry_out(void *arg)
{
    order *o = arg;
    node *n = o->m->node;
    o->result = o->kind == LEAVES  ? leaving_decommission(n, true, &o->err)
                : o->kind == MOVES ? leaving_move(n, o->text, &o->err)
                                   : leaving_remove(n, o->text, &o->err);
    o->over = true;
}

/* ERR_CLOSED: it died. What the dead still hold is never freed. */
static int co_fn give_order(reshape *w, const order *wanted)
{
    order *o = xzalloc(sizeof *o);
    sim_member *m = wanted->m;
    *o = *wanted;
    if (!sim_member_serves(m))
        return ERR_CLOSED;
    sim_node_run(m->host, carry_out, o);
    while (!o->over && sim_node_lives(m->host) == m->life)
        env_sleep_us(home_of(w), POLL_US);
    if (!o->over)
        return ERR_CLOSED;
    int r = o->result;
    if (r < 0)
        sim_say(w->s, "%s refuses: %s", sim_node_name(m->host), o->err.text);
    free(o);
    return r;
}

/* ---- the changes ---- */

/* Who configures a new node names those that are in the ring by then. */
static void name_seeds(const reshape *w, sim_member *m)
{
    config *c = m->config;
    c->seeds = (config_list){.p = arena_array(&c->mem, const char *, OLD + NEW)};
    for (unsigned i = 0; i < OLD + NEW; i++)
        if (w->in[i])
            c->seeds.p[c->seeds.n++] = w->n->c->members[i].address;
}

/* It died, its disk was full, no seed was within reach, or whom it replaces was still taken for up:
 * who runs it starts it again. */
static bool is_started_again(const change *c, int r)
{
    return r == ERR_CLOSED || r == ERR_NO_SPACE || (r == ERR_TIMEOUT && c->m->failed) ||
           (r == ERR_INVALID && c->dead);
}

static void co_fn join(change *c)
{
    int r;
    name_seeds(c->w, c->m);
    while (is_started_again(c, r = sim_member_start(c->m, CHANGE_US)) && now(c->w) < c->until_us) {
        if (r != ERR_CLOSED) /* the process ends */
            sim_member_crash(c->m, SIM_KILL);
        env_sleep_us(home_of(c->w), (int64_t)sim_choose(c->w->s, 3000000));
        name_seeds(c->w, c->m);
    }
    if (r < 0)
        report_failure(c->w->report, "%s does not join: %s", sim_node_name(c->m->host),
                       c->m->failed ? c->m->failure.text : "it takes too long");
}

static void co_fn replace(change *c)
{
    config *own = c->m->config;
    own->replace_address_first_boot = arena_strdup(&own->mem, c->dead->address);
    sim_member_excuse(c->dead, CHANGE_US);
    sim_member_crash(c->dead, SIM_KILL);
    join(c);
    c->w->removing = false;
}

static void co_fn lose_disk(change *c)
{
    config *own = c->m->config;
    c->dead = c->m;
    own->replace_address_first_boot = c->m->address;
    own->is_seed = false;
    sim_member_excuse(c->m, CHANGE_US);
    sim_member_crash(c->m, SIM_KILL);
    sim_node_restore_disk(c->m->host, c->w->empty);
    join(c);
    c->w->removing = false;
}

static bool has_left(const sim_member *m)
{
    return m->node && sim_node_lives(m->host) == m->life &&
           node_get_state(m->node) == NODE_DECOMMISSIONED;
}

/* Until it has; when it dies it is started again, which is refused once it is done. */
static void co_fn leave(change *c)
{
    reshape *w = c->w;
    const order o = {.m = c->m, .kind = LEAVES};
    while (now(w) < c->until_us && give_order(w, &o) < 0 && !has_left(c->m)) {
        env_sleep_us(home_of(w), 1000000);
        if (!sim_member_serves(c->m) && sim_member_start(c->m, CHANGE_US) == ERR_INVALID)
            return;
    }
}

/* Others may end the move of one that died: it has that token then, and moves on to another. */
static void co_fn move(change *c)
{
    reshape *w = c->w;
    order o = {.m = c->m, .kind = MOVES};
    for (int r = -1; r < 0 && now(w) < c->until_us;) {
        int64_t token = (int64_t)sim_choose(w->s, UINT64_MAX);
        snprintf(o.text, sizeof o.text, "%lld", (long long)token);
        if ((r = give_order(w, &o)) == 0)
            return;
        env_sleep_us(home_of(w), 1000000);
        if (!sim_member_serves(c->m))
            sim_member_start(c->m, CHANGE_US);
    }
}

static sim_member *find_other(const reshape *w, const sim_member *m)
{
    for (;;) {
        unsigned i = (unsigned)sim_choose(w->s, OLD + NEW);
        if (w->in[i] && &w->n->c->members[i] != m)
            return &w->n->c->members[i];
    }
}

static void co_fn be_removed(change *c)
{
    reshape *w = c->w;
    order o = {.kind = IS_REMOVED};
    char id[UUID_TEXT];
    snprintf(o.text, sizeof o.text, "%s", uuid_format(c->m->node->host_id, id));
    sim_member_excuse(c->m, CHANGE_US);
    sim_member_crash(c->m, SIM_KILL);
    for (int r = -1; r != 0 && r != ERR_NOT_FOUND && now(w) < c->until_us;) {
        env_sleep_us(home_of(w), 1000000);
        o.m = find_other(w, c->m);
        r = give_order(w, &o);
    }
    w->removing = false;
}

/* ---- troubles of the one that it is about, which starts again only while it changes ---- */

static bool has_switched(const reshape *w)
{
    for (unsigned i = 0; i < OLD + NEW; i++) {
        const sim_member *other = &w->n->c->members[i];
        if (!sim_member_serves(other))
            continue;
        const transition *t = membership_newest(cluster_membership(other->node));
        if (t->step == STEP_SWITCHED)
            return true;
    }
    return false;
}

/* The steps after the switch are short, so a random moment would seldom hit them. */
static void co_fn await_switch(reshape *w, const sim_member *m)
{
    int64_t until_us = now(w) + SWITCH_WAIT_US;
    while (w->changing[m->index] && !has_switched(w) && now(w) < until_us)
        env_sleep_us(home_of(w), STEP_POLL_US);
}

/* It starts again as another host, often within the same second. */
static void co_fn wipe(reshape *w, sim_member *m)
{
    env_sleep_us(home_of(w), (int64_t)sim_choose(w->s, sim_choose(w->s, 2) ? WIPE_US : 500000));
    if (sim_node_lives(m->host) != m->life || m->serving)
        return;
    sim_say(w->s, "%s is wiped while it joins", sim_node_name(m->host));
    sim_member_crash(m, SIM_KILL);
    sim_node_restore_disk(m->host, w->empty);
}

static void co_fn trouble(reshape *w, sim_member *m)
{
    sim *s = w->s;
    if (w->waves && !m->out && sim_choose(s, 8) == 0) {
        wipe(w, m);
        return;
    }
    if (w->waves && sim_choose(s, 2))
        await_switch(w, m);
    else
        env_sleep_us(home_of(w), (int64_t)sim_choose(s, TROUBLE_US));
    unsigned kind = (unsigned)sim_choose(s, 4);
    if (!w->changing[m->index])
        return;
    if (kind == 0 && sim_node_lives(m->host) == m->life) {
        sim_say(s, "%s is killed while it changes", sim_node_name(m->host));
        sim_member_excuse(m, 0);
        sim_member_crash(m, SIM_KILL);
    } else if (kind == 1) {
        int64_t us = (int64_t)sim_choose(s, 60000000);
        sim_say(s, "%s pauses while it changes", sim_node_name(m->host));
        sim_member_excuse(m, us);
        sim_node_pause(m->host, true);
        env_sleep_us(home_of(w), us);
        sim_node_pause(m->host, false);
    }
}

typedef struct victim {
    reshape *w;
    sim_member *m;
} victim;

static void co_fn trouble_main(void *arg)
{
    victim v = *(victim *)arg;
    free(arg);
    trouble(v.w, v.m);
    v.w->running--;
}

static void begin_trouble(reshape *w, sim_member *m)
{
    victim *v = xzalloc(sizeof *v);
    *v = (victim){w, m};
    w->running++;
    env_spawn(home_of(w), trouble_main, v);
}

/* ---- one after the other ---- */

static void co_fn change_main(void *arg)
{
    static void co_fn (*const how[])(change * c) = {
        [JOINS] = join,       [LEAVES] = leave,        [MOVES] = move, [IS_REMOVED] = be_removed,
        [REPLACES] = replace, [LOSES_DISK] = lose_disk};
    static const char *const names[] = {"joins",      "leaves",       "moves",
                                        "is removed", "replaces one", "loses its disk"};
    change c = *(change *)arg;
    reshape *w = c.w;
    free(arg);
    sim_say(w->s, "%s %s", sim_node_name(c.m->host), names[c.kind]);
    w->changing[c.m->index] = true;
    how[c.kind](&c);
    w->changing[c.m->index] = false;
    if (now(w) >= c.until_us)
        report_failure(w->report, "%s %s for too long", sim_node_name(c.m->host), names[c.kind]);
    sim_say(w->s, "%s %s: done", sim_node_name(c.m->host), names[c.kind]);
    w->in[c.m->index] = c.kind != LEAVES && c.kind != IS_REMOVED;
    if (c.kind == MOVES || c.kind == LOSES_DISK)
        c.m->out = false;
    w->placed += c.kind == JOINS;
    w->running--;
}

/* One of those that are in the ring: from now on it is on its way. NULL: not now. */
static sim_member *take_out(reshape *w, change_kind kind)
{
    unsigned i = w->first ? w->first->index : (unsigned)sim_choose(w->s, OLD + NEW);
    sim_member *m = &w->n->c->members[i];
    w->first = NULL;
    bool goes = kind == LEAVES || kind == IS_REMOVED, dies = kind >= IS_REMOVED;
    if (!w->in[i] || m->attacked || !sim_member_serves(m) || (goes && w->placed <= COPIES) ||
        (dies && w->removing))
        return NULL;
    w->in[i] = false;
    w->placed -= goes;
    w->removing |= dies;
    m->out = true;
    return m;
}

/* False: not now. */
static bool choose(reshape *w, change *ret)
{
    change_kind kind = (change_kind)sim_choose(w->s, w->no_losses ? IS_REMOVED : N_KINDS);
    bool comes = kind == JOINS || kind == REPLACES;
    if ((kind == MOVES && w->n->c->options.num_tokens > 1) || (comes && w->next == OLD + NEW))
        return false;
    sim_member *old = kind == JOINS ? NULL : take_out(w, kind);
    if (!old && kind != JOINS)
        return false;
    *ret = (change){.w = w, .m = old, .kind = kind, .until_us = now(w) + CHANGE_US};
    if (comes) {
        ret->dead = old;
        ret->m = &w->n->c->members[w->next++];
    }
    return true;
}

/* Is there anybody left who may come, go or move? */
static bool may_change(const reshape *w)
{
    return w->next < OLD + NEW || w->placed > COPIES || w->n->c->options.num_tokens == 1;
}

static void begin_change(const change *c)
{
    change *own = xzalloc(sizeof *own);
    *own = *c;
    c->w->running++;
    env_spawn(home_of(c->w), change_main, own);
    if (c->kind != IS_REMOVED)
        begin_trouble(c->w, c->m);
}

static void co_fn await_changes(reshape *w)
{
    while (w->running && !w->report->failure[0])
        nemesis_run(w->n, now(w) + CHUNK_US);
}

/* Most nodes are in time for the first change, and some come late. */
static void co_fn run_wave(reshape *w, change_kind kind, unsigned n)
{
    while (n && !w->report->failure[0]) {
        sim_member *m = kind == JOINS ? &w->n->c->members[w->next++] : take_out(w, kind);
        if (m)
            begin_change(&(change){w, m, kind, now(w) + CHANGE_US});
        n -= m != NULL;
        if (!m || sim_choose(w->s, 2))
            nemesis_run(w->n, now(w) + (int64_t)sim_choose(w->s, sim_choose(w->s, 4) ? 2000000
                                                                                     : TROUBLE_US));
    }
    await_changes(w);
}

static void co_fn run_waves(reshape *w)
{
    run_wave(w, JOINS, OLD + NEW - w->next);
    nemesis_run(w->n, now(w) + (int64_t)sim_choose(w->s, 2 * TROUBLE_US)); /* cleanup may begin */
    run_wave(w, LEAVES, 2 + (unsigned)sim_choose(w->s, 2));
}

static void co_fn run_changes(reshape *w)
{
    unsigned changes = w->changes ? w->changes : CHANGES;
    for (unsigned done = 0; done < changes && may_change(w) && !w->report->failure[0];) {
        change c;
        if (choose(w, &c)) {
            begin_change(&c);
            done++;
        }
        bool together = sim_choose(w->s, 4) == 0;
        do
            nemesis_run(w->n, now(w) + CHUNK_US);
        while (w->running && !together && !w->report->failure[0]);
    }
    await_changes(w);
}

/* ---- the whole ---- */

void co_fn reshape_ring(reshape *w)
{
    if (w->waves)
        run_waves(w);
    else
        run_changes(w);
}

void reshape_begin(reshape *w, nemesis *n)
{
    w->n = n;
    w->next = w->placed = n->c->options.n;
    w->empty = sim_node_copy_disk(n->c->members[OLD].host);
    int64_t patience_ms = sim_choose(w->s, 4) ? 3000 : 30000;
    for (unsigned i = 0; i < w->placed; i++)
        w->in[i] = true;
    for (unsigned i = 0; i < OLD + NEW; i++) /* so that changes go on without who is away */
        n->c->members[i].config->ring_delay_ms = patience_ms;
}

sim_member *reshape_any(const reshape *w)
{
    return find_other(w, NULL);
}

void reshape_done(reshape *w)
{
    sim_disk_free(w->empty);
}

void reshape_say_rings(const reshape *w)
{
    static const char *const statuses[] = {"", " joins", " leaves", " moves"};
    for (unsigned i = 0; i < OLD + NEW; i++) {
        const sim_member *m = &w->n->c->members[i];
        if (!sim_member_serves(m))
            continue;
        ring *r = gossiper_ring(m->node->gossiper);
        buf b = {0};
        for (unsigned k = 0; k < r->n_endpoints; k++)
            buf_printf(&b, " %s%s%s%s", r->endpoints[k].address, statuses[r->endpoints[k].status],
                       r->endpoints[k].placed ? "" : " has no place",
                       r->endpoints[k].alive ? "" : " is down");
        sim_say(w->s, "%s, after change %llu, %u barred:%.*s", sim_node_name(m->host),
                (unsigned long long)r->change.epoch, r->n_barred, (int)b.n, (const char *)b.p);
        buf_done(&b);
        ring_unref(r);
    }
}
