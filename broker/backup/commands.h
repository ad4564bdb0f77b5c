/* SPDX-License-Identifier: Apache-2.0 */
/* Answers the request Backup, which `topicfs backup` sends. Inside the monitor. */
#ifndef BROKER_BACKUP_COMMANDS_H
#define BROKER_BACKUP_COMMANDS_H

#include "backup/backup.h"

extern const struct backup_part commands_part;

#endif
