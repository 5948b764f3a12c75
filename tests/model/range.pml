/* range.pml: a Spin model of one token range on four nodes. scripts/test-model runs it.
 *
 *   range.pml      the ring, the clients, the faults and the properties
 *   rules.pml      what a node does with its leftovers (coordinator/holdings/, coordinator/recovery/)
 *   hand_over.pml  the same for release 0.6.0, with -DHAND_OVER
 *   symmetry.pml   makes a search smaller
 *
 * The range has one row and a factor of 1 to 3. A client writes the row once at QUORUM, and then
 * deletes it at QUORUM or truncates the table. Each event is one atomic step. A run has at most
 * BUDGET joins, moves, decommissions, changes of replication, renames, crashes and losses in all.
 * All other events are free, removals and cancellations among them. A rename stands for whatever
 * changes the owners without a stream.
 *
 * Properties
 *
 *   read_sees_write    Every quorum of the owners that answer reads has the acknowledged row.
 *   row_stays_deleted  No such quorum returns the row after an acknowledged deletion or truncation.
 *   last_copy_stays    No node erases the last copy of the acknowledged row without a snapshot.
 *
 * The third has no exception. The first two have these, until a later write or deletion:
 *
 *   1. A quorum of owners has gone. All of this must be true at once: a node is lost; the sound
 *      owners do not meet every write quorum; none of them has the write; and a quorum of owners has
 *      gone since all were last complete. An owner goes if it is lost, if a rename takes its range,
 *      if it leaves without a successor, or if it goes down while pending and misses the switch.
 *   2. A rename has displaced the range: it has taken owners away, and the sound ones that remain do
 *      not meet every write quorum; or it has left none that is sound. The properties hold again
 *      once a rename or an ALTER KEYSPACE has restored the former owners, unless meanwhile
 *      a. the operator has run nodetool cleanup on a former owner, or repaired unsourced owners;
 *      b. a former owner has regained the range beside a sound former owner and another node; or
 *      c. a former owner was incomplete at such a rename, or one that stayed was down.
 *   3. A node other than a former owner has served its leftovers, while the range was displaced or
 *      an owner was unsourced. The verdict reports both.
 *   4. A node has lost the range and regained it by a rename, all in one absence.
 *
 * Assumption: a tombstone is purged, at any time, only if no replica still has the row. Repairs
 * within gc_grace_seconds ensure that. The former owners of a displaced range count as replicas
 * here, and so does a node that was an owner when it went down.
 *
 * Not modeled: other consistency levels, failed writes, hints, gossip delays, several nodes in one
 * ring change, joins without streaming, imports, replicas that stay through several missed changes,
 * and whether a wait ever ends.
 */

/* ---- parameters: -DBUDGET=NUMBER, and -DEVENTS with a sum of these ---- */

#define MOVES 1
#define ALTERS 2
#define RENAMES 4
#define CRASHES 8
#define LOSSES 16
#define TRUNCATIONS 32
#define PURGES 64
#define WRITES 128
#define OLD_ROWS 256 /* a run may begin with leftovers of a row whose tombstone is purged */
#define ANY 511
#define may(event) ((EVENTS) & event)
#define may_spend(event) (may(event) && budget > 0)

/* ---- sets of nodes, as the bits 1, 2, 4 and 8 for A, B, C and D ---- */

#define ALL 15
#define NOWHERE 16 /* equal to no set */
#define count(x) (((x) & 1) + ((x) >> 1 & 1) + ((x) >> 2 & 1) + ((x) >> 3 & 1))
#define within(x, y) (((x) & ~(y)) == 0)
#define add(x, y) x = x | (y)
#define remove(x, y) x = x & ~(y)
#define quorum(f) ((f) / 2 + 1)
#define meets_every_quorum(x) (count(x) > factor - quorum(factor))
#define when(condition, steps) if :: condition -> steps :: else fi

/* ---- state ---- */

mtype = { MOVE, REMOVAL, ALTER, WRITTEN, DELETED };

byte budget = BUDGET;
byte up = ALL, lost;
byte s; /* the nodes, or the one node, that the present event is about */

/* The ring. While no change runs, the next values equal the present ones. */
byte members, owners, factor;
byte next_members, next_owners, next_factor;
mtype change;
byte receivers;     /* have yet to stream */
byte skipped;       /* were down when a receiver streamed */
byte streamed_away; /* during a switch: the nodes that have taken part in the stream */
byte unremoved;     /* the lost node, if the last change was its removal, and was cancelled */
#define replicas (owners | next_owners)
#define being_removed (change == REMOVAL -> members & ~next_members : 0)
#define awaited (owners & ~up & ~being_removed)

