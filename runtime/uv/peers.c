/* Asks the kernel, over netlink, whether an address is this machine's and who owns a socket.
 *
 * Another machine cannot complete a TCP handshake from one of this machine's addresses, because the
 * replies stay here.
 */
#include <grp.h>
#include <linux/inet_diag.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/alloc.h"
#include "runtime/uv/sock.h"

/* One end of a connection, in network byte order. A mapped address is stored as IPv4. */
typedef struct socket_end {
    uint8_t family;
    uint16_t port;
    uint32_t interface;
    uint8_t ip[16];
} socket_end;

static socket_end end_of(const struct sockaddr_storage *a)
{
    const struct sockaddr_in *v4 = (const struct sockaddr_in *)a;
    const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)a;
    socket_end end = {.family = AF_INET, .port = htons(address_port(a))};
    if (a->ss_family == AF_INET) {
        memcpy(end.ip, &v4->sin_addr, 4);
    } else if (IN6_IS_ADDR_V4MAPPED(&v6->sin6_addr)) {
        memcpy(end.ip, v6->sin6_addr.s6_addr + 12, 4);
    } else {
        end.family = AF_INET6;
        end.interface = v6->sin6_scope_id;
        memcpy(end.ip, &v6->sin6_addr, 16);
    }
    return end;
}

static bool read_ends(const stream *s, socket_end *ret_own, socket_end *ret_peer)
{
    struct sockaddr_storage own = {0}, peer = {0};
    socklen_t n = sizeof own;
    if (getsockname(((const sock *)s)->fd, (struct sockaddr *)&own, &n) < 0)
        return false;
    memcpy(&peer, &((const sock *)s)->peer, sizeof(struct sockaddr_in6));
    *ret_own = end_of(&own);
    *ret_peer = end_of(&peer);
    return true;
}

/* Sends a request and copies the start of the answer. The kernel answers during the send. */
static bool ask_kernel(int protocol, const struct nlmsghdr *request, void *ret, size_t n)
{
    struct {
        struct nlmsghdr header;
        uint8_t body[1024];
    } answer;
    const int fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, protocol);
    if (fd < 0)
        return false;
    const bool answered = send(fd, request, request->nlmsg_len, 0) >= 0 &&
                          recv(fd, &answer, sizeof answer, 0) >= (ssize_t)NLMSG_LENGTH(n) &&
                          answer.header.nlmsg_type >= NLMSG_MIN_TYPE;
    close(fd);
    if (answered)
        memcpy(ret, answer.body, n);
    return answered;
}

/* ---- addresses ---- */

static bool has_ip(const socket_end *end, uint8_t family, const uint8_t ip[16])
{
    return end->family == family && memcmp(end->ip, ip, sizeof end->ip) == 0;
}

static bool is_loopback(const socket_end *end)
{
    return end->family == AF_INET ? end->ip[0] == 127
                                  : has_ip(end, AF_INET6, in6addr_loopback.s6_addr);
}

/* A link-local address does not count: a machine on another link may have the same one. */
static bool is_routed_here(const socket_end *end)
{
    const uint8_t n = end->family == AF_INET ? 4 : 16;
    struct {
        struct nlmsghdr header;
        struct rtmsg route;
        struct rtattr destination;
        struct in6_addr ip;
    } request = {{.nlmsg_len = NLMSG_LENGTH(sizeof(struct rtmsg)) + RTA_LENGTH(n),
                  .nlmsg_type = RTM_GETROUTE,
                  .nlmsg_flags = NLM_F_REQUEST},
                 {.rtm_family = end->family, .rtm_dst_len = n * 8},
                 {RTA_LENGTH(n), RTA_DST},
                 IN6ADDR_ANY_INIT};
    memcpy(&request.ip, end->ip, n);
    struct rtmsg route;
    return !(end->family == AF_INET6 && IN6_IS_ADDR_LINKLOCAL(&request.ip)) &&
           ask_kernel(NETLINK_ROUTE, &request.header, &route, sizeof route) &&
           route.rtm_type == RTN_LOCAL;
}

bool posix_has_address(env *e, const char *ip)
{
    (void)e;
    struct sockaddr_storage a;
    if (address_parse(ip, 0, &a, NULL) < 0)
        return false;
    const socket_end end = end_of(&a);
    return is_loopback(&end) || is_routed_here(&end);
}

