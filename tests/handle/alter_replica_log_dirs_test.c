/* SPDX-License-Identifier: Apache-2.0 */
/* AlterReplicaLogDirs: every replica is in the one directory there is. */
#include "handle/broker_fixture.h"
#include "handle/memory_sweep.h"
#include "tests/test.h"
#include "wire/api_alter_replica_log_dirs.h"

static void topic(struct broker_fixture *f)
{
    fixture_topic(f, "orders", 1);
}

static void ask(struct arena *arena, struct alter_replica_log_dirs_request *body, const char *path,
                const char *name, int32_t index)
{
    body->dirs = arena_allocate_array(arena, 1, sizeof *body->dirs);
    body->dirs_count = 1;
    body->dirs->path = slice_of(path);
    body->dirs->topics = arena_allocate_array(arena, 1, sizeof *body->dirs->topics);
    body->dirs->topics_count = 1;
    body->dirs->topics->name = slice_of(name);
    body->dirs->topics->partitions = arena_allocate_array(arena, 1, sizeof(int32_t));
    body->dirs->topics->partitions_count = 1;
    body->dirs->topics->partitions[0] = index;
}

static void assert_answer(struct broker_fixture *f, const char *path, const char *name,
                          int32_t index, enum error expected)
{
    struct exchange exchange;
    struct alter_replica_log_dirs_request *body =
        exchange_begin(f, &exchange, API_ALTER_REPLICA_LOG_DIRS, 2);
    ask(&exchange.arena, body, path, name, index);
    const struct alter_replica_log_dirs_response *answer = exchange_run(f, &exchange);
    assert_int_equal(answer->results_count, 1);
    assert_slice(answer->results[0].topic_name, name);
    assert_int_equal(answer->results[0].partitions[0].partition_index, index);
    assert_kafka_error(answer->results[0].partitions[0].error_code, expected);
    exchange_done(&exchange);
}

TEST_WITH(a_replica_stays_where_it_is, broker_fixture_setup, broker_fixture_teardown)
{
    struct broker_fixture *f = *state;
    topic(f);
    const char *own = f->broker.data_directory;
    assert_answer(f, own, "orders", 0, ERROR_NONE);
    assert_answer(f, own, "orders", 1, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_answer(f, own, "orders", -1, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_answer(f, own, "absent", 0, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_answer(f, "/nowhere", "orders", 0, ERROR_LOG_DIR_NOT_FOUND);
}

static void fill(struct broker_fixture *f, struct arena *arena, void *body)
{
    ask(arena, body, f->broker.data_directory, "orders", 0);
}

static int16_t error_of(const void *answer)
{
    return ((const struct alter_replica_log_dirs_response *)answer)
        ->results[0]
        .partitions[0]
        .error_code;
}

/* Any allocation refused: no answer, or all of it. */
TEST(refused_memory_leaves_nothing_out)
{
    sweep_handler(&(struct swept){.key = API_ALTER_REPLICA_LOG_DIRS,
                                  .version = 2,
                                  .prepare = topic,
                                  .fill = fill,
                                  .error = error_of});
}
