/* SPDX-License-Identifier: Apache-2.0 */
/* Addresses that accepted a connection and then gave no answer, as a proxy without a backend does.
 * libcurl goes on to a name's next address only if connecting fails, so these are made to fail.
 * One list serves all threads, because a caller's next attempt may use another handle. */
#ifndef BROKER_HTTP_CLIENT_SHUNNED_H
#define BROKER_HTTP_CLIENT_SHUNNED_H

#include <stdbool.h>
#include <stdint.h>

enum { SHUNNED_MAX = 32, SHUNNED_MS = 300000 };

/* `ip` is as inet_ntop(3) writes it. The oldest entry makes room. */
void shunned_add(const char *ip, long port, int64_t now_ms);
/* A set with the address's entry; 0: it is not shunned. */
uint32_t shunned_find(const char *ip, long port, int64_t now_ms);
void shunned_remove(uint32_t entries);

#endif
