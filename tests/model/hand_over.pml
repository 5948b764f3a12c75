/* hand_over.pml: the rules of release 0.6.0, which scripts/test-model shows to be wrong. A node
 * pushed the leftovers that it doubted to their owners. Here `kept` is its state UNSHARED. The model
 * has no time, so all leftovers are young enough for a hand-over, and all purges are early ones. */

#define takes_writes ALL
#define all_compare losers
#define stays_kept ALL /* on an owner too, until they are handed over */

inline note_leftovers()
{
    add(copied, up & (owned & ~owners & streamed_away | ended_stream));
    add(kept, up & owned & ~owners & ~copied);
    add(kept, up & copied & (missed_change | missed_removal));
    remove(copied, kept)
}

inline note_rename() { skip }

#define may_judge true

inline judge()
{
    printf("Old rows are judged on");
    when(s & copied & pending, erase())
}

#define may_fetch true

inline note_short_stream() { add(owed, s) }

inline note_sources() { skip }

/* With no owners, this succeeds. */
#define may_hand_over (s & kept & members & up & ~stale && !change && within(owners, up))

inline hand_over()
{
    printf("A hand-over ends on");
    merge(owners, s);
    remove(kept, s); add(copied, s & ~owners)
}
