/* internal.h: what the files of server/backup share. Thread: worker 0. */
#pragma once
#include "server/backup/jobs/health.h"
#include "server/backup/jobs/job.h"
#include "server/backup/jobs/writer.h"

/* What this node knows of the cluster's backups. Leaders pass it on when they release a claim. */
typedef struct outcome {
    /* When the newest backup, and the newest complete backup, began. */
    int64_t stored_ms, succeeded_ms;
    int64_t failed_ms;
    char failure[sizeof((err_info *)0)->text];
    bool unsaved;
} outcome;

/* The last check of the destination. */
typedef struct presence {
    bool is_running;
    int64_t checked_us; /* env_mono_us */
    int64_t stored_ms;  /* outcome.stored_ms at the check; a newer backup makes the check stale */
    char problem[sizeof((err_info *)0)->text]; /* empty: none */
    char damage[sizeof((err_info *)0)->text];  /* of any backup of the cluster; empty: none */
    bool is_damage_stale;                      /* the marks may have changed since */
} presence;

/* The scheduled verifications of this node. */
typedef struct verifications {
    bool is_loaded, is_running;
    /* The end and duration of the last verification that read all backups. Both are saved. */
    int64_t ended_ms, took_ms;
    int64_t tried_ms;
} verifications;

struct backups {
    node *node;
    background tasks; /* without the shipper's */
    vec(job *) jobs;  /* the oldest first */
    uint64_t last_number;
    effort listing; /* of backups_list */
    co_mutex listing_lock;
    struct held_files *held; /* from STEP_HOLD until the claim ends */
    atomic_bool lacks_space; /* a restore's files have run out of space; see pieces_end_claim */
    writer writer;
    struct shipper *shipper;
    struct unfinished *unfinished;
    outcome outcome;
    presence presence;
    verifications verifications;
    /* How far the clock was ahead of env_mono_us when it was last trusted, and that env_mono_us. */
    int64_t clock_offset_us, clock_trusted_us;
};

/* schedule.c */
void co_fn outcome_load(backups *b);
/* A background task that reads the newest backups from the destination if this node knows none. */
void co_fn outcome_learn(void *backups);
void co_fn outcome_save(backups *b); /* if it has changed */
/* Updates the times of the last stored and the last successful backup from a backup of this cluster
 * in the destination. Only a complete one is a success. */
void outcome_note_backup(backups *b, const backup_manifest *m);
void outcome_note_catalog(backups *b, const catalog *c);
void outcome_note_failure(backups *b, const char *message);
void outcome_encode(node *n, buf *out);
void outcome_merge(node *n, reader *in);
/* ERR_UNAVAILABLE for some hours after the clock has jumped ahead: ages cannot be trusted. It
 * notices a jump only if it is called regularly. */
int schedule_check_clock(backups *b, err_info *err);
/* Whether the schedule asks for a backup that is newer than the last complete one. */
bool schedule_is_due(const backups *b);
/* Whether an incomplete backup is already stored for the current scheduled time. */
bool schedule_is_repeating(const backups *b);
/* Whether this node is to start that backup now. */
bool schedule_is_my_turn(const backups *b);

/* presence.c: starts the check of the destination if it is due. */
void presence_tick(backups *b);
/* Makes the check read the damage marks now, because they may have changed. */
void presence_note_marks(backups *b);

/* verify.c: whether this node is to start a scheduled verification now. */
bool co_fn verification_is_due(backups *b);

/* take.c: checks that the job's leader may write to the destination, and waits while that is not
 * known. */
int co_fn job_check_writer(job *j);

/* upload.c */
void co_fn held_files_release(node *n);
struct sstable;
/* Returns an SSTable's entry for a node's part of a backup: its size, fingerprint and key range.
 * Blocks. */
part_file co_fn describe_file(backup_task *t, struct sstable *file);

/* purge.c: applies backup_retention, and deletes what no backup needs. The job holds its claims.
 * deleted: the name of a backup whose manifest the job has deleted, or NULL. */
int co_fn purge(job *j, const char *deleted);

/* delete.c: moves the manifest aside. It blocks. */
int delete_reversibly(backup_task *t, const backup_manifest *m);

/* shipper.c */
/* The key of the row in system.ilion_state that backups_note_unlogged writes, followed by the
 * table's id. */
#define IMPORT_KEY "import "
/* Returns NULL without backup_continuous. The functions below accept a NULL shipper. */
struct shipper *shipper_new(node *n);
struct shipper *shipper_free(struct shipper *s); /* returns NULL */
void co_fn shipper_start(node *n);
void co_fn shipper_stop(struct shipper *s);
void shipper_get_health(const struct shipper *s, backup_health *into);
/* Notes the changes so far as earlier than a backup that begins now. */
void co_fn shipper_observe(struct shipper *s);
/* Discards the interrupted uploads of this node's segments, unless one is under way. */
void co_fn shipper_abort_uploads(struct shipper *s, backup_task *t);
/* Returns the number of the next segment in the destination, or 0 if it is unknown. */
uint64_t shipper_next_number(const struct shipper *s);
/* Another data directory has written this host id's log, and may not have uploaded its end. */
int co_fn shipper_note_replacement(struct shipper *s, err_info *err);
/* Returns the time after which a backup must begin for this node's log to continue it, or 0 if the
 * log continues any backup. */
int64_t shipper_discarded_ms(const struct shipper *s);
