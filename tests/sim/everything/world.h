/* world.h: the state that all parts of the workload `everything` share.
 *
 * The seed chooses a cluster, some features and a list of steps (plan.c). A feature is a table with
 * its clients and its model (features/). A step is a fault or something that an operator does
 * (actions/). When the steps are over, ending.c checks the cluster and each feature.
 *
 * A run has its own process, and a failure ends it at once. So nothing that lasts as long as the
 * run is freed, and each feature keeps its model in static variables.
 *
 * Thread: everything runs on home.
 */
#pragma once
#include "runtime/random.h"
#include "tests/sim/cluster.h"
#include "tests/sim/sim_test.h"

enum { HOSTS = 8, DCS = 2, SPACES = 2, FEATURES_MAX = 15, STEPS_MAX = 32 };
#define SECOND INT64_C(1000000)
#define NEVER INT64_MAX

typedef struct world world;

/* ---- hosts (hosts.c) ---- */

typedef enum host_role { HOST_SPARE, HOST_JOINING, HOST_MEMBER, HOST_LEAVING } host_role;

typedef struct host {
    world *world;
    sim_member *member;
    const char *name;
    unsigned dc, rack;
    host_role role;
    bool enabled;            /* its service manager restarts it */
    int64_t down_until_us;   /* but not before this */
    bool has_left;           /* it has refused to start, because it is out of the ring */
    bool is_refused;         /* it has refused to start, because its data is an older copy */
    bool is_founder;         /* while it is alone in its ring, clients and operators stay away */
    bool reserved;           /* an operator's procedure is about it */
    bool attacked;           /* a fault is going on */
    bool is_damaged;         /* its disk has lost rows, which it has not fetched yet */
    bool has_forgotten_ring; /* with those rows */
    int64_t unsound_us;      /* when it last had a cause to refuse reads */
    struct session *session;
    co_event request_sent; /* by a client to it */
} host;

void hosts_start(world *w);
/* Enables a new node with the members as its seeds. */
void host_install(host *h);
/* Disables it, and ends its process. */
void host_kill(host *h);
/* The same, and it becomes a spare host with an empty disk. */
void host_wipe(host *h);
unsigned host_bit(const host *h); /* in a set of hosts */
bool host_is_alive(const host *h);
bool host_serves(const host *h);
host *host_first_serving(world *w);   /* NULL if none serves */
const ring *host_ring(const host *h); /* as it sees it now; NULL: it is not running */
/* The CAUSES_OWED that it reports; 0 unless it serves. */
unsigned host_owed_causes(const host *h);

/* Keeps the data directory of each host nearly full while the clients run (small_disks.c). */
void small_disks_start(world *w);
void small_disks_end(world *w); /* when the clients have stopped */

/* ---- keyspaces and what they promise (spaces.c) ---- */

typedef struct space {
    const char *name;
    bool by_dc; /* NetworkTopologyStrategy; otherwise only factors[0] counts */
    unsigned factors[DCS];
    bool was_altered;
    bool is_being_altered; /* an earlier replication may still be in force */
    bool was_single;       /* and that may have one replica */
    /* A replica lacks data until the operator repairs the keyspace. */
    bool owes_repair;
    unsigned disturbances; /* operations that cause this, and have not ended */
    int64_t disturbed_us;  /* when the last one ended */
    /* Reads that began before this may miss writes, as the manual says. NEVER: until the repair. */
    int64_t promised_us;
    /* When it was last altered without a ring change or a cleanup, after the ring had changed. The
     * new replicas may have old rows that were deleted before. */
    int64_t uncleaned_us;
    unsigned transactions; /* in flight, lightweight ones included */
} space;

const char *space_replication(const world *w, const space *k, char *ret, size_t size);
unsigned space_replicas(const space *k);
/* Whether a read that began then must keep its level's guarantee. */
bool space_promises(const space *k, int64_t begin_us);
/* Brackets an operation after which the keyspace needs a repair. With `excused`, reads promise
 * nothing and clients start no transactions until that repair; it waits for those in flight. */
