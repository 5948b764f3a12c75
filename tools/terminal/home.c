#include "tools/terminal/home.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/alloc.h"

char *home_file(const char *name)
{
    const char *home = getenv("HOME");
    char *dir autofree = home ? xprintf("%s/.cassandra", home) : NULL;
    if (!dir || (mkdir(dir, 0700) < 0 && errno != EEXIST))
        return NULL;
    return xprintf("%s/%s", dir, name);
}
