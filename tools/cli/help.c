/* help.c: what each command does, in the words of this shell. */
#include "tools/cli/run.h"

#define CELL                                                                                       \
    "Keys, names and values are words, numbers or 'strings'; functions give them a type:\n"        \
    "utf8('x'), long(7), timeuuid(). No function is needed if the type is known.\n"

typedef struct topic {
    const char *summary, *text;
} topic;

static const topic topics[COMMAND_NONE] = {
    [COMMAND_ASSUME] =
        {"Set the types in which stored bytes are shown",
         "assume FAMILY keys|comparator|sub_comparator|validator as TYPE;\n"
         "\n"
         "The shell then parses and shows keys, names or values of the column family as\n"
         "TYPE, a function name or a class. Nothing changes on the server.\n"
         "\n"
         "  assume Users keys as utf8;\n"},
    [COMMAND_CONNECT] = {"Connect to a node", "connect HOST/PORT [USER 'PASSWORD'];\n"
                                              "\n"
                                              "PORT is the Thrift port.\n"
                                              "\n"
                                              "  connect 127.0.0.1/9160;\n"},
    [COMMAND_CONSISTENCY_LEVEL] = {"Set the consistency level",
                                   "consistencylevel as LEVEL;\n"
                                   "\n"
                                   "ONE (the default), TWO, THREE, QUORUM, ALL, LOCAL_ONE,\n"
                                   "LOCAL_QUORUM, EACH_QUORUM; ANY for writes.\n"},
    [COMMAND_COUNT] = {"Count the columns of a row", "count FAMILY[KEY];\n"
                                                     "count FAMILY[KEY][SUPER];\n"},
    [COMMAND_CREATE_COLUMN_FAMILY] =
        {"Create a column family in the current keyspace",
         "create column family NAME with ATTRIBUTE = VALUE and ...;\n"
         "\n"
         "Types:\n"
         "  key_validation_class, comparator (names of columns), default_validation_class\n"
         "  column_type = 'Super' and subcomparator\n"
         "  column_metadata = [{column_name : NAME, validation_class : TYPE,\n"
         "                      index_type : KEYS, index_name : NAME}, ...]\n"
         "Storage options:\n"
         "  comment, gc_grace, default_time_to_live, read_repair_chance,\n"
         "  dclocal_read_repair_chance, compaction_strategy, compaction_strategy_options,\n"
         "  compression_options, min_compaction_threshold, max_compaction_threshold,\n"
         "  bloom_filter_fp_chance, caching, speculative_retry, index_interval,\n"
         "  memtable_flush_period_in_ms, populate_io_cache_on_flush, replicate_on_write\n"
         "\n"
         "  create column family Users with key_validation_class = UTF8Type\n"
         "    and comparator = UTF8Type and default_validation_class = UTF8Type;\n"},
    [COMMAND_CREATE_KEYSPACE] =
        {"Make a keyspace",
         "create keyspace NAME with ATTRIBUTE = VALUE and ...;\n"
         "\n"
         "  placement_strategy   NetworkTopologyStrategy, or SimpleStrategy\n"
         "  strategy_options     replicas in each data center: {DC1 : 2, DC2 : 2}; for\n"
         "                       SimpleStrategy {replication_factor : 3}\n"
         "  durable_writes       false: bypass the commit log\n"
         "\n"
         "  create keyspace app with placement_strategy = 'NetworkTopologyStrategy'\n"
         "    and strategy_options = {DC1 : 2, DC2 : 2};\n"},
    [COMMAND_DECR] = {"Decrement a counter", "decr FAMILY[KEY][COLUMN] [by NUMBER];\n"},
    [COMMAND_DEL] = {"Delete a row or column", "del FAMILY[KEY];\n"
                                               "del FAMILY[KEY][COLUMN];\n"
                                               "del FAMILY[KEY][SUPER][COLUMN];\n"},
    [COMMAND_DESCRIBE_CLUSTER] =
        {"Show the cluster's name, snitch, partitioner and schema versions", "describe cluster;\n"},
    [COMMAND_DESCRIBE_KEYSPACE] = {"The same as describe", "describe keyspace [NAME];\n"},
    [COMMAND_DESCRIBE] = {"Describe a keyspace or column family",
                          "describe [NAME];\n"
                          "\n"
                          "Without a name, describes the current keyspace.\n"},
    [COMMAND_DROP_COLUMN_FAMILY] = {"Remove a column family and its data",
                                    "drop column family NAME;\n"},
    [COMMAND_DROP_INDEX] = {"Remove the index of a column", "drop index on FAMILY.COLUMN;\n"},
    [COMMAND_DROP_KEYSPACE] = {"Remove a keyspace and its data", "drop keyspace NAME;\n"},
    [COMMAND_EXIT] = {"Leave", "exit;\n"},
    [COMMAND_GET] =
        {"Show a row, a column, or the rows that an index finds",
         "get FAMILY[KEY] [limit N];\n"
         "get FAMILY[KEY][COLUMN] [as TYPE];\n"
         "get FAMILY[KEY][SUPER] [limit N];\n"
         "get FAMILY[KEY][SUPER][COLUMN] [as TYPE];\n"
         "get FAMILY where COLUMN = VALUE [and COLUMN >= VALUE ...] [limit N];\n"
         "\n"
         "One of the columns after `where` must be indexed and compared with `=`.\n" CELL},
    [COMMAND_HELP] = {"Explain a command", "help [COMMAND];\n"},
    [COMMAND_HELP_SIGN] = {"The same as help", "?\n"},
    [COMMAND_INCR] = {"Increment a counter", "incr FAMILY[KEY][COLUMN] [by NUMBER];\n"},
    [COMMAND_LIST] = {"Show the rows of a column family",
                      "list FAMILY [limit N] [columns N [reversed]];\n"
                      "list FAMILY[FROM:TO] ...;\n"
                      "\n"
                      "The default is 100 rows of 100 columns. A key range requires an ordered\n"
                      "partitioner.\n"},
    [COMMAND_QUIT] = {"The same as exit", "quit;\n"},
    [COMMAND_SET] = {"Write a column",
                     "set FAMILY[KEY][COLUMN] = VALUE [with ttl = SECONDS];\n"
                     "set FAMILY[KEY][SUPER][COLUMN] = VALUE [with ttl = SECONDS];\n\n" CELL},
    [COMMAND_SHOW_API_VERSION] = {"Show the server's Thrift API version", "show api version;\n"},
    [COMMAND_SHOW_CLUSTER_NAME] = {"The cluster's name", "show cluster name;\n"},
    [COMMAND_SHOW_KEYSPACES] = {"Describe all keyspaces", "show keyspaces;\n"},
    [COMMAND_SHOW_SCHEMA] =
        {"Show the statements that recreate a keyspace",
         "show schema [KEYSPACE];\n"
         "\n"
         "Without a name, shows the current keyspace, or all if none is selected.\n"},
    [COMMAND_TRACE_NEXT_QUERY] = {"Trace the next request", "trace next query;\n"},
    [COMMAND_TRUNCATE] = {"Remove all rows of a column family", "truncate FAMILY;\n"},
    [COMMAND_UPDATE_COLUMN_FAMILY] =
        {"Change settings of a column family",
         "update column family NAME with ATTRIBUTE = VALUE and ...;\n"
         "\n"
         "Takes the attributes of `create column family`; omitted ones keep their values.\n"
         "column_metadata is replaced as a whole, so list every column to keep.\n"},
    [COMMAND_UPDATE_KEYSPACE] =
        {"Change settings of a keyspace",
         "update keyspace NAME with ATTRIBUTE = VALUE and ...;\n"
         "\n"
         "Takes the attributes of `create keyspace`; omitted ones keep their values.\n"},
    [COMMAND_USE] = {"Select the current keyspace", "use KEYSPACE [USER 'PASSWORD'];\n"},
};

int run_help(cli *c, const statement *s, err_info *e)
{
    unsigned n = 0;
    command at = 0, one;
    if (s->name.n == 0) {
        for (command i = 0; i < COMMAND_NONE; i++)
            buf_printf(&c->out, "%-22s  %s\n", command_words[i], topics[i].summary);
        buf_str(&c->out, "\n"
                         "A statement ends with `;`. Type `help COMMAND;` for details.\n");
        return 0;
    }
    while (command_next(s->name, &at, &one))
        buf_printf(&c->out, "%s%s\n\n%s", n++ ? "\n" : "", topics[one].summary, topics[one].text);
    if (n == 0)
        return err_set(e, ERR_NOT_FOUND, "There is no command '%s'. `help;` lists them all.",
                       arena_str(&c->arena, s->name));
    return 0;
}
