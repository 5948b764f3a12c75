/* ddl.h: schema changes. Each is a `decide` for coordinate_schema_change: it looks at the newest
 * schema, refuses or gives mutations. It suspends only to yield and to wait for memory. */
#pragma once
#include "coordinator/replicas/pause.h"
#include "coordinator/schema/budget.h"
#include "cql/schema/schema.h"
#include "model/cdc/log_table.h"

enum { TABLE_NAME_MAX = 222, SIGNATURE_MAX = 1000, TYPE_BYTES_MAX = 4 << 20, WARNING_MAX = 512 };

/* What a restore adds to a statement, because CQL cannot say it. */
typedef struct ddl_additions {
    /* The backup's table, under the statement's name. CREATE TABLE takes from it how the SSTables
     * are laid out: the columns with their ids, the dropped ones, and the indexes that it has.
     * ALTER TABLE ... DROP drops nothing, and records the dropped columns that the table lacks. */
    const table *original;
    uint8_t id_mark[5]; /* the last bytes of the new table's id */
    bool keeps_grants;  /* DROP revokes nothing, and CREATE grants its creator nothing */
    /* SELECT * of a view leaves out static columns, as if the table had got them later. */
    bool skips_statics;
    /* CREATE TABLE closes the table to clients, and records this command as the way to resume
     * (restoring.h). */
    const char *restore_command;
} ddl_additions;

typedef struct ddl {
    cql *q;
    uint64_t random; /* for table ids */
    ring *ring;      /* names the data centres */
    const ast_statement *ast;
    const char *keyspace; /* of the session; "" none */
    /* Its permissions are checked again against the newest schema; NULL: none restrict it. */
    const statement *checked;
    ddl_additions additions;
    size_t reserved_bytes;   /* by ddl_reserve_constant and ddl_reserve_class_name */
    bool suits_minority;     /* a recovery from the loss of most nodes may need it */
    int64_t answer_delay_us; /* until the client's next write is later than a drop */
    int64_t newest_us;       /* ddl_note_timestamps; 0: unknown */
    /* A change that must not meet a transaction in progress (ddl_transactional.c). */
    transaction_pause pause;
    bool wants_pause;
    uuid raised;                 /* the table whose mode orders more requests than before */
    transactional_mode new_mode; /* of that table; off: there is none */
    /* What was done, for the answer; change NULL: nothing. */
    const char *change, *target;
    char change_keyspace[64], change_name[SIGNATURE_MAX];
    const char **warnings; /* for the client (ddl_warn) */
    unsigned n_warnings;
    arena *arena; /* holds them; the arena of a step ends with the step */
} ddl;

/* One change under way, on worker 0. */
typedef struct ddl_step {
    ddl *d;
    request *rq;
    const schema_moment *now;
    mutations *out;
    pattern_total patterns;
    const char *meaningless; /* the warning that table_properties is composing; NULL: none */
} ddl_step;

typedef int ddl_fn(ddl_step *s);
int co_fn ddl_run(cql *q, request *rq, ddl *d, ddl_fn *fn);
/* execute_ddl with additions. */
int co_fn ddl_execute(exec *x, const ddl_additions *additions, cql_result *ret);
/* The same checks against the given schema. It changes nothing, and appends the change to *rows. */
int co_fn ddl_rehearse(exec *x, const ddl_additions *additions, const schema_moment *now,
                       mutations *rows, cql_result *ret);
ddl_fn ddl_create_keyspace, ddl_alter_keyspace, ddl_drop_keyspace;
ddl_fn ddl_create_table, ddl_create_table_like, ddl_alter_table, ddl_drop_table;
ddl_fn ddl_create_index, ddl_drop_index;
ddl_fn ddl_create_type, ddl_alter_type, ddl_drop_type;
ddl_fn ddl_create_function, ddl_drop_function, ddl_create_aggregate, ddl_drop_aggregate;
ddl_fn ddl_annotate;
ddl_fn ddl_create_view, ddl_alter_view, ddl_drop_view;

void ddl_report(ddl_step *s, const char *change, const char *target, const char *ks,
                const char *name);
/* Adds a warning for the client, unless it has the same text already. A step that is repeated
 * begins without warnings. The text may quote names of any length, so it ends at WARNING_MAX. */
