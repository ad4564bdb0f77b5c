/* SPDX-License-Identifier: Apache-2.0 */
/* A ring under a mutex. */
#include "http/client/shunned.h"

#include <netinet/in.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

struct entry {
    char ip[INET6_ADDRSTRLEN];
    long port;
    int64_t until_ms;
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct entry ring[SHUNNED_MAX];
static unsigned next;

void shunned_add(const char *ip, long port, int64_t now_ms)
{
    struct entry entry = {.port = port, .until_ms = now_ms + SHUNNED_MS};
    (void)snprintf(entry.ip, sizeof entry.ip, "%s", ip);
    (void)pthread_mutex_lock(&mutex);
    ring[next++ % SHUNNED_MAX] = entry;
    (void)pthread_mutex_unlock(&mutex);
}

uint32_t shunned_find(const char *ip, long port, int64_t now_ms)
{
    uint32_t entries = 0;
    (void)pthread_mutex_lock(&mutex);
    for (unsigned i = 0; i < SHUNNED_MAX; i++) {
        if (ring[i].until_ms > now_ms && ring[i].port == port && strcmp(ring[i].ip, ip) == 0)
            entries |= UINT32_C(1) << i;
    }
    (void)pthread_mutex_unlock(&mutex);
    return entries;
}

void shunned_remove(uint32_t entries)
{
    (void)pthread_mutex_lock(&mutex);
    for (unsigned i = 0; i < SHUNNED_MAX; i++) {
        if ((entries >> i & 1) != 0)
            ring[i].until_ms = 0;
    }
    (void)pthread_mutex_unlock(&mutex);
}
