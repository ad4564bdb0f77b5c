/* SPDX-License-Identifier: Apache-2.0 */
/* The filler lets a repair read the backup as if it were one more replica
 * (partition/repair/peer_read.h). */
#ifndef BROKER_BACKUP_FILLER_FILLER_H
#define BROKER_BACKUP_FILLER_FILLER_H

#include "backup/backup.h"

extern const struct backup_part filler_part;

#endif