/* The disks. No node has both the row and its tombstone. */
byte row, tombstone, snapshot;

/* The nodes' records. That of a node which is down stays as it was. */
byte owned, pending, stale, copied, kept;
byte owed;      /* incomplete, because the node has gained the range without its stream, or from too few owners */
byte torn;      /* incomplete, because the node has torn its log or missed a comparison */
byte unsourced; /* incomplete, because the rows may be on nodes that are no replicas */

/* What a node will learn when it is up. */
byte missed_change, missed_switch, missed_stream, missed_removal;
#define ended_stream (pending & (missed_stream | ~replicas | missed_change & ~owners))

/* A sound owner has not gained the range without its rows. */
#define sound (owners & (owned | pending) & ~(owed | stale | unsourced | missed_stream | lost))
#define sources (sound & up & ~torn)

/* What only the properties know. */
mtype acknowledged;
byte home;         /* the owners, or the former ones of a displaced range; NOWHERE: exceptions 2 to 4 */
byte gone;         /* the number of owners that have gone since all were complete */
byte least_quorum; /* since then */
bool has_lost_quorum;

/* ---- properties ---- */

bool read_sees_write = true, row_stays_deleted = true, last_copy_stays = true;

#define readers (owners & up & ~owed)
#define have_write (acknowledged == WRITTEN -> row : tombstone)

/* Refusing reads would keep the properties too. So a search with -DGOAL=NAME must break goal_is_missed:
 * it must find such a state in which all owners answer, and no exception applies. */
#define RESTORED (acknowledged == WRITTEN && factor == 3 && unsourced)
#define REMOVED (acknowledged == WRITTEN && factor == 3 && lost & ~members)
#define PURGED (acknowledged == DELETED && !row && !tombstone && copied)
bool goal_is_missed = true;

inline check_properties()
{
    when(gone > 2, gone = 2);
    when(!change && count(sound & owned & ~torn) == factor, gone = 0; least_quorum = quorum(factor));
    when(lost && !meets_every_quorum(sound) && !(sound & have_write) && gone >= least_quorum,
         has_lost_quorum = true);
    if
    :: has_lost_quorum || owners != home
    :: else ->
        read_sees_write = acknowledged != WRITTEN || count(readers & ~row) < quorum(factor);
        row_stays_deleted = acknowledged != DELETED || !(readers & row) ||
                            count(readers & ~tombstone) < quorum(factor);
#ifdef GOAL
        goal_is_missed = !GOAL || count(readers) < factor;
        assert(goal_is_missed)
#endif
    fi;
    assert(last_copy_stays);
    assert(read_sees_write);
    assert(row_stays_deleted)
}

inline acknowledge(what)
{
    acknowledged = what;
    snapshot = 0;
    when(owners, home = owners; has_lost_quorum = false)
}

/* ---- what the rules are made of ---- */

#define merge(to, from)                           \
    when((from) & row, add(row, to));             \
    when((from) & tombstone, add(tombstone, to)); \
    remove(row, tombstone)

inline erase()
{
    last_copy_stays = acknowledged != WRITTEN || row != s || snapshot;
    remove(row, s); remove(tombstone, s); remove(copied, s); remove(kept, s)
}

inline move_to_snapshot()
{
    when(acknowledged == WRITTEN, add(snapshot, s & row));
    erase()
}

#define gainers (s & ~owners)
#define losers (owners & ~s)

#ifdef HAND_OVER
#include "hand_over.pml"
#else
#include "rules.pml"
#endif

/* After each event, the nodes that are up compare their records with the ring. */
inline follow_ring()
{
    note_leftovers();
    add(stale, up & replicas & (copied | kept) & (~(owned | pending) | ended_stream));
    add(owed, up & owners & (missed_stream | ~(owned | pending)));
    owned = owned & ~up | owners & up;
    pending = pending & ~up | next_owners & ~owners & up;
    remove(stale, ~(owned | pending)); remove(unsourced, ~(owned | pending));
    remove(owed, ~(owned | pending)); remove(torn, ~owned);
    remove(copied, owned & ~stale); remove(kept, owned & ~stale & ~stays_kept);
    remove(missed_change, up | lost); remove(missed_stream, up | lost); remove(missed_removal, up | lost);
    remove(missed_switch, up | lost | ~pending);
    streamed_away = 0
}

