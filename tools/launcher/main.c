/* The programs in bin/ of the self-contained archive are links to this launcher. It is linked
 * statically, and runs the program of its name with the archive's own loader and libraries.
 *
 *     HOME/libexec/ilion/launcher, NAME    this program, and the real ones
 *     HOME/lib/                            the libraries
 *     HOME/lib/loaders/NAME                a copy of the loader, so that the process has that name
 *     HOME/conf/                           if it is missing, the node uses the system's directories
 */
#include <errno.h>
#include <grp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/alloc.h"

enum { OWN_ARGUMENTS_MAX = 12 };

static const char *called; /* the name in bin/ */

static _Noreturn void fail(const char *what, const char *path)
{
    fprintf(stderr, "%s: cannot %s %s: %s\n", called, what, path, strerror(errno));
    exit(1);
}

/* The kernel's record of the path works without /proc. */
static char *find_home(void)
{
    const char *path = (const char *)getauxval(AT_EXECFN); /* NOLINT(performance-no-int-to-ptr) */
    char *home = realpath(path, NULL), *slash;
    if (!home)
        fail("resolve", path);
    for (int i = 0; i < 3 && (slash = strrchr(home, '/')); i++)
        *slash = 0;
    return home;
}

/* Sets a variable unless it has a value. */
static void set_default(const char *name, const char *home, const char *path)
{
    const char *given = getenv(name);
    char *value autofree = xprintf("%s%s", home, path);
    setenv(name, value, !given || !*given);
}

static void find_libraries_data(const char *home, const char *program)
{
    if (access("/usr/share/zoneinfo/Europe/London", R_OK) < 0) /* the system's rules may be newer */
        set_default("TZDIR", home, "/share/zoneinfo");
    set_default("OPENSSL_MODULES", home, "/lib/ossl-modules");
    if (strcmp(program, "cqlsh") != 0 && strcmp(program, "cassandra-cli") != 0)
        return;
    set_default("GCONV_PATH", home, "/lib/gconv");
    set_default("LOCPATH", home, "/lib/locale");
    set_default("TERMINFO_DIRS", home, "/share/terminfo");
}

/* Files that root created in a service's data directory would keep the service from starting. */
static void become_owner_of(const char *dir)
{
    struct stat st;
    if (geteuid() != 0 || stat(dir, &st) < 0 || st.st_uid == 0)
        return;
    if (setgroups(0, NULL) < 0 || setgid(st.st_gid) < 0 || setuid(st.st_uid) < 0)
        fail("become the owner of", dir);
}

static void find_node_directories(const char *home, const char *program)
{
    char *conf autofree = xprintf("%s/conf", home);
    set_default("CASSANDRA_HOME", home, *home ? "" : "/");
    if (access(conf, F_OK) == 0)
        return;
    set_default("CASSANDRA_CONF", "", "/etc/ilion");
    set_default("ILION_DATA_DIR", "", "/var/lib/ilion");
    set_default("CASSANDRA_LOG_DIR", "", "/var/log/ilion");
    if (strcmp(program, "iliond") == 0 || strcmp(program, "sstablescrub") == 0)
        become_owner_of(getenv("ILION_DATA_DIR"));
}

/* Appends the node's directories as properties. Returns the new end. */
static const char **add_directories(const char **to, char **argv)
{
    const char *logs = getenv("CASSANDRA_LOG_DIR"), *data = getenv("ILION_DATA_DIR");
    const char *include = getenv("CASSANDRA_INCLUDE");
    if (include && *include) {
        fprintf(stderr, "cassandra: the archive's launcher cannot read the shell script in "
                        "$CASSANDRA_INCLUDE; unset it, and set $CASSANDRA_CONF\n");
        exit(1);
    }
    for (; *argv; argv++)
        if (strcmp(*argv, "--temporary") == 0)
            return to; /* it has its own */
    if (logs && *logs)
        *to++ = xprintf("-Dcassandra.logdir=%s", logs);
    if (data && *data)
        *to++ = xprintf("-Dcassandra.storagedir=%s", data);
    return to;
}

int main(int argc, char **argv)
{
    called = basename(argv[0]);
    const char *home = find_home(), *program = strcmp(called, "cassandra") == 0 ? "iliond" : called;
    const char **all = xzalloc((OWN_ARGUMENTS_MAX + (size_t)argc) * sizeof *all), **to = all;
    find_libraries_data(home, program);
    find_node_directories(home, program);
    *to++ = xprintf("%s/lib/loaders/%s", home, program);
    *to++ = "--inhibit-cache";
    *to++ = "--library-path";
    *to++ = "$ORIGIN/../../lib"; /* the home itself may contain a colon, which separates paths */
    *to++ = "--preload";
    *to++ = "libilion-names.so";
    *to++ = xprintf("%s/libexec/ilion/%s", home, program);
    if (strcmp(program, "iliond") == 0)
        to = add_directories(to, argv);
    memcpy(to, argv + 1, (size_t)(argc - 1) * sizeof *argv);
    execv(all[0], (char *const *)all);
    fail("run", all[0]);
}
