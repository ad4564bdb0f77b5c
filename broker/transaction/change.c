/* SPDX-License-Identifier: Apache-2.0 */
/* A transition on its way: judged, stored, answered; then a prepared transaction's markers and the
 * record that says it is complete. Additions that have waited share one write. */
#include "transaction/state.h"

#include "base/assertion.h"

enum { RETRY_MS = 100, WAIT_MS_MAX = 500, MERGED_PARTITIONS_MAX = 10000 };

/* One batch of a transactional id on its way. `next` is its last record. */
struct transaction_write {
    struct state_log_write write;
    struct transaction *transaction;
    struct transaction_record next;
    bool removes;
    struct list requests;
    enum error answer; /* For all the requests, once the batch is committed. */
};

static bool additions_write(struct transaction *transaction);

static struct transaction_request *request_at(struct list *link)
{
    return container_of(link, struct transaction_request, link);
}

static void run_done(struct task *task)
{
    struct transaction_request *request = container_of(task, struct transaction_request, task);
    request->done(request);
}

static void answer(struct transaction_coordinator *coordinator, struct transaction_request *request,
                   enum error error)
{
    request->error = error;
    if (error != ERROR_NONE) {
        request->result_producer_id = -1;
        request->result_producer_epoch = -1;
    }
    request->task.run = run_done;
    executor_post(coordinator->options.executor, &request->task);
}

/* ---- waiting for the last transaction to be complete ---- */

void transaction_refuse_waiting(struct transaction *transaction, enum error error)
{
    struct transaction_coordinator *coordinator = transaction->coordinator;
    executor_timer_stop(coordinator->options.executor, &transaction->wait_timer);
    for (struct list *link; (link = list_take(&transaction->waiting)) != NULL;)
        answer(coordinator, request_at(link), error);
}

static void waited_long(struct timer *timer)
{
    transaction_refuse_waiting(container_of(timer, struct transaction, wait_timer),
                               ERROR_CONCURRENT_TRANSACTIONS);
}

static void park(struct transaction *transaction, struct transaction_request *request)
{
    list_push(&transaction->waiting, &request->link);
    transaction->wait_timer.fire = waited_long;
    if (!timer_running(&transaction->wait_timer))
        executor_timer_start(transaction->coordinator->options.executor, &transaction->wait_timer,
                             WAIT_MS_MAX);
}

/* The first may keep the others waiting. */
static void wake(struct transaction *transaction)
{
    struct transaction_coordinator *coordinator = transaction->coordinator;
    struct list waiting;
    list_move(&transaction->waiting, &waiting);
    executor_timer_stop(coordinator->options.executor, &transaction->wait_timer);
    for (struct list *link; (link = list_take(&waiting)) != NULL;)
        transaction_request_start(coordinator, request_at(link));
}

/* ---- writing ---- */

static void retry(struct timer *timer)
{
    transaction_go_on(container_of(timer, struct transaction, retry_timer));
}

static void retry_soon(struct transaction *transaction)
{
    struct transaction_coordinator *coordinator = transaction->coordinator;
    if (transaction->resigned || coordinator->stopping)
        return;
    transaction->retry_timer.fire = retry;
    executor_timer_start(coordinator->options.executor, &transaction->retry_timer, RETRY_MS);
}

/* A new instance waits until the old one's transaction is aborted. */
static void conclude(struct transaction *transaction, struct transaction_request *request,
                     enum error error)
{
    if (error == ERROR_CONCURRENT_TRANSACTIONS && request->waits &&
        !transaction->coordinator->stopping)
        park(transaction, request);
    else
        answer(transaction->coordinator, request, error);
}

static void written(struct state_log_write *log_write, enum error error)
{
    struct transaction_write *write = container_of(log_write, struct transaction_write, write);
    struct transaction *transaction = write->transaction;
    struct transaction_coordinator *coordinator = transaction->coordinator;
    ASSERT(transaction->writing);
    ASSERT(coordinator->commits_writing > 0 || write->next.state != TRANSACTION_PREPARE_COMMIT);
    transaction->writing = false;
    coordinator->commits_writing -= write->next.state == TRANSACTION_PREPARE_COMMIT;
    coordinator->under_way--;
    if (error == ERROR_NONE && transaction->resigned)
        error = ERROR_NOT_COORDINATOR; /* The next coordinator has read it. */
    if (error == ERROR_NONE && !write->removes) {
        transaction_install(transaction, &write->next);
        transaction->delivered = false;
    } else if (write->next.partitions != transaction->record.partitions) {
        memory_free(write->next.partitions);
    }
    for (struct list *link; (link = list_take(&write->requests)) != NULL;)
        conclude(transaction, request_at(link), error == ERROR_NONE ? write->answer : error);
    bool removes = (error == ERROR_NONE && write->removes) ||
                   transaction->record.producer_epoch == -1; /* Its first record was refused. */
    state_log_write_done(&write->write);
    memory_free(write);
    if (transaction->resigned)
        transaction_free_if_resigned(transaction);
    else if (removes)
        transaction_drop(transaction);
    else if (error != ERROR_NONE && transaction_is_prepared(&transaction->record))
        retry_soon(transaction);
    else if (transaction_is_prepared(&transaction->record))
        transaction_go_on(transaction);
    else if (!additions_write(transaction))
        wake(transaction);
}

