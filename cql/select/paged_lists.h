/* paged_lists.h: keeps the long IN lists of a SELECT from one page to the next.
 *
 * A client sends the whole statement again for each page. Parsing, sorting and encoding a long list
 * costs much more than reading a small page. So the node keeps the statement, its partition keys
 * and its slices for the latest few queries. A query that it does not find computes them again.
 *
 * Thread: any worker.
 */
#pragma once
#include "cql/select/selection.h"

paged_lists *paged_lists_new(size_t bytes_max);
paged_lists *paged_lists_free(paged_lists *all);

/* Returns a reference to the statement with this text if it was saved between the pages of a query,
 * or else NULL. */
statement *paged_lists_statement(paged_lists *all, const char *keyspace, bytes text);
/* Copies the keys and slices that are kept for the query into s. Returns false if none are. */
bool paged_lists_load(selection *s);
/* Saves the query's keys and slices for its next page, unless the lists are short. Call it after a
 * page that is not the last. */
void paged_lists_keep(const selection *s);
/* Drops the saved lists of the query. Call it after the last page, if paged_lists_load has found
 * them. */
void paged_lists_forget(const selection *s);
