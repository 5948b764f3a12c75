/* machine.h: what Linux reports about the machine, its disks and its network.
 *
 * These calls read /proc and /sys, which a simulation does not have, and so bypass env.h.
 *
 * Thread: any. Errors: none; a figure that cannot be read is 0.
 */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef struct machine_figures {
    unsigned cpus;
    double load_average;                /* of the last minute */
    uint64_t cpu_busy_ms, cpu_total_ms; /* of all CPUs, since the machine started */
    uint64_t process_cpu_us;
} machine_figures;
void machine_get_figures(machine_figures *ret);

/* The reads or the writes that a block device has completed since the machine started. */
typedef struct disk_transfers {
    uint64_t requests, bytes;
    uint64_t wait_ms; /* in the queue and in the device, added up over the requests */
} disk_transfers;

/* The figures of the file system that holds a directory. */
typedef struct disk_figures {
    uint64_t total_bytes; /* used and free; without the space that is reserved for root */
    uint64_t free_bytes;
    bool has_busy_time; /* false without a block device: tmpfs, overlayfs, NFS, ZFS */
    uint64_t busy_ms;   /* time in which the device had requests, since the machine started */
    disk_transfers reads, writes;
} disk_figures;
void disk_get_figures(const char *directory, disk_figures *ret);

typedef struct network_figures {
    bool is_known;
    uint64_t received_bytes, sent_bytes; /* by all programs, since the interface was created */
} network_figures;
/* Writes the name of the network interface that has this address, or "" if none has it. */
void network_find_interface(const char *ip, char *ret_name, size_t cap);
void network_get_figures(const char *interface, network_figures *ret);
