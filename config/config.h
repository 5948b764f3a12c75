/* config.h: what a node was told: cassandra.yaml, -D properties and the files beside it.
 *
 * One table, config_keys.def, is the whole knowledge: each row gives a key, its field in
 * `struct config`, type, limits, default and how it acts. Keys of Cassandra 2.0 to 5.0 are known
 * by their old and their new names. Those that mean nothing here are named in one warning, unknown
 * ones in an error, with what was perhaps meant.
 *
 * Owner:  config_load gives, config_free takes; strings live as long as the config.
 * Thread: read-only after config_load, so any.
 * Errors: ERR_CONFIG with "file:line: ..." in e->text; nothing is given then.
 * Units:  durations are milliseconds (_ms), sizes bytes (_bytes), rates bytes a second. A value of
 *         CONFIG_AUTO (-1) leaves the choice to the owner of the thing.
 * Source: conf/cassandra.yaml explains every acting key to its user.
 */
#pragma once
#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/errors.h"

#define CONFIG_AUTO (-1)

/* What is said of a node with is_private, after its name. */
#define CONFIG_PRIVATE_TEXT                                                                        \
    "serves only its own machine, because its cassandra.yaml names no authenticator. Set "         \
    "authenticator: PasswordAuthenticator there to require passwords, or authenticator: "          \
    "AllowAllAuthenticator to let in everyone who can reach it"

typedef struct config_list {
    const char **p;
    size_t n;
} config_list;

/* Values of the ENUM rows, in the order of their choices. The policies have the values of
 * storage.h's failure_policy, levels those of model/consistency.h. */
enum { COMMITLOG_PERIODIC, COMMITLOG_BATCH, COMMITLOG_GROUP };          /* group means batch */
enum { COMPATIBLE_CASSANDRA_4, COMPATIBLE_UPGRADING, COMPATIBLE_NONE }; /* storage */
enum { COMPRESS_NONE, COMPRESS_DC, COMPRESS_ALL };                      /* internode_compression */
enum { ENCRYPT_NONE, ENCRYPT_DC, ENCRYPT_RACK, ENCRYPT_ALL };           /* internode_encryption */
enum { START_AT_REQUEST, START_AT_QUEUE };                              /* cql_start_time */
/* The values of client_encryption_options.require_client_auth. */
enum { CLIENT_AUTH_NONE, CLIENT_AUTH_REQUIRED, CLIENT_AUTH_OPTIONAL };
/* The values of admin_login. */
enum { ADMIN_LOGIN_NEVER, ADMIN_LOGIN_REMOTE, ADMIN_LOGIN_EXCEPT_MONITORING, ADMIN_LOGIN_ALWAYS };

typedef struct config {
    /* One field per storing row of the table. Class names stand without their package. Addresses
     * are textual IPs after config_load: names are resolved (except seeds), blanks filled in. */
#define BOOL(field, name, def, how) bool field;
#define INT(field, name, def, lo, hi, how) int64_t field;
#define MS(field, name, def, lo, hi, bare, how) int64_t field;
#define BYTES(field, name, def, lo, hi, bare, how) int64_t field;
#define RATE(field, name, def, lo, hi, bare, how) int64_t field;
#define REAL(field, name, def, lo, hi, how) double field;
#define STR(field, name, def, how) const char *field;
#define ENUM(field, name, def, choices, how) int field;
#define CLASS(field, name, def, choices, how) const char *field;
#define LIST(field, name, how) config_list field;
#define CSV(field, name, def, how) config_list field;
#define MAP(name, how)
#define IGNORED(name)
#define REFUSED(name, off, instead)
#define ALIAS(old, name, bare)
#define PROPERTY(property, name)
#include "config/config_keys.def"

    /* Worked out by config_load. */
    const char *home;     /* $CASSANDRA_HOME, else "." */
    const char *conf_dir; /* where the yaml and the property files are */
    const char *file;     /* the yaml that was read; NULL: none, everything at its default */
    bool hinted_handoff;  /* of hinted_handoff_enabled: true, false, or a list of data centers */
    config_list hinted_handoff_datacenters; /* empty: all */
    bool is_seed;          /* broadcast_address is an IP in seeds; see bootstrap_is_seed */
    const char *log_file;  /* system.log; NULL: none */
    int log_level;         /* a log_level of base/log.h */
    const char *dc, *rack; /* where the snitch says that this node stands */
    bool prefer_local;     /* nodes of this data center are reached by their listen_address */
    /* commitlog_archiving.properties; NULL: none */
    const char *archive_command, *restore_command;
    config_list restore_directories;
    int64_t restore_until;    /* greatest timestamp to be replayed; INT64_MAX: any */
    int64_t restore_until_us; /* the same moment in microseconds; 0: none */
    int64_t memory_bytes; /* the node's share of the machine's memory, or of the cgroup's limit */
    int64_t disk_bytes;   /* the size of the data disk; 0: unknown */
    int64_t memory_ceiling_bytes; /* see memory_budget.h; 0 from 1 GiB of memory on */
    int64_t hints_memory_bytes;   /* of hints that are not written yet */
    int64_t index_cache_bytes;    /* for filters and index pages; 0: within file_cache_size */
    int64_t hot_rows_bytes;       /* the part of file_cache_size for rows */
    bool hot_rows_may_grow;       /* the rows may borrow from the rest of file_cache_size */
    int64_t memtable_base_bytes;  /* see storage_options; 0: memtable_heap_space is set */
    int64_t flush_threads;        /* at least memtable_flush_writers */
    int64_t io_threads;           /* for disk reads and syncs; at most concurrent_reads */
    /* compaction_throughput is not set, so the limit is elastic (storage/compaction/control.h). */
    bool compaction_limit_is_default;
    bool is_private;      /* `authenticator` is not set, so the node serves only its own machine */
    bool admits_any_peer; /* `internode_authenticator` is set, and so allows all */
    const struct backup_settings *backup; /* backup.h; NULL: there is no backup_destination */
    config_list warnings;                 /* lines for the log, in order */

    arena mem;
    struct config_state *state; /* which rows were set, and where; for messages */
    uint32_t magic;
} config;

