/* SPDX-License-Identifier: Apache-2.0 */
/* One node that writes a backup, and a new one, for the tests of restores. */
#ifndef TESTS_BACKUP_RESTORE_SCENE_H
#define TESTS_BACKUP_RESTORE_SCENE_H

#include "backup/fixture.h"
#include "backup/restore.h"

struct scene {
    struct simulated_store *store;
    struct backup_node *old, *fresh;
    const struct node_setting *fresh_settings; /* May be NULL. */
};

struct scene scene_new(const struct node_setting *settings);
/* Replaces the new node. It only reads, so the bucket stays as the old one left it. */
struct backup_node *fresh_start(struct scene *scene);
void scene_free(struct scene *scene);

/* Returns the answered order. */
struct restore_order give(struct backup_node *node, struct restore_order order,
                          void (*call)(struct backup *, struct restore_order *));
void begin(struct backup_node *node, struct restore_order order);
void assert_refused(struct backup_node *node, struct restore_order order, const char *words);
struct restore_progress progress_of(struct backup_node *node);
void await(struct backup_node *node, enum restore_state state);
void restore(struct backup_node *node, struct restore_order order);
/* On the new node. The order may be refused, or be noted though it failed. */
void restore_despite_faults(struct scene *scene, struct restore_order order);

/* Predicates for backup_node_until: of a node, and of an int. */
bool rests(void *context);
bool counts_down(void *context);

#endif
