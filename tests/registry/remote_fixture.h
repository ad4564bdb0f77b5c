/* SPDX-License-Identifier: Apache-2.0 */
/* A remote registry over a scripted server on loopback, and calls that wait for their answer. */
#ifndef TESTS_REGISTRY_REMOTE_FIXTURE_H
#define TESTS_REGISTRY_REMOTE_FIXTURE_H

#include "handle/broker.h"
#include "registry/remote/access.h"
#include "registry/remote/remote.h"

#include <pthread.h>
#include <semaphore.h>

enum { HANG_UP = 1, NO_ANSWER = 2, ENDLESS = 3 }; /* In place of a status. */

/* A list of routes ends with a zeroed one. Any other request gets a bare 404. */
struct route {
    const char *request; /* "GET /subjects" */
    int status;
    const char *body; /* With status 429 it is Retry-After too. */
    bool is_once, is_used;
};

struct fixture {
    int listener, port;
    pthread_t server;
    pthread_mutex_t mutex; /* Guards the next three. */
    struct route *routes;
    int request_count;
    char last[4096]; /* The last request, whole. */

    struct monitor *monitor;
    struct broker broker;
    struct registry_access *access;
    struct registry *registry;
    sem_t answered;
    char items[256 << 10]; /* The last question's, with a blank behind each. */
    size_t items_size;
    char reason[1000];
};

int remote_setup(void **state);
int remote_teardown(void **state);

#define ROUTES(...) routes_set(f, (struct route[]){__VA_ARGS__, {0}})
void routes_set(struct fixture *f, struct route *routes); /* It resets the count. */
int requests(struct fixture *f);
bool last_request_has(struct fixture *f, const char *text);

/* `properties` are lines "KEY=VALUE", each behind a newline. */
enum error access_of(const char *urls, const char *properties, struct registry_access **ret_access,
                     struct failure *failure);
/* Replaces the registry. "PORT" in `urls` stands for the server's. */
void remote_open(struct fixture *f, const char *urls, const char *properties, int64_t timeout_ms);

enum error question(struct fixture *f, struct registry_question wanted);
#define ASK(kind_, ...)                                                                            \
    question(f, (struct registry_question){.kind = QUESTION_##kind_, __VA_ARGS__})
/* Starts all in one turn. Returns the first one's error, and releases the schemas. */
enum error loads(struct fixture *f, struct registry_load *all, size_t count);
#define LOAD(...) loads(f, &(struct registry_load){__VA_ARGS__}, 1)
enum error change(struct fixture *f, struct registry_request *request);
#define CHANGE(action_, ...)                                                                       \
    change(f, &(struct registry_request){.action = REGISTRY_##action_, __VA_ARGS__})

#endif
