/* SPDX-License-Identifier: Apache-2.0 */
/* The request Backup (wire/schema/backup.schema): who may ask. broker/backup answers it. */
#ifndef BROKER_HANDLE_CLUSTER_BACKUP_REQUEST_H
#define BROKER_HANDLE_CLUSTER_BACKUP_REQUEST_H

#include "handle/request.h"

enum backup_action {
    BACKUP_LOOK,
    BACKUP_SAVE,
    BACKUP_RESTORE,
    BACKUP_CANCEL,
    BACKUP_REFILL,
    BACKUP_REPAIR,
    BACKUP_GIVE_UP,
    BACKUP_PRUNE
};

void handle_backup(struct request *request);

/* Completes a request that has its response. `reason` is copied. */
void backup_request_refuse(struct request *request, enum error error, const char *reason);

#endif
