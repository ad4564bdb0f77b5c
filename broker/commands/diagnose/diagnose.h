/* SPDX-License-Identifier: Apache-2.0 */
/* topicfs --diagnose FILE: what a bug report needs, in one archive. It is another process than the
 * node and asks it for nothing that could hang with it. */
#ifndef BROKER_COMMANDS_DIAGNOSE_DIAGNOSE_H
#define BROKER_COMMANDS_DIAGNOSE_DIAGNOSE_H

#include "config/node/settings.h"

/* Writes FILE, which must not exist, and prints what is in it. It fails if it finds neither a
 * node nor its files. FILE stays then, because the journal may tell why a service never started. */
enum error diagnose(const struct options *options, const struct settings *settings,
                    struct failure *failure);

/* Without settings on the command line, root means the service: chooses its configuration file. */
void diagnose_choose_file(struct options *options);

#endif
