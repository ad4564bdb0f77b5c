/* SPDX-License-Identifier: Apache-2.0 */
/* The operator's order to give up damaged records that no replica has. */
#ifndef BROKER_HANDLE_RECORDS_ACCEPT_LOSS_H
#define BROKER_HANDLE_RECORDS_ACCEPT_LOSS_H

#include "base/text.h"
#include "handle/request.h"

/* Handles a DeleteRecords with a LossTopic. */
void accept_loss_handle(struct request *request);

/* Whether the damaged replica may still get its records from another one. The reason is then added
 * to `why`, for the operator. */
bool accept_loss_has_doubt(const struct broker *broker, const struct partition *partition,
                           struct text *why);

#endif