void co_fn space_begin_disturbance(world *w, space *k, bool excused);
void space_end_disturbance(world *w, space *k);
/* Repairs the keyspace on every member, again and again until one round is undisturbed. */
void co_fn space_repair(world *w, space *k);

/* ---- steps ---- */

typedef struct step {
    world *world;
    const struct action *action;
    random_state dice; /* its choices do not depend on the other steps */
    bool gives_up;     /* the operator does not finish the procedure */
    bool running;
    char doing[200];
} step;

typedef struct action {
    const char *name;
    unsigned weight;
    void co_fn (*run)(step *s);
    bool is_fault;   /* it ends by itself; other steps must end once no fault is left */
    bool runs_alone; /* the next step waits for it */
} action;

uint64_t dice_below(random_state *dice, uint64_t n);
bool dice_one_in(random_state *dice, uint64_t n);
/* Short times are as likely as long ones: the logarithm is about uniform. */
int64_t dice_duration(random_state *dice, int64_t least_us, int64_t most_us);
/* A line of the story. It also names what a step that never ends was waiting for. */
void step_say(step *s, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* A host for which `fits` holds, often the one that the previous step chose. NULL: there is none.
 */
host *step_pick_host(step *s, bool (*fits)(const host *h));

/* ---- features ---- */

/* What a feature's check reads: the keyspace itself, or a copy that a restore has made of it. */
typedef struct inspection {
    const char *keyspace;
    consistency cl;
    host *via; /* NULL: any */
    bool is_repaired;
    /* A copy has all that was acknowledged at QUORUM before from_us, and nothing that began after
     * to_us. Both are 0 for the keyspace itself. */
    int64_t from_us, to_us;
} inspection;

/* What only a few runs do, mostly beyond the manual's promises. They use only the features that can
 * judge it. */
typedef enum hazard {
    HAZARD_CLOCK_JUMPS = 1, /* of up to two days */
    HAZARD_SOLE_LOSS = 2,   /* a node dies although it is the only replica of some rows */
    HAZARD_SECOND_LOSS = 4, /* a replica loses data while another owes ranges */
    HAZARD_RENAMES = 8      /* of data centers and racks, while the clients pause */
} hazard;

typedef struct feature {
    const char *name;
    unsigned percent; /* of the seeds that use it */
    /* Each of these may be NULL. `k` is the keyspace that the seed has chosen for the feature. */
    void (*configure)(world *w, random_state *dice, buf *yaml); /* before the nodes exist */
    void co_fn (*create)(world *w, space *k, random_state *dice);
    /* One client's request. They start gap_us apart on average, and overlap. */
    void co_fn (*request)(world *w, space *k);
    int64_t gap_us;
    unsigned hazards;
    bool uses_paxos;     /* its requests count as transactions of the keyspace */
    bool changes_tables; /* otherwise it has at most one table, which bears its name */
    /* Compares its tables with its model. */
    void co_fn (*inspect)(world *w, const space *k, const inspection *i);
    /* Its last check, after the cluster was repaired and inspected. */
    void co_fn (*finish)(world *w, space *k);
    const action *actions; /* steps that need it; ends with an empty one */
} feature;

typedef struct used_feature {
    world *world;
    const feature *feature;
    space *space;
    unsigned requests; /* in flight */
} used_feature;

/* ---- the world ---- */

struct world {
    sim *sim;
    env *env;
    sim_report *report;
    sim_cluster *cluster;
    sim_disk *empty_disk;
    host hosts[HOSTS];
    space spaces[SPACES];
    used_feature features[FEATURES_MAX];
    step steps[STEPS_MAX];
    unsigned n_features, n_steps, n_dcs;

    const char *dc_names[DCS];

    hazard hazard; /* 0: none */
    bool has_surprises;
    bool has_names;       /* each node has a node_name */
    bool has_small_disks; /* `everything-small-disks`, also with tiny shards and power failures */
    bool has_default_reserve; /* on small disks; the other runs have a tiny one, or none */
    bool syncs_writes;        /* a power failure or a disk error loses no acknowledged write */
    bool auto_repairs;        /* so a repair can run at any time */
    bool moves_replicas;      /* auto_replication_change */
    bool roles_follow;        /* no operator sets the replication of system_auth */
    unsigned role_replicas;   /* the factor of system_auth; 0: clients do not log in */
    bool clients_run, clients_pause;
    bool inspects_copy; /* of a restore; no node may leave or lose its data meanwhile */
    co_event write_acknowledged;
    bool has_wrong_clock; /* one machine has, which excuses nothing */
    host *in_focus;       /* of the last step */
    unsigned cuts[HOSTS][HOSTS];
    unsigned losing_data; /* a bit for each host whose data is gone, and not replaced yet */
    bool lacks_nodes;     /* a removal has left fewer members than a keyspace has replicas */
    int64_t lost_us;      /* the last such loss; earlier writes below QUORUM may be gone */
    /* Until when two replicas have lacked data at once; earlier writes below ALL may be gone. */
    int64_t twice_lost_us;
    int64_t power_us;           /* the last loss of unsynced data */
    int64_t tombstones_lost_us; /* by a replica, while the others may have purged theirs */
    int64_t troubled_us;        /* when a fault last excused refusals */
    int64_t stalled_us;         /* until when a connection may stall after a cut */
    int64_t surprised_us;       /* the last surprise that can make a request time out */
    int64_t full_us;            /* when writes last had to wait for space on a node */
    int64_t stale_us;           /* when a replica last had a cause to refuse writes */
    int64_t moved_us;           /* when nodes last exchanged their addresses; 0: never */
    unsigned cleanups;          /* that are running */
    /* How many run now, and when the last one ended. */
    struct activity {
        unsigned running;
        int64_t ended_us;
    } ring_changes, repairs, rebuilds, faults;
};

#define EACH_HOST(w, h) for (host *h = (w)->hosts; h < (w)->hosts + HOSTS; h++)
#define EACH_SPACE(w, k) for (space *k = (w)->spaces; k < (w)->spaces + SPACES; k++)
#define AWAIT(w, condition)                                                                        \
    while (!(condition))                                                                           \
    world_sleep(w, SECOND / 5)

int64_t world_now(const world *w);
void co_fn world_sleep(const world *w, int64_t us);
/* For clients. Steps use their dice. */
unsigned world_choose(const world *w, unsigned n);
/* Notes a circumstance that known-failures.txt may name. */
void world_note(world *w, const char *word);
/* Counts a check, as excused unless it `applies`. Returns `applies`. */
bool world_checks(world *w, bool applies);
/* Ends the run. The symptom is one word. */
_Noreturn void co_fn world_fail(world *w, const char *symptom, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

void activity_end(const world *w, struct activity *a);
/* Whether one has run at some time since then. */
bool activity_ran_since(const struct activity *a, int64_t since_us);

/* Compares the tables with their models, in the keyspaces that keep their promises now. */
void co_fn world_inspect(world *w, consistency cl, host *via, bool is_repaired);

/* Members that will stay; dc DCS: in all data centers. */
unsigned world_count_members(world *w, unsigned dc);
/* Whether the manual promises that all data survives the loss of one member's. With
 * HAZARD_SECOND_LOSS, it suffices that the writes at ALL do. */
bool world_tolerates_loss(world *w);
/* The same for the keyspaces alone, without the roles. */
bool world_spaces_tolerate_loss(world *w);
/* These bracket the time in which a host lacks its data. */
void world_begin_loss(const host *h);
void world_end_loss(const host *h);
/* Whether any node that serves says so. */
bool world_owes_ranges(world *w);
/* Whether all nodes that serve know the same ring, in which no change is going on. */
bool world_ring_is_calm(world *w);
/* Whether no node that serves waits for a change of replication. */
bool world_replication_is_in_force(world *w);
/* Whether all members serve, and have the same schema. */
bool world_schema_agrees(world *w);
/* Whether each member serves, and has exactly the members in its ring, all up and normal. */
bool world_members_are_up(world *w);

/* Runs beside the clients (availability.c). Its argument is the world. */
void co_fn availability_watch(void *arg);

void co_fn ending_run(world *w);
