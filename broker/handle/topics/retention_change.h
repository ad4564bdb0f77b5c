/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the operator who has changed a setting so that fewer records are kept, and what its value
 * was. Inside the monitor. */
#ifndef BROKER_HANDLE_RETENTION_CHANGE_H
#define BROKER_HANDLE_RETENTION_CHANGE_H

#include "handle/request.h"
#include "handle/topics/config_edit.h"

struct retention_change;

/* Call it before the checked edit is proposed, while the old values are known. *ret_changes lives
 * in the request's arena, and is NULL if the edit keeps as much as before. OUT_OF_MEMORY. */
enum error retention_changes_find(struct request *request, const struct config_edit *edit,
                                  struct retention_change **ret_changes);

/* Makes an event and a report of each. `is_sure`: the controller has confirmed the edit. */
void retention_changes_tell(const struct request *request, const struct config_edit *edit,
                            const struct retention_change *changes, bool is_sure);

#endif
