/* SPDX-License-Identifier: Apache-2.0 */
/* A node with a backup goes back to a copy of its disk. */
#ifndef TESTS_BACKUP_OLD_DISKS_H
#define TESTS_BACKUP_OLD_DISKS_H

#include "backup/restore_scene.h"

/* Of the stopped node, which then runs again. */
struct simulated_storage *snapshot(struct backup_node *node);
/* The node is down afterwards. */
void go_back(struct backup_node *node, struct simulated_storage *copy);
/* Rewrites the metadata of the copy as `topicfs recover` does, and starts the node on it. */
void recover(struct backup_node *node, struct simulated_storage *copy, bool refills);
bool health_has(struct backup_node *node, const char *words);

#endif