/* A -D option of the command line; later ones win. */
typedef struct config_property {
    const char *name, *value;
} config_property;

/* What names mean; a simulated node brings its own. */
typedef struct config_host {
    /* Textual IP of a host name (an IP is its own). */
    int (*resolve)(void *arg, const char *name, char *ret_ip, size_t cap);
    /* An address of a network interface. */
    int (*interface)(void *arg, const char *name, bool ipv6, char *ret_ip, size_t cap);
    const char *name; /* this host's name; NULL: ask the system */
    void *arg;
    unsigned cores; /* 0: ask the system */
    int64_t memory; /* bytes, likewise */
    int64_t disk;   /* bytes of each disk; 0: ask the system, or unlimited if memory is given */
} config_host;

typedef struct config_source {
    const char *conf_dir;              /* $CASSANDRA_CONF or -c; NULL: home/conf */
    const char *home;                  /* $CASSANDRA_HOME; NULL: "." */
    const config_property *properties; /* -Dname=value, all of them */
    size_t n_properties;
    const config_host *host; /* NULL: the system's */
} config_source;

/* All of it: reads the yaml (-Dcassandra.config=FILE or conf_dir/cassandra.yaml), applies the
 * properties, checks what belongs together, resolves addresses, reads the files beside the yaml.
 * Touches nothing: directories are made by those who need them. */
int config_load(const config_source *s, config **ret, err_info *e);
config *config_free(config *c); /* NULL is fine; returns NULL */

/* What acts, as text: call with *i = 0 first, until it returns false. Values live in the arena or
 * the config; NULL: none, left to the node, or a password. */
typedef struct config_setting {
    const char *name, *value;
    const char *fallback; /* the default; NULL: none, or hidden */
    bool hidden;          /* a secret */
    bool idle;            /* accepted, and has no effect */
    const char *property; /* the -D property that set it, or NULL */
} config_setting;
bool config_next(const config *c, size_t *i, arena *a, config_setting *ret);
/* One value of a setting of server/operations/settings.h, checked as in the yaml. ERR_INVALID. */
int config_number_parse(const char *name, const char *text, double highest, double *ret,
                        err_info *e);
const char *config_number_text(const char *name, double number, arena *a);
const char *config_number_choices(const char *name); /* separated by blanks; NULL: any number */

/* Changes guardrails in a shallow copy of a config: all of them, or none after ERR_INVALID. A value
 * is as in the yaml; "null" removes a limit, and commas separate the items of a list, which are
 * copied into the arena. */
int config_change_guardrails(config *copy, const config_property *changes, size_t n, arena *a,
                             err_info *e);
/* Reads the seeds from the yaml again, into the arena. Blocks. ERR_INVALID: the file is wrong, or a
 * property overrides its seeds. */
int config_reload_seeds(const config *c, arena *a, config_list *ret, err_info *e);

/* The steps of config_load, for tests and for nodes without files. */
config *config_new(void); /* every key at its default, nothing resolved */
int config_parse_yaml(config *c, const char *file, bytes text, err_info *e);
int config_set_property(config *c, const char *name, const char *value, err_info *e);
int config_finish(config *c, const config_source *s, err_info *e);

/* A -D property by name, the last one given, or NULL. */
const char *config_property_get(const config_source *s, const char *name);

/* Whether the node has an address that other machines can reach, but refuses them (is_private). */
bool config_refuses_network(const config *c);

/* Whether an IP address, as the configuration holds it, is a loopback address. */
bool address_is_loopback(const char *ip);
