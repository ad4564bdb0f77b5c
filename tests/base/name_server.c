/* SPDX-License-Identifier: Apache-2.0 */
/* A table of names in place of the resolver. */
#include "name_server.h"

#include "base/host_names.h"
#include "base/resolver.h"

#include <cmocka.h>
#include <netdb.h>
#include <pthread.h>
#include <string.h>

struct entry {
    const char *host, *answer;
    int lookups;
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;
static struct entry entries[2 * HOST_NAMES_MAX];

static struct entry *entry_find(const char *host)
{
    struct entry *entry = entries;
    while (entry->host != NULL && strcmp(entry->host, host) != 0)
        entry++;
    return entry;
}

void name_set(const char *host, const char *answer)
{
    (void)pthread_mutex_lock(&mutex);
    struct entry *entry = entry_find(host);
    entry->host = host;
    entry->answer = answer;
    (void)pthread_cond_broadcast(&changed);
    (void)pthread_mutex_unlock(&mutex);
}

int name_lookups(const char *host)
{
    (void)pthread_mutex_lock(&mutex);
    int lookups = entry_find(host)->lookups;
    (void)pthread_mutex_unlock(&mutex);
    return lookups;
}

void name_settle(const char *host, int family)
{
    struct host_question question = {0};
    struct host_answer answer;
    assert_int_equal(host_ask(&question, host, (enum host_family)family), ERROR_NONE);
    host_wait(&question, 20000);
    assert_true(host_answer_get(&question, &answer));
    host_question_end(&question);
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names. */
int __real_getaddrinfo(const char *host, const char *service, const struct addrinfo *hints,
                       struct addrinfo **ret_found);
int __wrap_getaddrinfo(const char *host, const char *service, const struct addrinfo *hints,
                       struct addrinfo **ret_found);

int __wrap_getaddrinfo(const char *host, const char *service, const struct addrinfo *hints,
                       struct addrinfo **ret_found)
{
    const struct addrinfo numeric = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST};
    if (host == NULL || strstr(host, ".test") == NULL || (hints->ai_flags & AI_NUMERICHOST) != 0)
        return __real_getaddrinfo(host, service, hints, ret_found);
    (void)pthread_mutex_lock(&mutex);
    struct entry *entry = entry_find(host);
    entry->lookups += entry->host != NULL;
    while (entry->host != NULL && strcmp(entry->answer, NAME_HANGS) == 0)
        (void)pthread_cond_wait(&changed, &mutex);
    const char *answer = entry->host != NULL ? entry->answer : NAME_IS_GONE;
    (void)pthread_mutex_unlock(&mutex);
    if (strcmp(answer, NAME_FAILS) == 0)
        return EAI_AGAIN;
    return strcmp(answer, NAME_IS_GONE) == 0 || strcmp(answer, NAME_SEEMS_GONE) == 0
               ? EAI_NONAME
               : __real_getaddrinfo(answer, service, &numeric, ret_found);
}

enum resolver_verdict __wrap_resolver_ask(const char *host);

enum resolver_verdict __wrap_resolver_ask(const char *host)
{
    (void)pthread_mutex_lock(&mutex);
    const char *answer = entry_find(host)->answer;
    (void)pthread_mutex_unlock(&mutex);
    return answer != NULL && strcmp(answer, NAME_SEEMS_GONE) == 0 ? RESOLVER_FAILS
                                                                  : RESOLVER_DENIES;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
