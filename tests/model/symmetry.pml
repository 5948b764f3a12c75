/* symmetry.pml: states that differ only in the numbers of their nodes have the same future. So after
 * each event, a search with -DSYMMETRY renumbers the nodes in the order of their states. That makes
 * it about ten times smaller, but its traces hard to read. */

#ifndef SYMMETRY
#define sort_nodes() skip
#else

#define EACH_SET(do_with)                                                                        \
    do_with(up); do_with(lost); do_with(members); do_with(owners); do_with(next_members);        \
    do_with(next_owners); do_with(receivers); do_with(skipped); do_with(row); do_with(tombstone); \
    do_with(snapshot); do_with(owned); do_with(pending); do_with(owed); do_with(torn);              \
    do_with(unsourced); do_with(stale); do_with(copied); do_with(kept); do_with(missed_change);  \
    do_with(missed_stream); do_with(missed_removal); do_with(unremoved);                         \
    do_with(missed_switch); do_with(home)

/* These compare and exchange the nodes i and i + 1. */
#define differs(set) ((set >> i ^ set >> i + 1) & 1)
#define compare(set) order = 2 * order + (set >> i & 1) - (set >> i + 1 & 1)
#define exchange(set) set = set ^ 3 * differs(set) << i

byte i;
int order;

inline sort_nodes()
{
    do
    :: i == 3 -> i = 0; break
    :: else ->
        EACH_SET(compare);
        if
        :: order < 0 -> EACH_SET(exchange); i = (i > 0 -> i - 1 : 1)
        :: else -> i++
        fi;
        order = 0
    od
}

#endif
