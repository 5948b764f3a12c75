/* tracker.h: finds the changes after which a consumer's copy may differ from the table.
 *
 * A consumer applies changes in the order of the log, and the table in that of their timestamps. So
 * a change is in doubt if its timestamp is not above all that were delivered for its partition.
 * Post-images are read without a lock, so a change is also in doubt if its post-image does not
 * follow from the recent changes of its row. So is a bare write, which has neither values nor a
 * post-image, if the log may have had 'delta': 'keys' at its time. table.h then compares the row
 * with the table.
 *
 * Owner: embeds; tracker_done().
 */
#pragma once
#include "base/vec.h"
#include "tools/cdc/checkpoint.h"
#include "tools/cdc/rows.h"

/* The expiry times, in the copy, of the values that changes in doubt have written. A post-image has
 * no TTLs, so it leaves them as they are. */
typedef struct tracked_expiry {
    bool is_set;    /* false: no change in doubt has written a value */
    time_span span; /* of expiry_after() */
} tracked_expiry;

/* What the recent changes have left in a column of the copy. */
typedef struct tracked_cell {
    enum {
        CELL_UNTOUCHED,
        CELL_KNOWN,
        CELL_EDITED, /* some elements have changed */
        /* Some elements have changed, after a recent change that the post-image may have missed. */
        CELL_EDITED_AGAIN
    } state;
    uint64_t hash;     /* 0: null */
    int64_t timestamp; /* 0: the value is from a post-image */
    tracked_expiry expiry;
} tracked_cell;

typedef enum row_verdict { ROW_AGREES, ROW_DIFFERS, ROW_UNREADABLE } row_verdict;

/* A row, or a partition's static columns and its last deletion. */
typedef struct tracked_row {
    buf id;
    bool is_partition;
    uint8_t stream;
    uint64_t layout, change;    /* the hash of the layout, and the number of its last change */
    int64_t time_us, timestamp; /* the time of that change, and the greatest timestamp */
    int64_t doubt_until_us;     /* post-images before this may have missed a change */
    enum { MARKER_UNTOUCHED, MARKER_SET, MARKER_DELETED } marker;
    tracked_expiry marker_expiry;
    int64_t marker_timestamp; /* valid if marker_expiry is set */
    tracked_cell *cells;      /* by the layout's columns */
    struct {
        uint64_t change; /* 0: none */
        int64_t time_us;
        bool has_bounds;
        buf bounds[2]; /* the first clustering values of its start and end. Empty: no bound. */
    } deletion;
    /* While it is in doubt. */
    bool is_doubted; /* by the current change */
    bool is_listed;
    bool is_uncertain;  /* the cells do not tell what the copy has */
    bool may_lack_rows; /* of a partition: the copy may have lost rows to a deletion in doubt */
    buf key, where;     /* in JSON and in CQL */
    row_verdict verdict;
    /* Its bare writes. An insert may really have had only its key. */
    enum { BARE_NONE, BARE_INSERT, BARE_UPDATE } bare;
    int64_t bare_least, bare_most; /* their timestamps */
    bool is_only_bare;             /* nothing else is in doubt */
} tracked_row;

enum { STREAM_SLOTS = 256 };

typedef struct tracker {
    int64_t span_us;            /* a post-image can miss only the changes that are so close to it */
    int64_t position_us;        /* the beginning of the current window */
    int64_t reset_until_us;     /* the changes up to this may have been truncated */
    int64_t unwatched_until_us; /* earlier writes may lack their values */
    bool follows_images;
    int64_t images_from_us; /* earlier post-images may have missed changes that were not tracked */
    /* The greatest timestamps that the copy may have, by a hash of the partition key: from
     * snapshots, corrections and earlier runs, and from the changes of each stream. */
    int64_t *newest, (*logged)[STREAM_SLOTS];
    int64_t ahead[KEY_GROUPS];
    map rows; /* id -> tracked_row */
    size_t sweep_at;
    uint64_t change; /* the number of the current change */
    uint8_t stream;  /* of the last row */
    buf id;
    vec(tracked_row *) doubted; /* by the current change */
    vec(tracked_row *) listed;  /* by whole changes, since tracker_clear */
} tracker;

/* Initializes a tracker that has seen no changes. The caller must set span_us afterwards. */
void tracker_init(tracker *t);
void tracker_done(tracker *t);
/* The copy may have any timestamp before the checkpoint's position, and those that it lists. */
void tracker_resume(tracker *t, const checkpoint *at);
/* Moves to the checkpoint's position, and fills in its timestamps. */
void tracker_advance(tracker *t, checkpoint *at);
/* Notes a timestamp of a snapshot's row. */
void tracker_note(tracker *t, const page_row *r, int64_t timestamp);

/* Takes the next row of the log. Returns the row that it changes, or NULL if that is not tracked.
 */
tracked_row *tracker_add(tracker *t, const page_row *r);
/* last is NULL if the change is dropped, to be read again. */
void tracker_end_change(tracker *t, const page_row *last);
/* Empties `listed`, and may forget rows that no change from end_us on can concern. */
void tracker_clear(tracker *t, int64_t end_us);

/* For tracked_cell.hash. It is the same for a column in the log and in the table. */
uint64_t hash_column(const page_row *r, unsigned i);
