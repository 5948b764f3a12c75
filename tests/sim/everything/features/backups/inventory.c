/* inventory.c: the model of the list of backups.
 *
 * A complete backup is listed until the operator or the retention deletes it. One that has failed,
 * or that was missing from a listing after its job had ended, is never listed again. */
#include <stdio.h>

#include "base/alloc.h"
#include "base/vec.h"
#include "tests/sim/everything/actions/actions.h"
#include "tests/sim/everything/features/backups/backups.h"
#include "tests/sim/everything/nodetool.h"

static vec(backup *) known, listed;
static unsigned kept_count;
static int64_t kept_age_us;

void inventory_set_retention(unsigned count, int64_t age_us)
{
    kept_count = count;
    kept_age_us = age_us;
}

backup *inventory_at(size_t i)
{
    return i < listed.n ? listed.p[i] : NULL;
}

size_t inventory_count(void)
{
    return listed.n;
}

backup *inventory_find(const char *name)
{
    for (size_t i = 0; i < known.n; i++)
        if (strcmp(known.p[i]->name, name) == 0)
            return known.p[i];
    return NULL;
}

static backup *begin_backup(const char *name, int64_t from_us)
{
    backup *b = inventory_find(name);
    if (!b) {
        b = xmalloc(sizeof *b);
        vec_push(&known, b);
    }
    *b = (backup){.from_us = from_us, .to_us = NEVER, .complete_us = NEVER, .gone_us = NEVER};
    snprintf(b->name, sizeof b->name, "%s", name);
    return b;
}

/* ---- listings ---- */

static int64_t time_of(const world *w, const json_t *entry, const char *name)
{
    int64_t epoch_us = env_now_us(w->env) - world_now(w);
    return json_integer_value(json_object_get(entry, name)) * 1000 - epoch_us;
}

static void date_backup(const world *w, backup *b, const json_t *entry)
{
    int64_t from_us = time_of(w, entry, "started_ms") - past_clock_error_us(w);
    int64_t to_us = time_of(w, entry, "finished_ms") + past_clock_error_us(w);
    b->from_us = from_us > b->from_us ? from_us : b->from_us;
    b->to_us = to_us < b->to_us ? to_us : b->to_us;
    b->complete_us = b->complete_us == NEVER ? world_now(w) : b->complete_us;
    b->is_dated = true;
}

static void co_fn note_listed(world *w, const json_t *entry, int64_t begin_us)
{
    const char *name = json_text_of(entry, "name");
    backup *b = inventory_find(name);
    b = b ? b : begin_backup(name, 0);
    if (b->gone_us < begin_us)
        world_fail(w, "wrong-backup-list", "backup %s is listed, but had failed or gone at %.3f s",
                   name, (double)b->gone_us / SECOND);
    if (!b->is_dated && !json_object_get(entry, "error"))
        date_backup(w, b, entry);
    vec_push(&listed, b);
}

/* The nodes order the backups by their own clocks. */
static bool may_have_expired(const world *w, const backup *b)
{
    int64_t error_us = 2 * past_clock_error_us(w);
    unsigned newer = 0;
    for (size_t i = 0; i < known.n; i++)
        newer += known.p[i] != b && known.p[i]->complete_us != NEVER &&
                 known.p[i]->to_us >= b->from_us - error_us;
    return (kept_count && newer >= kept_count) ||
           (kept_age_us && newer && world_now(w) + error_us - b->from_us > kept_age_us);
}

static bool is_listed(const backup *b)
{
    for (size_t i = 0; i < listed.n; i++)
        if (listed.p[i] == b)
            return true;
    return false;
}

static void co_fn note_missing(world *w, backup *b, int64_t begin_us)
{
    if (b->gone_us != NEVER || b->to_us >= begin_us)
        return;
    if (b->complete_us < begin_us && !b->may_be_deleted && !may_have_expired(w, b))
        world_fail(w, "wrong-backup-list", "backup %s was complete at %.3f s, and is not listed",
                   b->name, (double)b->complete_us / SECOND);
    b->gone_us = world_now(w);
}

/* Its job has failed, and the operator does not rely on it. */
static bool is_incomplete(const json_t *entry)
{
    return json_array_size(json_object_get(entry, "incomplete_keyspaces"));
}

bool co_fn inventory_list(step *s)
{
    world *w = s->world;
    int64_t begin_us = world_now(w);
    host *h = step_pick_host(s, host_has_port);
    json_auto_t *answer = h ? nodetool_get(h, "backups") : NULL;
    const json_t *entries = json_object_get(answer, "backups");
    if (!entries)
        return false;
    listed.n = 0;
    for (size_t i = 0; i < json_array_size(entries); i++)
        if (!is_incomplete(json_array_get(entries, i)))
            note_listed(w, json_array_get(entries, i), begin_us);
    for (size_t i = 0; i < known.n; i++)
        if (!is_listed(known.p[i]))
            note_missing(w, known.p[i], begin_us);
    return true;
}

/* ---- changes ---- */

/* The destination may report an error for a manifest that it has stored. */
static bool co_fn try_backup(step *s, command *ret, const char *name, bool takes_over)
{
    world *w = s->world;
    backup *b = begin_backup(name, world_now(w));
    bool succeeded =
        command_run(s, ret, "create?name=%s%s", name, takes_over ? "&take_over=true" : "");
    b->to_us = b->is_dated ? b->to_us : world_now(w);
    b->seemed_whole = succeeded && !ret->warns_of_gaps;
    if (succeeded && b->complete_us == NEVER)
        b->complete_us = world_now(w);
    if (!succeeded && ret->has_answer && !report_has_circumstance(w->report, "destination-error"))
        b->gone_us = world_now(w);
    return succeeded;
}

bool co_fn inventory_take_over(step *s, command *ret)
{
    char name[BACKUP_NAME];
    snprintf(name, sizeof name, "manual%zu", known.n);
    return try_backup(s, ret, name, true);
}

bool co_fn inventory_take(step *s, command *ret, bool repeats)
{
    char name[BACKUP_NAME];
    snprintf(name, sizeof name, "manual%zu", known.n);
    bool succeeded = try_backup(s, ret, name, false);
    if (succeeded || !repeats)
        return succeeded;
    world_sleep(s->world, dice_duration(&s->dice, SECOND / 4, 32 * SECOND));
    return inventory_list(s) && inventory_find(name)->gone_us != NEVER &&
           try_backup(s, ret, name, false);
}

bool co_fn inventory_delete(step *s, command *ret, backup *b)
{
    b->may_be_deleted = true;
    bool succeeded = command_run(s, ret, "delete?name=%s", b->name);
    if (succeeded && b->gone_us == NEVER)
        b->gone_us = world_now(s->world);
    return succeeded;
}
