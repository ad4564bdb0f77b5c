/* SPDX-License-Identifier: Apache-2.0 */
/* A node that registers at a new address may have moved, or may be a clone that has taken the place
 * of a stopped original. It leaves a note, which `.health` shows once there is evidence of a clone.
 *
 *   moved --its disk is behind, and it has the only replica of a partition--> named
 *     '-----a node with the same data starts at the former address---------> named and met
 *
 * The note is removed when the node registers at the former address again. */
#ifndef BROKER_CATALOG_CLONES_H
#define BROKER_CATALOG_CLONES_H

#include "catalog/note_codec.h"
#include "catalog/notes.h"

#define NOTE_CLONE "clone." /* With a node's id. */
#define CLONES_ACCEPTED_KEY "topicfs.clones.accepted.ms"

enum { CLONE_KIND_BYTES = 24, CLONE_NOTE_BYTES = 400, CLONE_HOST_BYTES = 256 };

struct clone_note {
    int64_t named_ms; /* 0: nothing shows that the node is a clone. */
    bool has_met;     /* The original has started again. */
    struct uuid directory_id;
    int32_t port; /* The former address. */
    char host[CLONE_HOST_BYTES];
};

extern const struct note_format clone_note_format;

struct catalog_note clone_note_place(int32_t node_id, char kind[CLONE_KIND_BYTES]);

/* False: there is none, or it is about an earlier disk of this node. */
bool clone_note_find(const struct catalog *catalog, const struct catalog_node *node,
                     struct clone_note *ret_note);

/* Whether it is named, and the operator has not accepted the clone. */
bool clone_is_open(const struct clone_note *note, const struct config_set *node_config);

/* Whether some partition of the topic has its only replica on this node. */
bool clone_alone_holds(const struct catalog *catalog, const struct catalog_topic *topic,
                       int32_t node_id);

/* What a node has found out since it started. */
struct clone_signs {
    const struct catalog_node *before; /* Its registration before this start. NULL: none. */
    bool is_behind;                    /* Its disk lacks the end of that registration's run. */
    const char *twin_host;             /* Where a node with the same data has started; or NULL. */
    int32_t twin_port;
};

/* Gives the note that the registered node should have. False: it should have none. */
bool clone_note_next(const struct catalog *catalog, const struct catalog_node *node,
                     const struct clone_signs *signs, const struct config_set *node_config,
                     int64_t now_ms, struct clone_note *ret_note);

#endif
