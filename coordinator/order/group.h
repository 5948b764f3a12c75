/* group.h: the lightweight transactions that one Paxos round decides together.
 *
 * Transactions on one partition wait for its lock. The one that gets it becomes the leader, and
 * takes others along that wait on the same worker. It reads the rows of all, evaluates the
 * conditions in order, each on the result of those before it, and proposes one mutation. All of
 * them were running before the round began and are answered after it, so this order is
 * linearizable. Afterwards the others get the lock in turn, and find that they are done.
 *
 * Owner:  one `cas_queues` for each node; members and groups are on their coroutines' stacks.
 * Thread: a group and its members belong to one worker. Suspend: functions marked co_fn.
 */
#pragma once
#include "coordinator/internal.h"

enum { GROUP_MAX = 32 };

typedef enum member_state { MEMBER_WAITING, MEMBER_TAKEN, MEMBER_DONE } member_state;

typedef struct cas_member {
    request *rq;
    const cas_request *q;
    int result; /* the result of this member's conditions; an error is stored in rq */
    bool applied;
    member_state state;
    list link;
    co_event released;
} cas_member;

typedef struct cas_group {
    unsigned n;
    cas_member **members;        /* the leader first */
    const read_command *command; /* selects the rows of all members */
    bool proposed;               /* replicas may have accepted its mutation */
    write_request write;         /* the members' mutations, as last decided */
} cas_group;

struct cas_queues *cas_queues_new(const env *home); /* release them with free() */

/* Call these before and after the wait for the partition's lock. If a leader has taken the member,
 * member_dequeue waits for that leader. Afterwards the member is either done or has to run by
 * itself. */
void member_enqueue(coordinator *c, cas_member *m);
void co_fn member_dequeue(cas_member *m);

/* Forms a group. The caller must hold the partition's lock. Allocates in the leader's arena. */
cas_group group_form(coordinator *c, cas_member *leader);
/* Releases the members from index n on without deciding them. None of them may have a proposal in
 * progress. */
void group_shorten(cas_group *g, unsigned n);
/* Releases the members with the result of the round. After an error they share it only if their
 * mutations were proposed. */
void group_end(cas_group *g, int result);

/* ---- the rows between two members ---- */
/* The part of the group's rows that a member has asked for, copied to the member's arena. */
read_result *group_rows_of(const cas_member *m, const read_result *rows);
/* The group's rows after a mutation, in the leader's arena. */
read_result *group_rows_after(const cas_group *g, const read_result *rows, const mutation *m);