/* ---- ring changes ---- */

/* The replicas that stay stream too, if one that goes has no successor. */
inline begin_change(kind, new_members, new_factor)
{
    unremoved = 0;
    change = kind; next_members = new_members; next_owners = s; next_factor = new_factor;
    receivers = (count(losers) > count(gainers) || (kind == ALTER && all_compare) -> s : gainers)
}

inline end_change()
{
    add(missed_change, ALL & ~up);
    change = 0; receivers = 0; skipped = 0
}

/* A removal can be forced, and the model allows that for a replacement too. A change of
 * replication needs a quorum of the new owners. */
#define may_switch (change == REMOVAL || (change == MOVE && !receivers) || \
                    (change == ALTER && !(receivers & up) && count(s & up) >= quorum(next_factor)))

inline switch_ring()
{
    add(missed_stream, receivers & ~(owners & owned)); add(torn, receivers & owners);
    add(missed_switch, pending & ~up);
    streamed_away = (change == REMOVAL -> 0 : ~skipped & ALL);
    when(home == owners, home = s);
    when((change == MOVE && !gainers) || gainers & pending & ~up & ~lost, gone++);
    when(quorum(next_factor) < least_quorum, least_quorum = quorum(next_factor));
    members = next_members; owners = s; factor = next_factor;
    end_change()
}

inline rename()
{
    gone = gone + count(losers);
    if
    :: gainers & owned -> home = NOWHERE
    :: else ->
        if
        :: (s & sound && !losers) || meets_every_quorum(s & sound) -> when(home == owners, home = s)
        :: else -> when(s & owners & ~up || owners & home & (owed | missed_stream), home = NOWHERE)
        fi
    fi;
    note_rename();
    owners = s; next_owners = s
}

/* ---- events ---- */

/* An event that does not apply leaves the state as it was. */
#define or_nothing :: else -> s = NOWHERE

#define may_write (within(s, replicas & up & takes_writes) && count(s & owners) >= quorum(factor) && \
                   count(s & next_owners) >= quorum(next_factor))
#define is_one_step (!change && count(gainers) <= 1 && count(losers) <= 1 && count(s) <= factor)
#define may_move (may_spend(MOVES) && is_one_step && s && within(gainers | losers, up))
#define may_place (!change && within(s, members))

/* s is the replicas that a request reaches, or the new owners. */
inline event_of_a_set()
{
    if
    :: d_step { may(WRITES) && !acknowledged && may_write ->
        printf("A write reaches");
        add(row, s);
        acknowledge(WRITTEN) }
    :: d_step { acknowledged == WRITTEN && may_write ->
        printf("A deletion reaches");
        add(tombstone, s); remove(row, s);
        acknowledge(DELETED) }
    :: d_step { may_move && gainers && (losers || count(owners) < factor) ->
        printf("A join or a move begins, to");
        budget--;
        begin_change(MOVE, members | s, factor) }
    :: d_step { may_move && losers && within(s, members) ->
        printf("A decommission begins, to");
        budget--;
        begin_change(MOVE, members & ~losers, factor) }
    :: d_step { losers & lost && is_one_step && within(gainers, members & ~lost | up) ->
        printf("A removal or a replacement begins, to");
        when(losers != unremoved, add(missed_removal, ALL));
        begin_change(REMOVAL, members & ~losers | s, factor) }
    :: d_step { may_spend(ALTERS) && may_place && s && s != ALL && (s != owners || count(s) != factor) ->
        printf("An ALTER KEYSPACE begins, to");
        budget--;
        begin_change(ALTER, members, count(s)) }
    :: d_step { may_spend(RENAMES) && may_place && s != owners && count(s) <= factor ->
        printf("A rename gives the range to");
        budget--;
        rename() }
    or_nothing
    fi
}

/* s is the next owners, unless an event names other nodes. */
inline event_of_the_ring()
{
    if
    :: d_step { may_switch ->
        printf("The ring change switches to");
        switch_ring() }
    :: d_step { change ->
        printf("The ring change is cancelled, back to");
        s = owners;
        add(missed_stream, pending & ~up);
        unremoved = being_removed;
        next_members = members; next_owners = owners; next_factor = factor;
        end_change() }
    :: d_step { may(TRUNCATIONS) && acknowledged == WRITTEN && within(members | next_members, up) ->
        printf("A truncation reaches");
        s = members | next_members;
        remove(row, s);
        acknowledge(DELETED) }
    :: d_step { owners && within(owners, up & ~stale) ->
        printf("A repair runs on");
        s = owners;
        when(s != home && s & unsourced, home = NOWHERE);
        merge(s, s);
        remove(unsourced, s) }
    or_nothing
    fi
}

