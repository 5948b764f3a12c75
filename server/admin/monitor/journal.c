#include "server/admin/monitor/journal.h"

#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/buf.h"
#include "base/vec.h"

enum { NODES_KEPT = 16, NAMES_KEPT = 8 };
enum { EVIDENCE_SETTLES_MS = 30000 }; /* the window of a finding's counts */
enum {
    FINDING_SLACK_MS = 10000,
    EVENT_SLACK_MS = 30000
}; /* between the clocks and views of nodes */

static const char *text_of(const json_t *entry, const char *name)
{
    const char *text = json_string_value(json_object_get(entry, name));
    return text ? text : "";
}

static int64_t number_of(const json_t *entry, const char *name)
{
    return json_integer_value(json_object_get(entry, name));
}

static void set_number(json_t *entry, const char *name, int64_t n)
{
    json_object_set_new(entry, name, json_integer(n));
}

static bool is_finding(const json_t *entry)
{
    return json_object_get(entry, "level") != NULL;
}

static bool is_critical(const json_t *entry)
{
    return strcmp(text_of(entry, "level"), "critical") == 0;
}

/* ---- writing ---- */

void journal_init(journal *j)
{
    *j = (journal){.page = json_array(), .open = json_object()};
}

void journal_done(journal *j)
{
    json_decref(j->page);
    json_decref(j->open);
}

void journal_turn(journal *j, int64_t hour, json_t *stored)
{
    json_t *page = json_is_array(stored) ? json_incref(stored) : json_array(), *entry;
    const char *key;
    json_decref(stored);
    if (!j->hour)
        json_array_extend(page, j->page);
    else
        json_object_foreach(j->open, key, entry) json_array_append(page, entry);
    json_decref(j->page);
    *j = (journal){hour, page, j->open, json_array_size(page) > 0};
}

static json_t *count_again(json_t *entry, int64_t at_ms)
{
    set_number(entry, "count", number_of(entry, "count") + 1);
    if (at_ms > number_of(entry, "end_ms"))
        set_number(entry, "end_ms", at_ms);
    return entry;
}

static json_t *append(journal *j, json_t *entry, int64_t at_ms)
{
    set_number(entry, "begin_ms", at_ms);
    set_number(entry, "end_ms", at_ms);
    set_number(entry, "count", 1);
    json_array_append_new(j->page, entry);
    return entry;
}

static void count_omitted(journal *j, int64_t at_ms)
{
    for (size_t i = 0; i < json_array_size(j->page); i++)
        if (strcmp(text_of(json_array_get(j->page, i), "key"), "omitted") == 0) {
            count_again(json_array_get(j->page, i), at_ms);
            return;
        }
    append(j,
           json_pack("{s:s, s:s, s:s, s:[]}", "key", "omitted", "kind", "omitted", "text",
                     "Further entries were not kept, because this hour has too many.", "nodes"),
           at_ms);
}

/* Takes the entry. Returns the one on the page that stands for it; NULL: the page is full. */
static json_t *add_entry(journal *j, json_t *entry, int64_t at_ms)
{
    json_t *last = NULL;
    unsigned repeats = 0, of_kind = 0, of_class = 0;
    for (size_t i = 0; i < json_array_size(j->page); i++) {
        json_t *other = json_array_get(j->page, i);
        bool is_same = strcmp(text_of(other, "key"), text_of(entry, "key")) == 0;
        last = is_same ? other : last;
        repeats += is_same;
        of_kind += strcmp(text_of(other, "kind"), text_of(entry, "kind")) == 0;
        of_class += is_finding(other) == is_finding(entry);
    }
    j->is_dirty = true;
    if (repeats < JOURNAL_REPEATS_MAX && of_kind < JOURNAL_KIND_MAX &&
        of_class < JOURNAL_ENTRIES_MAX)
        return append(j, entry, at_ms);
    json_decref(entry);
    if (!last)
        count_omitted(j, at_ms);
    return last ? count_again(last, at_ms) : NULL;
}

void journal_add_event(journal *j, int64_t at_ms, const char *kind, const char *node,
                       const char *text)
{
    json_t *entry = json_pack("{s:s, s:s, s:s, s:[s*]}", "key", text, "kind", kind, "text", text,
                              "nodes", node);
    if (entry)
        add_entry(j, entry, at_ms);
}

