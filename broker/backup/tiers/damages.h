/* SPDX-License-Identifier: Apache-2.0 */
/* The pieces that readers have found missing or damaged: backup_status.damages. Inside the monitor.
 */
#ifndef BROKER_BACKUP_TIERS_DAMAGES_H
#define BROKER_BACKUP_TIERS_DAMAGES_H

#include "backup/backup.h"
#include "log/piece.h"

/* Reports the piece, unless it is noted already. */
void damages_note(struct backup *backup, const struct log_piece *piece,
                  const struct failure *failure);

/* The piece was read well. */
void damages_forget(struct backup *backup, const struct log_piece *piece);

/* Forgets the pieces that no log lists any more, and all once the backup is stopped. */
void damages_review(struct backup *backup);

#endif
