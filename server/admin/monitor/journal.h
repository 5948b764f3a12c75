/* journal.h: the findings and events that a node has seen, in one page for each hour.
 *
 * A page has a bounded number of entries, so a flood in one hour displaces nothing of another. An
 * entry that keeps recurring within its hour is counted instead of repeated. A finding is on the
 * page of each hour in which it lasts.
 *
 * Owner:  embedded. Pure: the caller stores the pages (history.h).
 * Format: docs/internals/formats.md, "dashboard history".
 */
#pragma once
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

enum { JOURNAL_HOUR_MS = 3600000 };
/* The limits for one page: entries with the same subject, events of one kind, and all events or all
 * findings. */
enum { JOURNAL_REPEATS_MAX = 6, JOURNAL_KIND_MAX = 100, JOURNAL_ENTRIES_MAX = 200 };

typedef struct journal {
    int64_t hour;  /* of the page, since 1970; 0: none was begun */
    json_t *page;  /* an array of entries */
    json_t *open;  /* the entries of the ongoing findings, by key */
    bool is_dirty; /* the page has changed, apart from the end times of ongoing findings */
} journal;

void journal_init(journal *j);
void journal_done(journal *j);
/* Begins the page of an hour. Takes `stored`, which is that page from before a restart, or NULL. */
void journal_turn(journal *j, int64_t hour, json_t *stored);

/* `node` is the address that the event concerns, or NULL. The texts must be valid UTF-8. */
void journal_add_event(journal *j, int64_t at_ms, const char *kind, const char *node,
                       const char *text);
/* Begins, continues and ends findings, so that these reasons of a verdict are the open ones. */
void journal_set_findings(journal *j, int64_t now_ms, const json_t *reasons);

/* ---- reading ---- */

/* Adds copies of a page's entries that touch the period to the object `found`. The entry of a later
 * page replaces that of an earlier one. `open` is the member of that name in the journal that owns
 * the page, or NULL. */
void journal_select(const json_t *page, const json_t *open, int64_t from_ms, int64_t to_ms,
                    json_t *found);
/* Adds an array of one node's entries to the object `merged`. What several nodes have seen at about
 * the same time becomes one entry. Malformed entries are skipped. */
void journal_merge(json_t *merged, const json_t *entries, const char *observer);
/* Adds the observing node's name to each merged entry about unreachable nodes that only one node
 * has recorded. A node that is cut off sees all others as down. */
void journal_name_lone_observers(json_t *entries);
/* The newest `max` findings and `max` events of `found` or of `merged`, the oldest first, as an
 * object with `findings`, `events` and `truncated`. */
json_t *journal_list(const json_t *all, size_t max);
