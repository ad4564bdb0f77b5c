/* SPDX-License-Identifier: Apache-2.0 */
/* The command line of topicfs-mount. */
#ifndef BROKER_COMMANDS_MOUNT_COMMAND_H
#define BROKER_COMMANDS_MOUNT_COMMAND_H

#include "commands/line/line.h"
#include "fs/kernel/mounter.h"
#include "fs/tree/options.h"

/* The strings point into argv. */
struct command {
    const char *brokers; /* Empty: bootstrap.servers names them. */
    const char *directory;
    const char *properties_file; /* These two may be NULL. */
    char *registry;
    char **properties;
    size_t property_count;
    struct mount_options options;
    char fuse_options[MOUNT_FUSE_OPTIONS_BYTES]; /* See struct mount_settings. */
    bool names_isolation;                        /* Then isolation.level does not apply. */
    bool compat;
    bool waits_for_cluster; /* -o bg. */
    bool foreground;
    bool is_from_fstab;
};

/* Exits after a command line that makes no sense. */
void command_parse(struct command_line *line, struct command *ret_command);

/* Overwrites the registry's password, which other users can read in /proc. */
void command_hide_secrets(const struct command *command);

#endif
