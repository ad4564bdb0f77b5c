/* SPDX-License-Identifier: Apache-2.0 */
/* The commands. Each gets its parsed options, and returns only if it has succeeded. */
#ifndef BROKER_TOOLS_COMMANDS_H
#define BROKER_TOOLS_COMMANDS_H

#include "tools/admin.h"

void topics_run(struct admin *admin);
void get_offsets_run(struct admin *admin);
void groups_run(struct tool *tool);
void configs_run(struct admin *admin);
void acls_run(struct admin *admin);
void api_versions_run(struct admin *admin);
void cluster_run(struct admin *admin);
void quorum_run(struct admin *admin);
void transactions_run(struct admin *admin);
void cub_run(struct admin *admin);
void console_producer_run(struct tool *tool);
void console_consumer_run(struct tool *tool);

#endif
