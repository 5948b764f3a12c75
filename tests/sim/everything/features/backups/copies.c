/* copies.c: a restore makes a keyspace of its own, which the models of its tables then inspect. */
#include <stdio.h>
#include <sys/param.h>
#include <time.h>

#include "coordinator/cluster/versions.h"
#include "tests/sim/everything/features/backups/backups.h"

copy copy_new(const world *w)
{
    static unsigned last_number;
    copy c = {.begin_us = world_now(w)};
    snprintf(c.keyspace, sizeof c.keyspace, "copy%u", ++last_number);
    return c;
}

void co_fn copy_drop(world *w, const copy *c)
{
    QUERY(q, CL_ONE);
    for (; !query_run(w, &q, "DROP KEYSPACE IF EXISTS %s", c->keyspace); q.via = NULL)
        world_sleep(w, SECOND);
}

/* ---- what a copy must have ---- */

/* A merge keeps the rows whose tombstones were purged between its two sources. So the models accept
 * anything between the older and the newer source. */
static void add_source(world *w, content *c, const source *from, const backup *base)
{
    int64_t error_us = past_moment_error_us(w), ready_us = past_ready_us();
    int64_t from_us = from->at_us ? from->at_us - error_us : base->from_us;
    int64_t to_us = from->at_us ? from->at_us + error_us : base->to_us;
    condition excuse = PAST_EXCUSE + (from->space - w->spaces);
    c->from_us = c->to_us && c->from_us < from_us ? c->from_us : from_us;
    c->to_us = c->to_us > to_us ? c->to_us : to_us;
    c->is_excused |= from_us < ready_us || past_had(w, excuse, from_us, to_us) ||
                     past_had(w, excuse, base->from_us, base->to_us);
}

static bool can_inspect(const used_feature *u, const copy *c, const source *from)
{
    return u->feature->inspect && u->space == from->space && (!from->only || from->only == u) &&
           !(u->feature->changes_tables && c->is_reused);
}

/* The operator neither repairs a copy nor adapts its replication. So after a node has left, it must
 * have had another replica, and enough nodes must remain. */
static bool outlasts_shrinking(world *w, const copy *c)
{
    const keyspace *ks = NULL;
    EACH_HOST (w, h)
        if (!ks && host_serves(h))
            ks = schema_keyspace(
                current_schema(h->member->node->coordinator, h->member->node->home), c->keyspace);
    if (!ks || w->losing_data || report_has_circumstance(w->report, "unstreamed"))
        return false;
    const replication *rep = ks->wanted;
    const unsigned total = (unsigned)replication_total(rep);
    bool fits = total >= 2 && total <= world_count_members(w, DCS);
    for (unsigned i = 0; i < rep->n_dcs; i++)
        fits &= (unsigned)rep->dcs[i].factor <= world_count_members(w, rep->dcs[i].dc[0] == '1');
    return fits;
}

static void co_fn inspect(step *s, const copy *c, const source *from, const application *app)
{
    world *w = s->world;
    AWAIT(w, !w->inspects_copy);
    const bool has_shrunk = past_had(w, PAST_SHRINKING, c->begin_us, world_now(w));
    if (!world_checks(w, !c->content.is_excused && (!has_shrunk || outlasts_shrinking(w, c))))
        return;
    step_say(s, "%s is compared with %s between %.3f and %.3f s", c->keyspace, from->space->name,
             (double)c->content.from_us / SECOND, (double)c->content.to_us / SECOND);
    w->inspects_copy = true;
    inspection i = {c->keyspace, dice_one_in(&s->dice, 2) ? CL_ONE : CL_QUORUM,
                    .from_us = c->content.from_us, .to_us = c->content.to_us};
    for (const used_feature *u = w->features; u < w->features + w->n_features; u++)
        if (can_inspect(u, c, from) && world_checks(w, !(c->content.gaps >> (u - w->features) & 1)))
            u->feature->inspect(w, u->space, &i);
    application_check(app);
    w->inspects_copy = false;
}

/* ---- restoring ---- */

static void put_time(const world *w, int64_t us, buf *out)
{
    int64_t ms = (env_now_us(w->env) - world_now(w) + us) / 1000;
    struct tm tm;
    char text[32];
    strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%S", gmtime_r(&(time_t){ms / 1000}, &tm));
    buf_printf(out, "&at=%s.%03dZ", text, (int)(ms % 1000));
}

static bool co_fn run_restore(step *s, command *ret, const copy *c, const source *from,
                              const char *mode)
{
    buf b = {0};
    buf_printf(&b, "keyspace=%s&as=%s", from->space->name, c->keyspace);
    if (from->only)
        buf_printf(&b, ".%s&table=%s", from->only->feature->name, from->only->feature->name);
    if (from->backup)
        buf_printf(&b, "&name=%s", from->backup->name);
    if (from->at_us)
        put_time(s->world, from->at_us, &b);
    if (*mode)
        buf_printf(&b, "&mode=%s", mode);
    bool succeeded = command_run(s, ret, "restore?%.*s", (int)b.n, (const char *)b.p);
    buf_done(&b);
    return succeeded;
}

bool co_fn copy_restore(step *s, command *ret, copy *c, const source *from, const char *mode)
{
    application app = {0};
    if (strcmp(mode, "merge") != 0) /* a table that exists keeps serving */
        application_start(&app, s->world, c, from);
    c->is_complete = run_restore(s, ret, c, from, mode);
    application_stop(&app);
    if (!c->is_complete)
        return false;
    if (strcmp(mode, "replace") == 0)
        c->content = (content){0};
    const backup *base = inventory_find(ret->backup);
    if (base && base->is_dated)
        add_source(s->world, &c->content, from, base);
    else /* the node has chosen a backup that the last listing did not have */
        c->content.is_excused = true;
    /* A replica that still owes its lost rows and one that is down leave a gap. */
    if (base && past_had(s->world, PAST_OWING, base->from_us, MAX(base->to_us, from->at_us)))
        c->content.gaps |= ret->gaps;
    inspect(s, c, from, &app);
    return true;
}
