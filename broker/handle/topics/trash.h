/* SPDX-License-Identifier: Apache-2.0 */
/* Deleted topics lie in the trash until their time is up, or until room is needed.
 *
 *   deleted --retention 0, internal, never written--> gone
 *      '--> trash --topicfs.trash.retention.ms is over (the controller looks)--> gone
 *             |---- a node that holds a replica is short of disk space --> one is gone
 *             '---- the cluster is beyond topicfs.partitions.max (the controller) --> one is gone
 *
 * That one is the oldest topic of the user whose deleted topics take the most of what is short.
 * In its first hour it leaves only a disk that is about to refuse writes.
 * Inside the monitor. */
#ifndef BROKER_HANDLE_TRASH_H
#define BROKER_HANDLE_TRASH_H

#include "handle/broker.h"

struct request;

int64_t trash_retention_ms(const struct broker *broker);

/* Describes the sender of a request that deletes something. Returns `out`. */
enum { DELETER_BYTES = CATALOG_DELETED_BY_BYTES_MAX + 1 };
const char *trash_deleter(const struct request *request, char out[DELETER_BYTES]);

/* Whether a topic that is deleted now goes into the trash. */
bool trash_takes(const struct broker *broker, const struct catalog_topic *topic);
/* The same, and no disk is so full that the topic would have to leave at once. */
bool trash_would_keep(const struct broker *broker, const struct catalog_topic *topic);
/* False also where this node cannot tell. */
bool topic_was_never_written(const struct broker *broker, const struct catalog_topic *topic);

/* Until when the topic stays there, unless room is needed; wall clock. */
int64_t trash_until_ms(const struct broker *broker, const struct catalog_topic *topic);

/* Deletes for good what is due. */
struct trash_keeper;
struct trash_keeper *trash_keeper_new(struct broker *broker);
/* Nothing is proposed any more. Accepts NULL; again is harmless. */
void trash_keeper_stop(struct trash_keeper *keeper);
/* After trash_keeper_stop: nothing is under way. Accepts NULL. */
bool trash_keeper_idle(const struct trash_keeper *keeper);
/* Stopped and idle, or the executor has forgotten everything. Accepts NULL. */
void trash_keeper_free(struct trash_keeper *keeper);

#endif
