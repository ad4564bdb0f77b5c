/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the kernel which user owns the other end of a TCP connection on this machine (sock_diag(7)).
 * The look-up is exact, so its cost does not grow with the number of connections. */
#ifndef BROKER_BASE_SOCKET_OWNER_H
#define BROKER_BASE_SOCKET_OWNER_H

#include <sys/types.h>

/* A descriptor for socket_owner_find; -1: errno says why there is none. */
int socket_owner_open(void);

/* Returns 0, or an errno. ENOTCONN: no process has the other end open any more. EREMOTE: that end
 * is in another network, as behind NAT. Any other value means that the kernel does not answer such
 * questions. One thread at a time may use `diag`. */
int socket_owner_find(int diag, int connection, uid_t *ret_uid);

#endif
