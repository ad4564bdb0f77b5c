/* SPDX-License-Identifier: Apache-2.0 */
/* The coordinator under test, started and stopped, its deliverer and its producers. */
#include "transaction/transaction_fixture.h"

#include "base/memory.h"
#include "partition/table_fixture.h"
#include "sim/settled.h"

enum { NEVER_MS = 2000000000 };

const struct producer nobody = {-1, -1, 0};

void assert_error(enum error got, enum error expected)
{
    if (got != expected)
        fail_msg("%s, not %s", error_name(got), error_name(expected));
}

struct slice copier(void)
{
    return slice_of("copier");
}

static uint32_t partition_count(void *context, bool create)
{
    struct node *node = context;
    node->creations += create && node->partition_count == 0;
    return node->partition_count;
}

/* ---- deliveries ---- */

static struct node *delivering; /* Of the tasks below: one node a test. */

static void deliver_all_task(struct task *task)
{
    struct node *node = delivering;
    memory_free(task);
    if (!node->holds_deliveries)
        deliver_all(node, ERROR_NONE);
}

static void deliver(void *context, struct transaction_delivery *delivery)
{
    struct node *node = context;
    assert_true(node->held_count < DELIVERIES_MAX);
    node->held[node->held_count++] = delivery;
    long countdown = memory_fault_pause();
    struct task *task = memory_allocate(sizeof *task);
    memory_fault_resume(countdown);
    assert_non_null(task);
    delivering = node;
    task->run = deliver_all_task;
    executor_post(node->disk.executor, task);
}

void deliver_all(struct node *node, enum error error)
{
    while (node->held_count > 0) {
        struct transaction_delivery *delivery = node->held[--node->held_count];
        delivery->error = error;
        node->delivered += error == ERROR_NONE;
        node->last = *delivery;
        delivery->done(delivery);
    }
}

static void cancelled(struct task *task)
{
    memory_free(task);
    deliver_all(delivering, ERROR_INTERRUPTED);
}

static void cancel_delivery(void *context, struct transaction_delivery *delivery)
{
    struct node *node = context;
    (void)delivery; /* There is never more than one in these tests. */
    assert_true(node->held_count <= 1);
    struct task *task = memory_allocate(sizeof *task);
    assert_non_null(task);
    task->run = cancelled;
    executor_post(node->disk.executor, task);
}

/* ---- the node ---- */

void node_start(struct node *node)
{
    assert_error(log_directory_open(node->disk.storage, NULL, NULL, node->disk.executor,
                                    &node->directory, NULL),
                 ERROR_NONE);
    struct partition_table_options table = {
        .storage = node->disk.storage,
        .executor = node->disk.executor,
        .directory = node->directory,
        .replica_lag_time_max_ms = NEVER_MS,
        .retention_check_interval_ms = NEVER_MS,
        .checkpoint_interval_ms = NEVER_MS,
    };
    node->table = partition_table_new(&table);
    struct transaction_coordinator_options options = {
        .executor = node->disk.executor,
        .partitions = node->table,
        .config = {.max_timeout_ms = TIMEOUT_MAX_MS,
                   .timeout_check_interval_ms = TIMEOUT_CHECK_MS,
                   .id_expiration_ms = ID_EXPIRATION_MS,
                   .expiry_check_interval_ms = EXPIRY_CHECK_MS,
                   .write_timeout_ms = 5000},
        .partition_count = partition_count,
        .deliver = deliver,
        .cancel_delivery = cancel_delivery,
        .context = node,
    };
    node->coordinator = transaction_coordinator_new(&options);
}

static void assign(struct node *node, int32_t leader, int32_t epoch)
{
    struct partition_config config = {
        .log = node->disk.config,
        .durability = PARTITION_FSYNC,
        .max_message_bytes = 1 << 20,
        .min_insync_replicas = 1,
        .compression_codec = -1,
    };
    struct uuid id = {{9}};
    struct partition *partition;
    struct partition_assignment assignment = partition_assigned_alone(0, epoch);
    assignment.leader = leader;
    for (int i = 0; i < STATE_PARTITIONS; i++)
        assert_error(partition_table_assign(node->table, "__transaction_state", &id, i, &config,
                                            &assignment, &partition, NULL),
                     ERROR_NONE);
}

void node_lead(struct node *node)
{
    node->partition_count = STATE_PARTITIONS;
    assign(node, 0, node->epoch);
    if (!log_directory_was_clean(node->directory))
        settled_recover(node->table);
    for (int i = 0; i < STATE_PARTITIONS; i++)
        transaction_coordinator_elected(node->coordinator, i);
}

void node_resign(struct node *node)
{
    assign(node, -1, ++node->epoch);
    for (int i = 0; i < STATE_PARTITIONS; i++)
        transaction_coordinator_resigned(node->coordinator, i);
    node->epoch++;
}