/* Istio's sidecar connects from 127.0.0.6, or from ::6, which it adds to the loopback interface. */
bool uv_stream_peer_is_local(stream *s)
{
    static const uint8_t sidecar[16] = {[15] = 6};
    socket_end own, peer;
    if (!read_ends(s, &own, &peer))
        return false;
    if (is_loopback(&peer) || has_ip(&peer, AF_INET6, sidecar))
        return is_loopback(&own);
    return has_ip(&peer, own.family, own.ip) || is_routed_here(&peer);
}

/* ---- owners ---- */

/* Without such a connection, the kernel answers with the socket that listens at `at`. */
static bool find_socket(const socket_end *at, const socket_end *to, struct inet_diag_msg *ret)
{
    struct {
        struct nlmsghdr header;
        struct inet_diag_req_v2 body;
    } request = {{.nlmsg_len = sizeof request,
                  .nlmsg_type = SOCK_DIAG_BY_FAMILY,
                  .nlmsg_flags = NLM_F_REQUEST},
                 {.sdiag_family = at->family,
                  .sdiag_protocol = IPPROTO_TCP,
                  .id = {.idiag_sport = at->port,
                         .idiag_dport = to->port,
                         .idiag_if = at->interface,
                         .idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}}}};
    memcpy(request.body.id.idiag_src, at->ip, sizeof at->ip);
    memcpy(request.body.id.idiag_dst, to->ip, sizeof to->ip);
    return ask_kernel(NETLINK_SOCK_DIAG, &request.header, ret, sizeof *ret);
}

/* A socket that no process holds has no inode, and may report user 0. Either it was closed, or it
 * waits to be accepted by the owner of the listener. */
static bool find_owner(const stream *s, uid_t *ret_user)
{
    socket_end own, peer;
    struct inet_diag_msg found;
    if (!read_ends(s, &own, &peer) || !find_socket(&peer, &own, &found) ||
        found.idiag_state == TCP_LISTEN)
        return false;
    const bool awaits_accept = !found.idiag_inode && (found.idiag_state == TCP_ESTABLISHED ||
                                                      found.idiag_state == TCP_SYN_RECV);
    if ((awaits_accept && !find_socket(&peer, &(socket_end){0}, &found)) || !found.idiag_inode)
        return false;
    *ret_user = found.idiag_uid;
    return true;
}

/* Reads the number at this position of a file's first line. */
static unsigned long read_number(const char *path, unsigned position, unsigned long otherwise)
{
    char line[128], *at = line;
    FILE *f = fopen(path, "re");
    if (!f)
        return otherwise;
    const bool has_line = fgets(line, sizeof line, f);
    fclose(f);
    for (unsigned i = 0; has_line && i <= position; i++)
        otherwise = strtoul(at, &at, 10);
    return otherwise;
}

/* The kernel reports all users that this user namespace does not map as one user. */
static bool may_be_unmapped(uid_t user)
{
    return user == read_number("/proc/sys/kernel/overflowuid", 0, 65534) &&
           read_number("/proc/self/uid_map", 2, 0) != UINT32_MAX;
}

typedef struct membership {
    uid_t user;
    bool is_member;
} membership;

/* It blocks, because the user database may be a directory server. */
static void look_up_membership(void *arg)
{
    enum { ENTRY_BYTES = 16384, GROUPS_MAX = 65536 };
    membership *m = arg;
    struct passwd entry, *found = NULL;
    char *text autofree = xmalloc(ENTRY_BYTES);
    gid_t *groups autofree = xmalloc(GROUPS_MAX * sizeof *groups);
    int n = GROUPS_MAX;
    if (getpwuid_r(m->user, &entry, text, ENTRY_BYTES, &found) != 0 || !found ||
        getgrouplist(entry.pw_name, entry.pw_gid, groups, &n) < 0)
        return;
    const gid_t own = getegid();
    for (int i = 0; i < n; i++)
        m->is_member |= groups[i] == own;
}

bool co_fn uv_stream_peer_is_operator(stream *s)
{
    membership m = {0};
    if (!find_owner(s, &m.user))
        return false;
    if (m.user == 0)
        return true;
    if (may_be_unmapped(m.user))
        return false;
    if (m.user == geteuid())
        return true;
    env_offload(s->env, POOL_NAMES, look_up_membership, &m);
    return m.is_member;
}
