/* SPDX-License-Identifier: Apache-2.0 */
/* `topicfs mount URL DIRECTORY`: a backup as files. A private node without a port restores every
 * topic by reference into a temporary directory, and then mounts itself read-only. */
#ifndef BROKER_DAEMON_BACKUP_FILES_H
#define BROKER_DAEMON_BACKUP_FILES_H

#include <stdbool.h>

struct node;

/* The exit status. */
int backup_files_run(int argc, char **argv, bool stays_in_foreground);

/* For a node with settings.backup_files, whose core has started: restores, and then calls `serve`
 * or node_start_failed. On the control loop. */
void backup_files_restore(struct node *node, void (*serve)(struct node *node));

#endif
