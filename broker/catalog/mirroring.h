/* SPDX-License-Identifier: Apache-2.0 */
/* The notes of topics that are, or were, copied from another cluster (broker/mirror). Since
 * CATALOG_LEVEL_MIRRORS.
 *
 *   created with its note --> copied --the controller: is_switched--> each leader seals --> open
 *                             |   ^
 *              the leader: stop   the operator: rewind */
#ifndef BROKER_CATALOG_MIRRORING_H
#define BROKER_CATALOG_MIRRORING_H

#include "catalog/notes.h"

#define NOTE_MIRROR_OPENED "opened" /* So begin the notes with the names of switched topics. */
#define NOTE_MIRRORED "mirrored"    /* Topics and partitions have it. */
#define NOTE_MIRROR "mirror."       /* With a name: the cluster's note that defines a mirror. */

enum {
    MIRROR_NAME_BYTES = 65, /* These three count the NUL. */
    MIRROR_CLUSTER_ID_BYTES = 128,
    MIRRORED_NOTE_BYTES = 512
};

/* The controller writes it. */
struct mirrored_topic {
    char mirror[MIRROR_NAME_BYTES];
    struct uuid source_id; /* The topic's id on the source; zero if the source has no ids. */
    /* The id of the topic from which all its copies descend. Zero: it is `source_id`. */
    struct uuid first_id;
    /* A partition's note counts only if it has the same turn. It is 1 for a topic that the mirror
     * has made, and each adoption raises it. */
    uint32_t turn;
    bool is_switched;             /* Final within a turn. Nothing is fetched any more. */
    bool is_forced;               /* It was switched without the source. */
    uint32_t switched_partitions; /* Partitions that were added later are ordinary ones. */
    int64_t switched_ms;          /* Until the switch: the last one of the topic or its source. */
    uint32_t source_partitions;   /* The source had only so many at the adoption. 0: it had all. */
};

enum mirrored_state {
    MIRRORED_COPYING,
    MIRRORED_STOPPED,   /* The source lacks records that the copy has. Set by the leader. */
    MIRRORED_REWINDING, /* An order lets the leader set those aside, and go on. */
    MIRRORED_SEALED     /* It takes records from producers. Set by the leader. */
};

struct mirrored_partition {
    enum mirrored_state state;
    /* It is adopted, and has no note yet. Its records may be ones that the source never had. */
    bool is_uncompared;
    /* STOPPED, REWINDING: the first offset that the source lacks. SEALED: the end of the copy. */
    int64_t offset;
    int32_t leader_epoch; /* SEALED: the source's batches have lower ones. */
    /* COPYING with offset 0: why the copy may be wrong, until a rewind. */
    char remark[240]; /* STOPPED: the reason. SEALED: the transactions that were aborted. */
};

static inline struct catalog_note mirrored_note(const struct uuid *topic_id, int32_t partition)
{
    return (struct catalog_note){
        .kind = NOTE_MIRRORED, .topic_id = *topic_id, .partition = partition};
}

/* False: the topic was never mirrored. */
bool mirrored_topic_find(const struct catalog *catalog, const struct uuid *topic_id,
                         struct mirrored_topic *ret_topic);
void mirrored_topic_write(const struct mirrored_topic *topic, char ret_text[MIRRORED_NOTE_BYTES]);

struct mirrored_partition mirrored_partition_of(const struct catalog *catalog,
                                                const struct uuid *topic_id, int32_t partition);
void mirrored_partition_write(const struct mirrored_partition *partition, uint32_t turn,
                              char ret_text[MIRRORED_NOTE_BYTES]);

/* Whether the partition refuses producers: it is mirrored, and not sealed yet. */
bool mirrored_is_closed(const struct catalog *catalog, const struct uuid *topic_id,
                        int32_t partition);

/* The message that goes with ERROR_MIRRORED, which names the way out. Returns `ret_text`. */
enum { MIRRORED_REFUSAL_BYTES = 200 };
const char *mirrored_refusal(const struct catalog *catalog, struct uuid topic_id,
                             char ret_text[MIRRORED_REFUSAL_BYTES]);
/* As error_from_kafka. Kafka has no code for ERROR_MIRRORED, so only that message reveals it. */
enum error mirrored_error_from_kafka(int16_t code, struct slice message);

/* Makes a TOPIC_CREATE give the topic this note in the same step. The text is borrowed. */
void catalog_command_mirrors(struct catalog_command *command, const char *topic_note);

/* A consumer that has seen a higher leader epoch than a cluster's ignores that cluster's metadata.
 * So a mirrored partition's epoch stays this far above the source's. */
enum { MIRRORED_EPOCH_LEAD = 5000 };

/* The leader of a closed partition raises its epoch to at least `leader_epoch`. */
struct catalog_command mirrored_epoch_command(const struct catalog_node *leader,
                                              const struct uuid *topic_id, int32_t partition,
                                              int32_t leader_epoch);

#endif
