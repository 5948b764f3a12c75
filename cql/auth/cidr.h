/* cidr.h: named groups of networks, to which the logins of a role can be limited
 * (docs/operate/authentication.md, "Limiting roles to networks").
 *
 * Owner:  results live in the request's arena.
 * Thread: any worker.
 * Errors: ERR_INVALID and those of system_auth.
 */
#pragma once
#include "cql/cql.h"

typedef struct cidr {
    uint8_t address[16];
    uint8_t size; /* 4 or 16 */
    uint8_t prefix_bits;
} cidr;
/* Parses a network such as "10.0.0.0/8" or "2001:db8::/32". Bits after the prefix are cleared. */
int cidr_parse(const char *text, cidr *ret, err_info *e);
/* Parses one address as a network with the longest prefix. An IPv4-mapped address becomes IPv4. */
bool cidr_parse_address(bytes text, cidr *ret);
bool cidr_contains(const cidr *network, const cidr *address);
const char *cidr_text(const cidr *c, arena *a);

typedef struct cidr_group {
    const char *name;
    unsigned n;
    cidr *at;
} cidr_group;
typedef struct cidr_groups {
    unsigned n;
    cidr_group *at; /* by name */
} cidr_groups;
const cidr_group *cidr_groups_find(const cidr_groups *all, const char *name); /* or NULL */
/* Returns the groups that have the most specific network which contains the address. */
cidr_groups cidr_groups_of(const cidr_groups *all, const cidr *address, arena *a);
/* "[home, office]" */
const char *cidr_groups_text(const cidr_groups *all, arena *a);

int co_fn cidr_groups_read(cql *q, request *rq, cidr_groups *ret);
/* Creates or replaces a group. A group without networks is deleted. */
int co_fn cidr_group_write(cql *q, request *rq, const cidr_group *g);

/* The rows of system_views.cidr_filtering_metrics_counts and _latencies. */
typedef struct cidr_count {
    const char *name;
    uint64_t value;
} cidr_count;
enum { CIDR_CHECK, CIDR_RELOAD, CIDR_LOOKUP, CIDR_LATENCIES, CIDR_PERCENTILES = 5 };
typedef struct cidr_figures {
    unsigned n_counts;
    cidr_count *counts; /* by name */
    struct {
        const char *name;
        double ns[CIDR_PERCENTILES];
    } latencies[CIDR_LATENCIES];
} cidr_figures;
extern const char *const cidr_percentile_names[CIDR_PERCENTILES]; /* "p50th" to "max" */
cidr_figures cidr_get_figures(cql *q, arena *a);
