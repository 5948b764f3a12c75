/* The limits of a process's control group, read from trees like those of /proc and /sys. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "config/cgroup.h"
#include "tests/unit/test_main.h"

#define V2_MOUNT "29 23 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate\n"

static int remove_one(const char *path, const struct stat *s, int kind, struct FTW *f)
{
    (void)s, (void)kind, (void)f;
    return remove(path);
}

/* files: path, content, ..., NULL. */
static cgroup_limits limits_of(const char *const *files)
{
    char root[] = "/tmp/ilion-cgroup-XXXXXX";
    assert_non_null(mkdtemp(root));
    for (; *files; files += 2) {
        autofree char *path = xprintf("%s%s", root, files[0]);
        for (char *at = path + strlen(root) + 1; (at = strchr(at, '/')); *at++ = '/') {
            *at = 0;
            mkdir(path, 0700);
        }
        FILE *f = fopen(path, "we");
        assert_non_null(f);
        fputs(files[1], f);
        fclose(f);
    }
    cgroup_limits l = cgroup_read_limits(root);
    nftw(root, remove_one, 8, FTW_DEPTH);
    return l;
}

#define LIMITS_OF(...) limits_of((const char *const[]){__VA_ARGS__, NULL})

static void v2_takes_the_tightest_limit_up_to_the_root(void **state)
{
    (void)state;
    cgroup_limits l =
        LIMITS_OF("/proc/self/cgroup", "0::/system.slice/ilion.service\n", "/proc/self/mountinfo",
                  V2_MOUNT, "/sys/fs/cgroup/system.slice/ilion.service/memory.max", "268435456\n",
                  "/sys/fs/cgroup/system.slice/ilion.service/memory.high", "max\n",
                  "/sys/fs/cgroup/system.slice/ilion.service/cpu.max", "max 100000\n",
                  "/sys/fs/cgroup/system.slice/memory.max", "536870912\n",
                  "/sys/fs/cgroup/system.slice/cpu.max", "250000 100000\n",
                  "/sys/fs/cgroup/user.slice/memory.max", "1048576\n");
    assert_int_equal(l.memory_bytes, 268435456);
    assert_int_equal(l.cores, 3);
}

static void v2_in_a_namespace_of_its_own(void **state)
{
    (void)state;
    cgroup_limits l =
        LIMITS_OF("/proc/self/cgroup", "0::/\n", "/proc/self/mountinfo", V2_MOUNT,
                  "/sys/fs/cgroup/memory.max", "536870912\n", "/sys/fs/cgroup/memory.high",
                  "400000000\n", "/sys/fs/cgroup/cpu.max", "50000 100000\n");
    assert_int_equal(l.memory_bytes, 400000000);
    assert_int_equal(l.cores, 1);
}

static void v1_with_only_the_containers_part_mounted(void **state)
{
    (void)state;
    const char *mounts =
        "1 0 0:1 /docker/abc /sys/fs/cgroup/memory ro - cgroup cgroup rw,memory\n"
        "2 0 0:2 /docker/abc /sys/fs/cgroup/cpu,cpuacct ro - cgroup cgroup rw,cpu,cpuacct\n";
    cgroup_limits l =
        LIMITS_OF("/proc/self/cgroup",
                  "5:cpuset:/other\n4:memory:/docker/abc/inner\n3:cpu,cpuacct:/docker/abc\n",
                  "/proc/self/mountinfo", mounts, "/sys/fs/cgroup/memory/memory.limit_in_bytes",
                  "9223372036854771712\n", "/sys/fs/cgroup/memory/inner/memory.limit_in_bytes",
                  "268435456\n", "/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", "200000\n",
                  "/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us", "100000\n");
    assert_int_equal(l.memory_bytes, 268435456);
    assert_int_equal(l.cores, 2);
}

static void v1_with_a_limit_on_an_invisible_parent(void **state)
{
    (void)state;
    cgroup_limits l = LIMITS_OF(
        "/proc/self/cgroup", "4:memory:/ecs/task/abc\n", "/proc/self/mountinfo",
        "1 0 0:1 /ecs/task/abc /memory ro - cgroup cgroup rw,memory\n",
        "/memory/memory.limit_in_bytes", "9223372036854771712\n", "/memory/memory.stat",
        "cache 4096\nhierarchical_memory_limit 536870912\nhierarchical_memsw_limit 1073741824\n");
    assert_int_equal(l.memory_bytes, 536870912);
}

/* The kernel escapes both paths in mountinfo, but not the one in /proc/self/cgroup. */
static void paths_with_escapes_in_mountinfo(void **state)
{
    (void)state;
    cgroup_limits l =
        LIMITS_OF("/proc/self/cgroup", "0::/a\\x2db.scope/inner\n", "/proc/self/mountinfo",
                  "1 0 0:1 /a\\134x2db.scope /my\\040groups\\134040 rw - cgroup2 cgroup2 rw\n",
                  "/my groups\\040/cpu.max", "200000 100000\n", "/my groups\\040/inner/memory.max",
                  "268435456\n");
    assert_int_equal(l.memory_bytes, 268435456);
    assert_int_equal(l.cores, 2);
}

static void without_limits_or_files(void **state)
{
    (void)state;
    cgroup_limits l =
        LIMITS_OF("/proc/self/cgroup", "1:cpu:/\nnonsense\n", "/proc/self/mountinfo",
                  "2 0 0:2 / /cpu ro - cgroup cgroup rw,cpu\n", "/cpu/cpu.cfs_quota_us", "-1\n",
                  "/cpu/cpu.cfs_period_us", "100000\n");
    assert_true(!l.memory_bytes && !l.cores);
    l = LIMITS_OF("/unrelated", "");
    assert_true(!l.memory_bytes && !l.cores);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(v2_takes_the_tightest_limit_up_to_the_root),
        cmocka_unit_test(v2_in_a_namespace_of_its_own),
        cmocka_unit_test(v1_with_only_the_containers_part_mounted),
        cmocka_unit_test(v1_with_a_limit_on_an_invisible_parent),
        cmocka_unit_test(paths_with_escapes_in_mountinfo),
        cmocka_unit_test(without_limits_or_files),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
