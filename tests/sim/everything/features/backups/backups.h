/* backups.h: what the parts of the feature `backups` share.
 *
 * It has no table. It restores the tables of the other features under another name, and lets their
 * models judge the copy. All times are those of world_now.
 */
#pragma once
#include "tests/sim/everything/features/features.h"

/* ---- what has happened (past.c) ---- */

typedef enum condition {
    PAST_TROUBLE,   /* a fault is going on, or a member does not serve */
    PAST_SHRINKING, /* a node leaves, or a replica's data is lost */
    PAST_OWING,     /* a replica's data is lost, or a member still fetches rows after a loss */
    PAST_EXCUSE,    /* the first keyspace promises nothing; the others follow */
    PAST_ABSENCE = PAST_EXCUSE + SPACES, /* the first host is no member; the others follow */
    PAST_CONDITIONS = PAST_ABSENCE + HOSTS
} condition;

void past_start(world *w);
/* Whether the condition has held at some time of this period. */
bool past_had(world *w, condition c, int64_t from_us, int64_t to_us);
/* A moment in this period, often during trouble. */
int64_t past_draw_moment(random_state *dice, int64_t from_us, int64_t to_us);
/* When all tables had been created and filled; NEVER: not yet. */
int64_t past_ready_us(void);
/* How far a time that a node has written down may be from the true one. */
int64_t past_clock_error_us(const world *w);
/* How far a restored point in time may be from the one that was asked for. */
int64_t past_moment_error_us(const world *w);

/* ---- commands (commands.c) ---- */

enum { BACKUP_NAME = 32 };

typedef struct command {
    bool has_answer;
    bool warns_of_gaps; /* the backup has too few complete replicas of some ranges */
    unsigned gaps;      /* a bit for each of the world's features whose tables have such ranges */
    char backup[BACKUP_NAME]; /* that the job has used */
    char error[600];
} command;

/* Runs a job on any node until it has ended, and says whether it has succeeded. If the step gives
 * up, it kills a node meanwhile, and does not give up again. */
bool co_fn command_run(step *s, command *ret, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

/* ---- the list of backups (inventory.c) ---- */

typedef struct backup {
    char name[BACKUP_NAME];
    int64_t from_us, to_us; /* it began and ended within this period */
    int64_t complete_us;    /* since when it is known to exist; NEVER: it is not */
    int64_t gone_us;        /* since when it is known not to */
    bool is_dated;          /* a listing has shown its times */
    bool may_be_deleted;
    bool seemed_whole; /* its command has ended without a warning of gaps */
} backup;

/* Neither is set if all backups are kept. */
void inventory_set_retention(unsigned count, int64_t age_us);
/* Lists the backups on any node, and checks the list. False: the command has failed. */
bool co_fn inventory_list(step *s);
/* The backups of the last listing, the oldest first. NULL: there are fewer. */
backup *inventory_at(size_t i);
size_t inventory_count(void);
backup *inventory_find(const char *name); /* NULL: it was never seen */
/* With `repeats`, it tries the same name once more after a failure. */
bool co_fn inventory_take(step *s, command *ret, bool repeats);
/* A backup with --take-over. */
bool co_fn inventory_take_over(step *s, command *ret);
bool co_fn inventory_delete(step *s, command *ret, backup *b);

/* ---- restored copies (copies.c) ---- */

typedef struct source {
    const space *space;
    const used_feature *only; /* NULL: all tables of the keyspace */
    const backup *backup;     /* NULL: the node chooses it by the point in time */
    int64_t at_us;            /* 0: the backup itself */
} source;

/* Describes all that was restored into a copy. */
typedef struct content {
    int64_t from_us, to_us;
    bool is_excused;
    unsigned gaps; /* as in `command`; those tables are excused */
} content;

typedef struct copy {
    char keyspace[16];
    int64_t begin_us; /* of its first restore */
    bool is_complete;
    bool is_reused; /* it may have tables that its last source lacks */
    content content;
} copy;

copy copy_new(const world *w);
/* mode: "", "merge" or "replace". A copy that is complete is inspected. */
bool co_fn copy_restore(step *s, command *ret, copy *c, const source *from, const char *mode);
void co_fn copy_drop(world *w, const copy *c);

/* ---- a client of a copy that is being restored (application.c) ---- */

typedef struct application {
    world *world; /* NULL: it has not run */
    const copy *copy;
    const source *from;
    int64_t fewest_rows[FEATURES_MAX]; /* that a read of the feature's table has counted */
    bool is_running, must_stop;
} application;

void application_start(application *a, world *w, const copy *c, const source *from);
void co_fn application_stop(application *a);
/* After the restore has succeeded: no read has missed rows of the copy. */
void co_fn application_check(const application *a);
