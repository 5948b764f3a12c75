/* addresses.c: which addresses belong to this machine.
 *
 * Another machine cannot complete a TCP handshake from one of them, because the replies stay here.
 */
#include <arpa/inet.h>
#include <ifaddrs.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "config/config.h"
#include "server/admin/http/addresses.h"

/* A link-local address does not count: a machine on another link may have the same one. */
static bool address_equals(const struct sockaddr *own, const char *ip)
{
    struct in_addr v4;
    struct in6_addr v6;
    if (own->sa_family == AF_INET && inet_pton(AF_INET, ip, &v4) == 1)
        return ((const struct sockaddr_in *)own)->sin_addr.s_addr == v4.s_addr;
    return own->sa_family == AF_INET6 && inet_pton(AF_INET6, ip, &v6) == 1 &&
           !IN6_IS_ADDR_LINKLOCAL(&v6) &&
           memcmp(&((const struct sockaddr_in6 *)own)->sin6_addr, &v6, sizeof v6) == 0;
}

bool address_is_of_interface(const char *ip)
{
    struct ifaddrs *all;
    bool found = strcmp(ip, "127.0.0.1") == 0 || strcmp(ip, "::1") == 0;
    if (found || getifaddrs(&all) != 0)
        return found;
    for (const struct ifaddrs *i = all; i && !found; i = i->ifa_next)
        found = i->ifa_addr && address_equals(i->ifa_addr, ip);
    freeifaddrs(all);
    return found;
}

/* Writes the name of the network interface that has this address. The label of an alias, such as
 * eth0:1, begins with the name of its interface. */
void address_get_interface(const char *ip, char *ret_name, size_t cap)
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

bool address_is_own(const char *ip)
{
    return address_is_loopback(ip) || address_is_of_interface(ip);
}