/* The arrows of the README's diagram. A NULL `next` removes the id. */
static bool may_become(const struct transaction *transaction, const struct transaction_record *next)
{
    const struct transaction_record *now = &transaction->record;
    if (transaction_is_prepared(now)) {
        bool commits = now->state == TRANSACTION_PREPARE_COMMIT;
        bool has_markers = transaction->delivered || transaction_set_count(now->partitions) == 0;
        return has_markers && next != NULL &&
               (next->state == TRANSACTION_ONGOING ||
                next->state ==
                    (commits ? TRANSACTION_COMPLETE_COMMIT : TRANSACTION_COMPLETE_ABORT));
    }
    if (next == NULL || next->state == TRANSACTION_EMPTY)
        return now->state != TRANSACTION_ONGOING;
    /* A commit that is repeated at the last epoch is prepared again, to get a new producer id. */
    if (next->state == TRANSACTION_PREPARE_COMMIT)
        return now->state == TRANSACTION_ONGOING || now->state == TRANSACTION_COMPLETE_COMMIT;
    return next->state == TRANSACTION_ONGOING || next->state == TRANSACTION_PREPARE_ABORT;
}

/* A transaction that follows a prepared one brings that one's COMPLETE along. A batch is stored
 * whole or not at all, so the log never skips a state. */
static enum error batch_fill(struct batch_builder *builder, const struct transaction *transaction,
                             const struct transaction_record *next)
{
    int64_t now_ms = executor_wall_clock_ms(transaction->coordinator->options.executor);
    struct slice id = transaction_id_of(transaction);
    if (next != NULL && next->state == TRANSACTION_ONGOING &&
        transaction_is_prepared(&transaction->record)) {
        struct transaction_record completed =
            transaction_completed(&transaction->record, next->updated_ms);
        enum error error = transaction_encode(builder, id, &completed, now_ms);
        if (error != ERROR_NONE)
            return error;
    }
    return transaction_encode(builder, id, next, now_ms);
}

/* The caller adds the requests that wait for *ret_write. */
static enum error write_start(struct transaction *transaction,
                              const struct transaction_record *next,
                              struct transaction_write **ret_write)
{
    struct transaction_coordinator *coordinator = transaction->coordinator;
    struct executor *executor = coordinator->options.executor;
    ASSERT(!transaction->writing);
    ASSERT(may_become(transaction, next));
    ASSERT(!coordinator->holds || next == NULL || next->state != TRANSACTION_PREPARE_COMMIT);
    struct transaction_write *write = memory_new(sizeof *write);
    state_log_write_init(&write->write);
    enum error error = batch_fill(&write->write.builder, transaction, next);
    if (error != ERROR_NONE) {
        state_log_write_done(&write->write);
        memory_free(write);
        if (next != NULL && next->partitions != transaction->record.partitions)
            memory_free(next->partitions);
        return error;
    }
    write->transaction = transaction;
    write->removes = next == NULL;
    write->next = next == NULL ? transaction->record : *next;
    list_init(&write->requests);
    write->answer = ERROR_NONE;
    write->write.done = written;
    transaction->writing = true;
    coordinator->commits_writing += write->next.state == TRANSACTION_PREPARE_COMMIT;
    coordinator->under_way++;
    state_log_write_submit(&write->write, executor, transaction_log_of(transaction),
                           coordinator->options.config.write_timeout_ms);
    *ret_write = write;
    return ERROR_NONE;
}

enum error transaction_write(struct transaction *transaction, const struct transaction_record *next,
                             struct transaction_request *request, enum error answer)
{
    struct transaction_write *write;
    enum error error = write_start(transaction, next, &write);
    if (error != ERROR_NONE)
        return state_log_answer(error);
    write->answer = answer;
    if (request != NULL)
        list_push(&write->requests, &request->link);
    return ERROR_NONE;
}

/* ---- additions that have waited ---- */

/* Counts the additions at the head of the queue that differ only in their partitions. Any other
 * request ends the run, so no addition overtakes an EndTxn or a new instance. */
