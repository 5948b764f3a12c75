/* command.h: the commands of cassandra-cli, in one list. */
#pragma once

/* X(name, words, the function of parse.c that parses the rest, the function of run.h that runs it)
 * If two commands begin with the same words, the longer one comes first. */
#define COMMANDS(X)                                                                                \
    X(ASSUME, "assume", assumption, run_assume)                                                    \
    X(CONNECT, "connect", host, run_connect)                                                       \
    X(CONSISTENCY_LEVEL, "consistencylevel", level, run_consistency_level)                         \
    X(COUNT, "count", cell, run_count)                                                             \
    X(CREATE_COLUMN_FAMILY, "create column family", definition, run_create_column_family)          \
    X(CREATE_KEYSPACE, "create keyspace", definition, run_create_keyspace)                         \
    X(DECR, "decr", change, run_incr)                                                              \
    X(DEL, "del", cell, run_del)                                                                   \
    X(DESCRIBE_CLUSTER, "describe cluster", nothing, run_describe_cluster)                         \
    X(DESCRIBE_KEYSPACE, "describe keyspace", maybe_name, run_describe)                            \
    X(DESCRIBE, "describe", maybe_name, run_describe)                                              \
    X(DROP_COLUMN_FAMILY, "drop column family", name, run_drop_column_family)                      \
    X(DROP_INDEX, "drop index", indexed, run_drop_index)                                           \
    X(DROP_KEYSPACE, "drop keyspace", name, run_drop_keyspace)                                     \
    X(EXIT, "exit", nothing, run_exit)                                                             \
    X(GET, "get", question, run_get)                                                               \
    X(HELP, "help", topic, run_help)                                                               \
    X(HELP_SIGN, "?", nothing, run_help)                                                           \
    X(INCR, "incr", change, run_incr)                                                              \
    X(LIST, "list", range, run_list)                                                               \
    X(QUIT, "quit", nothing, run_exit)                                                             \
    X(SET, "set", assignment, run_set)                                                             \
    X(SHOW_API_VERSION, "show api version", nothing, run_show_api_version)                         \
    X(SHOW_CLUSTER_NAME, "show cluster name", nothing, run_show_cluster_name)                      \
    X(SHOW_KEYSPACES, "show keyspaces", nothing, run_show_keyspaces)                               \
    X(SHOW_SCHEMA, "show schema", maybe_name, run_show_schema)                                     \
    X(TRACE_NEXT_QUERY, "trace next query", nothing, run_trace_next_query)                         \
    X(TRUNCATE, "truncate", name, run_truncate)                                                    \
    X(UPDATE_COLUMN_FAMILY, "update column family", definition, run_update_column_family)          \
    X(UPDATE_KEYSPACE, "update keyspace", definition, run_update_keyspace)                         \
    X(USE, "use", login, run_use)

typedef enum command {
#define X(name, words, syntax, run) COMMAND_##name,
    COMMANDS(X)
#undef X
        COMMAND_NONE /* an empty statement */
} command;

extern const char *const command_words[COMMAND_NONE];
