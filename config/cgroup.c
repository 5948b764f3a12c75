#include "config/cgroup.h"

#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/alloc.h"

/* ---- the files of one group ---- */

/* The nth number of a file; 0 if there is none or it means "unlimited" (max, -1). */
static int64_t number_in(const char *directory, const char *name, unsigned nth)
{
    autofree char *path = xprintf("%s/%s", directory, name);
    char text[64] = "", *at = text;
    FILE *f = fopen(path, "re");
    if (f && !fgets(text, sizeof text, f))
        text[0] = 0;
    if (f)
        fclose(f);
    int64_t n = 0;
    for (unsigned i = 0; i <= nth; i++)
        n = strtoll(at, &at, 10);
    return n > 0 ? n : 0;
}

/* The tightest memory limit of a v1 group and all its parents, which a container cannot see. */
static int64_t inherited_memory_bytes(const char *directory)
{
    autofree char *path = xprintf("%s/memory.stat", directory);
    static const char name[] = "hierarchical_memory_limit ";
    char line[128];
    int64_t n = 0;
    FILE *f = fopen(path, "re");
    while (f && fgets(line, sizeof line, f))
        if (strncmp(line, name, strlen(name)) == 0)
            n = strtoll(line + strlen(name), NULL, 10);
    if (f)
        fclose(f);
    return n > 0 ? n : 0;
}

size_t process_resident_bytes(void)
{
    return (size_t)(number_in("/proc/self", "statm", 1) * sysconf(_SC_PAGESIZE));
}

static void tighten(int64_t *limit, int64_t n)
{
    if (n && (!*limit || n < *limit))
        *limit = n;
}

static int64_t cores_of(int64_t quota_us, int64_t period_us)
{
    return quota_us && period_us ? (quota_us - 1) / period_us + 1 : 0;
}

static void read_group(const char *directory, cgroup_limits *l)
{
    tighten(&l->memory_bytes, number_in(directory, "memory.max", 0));
    tighten(&l->memory_bytes, number_in(directory, "memory.high", 0));
    tighten(&l->memory_bytes, number_in(directory, "memory.limit_in_bytes", 0));
    tighten(&l->memory_bytes, inherited_memory_bytes(directory));
    tighten(&l->cores,
            cores_of(number_in(directory, "cpu.max", 0), number_in(directory, "cpu.max", 1)));
    tighten(&l->cores, cores_of(number_in(directory, "cpu.cfs_quota_us", 0),
                                number_in(directory, "cpu.cfs_period_us", 0)));
}

/* ---- where the group is ---- */

static bool has_word(const char *list, const char *word)
{
    size_t n = strlen(word);
    for (const char *at = list; (at = strstr(at, word)); at += n)
        if ((at == list || at[-1] == ',') && (!at[n] || at[n] == ','))
            return true;
    return false;
}

typedef struct hierarchy {
    const char *root;
    const char *controller; /* "": the unified hierarchy of v2 */
    const char *group;      /* of this process, as /proc/self/cgroup names it */
} hierarchy;

static void read_upwards(const hierarchy *h, const char *mounted, const char *at, cgroup_limits *l)
{
    /* A container may have only its own part of the tree mounted. */
    size_t n = strcmp(mounted, "/") == 0 ? 0 : strlen(mounted);
    bool inside = strncmp(h->group, mounted, n) == 0 && (!h->group[n] || h->group[n] == '/');
    autofree char *directory = xprintf("%s%s%s", h->root, at, inside ? h->group + n : "");
    const char *top = directory + strlen(h->root) + strlen(at);
    for (char *end = strchr(directory, 0); end && end >= top; end = strrchr(directory, '/')) {
        *end = 0;
        read_group(directory, l);
    }
}

static FILE *open_below(const char *root, const char *path)
{
    autofree char *whole = xprintf("%s%s", root, path);
    return fopen(whole, "re");
}

/* Decodes a path of mountinfo in place. The kernel writes a space, tab, newline or backslash as a
 * backslash and three octal digits. */
static char *unescape(char *path)
{
    char *to = path;
    for (const char *at = path; *at; at++) {
        if (*at == '\\' && strspn(at + 1, "01234567") >= 3) {
            *to++ = (char)((at[1] - '0') << 6 | (at[2] - '0') << 3 | (at[3] - '0'));
            at += 3;
        } else {
            *to++ = *at;
        }
    }
    *to = 0;
    return path;
}

/* Reads the limits from every mount of the hierarchy.
 * A line of mountinfo: id parent device mounted-path mount-point ... - type source options. */
static void read_hierarchy(const hierarchy *h, cgroup_limits *l)
{
    FILE *f = open_below(h->root, "/proc/self/mountinfo");
    autofree char *line = NULL;
    size_t cap = 0;
    while (f && getline(&line, &cap, f) > 0) {
        char mounted[PATH_MAX], at[PATH_MAX], type[16], options[256];
        const char *rest = strstr(line, " - ");
        if (!rest || sscanf(line, "%*s %*s %*s %4095s %4095s", mounted, at) != 2 ||
            sscanf(rest, " - %15s %*s %255s", type, options) != 2)
            continue;
        if (*h->controller ? strcmp(type, "cgroup") == 0 && has_word(options, h->controller)
                           : strcmp(type, "cgroup2") == 0)
            read_upwards(h, unescape(mounted), unescape(at), l);
    }
    if (f)
        fclose(f);
}

/* A line of /proc/self/cgroup: id:controllers:path. */
cgroup_limits cgroup_read_limits(const char *root)
{
    cgroup_limits l = {0};
    FILE *f = open_below(root, "/proc/self/cgroup");
    autofree char *line = NULL;
    size_t cap = 0;
    while (f && getline(&line, &cap, f) > 0) {
        char *rest = line;
        strsep(&rest, ":");
        const char *controllers = strsep(&rest, ":"), *group = strsep(&rest, "\n");
        if (group && !*controllers)
            read_hierarchy(&(hierarchy){root, "", group}, &l);
        if (group && has_word(controllers, "memory"))
            read_hierarchy(&(hierarchy){root, "memory", group}, &l);
        if (group && has_word(controllers, "cpu"))
            read_hierarchy(&(hierarchy){root, "cpu", group}, &l);
    }
    if (f)
        fclose(f);
    return l;
}
