/* SPDX-License-Identifier: Apache-2.0 */
/* A node takes over the data directory of an Apache Kafka that ran alone: its topics are made from
 * the partition directories, which stay as they are.
 *
 *   adoption_new        outside the monitor: names, topic ids and leader epochs
 *   adoption_next ...   one command a topic
 *   adoption_end        Kafka's metadata log gets another name: it is done once
 *
 * A crash in between does no harm: the next start goes on. Kafka's metadata log is not read, so
 * that configurations of topics and groups have to be set again; until then everything is kept. */
#ifndef BROKER_DAEMON_ADOPTION_H
#define BROKER_DAEMON_ADOPTION_H

#include "catalog/catalog.h"
#include "log/directory.h"

struct adoption;

/* Whether a partition directory's topic is Kafka's metadata log. */
bool adoption_is_metadata(const char *topic);

/* Blocks. A failure names the partition. */
enum error adoption_new(struct storage *storage, struct log_directory *directory,
                        struct adoption **ret_adoption, struct failure *failure);
/* Accepts NULL. */
void adoption_free(struct adoption *adoption);

uint32_t adoption_topic_count(const struct adoption *adoption);

/* The command that makes the next topic, on this node alone; valid until the next call. Its id is
 * zero where the directories name none. False when there is none left. */
bool adoption_next(struct adoption *adoption, int32_t node_id, struct catalog_command *ret_command);

/* `done` comes inside the monitor. */
void adoption_end(struct adoption *adoption, struct executor *executor,
                  void (*done)(void *context, enum error error), void *context);

#endif
