/* commands.h: what nodetool knows to do. */
#pragma once
#include "base/buf.h"
#include "base/nearest.h"
#include "tools/nodetool/client.h"
#include "tools/nodetool/options.h"

typedef struct command command;

/* One run of a command. */
typedef struct session {
    const command *command;
    const nodetool_options *options;
    node_address at;
    buf out;         /* for stdout */
    int exit_status; /* of a command that has succeeded */
    json_t *answers; /* an array of all that session_get and session_send have returned */
} session;

/* The session owns *ret. A command that polls uses http_ask instead. */
int session_get(session *s, const char *path, json_t **ret, err_info *err);
/* The same for any request. Frees the query. */
int session_send(session *s, const char *method, buf *query, json_t **ret, err_info *err);
/* Posts the query, and discards the answer. */
int session_post(session *s, buf *query, err_info *err);
/* Changes one of the settings that can change at run time. */
int session_set(session *s, const char *setting, const char *value, err_info *err);
/* -r and -pp: replaces the addresses of nodes in an answer. addresses.c */
int session_name_nodes(session *s, json_t *answer, err_info *err);
/* Appends its port to each address in `v` that names a node of the answer `status`. */
void add_storage_ports(json_t *v, const json_t *status);
/* Copies the address of the node that has this address or, as status -r prints it, this name. */
int session_find_node(session *s, const char *host, char **ret_address, err_info *err);

/* By name or alias, in any case; NULL: none. */
const command *command_find(const char *name);
/* Why there is no such command, which Cassandra's nodetool has; NULL: nobody has it. */
const char *command_why_missing(const char *name);
/* The same for an option of a command; name: without dashes. */
const char *option_why_missing(const char *command, const char *name);
const char *subcommand_why_missing(const char *command, const char *name);
void options_missing_help(const char *command, buf *out);
/* Is one of these names, separated by blanks, the command's? */
bool command_has(const char *names, const char *command);
/* What somebody may have meant. */
void commands_near(nearest *n);
void commands_missing_near(nearest *n);
int command_run(session *s, err_info *err);
/* commands_settings.c */
int run_set_logging_level(session *s, err_info *err);
int run_get_timeout(session *s, err_info *err);
int run_set_timeout(session *s, err_info *err);
int run_set_default_rf(session *s, err_info *err);
int run_reload_seeds(session *s, err_info *err);
int run_disable_binary(session *s, err_info *err);
/* commands_throughput.c */
int run_get_stream_limit(session *s, err_info *err);
int run_set_stream_limit(session *s, err_info *err);
int run_get_compaction_limit(session *s, err_info *err);
/* commands_auto_repair.c */
int run_auto_repair_status(session *s, err_info *err);
int run_set_auto_repair_config(session *s, err_info *err);
/* commands_auth_caches.c */
int run_get_auth_cache_config(session *s, err_info *err);
int run_set_auth_cache_config(session *s, err_info *err);
/* commands_audit.c */
int run_enable_audit_log(session *s, err_info *err);
/* commands_backup.c */
int run_backup(session *s, err_info *err);
int run_verify_backup(session *s, err_info *err);
int run_delete_backup(session *s, err_info *err);
int run_restore(session *s, err_info *err);
/* Runs nodetool denylist: add, remove, reload, list, enable or disable. See commands_denylist.c. */
int run_denylist(session *s, err_info *err);
/* commands_diagnose.c */
int run_diagnose(session *s, err_info *err);
/* commands_snapshot.c */
int run_snapshot(session *s, err_info *err);
int run_clear_snapshot(session *s, err_info *err);
int run_list_snapshots(session *s, err_info *err);
/* commands_files.c */
int run_verify(session *s, err_info *err);
int run_cleanup(session *s, err_info *err);
int run_scrub(session *s, err_info *err);
int run_collect_garbage(session *s, err_info *err);
int run_upgrade(session *s, err_info *err);
int run_refresh(session *s, err_info *err);
int run_import(session *s, err_info *err);
int run_get_sstables(session *s, err_info *err);
int run_datapaths(session *s, err_info *err);
/* commands_operations.c */
int run_operations(session *s, err_info *err);
/* commands_repair.c */
int run_repair(session *s, err_info *err);
/* commands_repair_admin.c */
int run_repair_admin(session *s, err_info *err);
/* commands_tables.c */
int run_tables(session *s, err_info *err);
int run_histograms(session *s, err_info *err);
/* commands_views.c */
int run_view_build_status(session *s, err_info *err);
/* commands_guardrails.c */
int run_get_guardrails(session *s, err_info *err);
int run_set_guardrails(session *s, err_info *err);
/* commands_samples.c */
int run_profile_load(session *s, err_info *err);
/* commands_clients.c */
int run_client_stats(session *s, err_info *err);
/* commands_compaction.c */
int run_compact(session *s, err_info *err);
int run_force_compact(session *s, err_info *err);
int run_stop_compaction(session *s, err_info *err);
int run_set_compaction_threshold(session *s, err_info *err);
int run_status_auto_compaction(session *s, err_info *err);

/* commands_membership.c */
int run_decommission(session *s, err_info *err);
int run_removenode(session *s, err_info *err);
int run_move(session *s, err_info *err);
int run_rebuild(session *s, err_info *err);
int run_bootstrap(session *s, err_info *err);

/* Usage and list of commands; of one command. */
void commands_help(buf *out);
void command_help(const command *c, buf *out);