void ddl_warn(ddl *d, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* Both refuse a name that the schema lacks, or with if_exists set *ret to NULL. */
int ddl_find_keyspace(ddl_step *s, const char *name, bool if_exists, const keyspace **ret);
int ddl_find_table(ddl_step *s, const char *ks, const char *name, bool if_exists,
                   const table **ret);
/* The keyspace meant by [ks.]name: it exists and may be changed. */
int ddl_keyspace_of(ddl_step *s, const ast_name *name, const keyspace **ret);
/* The same; *ret NULL where there is none, but IF EXISTS was said. */
int ddl_keyspace_if(ddl_step *s, const ast_name *name, bool if_exists, const keyspace **ret);
int ddl_check_writable(const char *ks, err_info *err);
/* Letters, digits and _, at most 48; of a table as many as its directory's name has room for. */
bool ddl_name_is_valid(const char *name);
bool ddl_table_name_is_valid(const char *name);
/* Charge the request, until the change ends, for what later steps make and cannot refuse: the
 * stored form of a constant, and the class name of a type. Errors: those of request_reserve. */
int co_fn ddl_reserve_constant(ddl_step *s, bytes value);
int co_fn ddl_reserve_class_name(ddl_step *s, const type *t);
int ddl_type(ddl_step *s, const char *ks, const ast_type *t, const type **ret);
/* Of a new or altered user type, and of all that contains it. ERR_INVALID. */
int ddl_check_type_size(ddl_step *s, const keyspace *ks, const type *udt);
/* A fresh table id. */
uuid ddl_table_id(ddl_step *s);
/* For a complete draft: equal statements on several nodes at once give one id. */
uuid ddl_new_table_id(ddl_step *s, const table_draft *t);
/* Gives a draft without an id a new one; checks an id that the client gave. ERR_INVALID. */
int ddl_settle_table_id(ddl_step *s, table_draft *t);
/* A map literal of plain values. ERR_SYNTAX when it is none. */
int ddl_map_options(ddl_step *s, const char *property, const ast_term *t, options *ret);
int ddl_boolean(ddl_step *s, const char *property, const ast_term *t, bool *ret);
/* ERR_INVALID "<what> column x ...", when an index is on it. */
int ddl_check_unindexed(const ddl_step *s, const table *t, const char *column, const char *what);
/* The table's materialized views, for messages; NULL: there are none. */
const char *ddl_views_of(const ddl_step *s, const table *t);
/* What the table becomes by ALTER TABLE, its views follow. */
int ddl_alter_views(ddl_step *s, const ast_alter *ast, const table *t, const table_draft *changed);
/* Store or drop a table, and make its CDC log follow. old may be NULL. ERR_INVALID. */
int ddl_put_table(ddl_step *s, const table_draft *t, const table *old);
int ddl_remove_table(ddl_step *s, const table *t);
/* ERR_EXISTS */
int ddl_table_exists(ddl_step *s, const char *ks, const char *name);
int ddl_keyspace_exists(ddl_step *s, const char *name);
/* What DROP KEYSPACE does, and system_drop_keyspace. */
int ddl_remove_keyspace(ddl_step *s, const char *name, bool if_exists);
/* Does a type mention that user type? */
bool type_uses(const type *t, const char *udt);

/* Keyspace options into a draft; has_replication tells whether replication was given. */
int keyspace_properties(ddl_step *s, const ast_properties *props, keyspace_draft *k,
                        bool *ret_has_replication);
/* Checks name and replication, and completes it: copies that it leaves open are those of `old`,
 * what the keyspace had, else cql_keyspace_factor. */
int keyspace_settle(const ddl_step *s, keyspace_draft *k, options old);
/* Stores a keyspace with a new replication. Its old one stays in force until a ring change has
 * moved the rows (server/membership/replication_changes.c). */
int keyspace_put_altered(ddl_step *s, const keyspace *old, const keyspace_draft *k);
/* Table options into an options struct that already has its defaults or old values. */
int table_properties(ddl_step *s, const ast_properties *props, table_options *o, uuid *ret_id);
int table_options_check(const ddl_step *s, const table_options *o);
/* What CREATE would refuse of a complete draft. */
int table_check(const ddl_step *s, const table_draft *t);

/* ---- ddl_constraints.c ---- */
/* Replaces the constraints of a column, whose kind and type are set. */
int ddl_set_constraints(ddl_step *s, const table_draft *t, const ast_constraints *ast,
                        column_draft *col);

/* ---- ddl_restored.c ---- */
/* Complete the draft of a CREATE TABLE and of an ALTER TABLE with additions.original. */
int ddl_draft_restored(ddl_step *s, const ast_create_table *ast, table_draft *t);
void ddl_adopt_drops(ddl_step *s, const table *t, table_draft *d);

/* ---- ddl_added_again.c ---- */
/* Before a DROP or such an ADD takes the schema's lock, finds the table's newest timestamp. */
void co_fn ddl_note_timestamps(exec *x, ddl *d);
/* The time of a drop without USING TIMESTAMP. */
int64_t ddl_drop_time_us(const ddl_step *s);
/* Returns the id for column c, which has the name of t's dropped column `old`. d is t's draft, in
 * which the dropped column may get another name. */
column_id ddl_add_again(ddl_step *s, const table *t, table_draft *d, const column_draft *c,
                        const dropped_column *old);

/* ---- ddl_renamed_types.c ---- */
/* ALTER c TYPE, which is supported only where a schema merge has renamed a user type. d is the
 * draft of t. ERR_INVALID. */
int ddl_restore_column_type(ddl_step *s, const ast_column_def *def, const table *t, table_draft *d);
/* For ALTER TYPE: warns the client if the keyspace has a renamed copy of the type. */
void ddl_warn_of_renamed_type(ddl_step *s, const keyspace *ks, const char *name);

/* ---- ddl_transactional.c ---- */
/* ERR_INVALID: a table of this kind cannot have a transactional_mode. */
int ddl_check_mode(const ddl_step *s, const table_draft *t);
/* These fail with d->wants_pause set if the change must be decided again during a pause of the
 * transactions. t NULL: the whole keyspace is dropped. */
int ddl_change_mode(ddl_step *s, const table *t, transactional_mode to);
int ddl_pause_to_drop(ddl_step *s, const char *ks, const table *t);
/* Makes the change during such a pause. */
int co_fn ddl_run_paused(ddl *d, request *rq, const schema_change *change);
