/* rules.pml: what a node does with its leftovers. -DWITHOUT=NAME drops one rule, and a property
 * must then fail. coordinator/holdings/holdings.h has the states. */

#define COPIED_NEEDS_STREAM 1  /* only a stream that the node has served makes leftovers copied */
#define LOSS_KEEPS_COPIES 2    /* a removal makes copied leftovers kept, unless it is a repetition */
#define DROP_OLD_ROWS 3        /* a node that regains the range drops them if an owner is sound */
#define SERVE_KEPT_ROWS 4      /* it serves them if none is */
#define AWAIT_SOURCE 5         /* but first it waits for an owner that is down */
#define AWAIT_IN_REMOVAL 6     /* also while another owner is being removed */
#define AWAIT_FETCH 7          /* a pending node also waits for an owner that has yet to fetch */
#define TORN_IS_SOUND 8        /* an owner that may have lost some writes still counts as sound */
#define STALE_REFUSES_WRITES 9 /* an owner acknowledges no write that it may yet drop */
#define MARK_UNSOURCED 10      /* a new owner is not sound while the rows are on other members */
#define MARK_IF_MEMBER_DOWN 11 /* or may be on one that is down */
#define MARK_MINORITY 12       /* nor are the owners that a rename leaves, if they are too few */
#define COMPARE_IF_SHORT 13    /* with fewer owners than the factor, all compare in an ALTER */
#define SNAPSHOT_IF_DOWN 14    /* even copied leftovers get a snapshot while an owner is down */
#define MARK_SHORT_STREAM 15   /* a removal or a replacement that lacks sources leaves the range incomplete */
#define SWITCH_KEEPS_STREAM 16 /* a stream is no duplicate if its change may have switched */
#ifndef WITHOUT
#define WITHOUT 0
#endif
#define rule(name) (WITHOUT != name)

#define takes_writes (rule(STALE_REFUSES_WRITES) -> ~(stale & owned) : ALL)
#define stays_kept 0
#define all_compare (losers || (rule(COMPARE_IF_SHORT) && count(owners) < factor))

/* ---- losing the range (holdings/follow.c) ---- */

/* What a cancelled change has brought counts as copied. A copied range without owners is kept. */
inline note_leftovers()
{
    add(copied, up & (owned & ~owners | ended_stream));
    when(rule(SWITCH_KEEPS_STREAM), add(kept, up & ended_stream & members & missed_switch));
    when(rule(COPIED_NEEDS_STREAM), add(kept, up & (owned & ~owners & ~streamed_away | (owners -> 0 : copied))));
    when(rule(LOSS_KEEPS_COPIES), add(kept, up & copied & missed_removal));
    remove(copied, kept)
}

inline note_rename()
{
    when(rule(MARK_MINORITY) && losers && !meets_every_quorum(s & owners), add(unsourced, s & owners & up))
}

/* ---- regaining it (recovery/discard.c) ---- */

#define is_sourced ((rule(TORN_IS_SOUND) -> sound & up : sources) & ~s)
#define is_needed_by_removal (s & owned && owners & being_removed && !rule(AWAIT_IN_REMOVAL))
#define awaits_return (rule(AWAIT_SOURCE) && awaited && !is_needed_by_removal)
#define awaits_fetch (rule(AWAIT_FETCH) && s & pending && owners & up & owed)
#define needs_no_snapshot (within(owners, up) || within(members, up | being_removed))
#define may_judge (is_sourced || !(awaits_return || awaits_fetch))

inline judge()
{
    if
    :: (is_sourced && rule(DROP_OLD_ROWS)) || !rule(SERVE_KEPT_ROWS) ->
        printf("Old rows are dropped on");
        when(owners != home && s & home && owners & ~home && sound & home, home = NOWHERE);
        if
        :: s & copied & ~owned && (needs_no_snapshot || !rule(SNAPSHOT_IF_DOWN)) -> erase()
        :: else -> move_to_snapshot()
        fi
    :: else ->
        printf("Old rows are served on");
        when(s & ~home && (owners != home || owners & unsourced), home = NOWHERE);
        remove(copied, s); add(kept, s)
    fi
}

/* ---- fetching it (recovery/fetch.c, stream/survey.c) ---- */

#define keepers (members & up & ~owners & ~s & kept)
#define has_all_answers within(members, up | being_removed)
#define may_fetch (!(s & unsourced) || is_sourced || (!keepers && has_all_answers))

inline note_short_stream() { when(rule(MARK_SHORT_STREAM), add(owed, s)) }

inline note_sources()
{
    remove(unsourced, s);
    when(rule(MARK_UNSOURCED) && !is_sourced && (keepers || (rule(MARK_IF_MEMBER_DOWN) && !has_all_answers)),
         add(unsourced, s))
}
