/* SPDX-License-Identifier: Apache-2.0 */
/* One netlink request for one socket. The kernel has answered when send(2) returns. */
#include "base/socket_owner.h"

#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <string.h>
#include <sys/socket.h>

enum { LOOPBACK_INDEX = 1 }; /* With it a socket that is bound to that device is found too. */

struct end {
    uint8_t family;
    uint16_t port;
    uint32_t address[4];
};

union any_address {
    struct sockaddr any;
    struct sockaddr_in four;
    struct sockaddr_in6 six;
};

/* The kernel files a connection between v4-mapped addresses under IPv4. */
static struct end end_of(const union any_address *address)
{
    struct end end = {.family = AF_INET, .port = address->four.sin_port};
    if (address->any.sa_family == AF_INET) {
        end.address[0] = address->four.sin_addr.s_addr;
    } else if (IN6_IS_ADDR_V4MAPPED(&address->six.sin6_addr)) {
        memcpy(end.address, address->six.sin6_addr.s6_addr + 12, sizeof end.address[0]);
    } else {
        end.family = AF_INET6;
        memcpy(end.address, &address->six.sin6_addr, sizeof end.address);
    }
    return end;
}

/* Describes the socket at `local` that is connected to `remote`. Returns 0, or an errno. */
static int describe(int diag, const struct end *local, const struct end *remote,
                    struct inet_diag_msg *ret_socket)
{
    struct {
        struct nlmsghdr header;
        struct inet_diag_req_v2 body;
    } request = {.header = {.nlmsg_len = sizeof request,
                            .nlmsg_type = SOCK_DIAG_BY_FAMILY,
                            .nlmsg_flags = NLM_F_REQUEST},
                 .body = {.sdiag_family = local->family,
                          .sdiag_protocol = IPPROTO_TCP,
                          .idiag_states = UINT32_MAX,
                          .id = {.idiag_sport = local->port,
                                 .idiag_dport = remote->port,
                                 .idiag_if = LOOPBACK_INDEX,
                                 .idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}}}};
    struct {
        struct nlmsghdr header;
        union {
            struct nlmsgerr failure;
            struct inet_diag_msg socket;
        };
    } answer = {.header = {0}}; /* The kernel cuts off the attributes behind it. */
    memcpy(request.body.id.idiag_src, local->address, sizeof local->address);
    memcpy(request.body.id.idiag_dst, remote->address, sizeof remote->address);
    if (send(diag, &request, sizeof request, 0) < 0)
        return errno;
    ssize_t size = recv(diag, &answer, sizeof answer, MSG_DONTWAIT);
    if (size < 0)
        return errno;
    if (answer.header.nlmsg_type == NLMSG_ERROR && answer.failure.error < 0)
        return -answer.failure.error;
    if (answer.header.nlmsg_type != SOCK_DIAG_BY_FAMILY || (size_t)size < sizeof answer)
        return EPROTO;
    *ret_socket = answer.socket;
    return 0;
}

/* A closed socket has no inode, and is shown as root's. Without a connection the kernel describes
 * a listener of that port. A client that has only shut down its sending side still owns its end. */
static bool has_owner(const struct inet_diag_msg *socket)
{
    return socket->idiag_inode != 0 &&
           (socket->idiag_state == TCP_ESTABLISHED || socket->idiag_state == TCP_FIN_WAIT1 ||
            socket->idiag_state == TCP_FIN_WAIT2);
}

/* Only root may send to such a socket, so every answer is the kernel's. */
int socket_owner_open(void)
{
    return socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
}

int socket_owner_find(int diag, int connection, uid_t *ret_uid)
{
    union any_address here = {.six = {0}}, there = {.six = {0}};
    socklen_t here_size = sizeof here, there_size = sizeof there;
    struct inet_diag_msg found = {0};
    if (getsockname(connection, &here.any, &here_size) != 0 ||
        getpeername(connection, &there.any, &there_size) != 0)
        return ENOTCONN;
    const struct end ours = end_of(&here), theirs = end_of(&there);
    int failure = describe(diag, &theirs, &ours, &found);
    /* A kernel without tcp_diag says ENOENT too, but then it does not know our own end either. */
    if (failure == ENOENT)
        failure = describe(diag, &ours, &theirs, &found) != 0 ? EOPNOTSUPP
                  : found.idiag_state == TCP_ESTABLISHED      ? EREMOTE
                                                              : ENOTCONN;
    else if (failure == 0 && !has_owner(&found))
        failure = ENOTCONN;
    /* After a reset, another user's connection may have taken the same addresses. */
    if (getpeername(connection, &there.any, &there_size) != 0)
        return ENOTCONN;
    if (failure == 0)
        *ret_uid = found.idiag_uid;
    return failure;
}
