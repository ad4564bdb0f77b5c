/* SPDX-License-Identifier: Apache-2.0 */
/* `topicfs mount` of any Kafka cluster. */
#ifndef BROKER_COMMANDS_MOUNT_RUN_H
#define BROKER_COMMANDS_MOUNT_RUN_H

struct command_line;

/* Mounts a cluster or a backup. Returns the exit status. */
int mount_command_run(struct command_line *line);

#endif
