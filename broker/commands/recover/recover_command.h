/* SPDX-License-Identifier: Apache-2.0 */
/* `topicfs recover`: gives replicate/recovery the real disk and network, and talks to the operator.
 */
#ifndef BROKER_COMMANDS_RECOVER_RECOVER_COMMAND_H
#define BROKER_COMMANDS_RECOVER_RECOVER_COMMAND_H

#include "config/node/settings.h"

/* Prints the plan. Carries it out if `confirmation` is its code; NULL: changes nothing. Run by
 * root, it becomes the owner of the data directory for the rest of the process. */
enum error recover_command(const struct settings *settings, const char *confirmation,
                           struct failure *failure);

#endif
