/* SPDX-License-Identifier: Apache-2.0 */
/* The collector removes the checkpoints that are not kept, and then the objects that nothing names.
 * It runs on the controller. */
#ifndef BROKER_BACKUP_COLLECTOR_COLLECTOR_H
#define BROKER_BACKUP_COLLECTOR_COLLECTOR_H

#include "backup/backup.h"

extern const struct backup_part collector_part;

#endif
