/* options.h: audit_logging_options, as the configuration and nodetool give them.
 *
 * Owner:  strings are borrowed; audit_options_copy puts them into an arena.
 * Thread: any; pure.
 * Errors: ERR_INVALID, with a message that names the option.
 */
#pragma once
#include "config/config.h"
#include "server/observe/audit/entry.h"

/* X(name): the options whose values are text, never NULL. Filters are comma-separated lists. */
#define AUDIT_TEXT_OPTIONS(X)                                                                      \
    X(logger)                                                                                      \
    X(roll_cycle)                                                                                  \
    X(archive_command)                                                                             \
    X(included_keyspaces)                                                                          \
    X(excluded_keyspaces)                                                                          \
    X(included_categories)                                                                         \
    X(excluded_categories)                                                                         \
    X(included_users)                                                                              \
    X(excluded_users)

typedef struct audit_options {
#define X(name) const char *name;
    AUDIT_TEXT_OPTIONS(X)
#undef X
    bool block;
    int64_t max_queue_weight, max_log_size, max_archive_retries;
} audit_options;

audit_options audit_options_configured(const config *c, arena *a);
audit_options audit_options_copy(const audit_options *o, arena *a);
int audit_options_check(const audit_options *o, err_info *err);

/* The functions below take options that have passed the check. */
bool audit_options_name_logger(const audit_options *o, const char *class_name);
int64_t audit_options_roll_us(const audit_options *o);
/* Whether the filters let an entry through. Reads its type, user and keyspace only. */
bool audit_options_accept(const audit_options *o, const audit_entry *e);
