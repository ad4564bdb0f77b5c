/* SPDX-License-Identifier: Apache-2.0 */
/* Requests to the bucket that explain their errors. Like every await of this module that has a
 * `ret_failure`, they overwrite it, and clear it after a success. */
#ifndef BROKER_BACKUP_TRANSFERS_H
#define BROKER_BACKUP_TRANSFERS_H

#include "base/bucket.h"
#include "base/procedure.h"

/* Runs the request, and frees its body. */
enum error transfer_await(struct procedure *self, struct bucket_request *request,
                          struct failure *ret_failure);

/* Each item has a clear failure of its own, which counts only if it returns an error. */
typedef enum error transfer_function(struct procedure *self, void *context, size_t index,
                                     struct failure *failure);

/* As each_await, with the failure of the first error. An error without a text is put down to
 * `step`. */
enum error transfers_await(struct procedure *self, size_t count, size_t width,
                           transfer_function *item_await, void *context, const char *step,
                           struct failure *ret_failure);

#endif
