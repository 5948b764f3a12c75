/* cgroup.h: the limits of the control group that this process runs in, for cgroup v1 and v2.
 *
 * A limit is the tightest one on the way from the process's own group up to the root that it can
 * see. With v1, the memory limits of the groups above that count too. What cannot be read counts as
 * no limit.
 */
#pragma once
#include <stddef.h>
#include <stdint.h>

typedef struct cgroup_limits {
    int64_t memory_bytes; /* 0: no limit */
    int64_t cores;        /* the CPU quota, rounded up; 0: no limit */
} cgroup_limits;

/* root is the prefix of every path; "" for the running system. */
cgroup_limits cgroup_read_limits(const char *root);

/* The resident memory of this process; 0 if unknown. Any thread. */
size_t process_resident_bytes(void);
