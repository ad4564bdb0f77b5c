/* SPDX-License-Identifier: Apache-2.0 */
/* A broker with a registry. Its topic "orders" checks the ids of values, and the subject
 * orders-value has the schema `order` with the id 1. */
#ifndef TESTS_REGISTRY_CHECKS_FIXTURE_H
#define TESTS_REGISTRY_CHECKS_FIXTURE_H

#include "handle/produce_fixture.h"

extern const char order[];     /* Escaped for version_put. */
extern const char value_ids[]; /* The key of the setting. */

int setup(void **state);
int teardown(void **state);
void configure(struct broker_fixture *f, const char *topic, const char *key, const char *value);
/* Appends the version to `_schemas`, as another node would. Its number is its id. */
void version_put(struct broker_fixture *f, const char *subject, int id, const char *schema,
                 bool is_deleted);

struct buffer *batch_with(struct batch_options options, const struct record *records, size_t count);
struct buffer *batch_of(struct slice value);

struct outcome {
    int16_t code;
    int64_t offset;
    char message[600];
    char records[1000]; /* "INDEX REASON;" for each. */
};

/* All requests come on one connection. produce_start and produce take the batch over. */
void produce_begin(struct broker_fixture *f, struct exchange *exchange, const char *topic,
                   const struct buffer *batch);
void produce_start(struct broker_fixture *f, struct exchange *exchange, struct buffer *batch);
bool is_answered(void *exchange);
struct outcome produce_end(struct broker_fixture *f, struct exchange *exchange);
struct outcome produce(struct broker_fixture *f, struct buffer *batch);

#endif