static void keep_first(json_t *list, size_t max)
{
    while (json_array_size(list) > max)
        json_array_remove(list, json_array_size(list) - 1);
}

/* A finding is identified by its kind and its subject, not by its figures. */
static json_t *entry_of_reason(const json_t *reason)
{
    json_t *entry = json_deep_copy(reason);
    json_t *nodes = json_object_get(entry, "nodes"), *names = json_object_get(entry, "keyspaces");
    buf key = {0};
    keep_first(nodes, NODES_KEPT);
    keep_first(names, NAMES_KEPT);
    buf_printf(&key, "%s %s.%s", text_of(entry, "kind"),
               json_array_size(names) ? json_string_value(json_array_get(names, 0)) : "",
               text_of(entry, "table"));
    for (size_t i = 0; i < json_array_size(nodes); i++)
        buf_printf(&key, " %s", json_string_value(json_array_get(nodes, i)));
    json_object_set_new(entry, "key", json_stringn((const char *)key.p, key.n));
    buf_done(&key);
    return entry;
}

/* An entry keeps the words of its highest level, and otherwise those of its first full window. The
 * last ones would show the trouble as it fades. */
static void continue_finding(journal *j, json_t *entry, json_t *now, int64_t now_ms)
{
    bool is_young = now_ms - number_of(entry, "begin_ms") < EVIDENCE_SETTLES_MS;
    if (is_critical(now) > is_critical(entry) ||
        (is_young && is_critical(now) == is_critical(entry))) {
        json_object_update(entry, now);
        j->is_dirty = true;
    }
    json_decref(now);
}

void journal_set_findings(journal *j, int64_t now_ms, const json_t *reasons)
{
    json_t *open = json_object(), *entry;
    const char *key;
    json_object_foreach(j->open, key, entry) set_number(entry, "end_ms", now_ms);
    for (size_t i = 0; i < json_array_size(reasons); i++) {
        json_t *now = entry_of_reason(json_array_get(reasons, i));
        if (json_object_get(open, text_of(now, "key"))) {
            json_decref(now);
            continue;
        }
        entry = json_object_get(j->open, text_of(now, "key"));
        if (entry)
            continue_finding(j, entry, now, now_ms);
        else
            entry = add_entry(j, now, now_ms);
        if (entry)
            json_object_set(open, text_of(entry, "key"), entry);
    }
    j->is_dirty |= json_object_size(open) != json_object_size(j->open);
    json_decref(j->open);
    j->open = open;
}

/* ---- reading ---- */

void journal_select(const json_t *page, const json_t *open, int64_t from_ms, int64_t to_ms,
                    json_t *found)
{
    for (size_t i = 0; i < json_array_size(page); i++) {
        json_t *entry = json_array_get(page, i);
        bool lasts = open && json_object_get(open, text_of(entry, "key")) == entry;
        int64_t begin_ms = number_of(entry, "begin_ms");
        if (begin_ms > to_ms || (!lasts && number_of(entry, "end_ms") < from_ms))
            continue;
        char *name autofree = xprintf("%lld %s", (long long)begin_ms, text_of(entry, "key"));
        json_t *copy = json_copy(entry);
        if (is_finding(entry))
            json_object_set_new(copy, "ongoing", json_boolean(lasts));
        json_object_set_new(found, name, json_pack("[o]", copy));
    }
}

static bool is_list_of_texts(const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (!json_is_string(json_array_get(list, i)))
            return false;
    return json_is_array(list);
}

static bool is_well_formed(const json_t *entry)
{
    int64_t begin_ms = number_of(entry, "begin_ms"), end_ms = number_of(entry, "end_ms");
    return *text_of(entry, "key") && begin_ms > 0 && end_ms > 0 && begin_ms < INT64_MAX / 2 &&
           end_ms < INT64_MAX / 2 && is_list_of_texts(json_object_get(entry, "nodes")) &&
           (!is_finding(entry) || is_list_of_texts(json_object_get(entry, "keyspaces")));
}

static bool coincide(const json_t *a, const json_t *b)
{
    int64_t slack_ms = is_finding(a) ? FINDING_SLACK_MS : EVENT_SLACK_MS;
    return number_of(a, "begin_ms") <= number_of(b, "end_ms") + slack_ms &&
           number_of(b, "begin_ms") <= number_of(a, "end_ms") + slack_ms;
}

