/* SPDX-License-Identifier: Apache-2.0 */
/* The catalog behind its handle: the image, who watches it, who takes its proposals. */
#ifndef BROKER_CATALOG_STATE_H
#define BROKER_CATALOG_STATE_H

#include "catalog/costs.h"
#include "catalog/image.h"
#include "catalog/preview.h"

struct catalog {
    struct executor *executor;
    struct image *image;
    struct list watchers;              /* struct catalog_watcher. */
    struct catalog_proposer *proposer; /* NULL until set. */
    uint64_t topics_version;
    struct catalog_pause *pause; /* NULL: an apply is one stay. */
    bool is_paused;
    struct cost_claim *claims;   /* By proposal. */
    struct catalog_cost claimed; /* Their sum. */
};

/* Does nothing for a proposal without a claim. */
void claim_end(struct catalog *catalog, const void *proposal);
void claims_done(struct catalog *catalog);

/* The partitions between two offers of a pause. */
uint32_t pause_turn_size(const struct catalog *catalog);
/* Never from a watcher. Does nothing in a preview. */
void pause_offer(struct catalog *catalog);

void notify_topic_changed(struct catalog *catalog, const struct topic_entry *entry);
void notify_partitions_changed(struct catalog *catalog, const struct topic_entry *entry,
                               const int32_t *indexes, uint32_t count);
void notify_topic_deleted(struct catalog *catalog, const struct topic_entry *entry);
void notify_topic_renamed(struct catalog *catalog, const struct topic_entry *entry,
                          struct slice former);
void notify_config_changed(struct catalog *catalog, enum catalog_resource resource,
                           struct slice name);
void notify_nodes_changed(struct catalog *catalog);
void notify_applied(struct catalog *catalog);

/* One decoded command on its way into the image. */
struct apply {
    struct catalog *catalog;
    struct image *image;
    const struct catalog_command *command;
    struct catalog_outcome *outcome;
    const struct catalog_preview *preview; /* Not NULL: nothing is to change. */
};

bool command_needs_recovery_level(const struct catalog_command *command);
bool command_needs_backup_level(const struct catalog_command *command);
/* See catalog_command_mirrors. */
bool command_makes_mirror(const struct catalog_command *command);

/* One function a kind of command; each changes everything or, on error, nothing, and tells the
 * watchers. */
enum error apply_node_register(struct apply *apply);
enum error apply_node_fence(struct apply *apply);
enum error apply_node_shutdown(struct apply *apply);
enum error apply_node_drain(struct apply *apply);
enum error apply_node_unregister(struct apply *apply);
enum error apply_node_listeners(struct apply *apply);
enum error apply_node_stored(struct apply *apply);
enum error apply_node_id_take(struct apply *apply);
enum error apply_isr_change(struct apply *apply);
enum error apply_isr_changes(struct apply *apply);
enum error apply_elect_leaders(struct apply *apply);
enum error apply_reassign(struct apply *apply);
enum error apply_replica_yield(struct apply *apply);
enum error apply_leader_claim(struct apply *apply);
enum error apply_epoch_raise(struct apply *apply);
enum error apply_topic_create(struct apply *apply);
enum error apply_topic_delete(struct apply *apply);
enum error apply_topic_trash(struct apply *apply);
enum error apply_topic_restore(struct apply *apply);
enum error apply_partitions_add(struct apply *apply);
enum error apply_config_set(struct apply *apply);
enum error apply_feature_set(struct apply *apply);
enum error apply_note_set(struct apply *apply);

/* The set as it is, changed by the pairs. */
enum error config_changed_copy(const struct config_set *present, enum config_scope scope,
                               const struct catalog_pair *pairs, uint32_t count,
                               struct config_set **ret_set);

/* Tells no watcher. NULL removes all notes of the partition, and needs no memory. */
enum error note_put(struct image *image, const struct uuid *topic_id, int32_t partition,
                    const struct catalog_pair *note);
void notes_remove(struct image *image, const struct topic_entry *entry);

/* ---- restoring.c: these do nothing for a command without a note ---- */

enum error restoring_check(const struct apply *apply);
/* Gives a topic that is not in the image yet its directory and its place in the trash. */
enum error restoring_name(const struct apply *apply, struct topic_entry *entry);
/* Set and remove the notes of the command's partitions, which begin at index `first`. */
enum error restoring_mark(const struct apply *apply, uint32_t first);
void restoring_unmark(const struct apply *apply, uint32_t first);

#endif
