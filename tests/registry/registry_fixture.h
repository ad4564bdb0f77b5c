/* SPDX-License-Identifier: Apache-2.0 */
/* A registry on the broker of handle/broker_fixture.h, and calls that wait for their answer. */
#ifndef TESTS_REGISTRY_REGISTRY_FIXTURE_H
#define TESTS_REGISTRY_REGISTRY_FIXTURE_H

#include "handle/broker_fixture.h"
#include "registry/registry.h"

int registry_setup(void **state);
int registry_teardown(void **state);

void registry_close(struct broker_fixture *f, struct registry *registry);
/* A new registry, as after a start. It has read the topic. */
void registry_restart(struct broker_fixture *f);
enum error registry_read(struct broker_fixture *f);

struct registry_call {
    struct registry_request request;
    bool is_done;
    char message[2000];
    uint32_t deleted_count;
};

void call_begin(struct registry *registry, struct registry_call *call,
                const struct registry_request *request);
void call_wait(struct broker_fixture *f, struct registry_call *call);
struct registry_call ask(struct broker_fixture *f, struct registry_request request);
#define ASK(action_, subject_, ...)                                                                \
    ask(f, (struct registry_request){                                                              \
               .action = REGISTRY_##action_, .subject = slice_of(subject_), __VA_ARGS__})
#define CODE(...) ASK(__VA_ARGS__).request.code

/* The id, or the negative error code. */
int32_t add(struct broker_fixture *f, const char *subject, const char *text);
void level_set(struct broker_fixture *f, const char *subject, const char *level);

/* Appends a record as another registry does. A NULL value is a tombstone. */
void record_put(struct broker_fixture *f, const char *key, const char *value);
/* `more` is put in front of the member "schema". */
void foreign_put(struct broker_fixture *f, const char *subject, int version, int id,
                 const char *text, const char *more);
/* A line "KEY|VALUE" for each record of the topic, also of aborted transactions. */
const char *topic_dump(struct broker_fixture *f);
/* Replaces the topic by one with the last value of each key, and no tombstone. */
void topic_compact(struct broker_fixture *f);

#endif
