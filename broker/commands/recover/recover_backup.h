/* SPDX-License-Identifier: Apache-2.0 */
/* The part of a recovery's plan that compares the survivor with the backup. */
#ifndef BROKER_COMMANDS_RECOVER_RECOVER_BACKUP_H
#define BROKER_COMMANDS_RECOVER_RECOVER_BACKUP_H

#include "replicate/recovery/recovery.h"

bool recover_backup_is_configured(const struct config_set *config);

/* Reads the bucket, outside any monitor. An error becomes a part of the text. */
void recover_backup_describe(const struct recovery *recovery, const struct config_set *config,
                             struct text *text);

#endif