static uint32_t additions_count(const struct list *waiting, uint32_t *ret_partition_count)
{
    uint32_t count = 0;
    *ret_partition_count = 0;
    list_each(struct transaction_request, other, waiting, link) {
        const struct transaction_request *first = request_at(waiting->next);
        const struct transaction_request *request = other;
        if (request->kind != TRANSACTION_ADD || request->producer_id != first->producer_id ||
            request->producer_epoch != first->producer_epoch ||
            request->version != first->version ||
            request->partition_count > MERGED_PARTITIONS_MAX - *ret_partition_count)
            break;
        *ret_partition_count += request->partition_count;
        count++;
    }
    return count;
}

/* Judges that run as one request. Returns its length, or 0 if there is no record to write. */
static uint32_t additions_judge(const struct transaction *transaction,
                                struct transaction_verdict *ret_verdict)
{
    uint32_t total;
    uint32_t count = additions_count(&transaction->waiting, &total);
    struct transaction_partition *partitions =
        total == 0 ? NULL : memory_allocate(total * sizeof *partitions);
    if (partitions == NULL)
        return 0;
    struct list *link = transaction->waiting.next;
    struct transaction_request merged = *request_at(link);
    merged.partitions = partitions;
    for (merged.partition_count = 0; merged.partition_count < total; link = link->next) {
        for (uint32_t i = 0; i < request_at(link)->partition_count; i++)
            partitions[merged.partition_count++] = request_at(link)->partitions[i];
    }
    int64_t now_ms = executor_wall_clock_ms(transaction->coordinator->options.executor);
    struct transaction_record now = transaction->record;
    if (transaction_is_prepared(&now))
        now = transaction_completed(&now, now_ms);
    transaction_judge(&now, false, &merged, now_ms, ret_verdict);
    memory_free(partitions);
    return ret_verdict->writes ? count : 0;
}

/* Stores the waiting additions in one write. False: nothing has changed, and each request gets its
 * own verdict later. So no refusal rests on a COMPLETE that is not stored. */
static bool additions_write(struct transaction *transaction)
{
    struct transaction_coordinator *coordinator = transaction->coordinator;
    if (list_empty(&transaction->waiting) ||
        transaction_coordinator_check(coordinator, transaction_id_of(transaction)) != ERROR_NONE)
        return false;
    struct transaction_verdict verdict;
    struct transaction_write *write;
    uint32_t count = additions_judge(transaction, &verdict);
    if (count == 0 || write_start(transaction, &verdict.next, &write) != ERROR_NONE)
        return false;
    for (uint32_t i = 0; i < count; i++)
        list_push(&write->requests, list_take(&transaction->waiting));
    if (list_empty(&transaction->waiting))
        executor_timer_stop(coordinator->options.executor, &transaction->wait_timer);
    return true;
}

/* ---- markers ---- */

static void complete(struct transaction *transaction)
{
    if (additions_write(transaction))
        return;
    struct executor *executor = transaction->coordinator->options.executor;
    struct transaction_record next =
        transaction_completed(&transaction->record, executor_wall_clock_ms(executor));
    if (transaction_write(transaction, &next, NULL, ERROR_NONE) != ERROR_NONE)
        retry_soon(transaction);
}

static void delivered(struct transaction_delivery *delivery)
{
    struct transaction *transaction = container_of(delivery, struct transaction, delivery);
    ASSERT(transaction->delivering);
    transaction->delivering = false;
    transaction->coordinator->under_way--;
    if (transaction->resigned || transaction->coordinator->stopping) {
        transaction_free_if_resigned(transaction);
        return;
    }
    /* Refused for good: another coordinator has taken over, and this one will soon hear of it. Or
     * not: then the next look for timeouts tries again. */
    transaction->delivered = delivery->error == ERROR_NONE;
    if (transaction->delivered)
        transaction_go_on(transaction);
}

static void deliver(struct transaction *transaction)
{
    struct transaction_coordinator *coordinator = transaction->coordinator;
    const struct partition *log = transaction_log_of(transaction);
    const struct transaction_record *record = &transaction->record;
    /* Markers follow a decision that is committed in the log. */
    ASSERT(transaction_is_prepared(record) && !transaction->writing && !transaction->delivering);
    if (log == NULL)
        return; /* About to resign. */
    transaction->delivery = (struct transaction_delivery){
        .producer_id = record->producer_id,
        .producer_epoch = record->producer_epoch,
        .coordinator_epoch = partition_leader_epoch(log),
        .commits = record->state == TRANSACTION_PREPARE_COMMIT,
        .transaction_version = record->version,
        .is_repeated = transaction->is_repeated,
        .partitions = record->partitions->partitions,
        .partition_count = record->partitions->count,
        .done = delivered,
    };
    transaction->delivering = true;
    coordinator->under_way++;
    coordinator->options.deliver(coordinator->options.context, &transaction->delivery);
}

