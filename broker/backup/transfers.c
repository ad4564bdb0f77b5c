/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the failure that belongs to an error. */
#include "backup/transfers.h"

enum error transfer_await(struct procedure *self, struct bucket_request *request,
                          struct failure *ret_failure)
{
    enum error error = bucket_await(self, request);
    *ret_failure = error == ERROR_NONE ? (struct failure){0} : request->failure;
    bucket_request_done(request);
    return error;
}

struct transfers {
    transfer_function *item_await;
    void *context;
    struct failure first;
};

static enum error one_await(struct procedure *self, void *context, size_t index)
{
    struct transfers *transfers = context;
    struct failure failure = {0};
    enum error error = transfers->item_await(self, transfers->context, index, &failure);
    /* The first error cancels the other items. */
    if (error != ERROR_NONE && procedure_error(self) == ERROR_NONE)
        transfers->first = failure;
    return error;
}

enum error transfers_await(struct procedure *self, size_t count, size_t width,
                           transfer_function *item_await, void *context, const char *step,
                           struct failure *ret_failure)
{
    struct transfers transfers = {.item_await = item_await, .context = context};
    enum error error = each_await(self, count, width, one_await, &transfers);
    *ret_failure = transfers.first;
    if (error == ret_failure->code)
        return error;
    *ret_failure = (struct failure){0};
    return failure_at(ret_failure, error, "%s", step);
}
