#include "runtime/long_work.h"

#include <sys/param.h>

#include "base/must.h"

enum { DEFAULT_LIST, URGENT_LIST, FIRST_LEVEL_LIST };
enum {
    AWAIT_FACTOR = 2,
    AWAIT_MAX_NS = 20000000,
    CHARGE_MAX_NS = 10000000, /* in a longer turn, the thread was probably preempted */
    REVIEW_NS = 2000000,
    DIVIDED_NS = 100000000,
};

void long_work_init(long_work *w)
{
    *w = (long_work){.n_lists = FIRST_LEVEL_LIST};
    for (level_work *l = w->lists; l < w->lists + LONG_WORK_LISTS; l++) {
        list_init(&l->waiting);
        l->shares = SHARES_MAX;
    }
}

/* ---- the lists ---- */

static bool has_work(const level_work *l)
{
    return !list_empty(&l->waiting);
}

/* Returns a run queue for a new service level: an unused one, or else the empty one that has been
 * idle longest. Returns NULL if all have work. */
static level_work *spare_list(long_work *w)
{
    if (w->n_lists < LONG_WORK_LISTS)
        return &w->lists[w->n_lists++];
    level_work *oldest = NULL;
    for (level_work *l = w->lists + FIRST_LEVEL_LIST; l < w->lists + w->n_lists; l++)
        if (!has_work(l) && (!oldest || l->used_ns < oldest->used_ns))
            oldest = l;
    return oldest;
}

/* Returns the run queue of an account's service level. A level gets a queue with its first work, so
 * a replica need not know the level in advance, nor learn that it was dropped. If all queues are in
 * use, the work joins the default level. */
static level_work *list_of(long_work *w, const memory_account *a)
{
    if (!a || !a->share.level)
        return &w->lists[DEFAULT_LIST];
    for (level_work *l = w->lists + FIRST_LEVEL_LIST; l < w->lists + w->n_lists; l++)
        if (l->level == a->share.level)
            return l;
    level_work *l = spare_list(w);
    if (!l)
        return &w->lists[DEFAULT_LIST];
    l->lead_ns = l->awaited_until_ns = l->passed_ns = 0;
    l->ran_ns = l->delayed_ns = 0;
    l->level = a->share.level;
    l->shares = a->share.shares;
    return l;
}

static bool is_urgent(const memory_account *a, int64_t now_ns)
{
    return a && a->share.level && !account_slowed_for_us(a, now_ns / 1000);
}

/* Appends a coroutine to the run queue of its service level, or to the urgent queue. The level
 * takes the shares of its latest work, so the scheduler need not be told when they change. */
void long_work_push(long_work *w, co *c, const memory_account *a, int64_t now_ns)
{
    level_work *l = list_of(w, a);
    if (l->level)
        l->shares = a->share.shares;
    if (a && a->share.level)
        w->divided_until_ns = now_ns + DIVIDED_NS;
    list_push(is_urgent(a, now_ns) ? &w->lists[URGENT_LIST].waiting : &l->waiting, &c->link);
    w->n_waiting++;
}

/* Moves queued coroutines to the urgent queue if their service level may no longer slow them: by
 * their age, or because another task of their request has taken a lock or the memory budget's
 * reserve. */
static void promote_urgent_work(long_work *w, int64_t now_ns)
{
    w->review_ns = now_ns + REVIEW_NS;
    for (level_work *l = w->lists + FIRST_LEVEL_LIST; l < w->lists + w->n_lists; l++) {
        for (list *at = l->waiting.next, *next; at != &l->waiting; at = next) {
            next = at->next;
            if (!is_urgent(container_of(at, co, link)->account, now_ns))
                continue;
            list_remove(at);
            list_push(&w->lists[URGENT_LIST].waiting, at);
        }
    }
}

/* ---- the choice ---- */

static bool is_awaited(const level_work *l, int64_t now_ns)
{
    return !has_work(l) && now_ns < l->awaited_until_ns;
}