void transaction_go_on(struct transaction *transaction)
{
    if (transaction->writing || transaction->delivering || transaction->coordinator->stopping ||
        !transaction_is_prepared(&transaction->record))
        return;
    if (transaction->delivered || transaction_set_count(transaction->record.partitions) == 0)
        complete(transaction);
    else
        deliver(transaction);
}

/* ---- what producers ask ---- */

/* A transaction can always end, and an existing id can always get a new instance. */
static enum error room_check(const struct transaction *transaction,
                             const struct transaction_request *request)
{
    if (transaction == NULL && request->kind == TRANSACTION_INITIALISE)
        return state_room_for_new(ACCOUNT_TRANSACTIONS,
                                  sizeof *transaction + request->transactional_id.size);
    size_t bytes = 0;
    for (uint32_t i = 0; transaction != NULL && i < request->partition_count; i++)
        bytes += sizeof request->partitions[i] + request->partitions[i].topic.size;
    return bytes == 0 ? ERROR_NONE : state_room_to_go_on(ACCOUNT_TRANSACTIONS, bytes);
}

/* *ret_pending: the answer comes later. */
static enum error attempt(struct transaction_coordinator *coordinator,
                          struct transaction_request *request, bool *ret_pending)
{
    const struct transaction_config *config = &coordinator->options.config;
    struct slice id = request->transactional_id;
    if (id.size > 0 && request->kind == TRANSACTION_INITIALISE &&
        (request->timeout_ms <= 0 || request->timeout_ms > config->max_timeout_ms))
        return ERROR_INVALID_TRANSACTION_TIMEOUT;
    enum error error = transaction_coordinator_check(coordinator, id);
    if (error != ERROR_NONE)
        return error;
    struct transaction *transaction = transaction_find(coordinator, id);
    if ((error = room_check(transaction, request)) != ERROR_NONE)
        return error;
    struct transaction_verdict verdict;
    transaction_judge(transaction == NULL ? NULL : &transaction->record,
                      transaction != NULL && transaction_is_busy(transaction), request,
                      executor_wall_clock_ms(coordinator->options.executor), &verdict);
    request->wants_producer_id = verdict.wants_producer_id;
    request->result_producer_id = verdict.producer_id;
    request->result_producer_epoch = verdict.producer_epoch;
    if (verdict.error == ERROR_CONCURRENT_TRANSACTIONS && !verdict.writes && request->waits) {
        park(transaction, request);
        *ret_pending = true;
    }
    if (!verdict.writes)
        return verdict.error;
    if (coordinator->holds && verdict.next.state == TRANSACTION_PREPARE_COMMIT) {
        list_push(&coordinator->held, &request->link); /* A commit makes no new set to free. */
        *ret_pending = true;
        return ERROR_NONE;
    }
    bool is_new = transaction == NULL;
    if (is_new)
        transaction = transaction_make(coordinator, id);
    if (transaction == NULL)
        return ERROR_COORDINATOR_NOT_AVAILABLE;
    error = transaction_write(transaction, &verdict.next, request, verdict.error);
    if (error != ERROR_NONE && is_new)
        transaction_drop(transaction);
    *ret_pending = error == ERROR_NONE;
    return error;
}

void transaction_request_start(struct transaction_coordinator *coordinator,
                               struct transaction_request *request)
{
    bool pending = false;
    list_init(&request->link);
    enum error error = attempt(coordinator, request, &pending);
    if (!pending)
        answer(coordinator, request, error);
}

void transaction_verify(struct transaction_coordinator *coordinator, struct slice transactional_id,
                        int64_t producer_id, int16_t producer_epoch,
                        const struct transaction_partition *partitions, uint32_t count,
                        enum error *ret_errors)
{
    enum error error = transaction_coordinator_check(coordinator, transactional_id);
    const struct transaction *transaction =
        error == ERROR_NONE ? transaction_find(coordinator, transactional_id) : NULL;
    const struct transaction_record *record = transaction == NULL ? NULL : &transaction->record;
    if (error == ERROR_NONE && (record == NULL || record->producer_id != producer_id))
        error = record == NULL ? ERROR_INVALID_PRODUCER_ID_MAPPING
                               : transaction_other_id_error(record, producer_id);
    else if (error == ERROR_NONE && record->producer_epoch != producer_epoch)
        error = ERROR_PRODUCER_FENCED;
    else if (error == ERROR_NONE && transaction_is_prepared(record))
        error = ERROR_CONCURRENT_TRANSACTIONS;
    for (uint32_t i = 0; i < count; i++) {
        ret_errors[i] = error;
        if (error == ERROR_NONE && !transaction_set_has(record->partitions, &partitions[i]))
            ret_errors[i] = ERROR_TRANSACTION_ABORTABLE;
    }
}