/* A single event keeps the time at which the first node saw it. */
static void absorb(json_t *into, const json_t *from)
{
    if (number_of(from, "begin_ms") < number_of(into, "begin_ms"))
        set_number(into, "begin_ms", number_of(from, "begin_ms"));
    if (number_of(from, "end_ms") > number_of(into, "end_ms"))
        set_number(into, "end_ms", number_of(from, "end_ms"));
    if (number_of(from, "count") > number_of(into, "count"))
        set_number(into, "count", number_of(from, "count"));
    if (json_is_true(json_object_get(from, "ongoing")))
        json_object_set_new(into, "ongoing", json_true());
    if (!is_finding(into) && number_of(into, "count") == 1)
        set_number(into, "end_ms", number_of(into, "begin_ms"));
}

/* Each of a node's entries is an occurrence of its own, so no two of them are merged. */
static json_t *find_same(const json_t *known, const json_t *entry, const char *observer)
{
    for (size_t i = 0; i < json_array_size(known); i++) {
        json_t *other = json_array_get(known, i);
        if (coincide(other, entry) && strcmp(text_of(other, "observer"), observer) != 0)
            return other;
    }
    return NULL;
}

void journal_merge(json_t *merged, const json_t *entries, const char *observer)
{
    for (size_t i = 0; i < json_array_size(entries); i++) {
        json_t *entry = json_array_get(entries, i);
        const char *key = text_of(entry, "key");
        if (!is_well_formed(entry))
            continue;
        if (!json_object_get(merged, key))
            json_object_set_new(merged, key, json_array());
        json_t *known = json_object_get(merged, key), *same = find_same(known, entry, observer);
        if (same)
            absorb(same, entry);
        else
            json_array_append(known, same = entry);
        set_number(same, "observers", same == entry ? 1 : number_of(same, "observers") + 1);
        json_object_set_new(same, "observer", json_string(observer));
    }
}

static bool is_about_reachability(const json_t *entry)
{
    static const char *const kinds[] = {"node_down", "node_up", "nodes_down", "no_quorum"};
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        if (strcmp(text_of(entry, "kind"), kinds[i]) == 0)
            return true;
    return false;
}

void journal_name_lone_observers(json_t *entries)
{
    for (size_t i = 0; i < json_array_size(entries); i++) {
        json_t *entry = json_array_get(entries, i);
        if (is_about_reachability(entry) && number_of(entry, "observers") == 1)
            json_object_set_new(entry, "text",
                                json_sprintf("%s Only node %s saw this.", text_of(entry, "text"),
                                             text_of(entry, "observer")));
    }
}

typedef struct listed {
    json_t *entry;
    size_t order; /* keeps the events of one moment as they were recorded */
} listed;
typedef vec(listed) listing;

static int older_first(const void *a, const void *b)
{
    const listed *x = a, *y = b;
    int64_t s = number_of(x->entry, "begin_ms"), t = number_of(y->entry, "begin_ms");
    return s != t ? (s > t) - (s < t) : (x->order > y->order) - (x->order < y->order);
}

/* Frees the listing. */
static json_t *newest_of(listing *l, size_t max)
{
    json_t *list = json_array();
    if (l->n)
        qsort(l->p, l->n, sizeof *l->p, older_first);
    for (size_t i = l->n > max ? l->n - max : 0; i < l->n; i++)
        json_array_append(list, l->p[i].entry);
    vec_done(l);
    return list;
}

json_t *journal_list(const json_t *all, size_t max)
{
    listing findings = {0}, events = {0};
    const char *key;
    json_t *entries;
    json_object_foreach((json_t *)all, key, entries)
    {
        for (size_t i = 0; i < json_array_size(entries); i++) {
            json_t *entry = json_array_get(entries, i);
            listing *l = is_finding(entry) ? &findings : &events;
            listed item = {entry, l->n};
            vec_push(l, item);
        }
    }
    bool truncated = findings.n > max || events.n > max;
    return json_pack("{s:o, s:o, s:b}", "findings", newest_of(&findings, max), "events",
                     newest_of(&events, max), "truncated", truncated);
}
