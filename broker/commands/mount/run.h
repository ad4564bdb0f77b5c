/* SPDX-License-Identifier: Apache-2.0 */
/* `topicfs mount` of any Kafka cluster. */
#ifndef BROKER_COMMANDS_MOUNT_RUN_H
#define BROKER_COMMANDS_MOUNT_RUN_H

/* The program topicfs-mount starts topicfs with this as argv[0]. */
#define REMOTE_COMMAND "topicfs mount"

/* The options begin at argv[1], and argv[0] is replaced. Returns the exit status. */
int remote_run(int argc, char **argv);

#endif