static bool is_loaded(void *context)
{
    const struct node *node = context;
    return !transaction_coordinator_loading(node->coordinator);
}

void node_load(struct node *node)
{
    assert_true(simulated_executor_run_until(node->disk.time, is_loaded, node, 10000));
}

void node_run(struct node *node, int64_t ms)
{
    simulated_executor_run_for(node->disk.time, ms);
    simulated_executor_run_until_idle(node->disk.time);
}

void node_stop(struct node *node, bool clean)
{
    transaction_coordinator_stop(node->coordinator);
    simulated_executor_run_until_idle(node->disk.time);
    assert_true(transaction_coordinator_idle(node->coordinator));
    transaction_coordinator_free(node->coordinator);
    partition_table_stop(node->table);
    simulated_executor_run_until_idle(node->disk.time);
    assert_true(partition_table_idle(node->table));
    assert_int_equal(partition_table_close(node->table, clean), clean);
    if (clean)
        assert_error(log_directory_mark_clean(node->directory), ERROR_NONE);
    log_directory_close(node->directory);
}

void node_restart(struct node *node)
{
    node_stop(node, true);
    node_start(node);
    node_lead(node);
    node_load(node);
}

void node_crash(struct node *node)
{
    simulated_storage_power_off(node->disk.disk);
    transaction_coordinator_stop(node->coordinator);
    simulated_executor_run_until_idle(node->disk.time);
    transaction_coordinator_free(node->coordinator);
    partition_table_stop(node->table);
    simulated_executor_run_until_idle(node->disk.time);
    (void)partition_table_close(node->table, false);
    log_directory_close(node->directory);
    simulated_storage_crash_losing_all(node->disk.disk);
    node_start(node);
    node_lead(node);
    node_load(node);
}

int node_setup(void **state)
{
    struct node *node = memory_allocate(sizeof *node);
    assert_non_null(node);
    fixture_init(&node->disk, 7);
    node->next_producer_id = 1000;
    node_start(node);
    node_lead(node);
    node_load(node);
    *state = node;
    return 0;
}

int node_teardown(void **state)
{
    struct node *node = *state;
    node_stop(node, true);
    fixture_done(&node->disk);
    memory_free(node);
    return 0;
}

/* ---- producers ---- */

static void count_answer(struct transaction_request *request)
{
    request->kind = (enum transaction_request_kind) - 1; /* Answered. */
}

enum error ask(struct node *node, struct transaction_request *request)
{
    enum transaction_request_kind kind = request->kind;
    if (slice_is_null(request->transactional_id))
        request->transactional_id = copier();
    request->done = count_answer;
    request->fresh_producer_id = -1;
    do {
        if (request->wants_producer_id)
            request->fresh_producer_id = node->next_producer_id++;
        request->kind = kind;
        transaction_request_start(node->coordinator, request);
        simulated_executor_run_until_idle(node->disk.time);
        assert_int_equal((int)request->kind, -1);
    } while (request->wants_producer_id);
    return request->error;
}

enum error initialise(struct node *node, struct producer *producer)
{
    struct transaction_request request = {.kind = TRANSACTION_INITIALISE,
                                          .producer_id = producer->id,
                                          .producer_epoch = producer->epoch,
                                          .timeout_ms = TIMEOUT_MS};
    enum error error = ask(node, &request);
    if (error == ERROR_NONE) {
        producer->id = request.result_producer_id;
        producer->epoch = request.result_producer_epoch;
    }
    return error;
}

enum error add(struct node *node, const struct producer *producer, const char *topic,
               int32_t partition)
{
    struct transaction_partition added = {slice_of(topic), partition};
    struct transaction_request request = {.kind = TRANSACTION_ADD,
                                          .producer_id = producer->id,
                                          .producer_epoch = producer->epoch,
                                          .version = producer->version,
                                          .partitions = &added,
                                          .partition_count = 1};
    return ask(node, &request);
}

enum error end(struct node *node, struct producer *producer, bool commits)
{
    struct transaction_request request = {.kind = TRANSACTION_END,
                                          .producer_id = producer->id,
                                          .producer_epoch = producer->epoch,
                                          .version = producer->version,
                                          .commits = commits};
    enum error error = ask(node, &request);
    if (error == ERROR_NONE && producer->version == 2) {
        producer->id = request.result_producer_id;
        producer->epoch = request.result_producer_epoch;
    }
    return error;
}

void assert_state(struct node *node, const char *state, int16_t epoch, uint32_t partitions)
{
    struct transaction_view view;
    enum error error = transaction_describe(node->coordinator, copier(), &view);
    if (state == NULL) {
        assert_error(error, ERROR_TRANSACTIONAL_ID_NOT_FOUND);
        return;
    }
    assert_error(error, ERROR_NONE);
    assert_string_equal(transaction_state_name(view.state), state);
    assert_int_equal(view.producer_epoch, epoch);
    assert_int_equal(view.partition_count, partitions);
}