/* A source that is stale refuses to send. */
#define predecessor (change == MOVE && gainers -> owners & ~next_owners : 0)
#define may_pull (s & up & ~stale && !(owners & up & stale) && (meets_every_quorum(sources & ~s) || !awaited))

inline event_of_a_node()
{
    if
    :: d_step { s & receivers & up & ~stale && predecessor & sources ->
        printf("A stream from its predecessor reaches");
        merge(s, predecessor);
        remove(receivers, s) }
    :: d_step { s & receivers && !(predecessor & sources) && may_pull ->
        printf("A stream from the live owners reaches");
        when(gainers, note_sources());
        merge(s, owners & up);
        add(skipped, owners & ~up);
        remove(receivers, s) }
    :: d_step { s & receivers & ~owners & up & ~stale && change == REMOVAL && !(owners & up & stale) && !may_pull ->
        printf("A stream from too few owners reaches");
        merge(s, owners & up);
        add(skipped, owners & ~up);
        note_short_stream();
        remove(receivers, s) }
    :: d_step { s & owned & (owed | torn | unsourced) && may_pull && may_fetch ->
        printf("A fetch ends on");
        when(s & (owed | unsourced), note_sources());
        merge(s, owners & up);
        remove(owed, s); remove(torn, s) }
    :: d_step { s & stale & up && may_judge ->
        judge();
        remove(stale, s) }
#ifdef HAND_OVER
    :: d_step { may_hand_over -> hand_over() }
#endif
    :: d_step { s & copied & members & ~replicas && !change && within(members, up) ->
        printf("Automatic cleanup runs on");
        erase() }
    :: d_step { s & kept & members & up & ~replicas && !change ->
        printf("nodetool cleanup runs on");
        when(s & home, home = NOWHERE);
        move_to_snapshot() }
    :: d_step { may(PURGES) && s & tombstone & sources && !(row & (replicas | owned | home)) ->
        printf("The tombstone is purged on");
        remove(tombstone, s) }
    :: d_step { may_spend(CRASHES) && s & up & (members | next_members) ->
        printf("A crash stops");
        budget--;
        remove(up, s) }
    :: d_step { s & ~up & ~lost ->
        printf("The operator starts");
        add(up, s) }
    :: d_step { s & ~up & ~lost & owned ->
        printf("The operator starts, with a torn commit log,");
        add(up, s); add(torn, s) }
    :: d_step { may_spend(LOSSES) && s & replicas & ~lost ->
        printf("A disk failure destroys");
        budget--; gone++;
        add(lost, s); remove(up, s);
        remove(row, s); remove(tombstone, s); remove(snapshot, s) }
    or_nothing
    fi
}

/* ---- the run ---- */

#define print_set(x) printf("{"); when(x & 1, printf("A")); when(x & 2, printf("B")); \
                     when(x & 4, printf("C")); when(x & 8, printf("D")); printf("}")

inline begin_run()
{
    select (factor : 1 .. 3);
    owners = (1 << factor) - 1;
    if
    :: members = ALL
    :: members = ALL >> 1
    fi;
    owned = owners; home = owners; least_quorum = quorum(factor);
    next_members = members; next_owners = owners; next_factor = factor;
    printf("Members: %d. Owners: the first %d\n", count(members), factor);
    if
    :: may(OLD_ROWS) ->
        printf("D keeps a deleted row, whose tombstone is purged\n");
        row = 8; kept = 8; acknowledged = DELETED
    :: true
    fi
}

#include "symmetry.pml"

active proctype cluster()
{
    atomic { begin_run() }
    do
    :: atomic {
        if
        :: select (s : 0 .. 15); event_of_a_set()
        :: s = next_owners; event_of_the_ring()
        :: select (s : 0 .. 3); s = 1 << s; event_of_a_node()
        fi;
        d_step {
            if
            :: s == NOWHERE
            :: else ->
                printf(" "); print_set(s); printf("\n");
                follow_ring();
                check_properties();
                sort_nodes()
            fi;
            s = 0
        }
    }
    od
}
