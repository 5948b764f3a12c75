#include "server/inspect/metrics/machine.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <inttypes.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <time.h>
#include <unistd.h>

#include "config/config.h"

/* The first n numbers of a file, after a prefix of its first line. */
static bool read_numbers(const char *path, const char *prefix, uint64_t *ret, unsigned n)
{
    char line[512];
    FILE *f = fopen(path, "re");
    if (!f)
        return false;
    bool ok = fgets(line, sizeof line, f) && strncmp(line, prefix, strlen(prefix)) == 0;
    fclose(f);
    char *p = line + strlen(prefix), *end;
    for (unsigned i = 0; ok && i < n; i++, p = end) {
        ret[i] = strtoull(p, &end, 10);
        ok = end != p;
    }
    return ok;
}

static void get_cpu_times(machine_figures *ret)
{
    enum { IDLE = 3, IOWAIT, FIELDS = 8 }; /* proc_stat(5); later fields repeat user time */
    uint64_t ticks[FIELDS], total = 0, per_s = (uint64_t)sysconf(_SC_CLK_TCK);
    if (!read_numbers("/proc/stat", "cpu ", ticks, FIELDS))
        return;
    for (unsigned i = 0; i < FIELDS; i++)
        total += ticks[i];
    ret->cpu_total_ms = total * 1000 / per_s;
    ret->cpu_busy_ms = (total - ticks[IDLE] - ticks[IOWAIT]) * 1000 / per_s;
}

void machine_get_figures(machine_figures *ret)
{
    struct timespec cpu = {0};
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &cpu);
    *ret = (machine_figures){
        .cpus = (unsigned)sysconf(_SC_NPROCESSORS_ONLN),
        .process_cpu_us = (uint64_t)cpu.tv_sec * 1000000 + (uint64_t)cpu.tv_nsec / 1000,
    };
    getloadavg(&ret->load_average, 1);
    get_cpu_times(ret);
}

static disk_transfers transfers_of(const uint64_t *fields)
{
    enum { IOS, MERGES, SECTORS, TICKS, SECTOR_BYTES = 512 };
    return (disk_transfers){fields[IOS], fields[SECTORS] * SECTOR_BYTES, fields[TICKS]};
}

static bool read_device(dev_t device, disk_figures *ret)
{
    enum { READS = 0, WRITES = 4, IO_TICKS = 9 }; /* Linux: Documentation/block/stat.rst */
    char path[64];
    uint64_t fields[IO_TICKS + 1];
    snprintf(path, sizeof path, "/sys/dev/block/%u:%u/stat", major(device), minor(device));
    if (!read_numbers(path, "", fields, IO_TICKS + 1))
        return false;
    ret->busy_ms = fields[IO_TICKS];
    ret->reads = transfers_of(fields + READS);
    ret->writes = transfers_of(fields + WRITES);
    return true;
}

/* Files on Btrfs have an anonymous device number; the mount table names the real device. */
static dev_t block_device(dev_t device)
{
    struct mntent m;
    struct stat st;
    char text[4096];
    FILE *mounts = major(device) == 0 ? setmntent("/proc/self/mounts", "re") : NULL;
    if (!mounts)
        return device;
    while (major(device) == 0 && getmntent_r(mounts, &m, text, sizeof text))
        if (strncmp(m.mnt_fsname, "/dev/", 5) == 0 && stat(m.mnt_dir, &st) == 0 &&
            st.st_dev == device && stat(m.mnt_fsname, &st) == 0 && S_ISBLK(st.st_mode))
            device = st.st_rdev;
    endmntent(mounts);
    return device;
}

void disk_get_figures(const char *directory, disk_figures *ret)
{
    struct statvfs v;
    struct stat st;
    *ret = (disk_figures){0};
    if (statvfs(directory, &v) < 0 || stat(directory, &st) < 0)
        return;
    ret->free_bytes = (uint64_t)v.f_bavail * v.f_frsize;
    ret->total_bytes = (uint64_t)(v.f_blocks - v.f_bfree) * v.f_frsize + ret->free_bytes;
    ret->has_busy_time = read_device(block_device(st.st_dev), ret);
}

/* /proc/net describes the node's own network namespace, and /sys/class/net that of whichever
 * process has mounted it. */
static bool address_equals(const struct sockaddr *own, const char *ip)
{
    struct in_addr v4;
    struct in6_addr v6;
    if (own->sa_family == AF_INET && inet_pton(AF_INET, ip, &v4) == 1)
        return ((const struct sockaddr_in *)own)->sin_addr.s_addr == v4.s_addr;
    return own->sa_family == AF_INET6 && inet_pton(AF_INET6, ip, &v6) == 1 &&
           memcmp(&((const struct sockaddr_in6 *)own)->sin6_addr, &v6, sizeof v6) == 0;
}

/* The label of an alias, such as eth0:1, begins with the name of its interface. */
void network_find_interface(const char *ip, char *ret_name, size_t cap)
{
    struct ifaddrs *all;
    snprintf(ret_name, cap, "%s", address_is_loopback(ip) ? "lo" : "");
    if (*ret_name || getifaddrs(&all) != 0)
        return;
    for (const struct ifaddrs *i = all; i; i = i->ifa_next)
        if (i->ifa_addr && address_equals(i->ifa_addr, ip))
            snprintf(ret_name, cap, "%.*s", (int)strcspn(i->ifa_name, ":"), i->ifa_name);
    freeifaddrs(all);
}

void network_get_figures(const char *interface, network_figures *ret)
{
    char line[512], name[32];
    FILE *f = fopen("/proc/net/dev", "re");
    *ret = (network_figures){0};
    if (!f)
        return;
    for (network_figures found = {.is_known = true}; fgets(line, sizeof line, f);)
        if (sscanf(line, " %31[^:]: %" SCNu64 " %*s %*s %*s %*s %*s %*s %*s %" SCNu64, name,
                   &found.received_bytes, &found.sent_bytes) == 3 &&
            strcmp(name, interface) == 0)
            *ret = found;
    fclose(f);
}
