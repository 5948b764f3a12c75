/* kept_settings.h: changed settings that outlast a restart.
 *
 * A kept value overrides cassandra.yaml until it is forgotten. The node never writes that file,
 * which its service may not be allowed to do. Each node gossips what it keeps or has forgotten, and
 * since when. What most members agree on counts as a setting of the cluster.
 *
 * Thread: worker 0, after node_start has opened the coordinator.
 * Format: docs/internals/formats.md, "kept settings and restarts".
 */
#pragma once
#include "server/core/node.h"
#include "server/operations/settings.h"

typedef struct kept_settings kept_settings;
kept_settings *kept_settings_new(void);
kept_settings *kept_settings_free(kept_settings *k);

/* Applies the stored values, and logs each that differs from the configuration. */
int co_fn kept_settings_load(node *n, err_info *err);
/* After join_prepare: takes over the cluster's settings that changed before this node joined, or
 * while it was down. A failure to store one is logged. */
void co_fn kept_settings_inherit(node *n);
/* Returns false if the setting is not kept. */
bool setting_kept(const node *n, setting s, double *ret);
/* Stores a value, written as in cassandra.yaml, and applies it. After an error nothing has changed.
 */
int co_fn setting_keep(node *n, setting s, const char *text, err_info *err);
/* Drops the kept value, and returns to the configured one. */
int co_fn setting_forget(node *n, setting s, err_info *err);
