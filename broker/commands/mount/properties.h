/* SPDX-License-Identifier: Apache-2.0 */
/* The client properties of a mount: its login, and those that mean something to the mount itself.
 */
#ifndef BROKER_COMMANDS_MOUNT_PROPERTIES_H
#define BROKER_COMMANDS_MOUNT_PROPERTIES_H

#include "commands/mount/command.h"
#include "daemon/client_link.h"

#include <regex.h>

struct remote_properties {
    struct client_properties client;
    char source[MOUNT_SOURCE_BYTES]; /* For /proc/mounts. */
    regex_t blacklist;
    bool has_blacklist;
};

/* Reads the file and the pairs of the command, and completes its options from them. `properties`
 * is zeroed; call remote_properties_done in any case. INVALID_CONFIG, OUT_OF_MEMORY. */
enum error remote_properties_load(struct remote_properties *properties, struct command *command,
                                  struct failure *failure);
void remote_properties_done(struct remote_properties *properties);

/* Whether topic.blacklist names the topic. */
bool remote_properties_hide_topic(const struct remote_properties *properties, struct slice name);

/* Whether the login may start programs of the user's choice: kinit, or a command for tokens. */
bool remote_properties_run_programs(const struct remote_properties *properties);

#endif
