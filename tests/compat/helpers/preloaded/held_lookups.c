/* Preloaded into a daemon. The lookup of held.invalid waits while the file that HOLD_LOOKUPS names
 * exists, and then fails. It asks no resolver. */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <dlfcn.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints,
                struct addrinfo **ret)
{
    __typeof__(getaddrinfo) *next = dlsym(RTLD_NEXT, "getaddrinfo");
    if (!name || strcmp(name, "held.invalid") != 0)
        return next(name, service, hints, ret);
    while (access(getenv("HOLD_LOOKUPS"), F_OK) == 0)
        usleep(5000);
    return EAI_AGAIN;
}
