/* SPDX-License-Identifier: Apache-2.0 */
/* The rules for the name of a topic. */
#ifndef BROKER_BASE_TOPIC_NAME_H
#define BROKER_BASE_TOPIC_NAME_H

#include "base/slice.h"

enum { TOPIC_NAME_BYTES_MAX = 249 };

/* Topic names as Kafka's Topic.validate: [a-zA-Z0-9._-]{1,249}, not "." or "..". */
bool topic_name_valid(struct slice name);
/* Kafka's Topic.hasCollision: equal once '.' is '_'. */
bool topic_name_collides(struct slice a, struct slice b);
/* Kafka's own topics (Topic.isInternal): __consumer_offsets and the like. */
bool topic_name_internal(struct slice name);

#endif