/* Whether service level l must wait for a level with more shares, which has had less time per share
 * and is expected to have work again soon (is_awaited). */
static bool is_held_back(const long_work *w, const level_work *l, int64_t now_ns)
{
    for (const level_work *other = w->lists; other < w->lists + w->n_lists; other++)
        if (other->shares > l->shares && other->lead_ns < l->lead_ns && is_awaited(other, now_ns))
            return true;
    return false;
}

/* Returns the run queue of the service level that has had the least time per share, among those
 * that may run, or NULL. */
static level_work *choose_level(long_work *w, int64_t now_ns)
{
    level_work *best = NULL;
    for (level_work *l = w->lists; l < w->lists + w->n_lists; l++)
        if (has_work(l) && (!best || l->lead_ns < best->lead_ns) && !is_held_back(w, l, now_ns))
            best = l;
    return best;
}

/* Updates all service levels after one was chosen to run (NULL: none). Makes their weighted run
 * times (lead_ns) relative to the chosen level's, and counts the delays of the other levels. */
static void note_choice(long_work *w, const level_work *chosen, int64_t now_ns)
{
    const int64_t base_ns = chosen ? chosen->lead_ns : 0;
    for (level_work *l = w->lists; l < w->lists + w->n_lists; l++) {
        l->lead_ns = MAX(l->lead_ns - base_ns, 0);
        if (l->passed_ns)
            l->delayed_ns += (uint64_t)(now_ns - l->passed_ns);
        l->passed_ns = l != chosen && has_work(l) ? now_ns : 0;
    }
}

bool long_work_take(long_work *w, int64_t now_ns, long_turn *ret)
{
    if (now_ns >= w->review_ns)
        promote_urgent_work(w, now_ns);
    level_work *l = choose_level(w, now_ns);
    note_choice(w, l, now_ns);
    if (!l)
        return false;
    co *c = container_of(list_pop(&l->waiting), co, link);
    w->n_waiting--;
    level_work *own = l == &w->lists[URGENT_LIST] ? list_of(w, c->account) : l;
    own->used_ns = now_ns;
    *ret = (long_turn){c, l, own, c->account != NULL, now_ns};
    return true;
}

/* Adds a coroutine's run time to its service level, and extends the time for which the scheduler
 * expects (awaits) more work of that level. The node's own work is not awaited, and neither is
 * urgent work. */
void long_work_charge(const long_work *w, const long_turn *t, int64_t now_ns)
{
    level_work *l = t->from;
    const int64_t ran_ns = now_ns - t->began_ns, charged_ns = MIN(ran_ns, CHARGE_MAX_NS);
    t->own->ran_ns += (uint64_t)ran_ns;
    l->lead_ns += charged_ns * SHARES_MAX / l->shares;
    if (!t->is_request || l == &w->lists[URGENT_LIST])
        return;
    const int64_t left_ns = MAX(l->awaited_until_ns - t->began_ns, 0);
    l->awaited_until_ns = now_ns + MIN(left_ns + AWAIT_FACTOR * charged_ns, AWAIT_MAX_NS);
}

int64_t long_work_awaited_until_ns(const long_work *w, int64_t now_ns)
{
    int64_t until_ns = now_ns + AWAIT_MAX_NS;
    for (const level_work *l = w->lists; l < w->lists + w->n_lists; l++)
        if (is_awaited(l, now_ns))
            until_ns = MIN(until_ns, l->awaited_until_ns);
    return until_ns;
}

void long_work_add_times(const long_work *w, uint32_t level, long_work_times *sum)
{
    const level_work *l = w->lists + (level ? FIRST_LEVEL_LIST : DEFAULT_LIST);
    while (l < w->lists + LONG_WORK_LISTS && l->level != level)
        l++;
    if (l == w->lists + LONG_WORK_LISTS)
        return;
    sum->ran_ns += l->ran_ns;
    sum->delayed_ns += l->delayed_ns;
}
