/* SPDX-License-Identifier: Apache-2.0 */
/* Makes awaits of the client's operations. */
#include "client/await.h"

#include "client/consumer.h"
#include "client/group_list.h"
#include "client/stats.h"
#include "client/transaction.h"

static void awaited_ended(struct client_request *request)
{
    procedure_resume(request->context);
}

static void awaited_cancel(void *request)
{
    client_request_cancel(request);
}

enum error client_request_await(struct procedure *self, struct client_request *request,
                                int64_t timeout_ms)
{
    if (procedure_error(self) == ERROR_NONE) {
        request->done = awaited_ended;
        request->context = self;
        client_request_start(request, timeout_ms);
        if (operation_await(self, awaited_cancel, request) == ERROR_NONE)
            return request->error;
        request->maybe_applied |= request->error == ERROR_NONE;
    }
    return request->error = procedure_error(self);
}

static void gather_ended(struct client_gather *gather)
{
    procedure_resume(gather->waiter);
}

static void gather_cancel(void *gather)
{
    client_gather_cancel(gather);
}

enum error client_gather_await(struct procedure *self, struct client_gather *gather)
{
    gather->waiter = self;
    client_gather_wait(gather, gather_ended);
    return operation_await(self, gather_cancel, gather);
}

static void stats_cancel(void *stats)
{
    client_stats_cancel(stats);
}

enum error client_stats_await(struct procedure *self, struct client_stats *stats,
                              int64_t timeout_ms)
{
    if (procedure_error(self) != ERROR_NONE)
        return procedure_error(self);
    stats->done = procedure_resume;
    stats->context = self;
    client_stats_start(stats, timeout_ms);
    return operation_await(self, stats_cancel, stats);
}

static void group_list_cancel(void *list)
{
    client_group_list_cancel(list);
}

enum error client_group_list_await(struct procedure *self, struct client_group_list *list,
                                   struct broker *broker, struct slice user, int64_t timeout_ms)
{
    if (procedure_error(self) == ERROR_NONE) {
        list->done = procedure_resume;
        list->context = self;
        client_group_list_start(list, broker, user, timeout_ms);
        if (operation_await(self, group_list_cancel, list) == ERROR_NONE)
            return list->error;
    }
    return list->error = procedure_error(self);
}

static void transaction_ended(struct client_transaction *transaction, enum error error)
{
    transaction->awaited_error = error;
    procedure_resume(transaction->waiter);
}

static void transaction_cancel(void *transaction)
{
    client_transaction_cancel(transaction);
}

enum error client_transaction_await(struct procedure *self, struct client_transaction *transaction)
{
    transaction->done = transaction_ended; /* A call begins as a task, so this is in time. */
    transaction->waiter = self;
    enum error error = operation_await(self, transaction_cancel, transaction);
    return error != ERROR_NONE ? error : transaction->awaited_error;
}

static void consumer_ended(struct client_consumer *consumer)
{
    procedure_resume(consumer->waiter);
}

enum error client_consumer_end_await(struct procedure *self, struct client_consumer *consumer)
{
    consumer->ended = consumer_ended;
    consumer->waiter = self;
    client_consumer_end(consumer);
    return operation_await(self, NULL, NULL);
}

struct awaited_refresh {
    struct foreign_refresh refresh;
    struct procedure *waiter;
    struct broker *broker;
    enum error error;
};

static void refresh_ended(struct foreign_refresh *refresh, enum error error)
{
    struct awaited_refresh *awaited = container_of(refresh, struct awaited_refresh, refresh);
    awaited->error = error;
    procedure_resume(awaited->waiter);
}

static void refresh_cancel(void *operation)
{
    struct awaited_refresh *awaited = operation;
    client_backend(awaited->broker)->refresh_stop(awaited->broker, &awaited->refresh);
    procedure_resume(awaited->waiter);
}

enum error client_refresh_await(struct procedure *self, struct broker *broker,
                                enum foreign_subject subject, struct slice name, int64_t timeout_ms)
{
    struct awaited_refresh awaited = {.refresh = {.subject = subject,
                                                  .name = name,
                                                  .timeout_ms = timeout_ms,
                                                  .done = refresh_ended},
                                      .waiter = self,
                                      .broker = broker};
    enum error error = procedure_error(self);
    if (error == ERROR_NONE)
        error = client_backend(broker)->refresh_start(broker, &awaited.refresh);
    if (error == ERROR_NONE)
        error = operation_await(self, refresh_cancel, &awaited);
    return error != ERROR_NONE ? error : awaited.error;
}

enum error client_topics_refresh_await(struct procedure *self, struct broker *broker,
                                       int64_t timeout_ms)
{
    return client_refresh_await(self, broker, FOREIGN_TOPICS, SLICE_NULL, timeout_ms);
}
