/* SPDX-License-Identifier: Apache-2.0 */
/* A mount without a node from its start to its stop.
 *
 *   main thread     companions -> link -> cluster -> [started] -> mount -> [stop] -> in reverse
 *   control thread  the monitor's timers, and signals
 *
 * The main thread blocks in its steps. So timers still fire while the last lines are sent. */
#ifndef BROKER_COMMANDS_MOUNT_LIFE_H
#define BROKER_COMMANDS_MOUNT_LIFE_H

#include "commands/mount/properties.h"
#include "daemon/background.h"

/* Before any thread is started. Returns when the mount has ended, or why it could not begin. */
enum error life_run(const struct command *command, const struct remote_properties *properties,
                    struct background *background, struct failure *failure);

#endif
