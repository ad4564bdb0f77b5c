/* SPDX-License-Identifier: Apache-2.0 */
/* Deletions of the topics that hold the cluster's own state. A note names the topic's id before the
 * topic is deleted. The state is lost while the name has no topic of that id. So a deletion that
 * fails, and a topic that comes back from the trash, need no further command. */
#ifndef BROKER_CATALOG_DELETIONS_H
#define BROKER_CATALOG_DELETIONS_H

#include "catalog/notes.h"

#define DELETIONS_ACCEPTED_KEY "topicfs.deletions.accepted.ms"

struct state_topic {
    const char *name;   /* It is also the kind of the cluster's note. */
    const char *loss;   /* What its deletion means, for the operator. */
    const char *remedy; /* NULL: the topic itself has to come back. */
};

/* The last entry has no name. */
extern const struct state_topic state_topics[];

/* When the topic of that name was deleted. 0: it was not, or it is back. */
int64_t deletion_time_ms(const struct catalog *catalog, const char *name);
/* It was deleted, and the node's configuration does not accept that. */
bool deletion_is_open(const struct catalog *catalog, const struct config_set *node_config,
                      const char *name);

enum { DELETION_NOTE_BYTES = UUID_TEXT_BYTES + 24 };

/* The command which notes that `topic` has the state. It borrows `text` and the catalog's texts.
 * False: it is another topic, or the cluster's level is too low. */
bool deletion_note_command(const struct catalog *catalog, const struct catalog_topic *topic,
                           int64_t time_ms, char text[DELETION_NOTE_BYTES],
                           struct catalog_command *ret_command);

#endif
