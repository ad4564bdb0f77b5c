/* SPDX-License-Identifier: Apache-2.0 */
/* Tiered topics on a whole node: local retention, the cache, and what clients see. Replication and
 * the mount are in tiers.sh. */
#include "backup/fixture.h"
#include "backup/tiers.h"
#include "base/memory.h"
#include "partition/restoring.h"
#include "partition/tiering.h"
#include "tests/test.h"
#include "wire/api_fetch.h"
#include "wire/api_list_offsets.h"

#include <stdio.h>
#include <stdlib.h>

#define TIERED "remote.storage.enable=true internal.segment.bytes=2000 file.delete.delay.ms=0"

enum { BATCHES = 100, PARTITIONS = 8, SETTLE_MS = 5000 };

struct fixture {
    struct simulated_store *store;
    struct simulated_store_faults *faults;
    struct backup_node *node;
    char *all; /* The records of partition 0. */
};

static struct partition *partition_of(struct fixture *f, int32_t index)
{
    return partition_table_find(backup_node_enter(f->node)->broker->partitions, slice_of("t"),
                                index);
}

static int64_t local_start(struct fixture *f)
{
    struct log *log;
    (void)backup_node_offsets(f->node, "t", 0); /* Opens the log. */
    assert_int_equal(partition_log(partition_of(f, 0), &log), ERROR_NONE);
    return log_local_start(log);
}

static uint64_t downloads(const struct fixture *f)
{
    return simulated_store_counts(f->store)->by_verb[BUCKET_GET];
}

static const struct backup_status *status(struct fixture *f)
{
    return &backup_node_enter(f->node)->service.status;
}

static void reads_all(struct fixture *f)
{
    assert_string_equal(backup_node_read(f->node, "t", 0, false), f->all);
}

static void shed(struct fixture *f)
{
    (void)backup_node_checkpoint(f->node);
    backup_node_configure(f->node, "t", "local.retention.bytes=2000");
    backup_node_run(f->node, SETTLE_MS);
    assert_in_range(local_start(f), BATCHES / 2, BATCHES);
}

static int filled(void **state)
{
    static const struct node_setting settings[] = {{"log.retention.check.interval.ms", "1000"},
                                                   {0}};
    struct fixture *f = *state = calloc(1, sizeof *f);
    assert_non_null(f);
    f->store = simulated_store_new(1);
    f->faults = simulated_store_faults(f->store);
    f->node = backup_node_new(f->store, 1, settings);
    (void)backup_node_topic(f->node, "t", PARTITIONS, TIERED);
    backup_node_fill(f->node, "t", 0, BATCHES);
    f->all = strdup(backup_node_read(f->node, "t", 0, false));
    return 0;
}

static int tiered(void **state)
{
    (void)filled(state);
    shed(*state);
    return 0;
}

static int finished(void **state)
{
    struct fixture *f = *state;
    backup_node_free(f->node);
    simulated_store_free(f->store);
    free(f->all);
    free(f);
    return 0;
}

FIXTURE(tiered, finished);

static void piece_key(struct fixture *f, uint32_t index, char ret_key[BUCKET_KEY_BYTES])
{
    struct log *log;
    uint32_t count;
    assert_int_equal(partition_log(partition_of(f, 0), &log), ERROR_NONE);
    const struct log_piece *pieces = log_pieces(log, &count);
    assert_true(index < count);
    object_key(OBJECT_PIECE, &pieces[index].generation, &pieces[index].id, ret_key);
}

struct fetched {
    enum error error;
    int64_t next; /* Asked for, and then behind the answer. */
    size_t bytes;
};

/* Fetches one batch of each of the first `count` partitions. Returns the time that it took. */
static int64_t fetch(struct fixture *f, int32_t wait_ms, struct fetched *each, uint32_t count)
{
    struct exchange exchange;
    struct fetch_request_fetch_partition parts[PARTITIONS];
    struct fetch_request *body = backup_node_request(f->node, &exchange, API_FETCH, 12);
    struct executor *executor = backup_node_enter(f->node)->broker->executor;
    int64_t begun_ms = executor_monotonic_ms(executor);
    for (uint32_t i = 0; i < count; i++) {
        fetch_request_fetch_partition_init(&parts[i]);
        parts[i].partition = (int32_t)i;
        parts[i].fetch_offset = each[i].next;
        parts[i].partition_max_bytes = 400;
    }
    struct fetch_request_fetch_topic named = {
        .topic = slice_of("t"), .partitions = parts, .partitions_count = count};
    body->max_wait_ms = wait_ms;
    body->min_bytes = 1;
    body->topics = &named;
    body->topics_count = 1;
    const struct fetch_response *answer = backup_node_answer(f->node, &exchange);
    for (uint32_t i = 0; i < count; i++) {
        each[i].error = error_from_kafka(answer->responses->partitions[i].error_code);
        each[i].bytes = answer->responses->partitions[i].records.data.size;
        each[i].next += each[i].bytes > 0;
    }
    exchange_done(&exchange);
    return executor_monotonic_ms(executor) - begun_ms;
}

static int64_t list_offset(struct fixture *f, int64_t timestamp, enum error expected)
{
    struct exchange exchange;
    struct list_offsets_request *body =
        backup_node_request(f->node, &exchange, API_LIST_OFFSETS, 11);
    struct list_offsets_request_list_offsets_partition part = {.current_leader_epoch = -1,
                                                               .timestamp = timestamp};
    struct list_offsets_request_list_offsets_topic named = {
        .name = slice_of("t"), .partitions = &part, .partitions_count = 1};
    body->replica_id = -1;
    body->timeout_ms = 2000;
    body->topics = &named;
    body->topics_count = 1;
    const struct list_offsets_response *answer = backup_node_answer(f->node, &exchange);
    assert_kafka_error(answer->topics->partitions->error_code, expected);
    int64_t offset = answer->topics->partitions->offset;
    exchange_done(&exchange);
    return offset;
}

/* ---- retention ---- */

TEST(old_records_are_read_from_the_bucket)
{
    struct fixture *f = *state;
    uint64_t before = downloads(f);
    backup_node_run(f->node, 60000);
    assert_int_equal(downloads(f), before);
    reads_all(f);
    assert_true(downloads(f) > before && status(f)->cache_bytes > 0);
    before = downloads(f);
    reads_all(f);
    assert_int_equal(downloads(f), before);

    backup_node_crash(f->node, NODE_POWER_CUT);
    backup_node_start(f->node);
    assert_int_equal(status(f)->cache_bytes, 0);
    reads_all(f);
}

TEST(nothing_leaves_the_disk_while_the_bucket_is_away)
{
    struct fixture *f = *state;
    int64_t end = backup_node_offsets(f->node, "t", 0).log_end_offset;
    f->faults->is_away = true;
    backup_node_fill(f->node, "t", 0, BATCHES);
    backup_node_run(f->node, 60000);
    assert_true(local_start(f) <= end);
    f->faults->is_away = false;
    backup_node_run(f->node, 120000);
    assert_true(local_start(f) > end);
    assert_memory_equal(backup_node_read(f->node, "t", 0, false), f->all, strlen(f->all));
}

TEST_WITH(a_local_limit_makes_segments_smaller, filled, finished)
{
    struct fixture *f = *state;
    backup_node_configure(
        f->node, "t",
        "internal.segment.bytes= local.retention.bytes=40000000 local.retention.ms=3600000");
    assert_int_equal(partition_config(partition_of(f, 0))->log.segment_bytes, 10000000);
    assert_int_equal(partition_config(partition_of(f, 0))->log.segment_ms, 900000);
}

TEST(disabling_keeps_or_deletes_as_told)
{
    struct fixture *f = *state;
    int64_t start = local_start(f);
    backup_node_configure(f->node, "t", "local.retention.bytes= remote.log.copy.disable=true");
    reads_all(f);
    backup_node_fill(f->node, "t", 0, BATCHES);
    backup_node_run(f->node, SETTLE_MS);
    assert_int_equal(local_start(f), start);
    assert_int_equal(backup_node_offsets(f->node, "t", 0).log_start_offset, 0);
    backup_node_configure(f->node, "t",
                          "remote.storage.enable=false remote.log.delete.on.disable=true");
    backup_node_run(f->node, 100);
    assert_int_equal(backup_node_offsets(f->node, "t", 0).log_start_offset, start);
}

/* ---- clients ---- */

TEST(offsets_are_listed)
{
    struct fixture *f = *state;
    struct partition_uploaded uploaded = partition_uploaded(partition_of(f, 0));
    assert_int_equal(list_offset(f, -2, ERROR_NONE), 0);
    assert_int_equal(list_offset(f, -4, ERROR_NONE), local_start(f));
    assert_int_equal(list_offset(f, -5, ERROR_NONE), uploaded.end_offset - 1);
    assert_int_equal(list_offset(f, -6, ERROR_NONE), uploaded.end_offset);
    f->faults->held = "/pieces/";
    (void)list_offset(f, 0, ERROR_REQUEST_TIMED_OUT);
    f->faults->held = NULL;
    assert_int_equal(list_offset(f, 0, ERROR_NONE), 0);
}

TEST(a_fetch_does_not_wait_with_local_records_in_hand)
{
    struct fixture *f = *state;
    struct fetched each[2] = {0};
    (void)backup_node_produce(f->node, "t", 1, "local");
    f->faults->held = "/pieces/";
    assert_in_range(fetch(f, 5000, each, 2), 0, 100);
    assert_true(each[0].error == ERROR_NONE && each[0].bytes == 0 && each[1].bytes > 0);
    assert_in_range(fetch(f, 0, each, 1), 500, 600); /* remote.fetch.max.wait.ms */
    assert_in_range(fetch(f, 2000, each, 1), 2000, 2100);

    /* The download has outlived three requests. */
    f->faults->held = NULL;
    backup_node_run(f->node, 1000);
    f->faults->is_away = true;
    assert_in_range(fetch(f, 0, each, 1), 0, 100);
    assert_int_equal(each[0].next, 1);
}

TEST(a_bucket_that_is_away_gives_a_retriable_error)
{
    struct fixture *f = *state;
    struct fetched one = {0};
    f->faults->is_away = true;
    (void)fetch(f, 60000, &one, 1);
    assert_int_equal(one.error, ERROR_STORAGE);
    assert_int_not_equal(status(f)->troubles[BACKUP_JOB_READS].code, ERROR_NONE);
    f->faults->is_away = false;
    backup_node_run(f->node, 2000);
    reads_all(f);
    assert_int_equal(status(f)->troubles[BACKUP_JOB_READS].code, ERROR_NONE);
}

TEST(a_damaged_or_missing_object_is_named)
{
    struct fixture *f = *state;
    char key[BUCKET_KEY_BYTES];
    piece_key(f, 3, key);
    simulated_store_damage(f->store, key, 100);
    assert_non_null(strstr(backup_node_read(f->node, "t", 0, false), "CORRUPT_MESSAGE"));
    assert_non_null(strstr(f->node->reports, key));
    simulated_store_damage(f->store, key, 100);
    piece_key(f, BATCHES / 8, key);
    simulated_store_remove(f->store, key);
    backup_node_run(f->node, 2000);
    assert_non_null(strstr(backup_node_read(f->node, "t", 0, false), "CORRUPT_MESSAGE"));
    assert_non_null(strstr(f->node->reports, key));
    assert_int_equal(partition_damage(partition_of(f, 0)), -1);
}

TEST(a_missing_piece_is_named_until_it_is_read_or_dropped)
{
    struct fixture *f = *state;
    struct fetched first = {0}, later = {.next = BATCHES / 4};
    char key[BUCKET_KEY_BYTES];
    piece_key(f, 0, key);
    simulated_store_damage(f->store, key, 100);
    (void)fetch(f, 5000, &first, 1);
    (void)fetch(f, 5000, &later, 1);
    assert_true(first.error == ERROR_CORRUPT_MESSAGE && later.bytes > 0);
    backup_node_run(f->node, SETTLE_MS);
    assert_non_null(status(f)->damages);
    assert_non_null(strstr(status(f)->damages->failure.where, key));
    simulated_store_damage(f->store, key, 100);
    (void)fetch(f, 5000, &first, 1);
    assert_null(status(f)->damages);

    piece_key(f, BATCHES / 8, key);
    simulated_store_remove(f->store, key);
    assert_non_null(strstr(backup_node_read(f->node, "t", 0, false), "CORRUPT_MESSAGE"));
    backup_node_run(f->node, SETTLE_MS);
    assert_non_null(status(f)->damages);
    backup_node_configure(f->node, "t", "retention.bytes=2000");
    backup_node_run(f->node, 2 * SETTLE_MS);
    assert_null(status(f)->damages);
}

/* ---- the cache ---- */

TEST(only_a_reader_in_order_gets_pieces_ahead)
{
    struct fixture *f = *state;
    struct fetched one = {0};
    uint64_t before = downloads(f);
    (void)fetch(f, 500, &one, 1);
    backup_node_run(f->node, 1000);
    assert_int_equal(downloads(f), before + 1);
    while (one.next < 16)
        (void)fetch(f, 500, &one, 1);
    backup_node_run(f->node, 1000);
    f->faults->is_away = true;
    while (one.next < 48)
        assert_in_range(fetch(f, 500, &one, 1), 0, 100);
}

TEST(a_reader_that_goes_backwards_does_not_wait_for_itself)
{
    struct fixture *f = *state;
    backup_node_configure(f->node, NULL, "topicfs.backup.cache.bytes=4000");
    for (int64_t offset = BATCHES / 2; offset >= 0; offset--) {
        struct fetched one = {.next = offset};
        assert_in_range(fetch(f, 5000, &one, 1), 0, 100);
    }
}

TEST_WITH(many_readers_share_a_small_cache, filled, finished)
{
    struct fixture *f = *state;
    struct fetched each[PARTITIONS] = {0};
    for (int32_t i = 1; i < PARTITIONS; i++)
        backup_node_fill(f->node, "t", i, BATCHES);
    shed(f);
    backup_node_configure(f->node, NULL, "topicfs.backup.cache.bytes=4000");
    f->faults->latency_ms = 20;
    uint64_t before = downloads(f);
    for (int done = 0, tries = 0; done < PARTITIONS; tries++) {
        assert_in_range(tries, 0, PARTITIONS * BATCHES * 2);
        (void)fetch(f, 500, each, PARTITIONS);
        assert_in_range(status(f)->cache_bytes, 0, 4000 * 2);
        done = 0;
        for (int i = 0; i < PARTITIONS; i++)
            done += each[i].next == BATCHES;
    }
    assert_true(downloads(f) - before <= simulated_store_count(f->store, "/pieces/"));
    backup_node_configure(f->node, NULL, "topicfs.backup.cache.bytes=0");
    backup_node_run(f->node, SETTLE_MS);
    assert_int_equal(status(f)->cache_bytes, 0);
    reads_all(f);
}

TEST(a_full_disk_fails_only_the_read)
{
    struct fixture *f = *state;
    struct fetched one = {0};
    simulated_storage_limit(f->node->node.disk, 1);
    (void)fetch(f, 60000, &one, 1);
    assert_int_equal(one.error, ERROR_STORAGE);
    assert_int_equal(status(f)->troubles[BACKUP_JOB_READS].code, ERROR_DISK_FULL);
    simulated_storage_limit(f->node->node.disk, UINT64_MAX);
    backup_node_run(f->node, SETTLE_MS);
    reads_all(f);
}

struct reading {
    struct log_lookup lookup;
    bool is_due;
};

static void read_due(struct log_lookup *lookup)
{
    container_of(lookup, struct reading, lookup)->is_due = true;
}

static enum error read_at(struct fixture *f, int64_t offset)
{
    struct reading reading = {0};
    struct log_slice slice = {0};
    struct partition_offsets offsets;
    for (;;) {
        enum error error =
            partition_read_local(partition_of(f, 0), offset, 1, true, PARTITION_READ_COMMITTED,
                                 &reading.lookup, &slice, &offsets);
        reading.is_due = false;
        if (!log_lookup_wait(&reading.lookup, backup_node_enter(f->node)->broker->executor,
                             read_due)) {
            assert_true(error != ERROR_NONE || slice.base_offset == offset);
            log_slice_release(&slice);
            log_lookup_end(&reading.lookup);
            return error;
        }
        backup_node_until_set(f->node, &reading.is_due);
    }
}

TEST(any_allocation_of_a_read_may_fail)
{
    struct fixture *f = *state;
    int failures = 0;
    backup_node_configure(f->node, NULL, "topicfs.backup.cache.bytes=0");
    for (int nth = 0; nth < 40; nth++) {
        backup_node_run(f->node, SETTLE_MS); /* The cache is empty again. */
        memory_fault_arm(nth);
        enum error error = read_at(f, 10);
        memory_fault_arm(-1);
        assert_true(error == ERROR_NONE || error_to_kafka(error) == error_to_kafka(ERROR_STORAGE));
        failures += error != ERROR_NONE;
    }
    assert_in_range(failures, 3, 35);
    reads_all(f);
}

TEST(a_node_stops_in_the_middle_of_a_download)
{
    struct fixture *f = *state;
    struct fetched one = {0};
    f->faults->held = "/pieces/";
    (void)fetch(f, 0, &one, 1);
    backup_node_stop(f->node);
    f->faults->held = NULL;
    backup_node_start(f->node);
    reads_all(f);
}

/* ---- adoption ---- */

struct adopting {
    struct procedure procedure;
    struct tiers_adoption adoption;
    enum error error;
    bool is_done;
};

static void adopting_run(struct procedure *self)
{
    struct adopting *adopting = container_of(self, struct adopting, procedure);
    struct failure failure;
    adopting->error = tiers_adoption_await(self, &adopting->adoption, &failure);
    adopting->is_done = true;
}

/* Partition 1 takes the pieces of partition 0. */
static enum error adopt(struct fixture *f, int32_t epoch_shift, bool cancels)
{
    struct log *log;
    struct adopting adopting = {
        .adoption = {.backup = backup_node_enter(f->node),
                     .partition = partition_of(f, 1),
                     .leader_epoch = partition_leader_epoch(partition_of(f, 1)) + epoch_shift}};
    assert_int_equal(partition_log(partition_of(f, 0), &log), ERROR_NONE);
    adopting.adoption.pieces = log_pieces(log, &adopting.adoption.piece_count);
    procedure_start(&adopting.procedure, adopting.adoption.backup->broker->executor, adopting_run,
                    NULL);
    if (cancels)
        procedure_cancel(&adopting.procedure);
    backup_node_until_set(f->node, &adopting.is_done);
    return adopting.error;
}

TEST(a_leader_begins_behind_pieces)
{
    struct fixture *f = *state;
    assert_int_equal(adopt(f, 0, false), ERROR_FENCED_LEADER_EPOCH);
    partition_set_restoring(partition_of(f, 1), true);
    assert_int_equal(adopt(f, 0, true), ERROR_INTERRUPTED);
    assert_int_equal(adopt(f, 1, false), ERROR_FENCED_LEADER_EPOCH);
    assert_int_equal(adopt(f, 0, false), ERROR_NONE);
    assert_int_equal(adopt(f, 0, false), ERROR_NONE);
    backup_node_crash(f->node, NODE_POWER_CUT);
    backup_node_start(f->node);
    const char *records = backup_node_read(f->node, "t", 1, false);
    assert_true(strlen(records) > strlen(f->all) / 2);
    assert_memory_equal(records, f->all, strlen(records));
    assert_true(backup_node_produce(f->node, "t", 1, "next") >= local_start(f));
}

TEST(a_disk_that_fills_during_an_adoption_needs_no_restart)
{
    struct fixture *f = *state;
    partition_set_restoring(partition_of(f, 1), true);
    long countdown = 0;
    for (bool has_failed = true; has_failed; countdown++) {
        struct simulated_fault fault = {SIMULATED_OPEN | SIMULATED_WRITE | SIMULATED_RENAME, "t-1/",
                                        countdown, ERROR_DISK_FULL, true};
        assert_int_equal(adopt(f, 0, false), ERROR_NONE);
        simulated_storage_fail(f->node->node.disk, &fault);
        has_failed = adopt(f, 0, false) != ERROR_NONE;
        backup_node_run(f->node, SETTLE_MS);
        simulated_storage_fail_end(f->node->node.disk);
    }
    assert_true(countdown > 5);
    partition_set_restoring(partition_of(f, 1), false);
    const char *records = backup_node_read(f->node, "t", 1, false);
    assert_true(strlen(records) > strlen(f->all) / 2);
    assert_memory_equal(records, f->all, strlen(records));
    assert_true(backup_node_produce(f->node, "t", 1, "next") >= local_start(f));
}

/* ---- a leader that lacks something ---- */

TEST(a_log_without_partition_metadata_keeps_its_pieces)
{
    struct fixture *f = *state;
    backup_node_stop(f->node);
    assert_int_equal(
        storage_remove(simulated_storage_seam(f->node->node.disk), "t-0/partition.metadata"),
        ERROR_NONE);
    for (int life = 0; life < 2; life++) {
        backup_node_start(f->node);
        backup_node_run(f->node, SETTLE_MS);
        reads_all(f);
        assert_int_equal(partition_uploaded(partition_of(f, 0)).start_offset, 0);
        backup_node_stop(f->node);
    }
}

TEST(a_short_leader_takes_its_pieces_before_it_serves)
{
    struct fixture *f = *state;
    struct fetched one = {0};
    int64_t end = partition_uploaded(partition_of(f, 0)).end_offset;
    backup_node_stop(f->node);
    for (size_t i = 0; i < 5; i++) {
        static const char *const lost[] = {
            "t-0", "topicfs.checksums-delete", "recovery-point-offset-checkpoint",
            "replication-offset-checkpoint", "log-start-offset-checkpoint"};
        (void)storage_remove(simulated_storage_seam(f->node->node.disk), lost[i]);
    }
    f->faults->held = "/pieces/";
    backup_node_start(f->node);
    backup_node_run(f->node, SETTLE_MS);
    (void)fetch(f, 0, &one, 1);
    assert_int_equal(one.error, ERROR_NOT_LEADER_OR_FOLLOWER);
    f->faults->held = NULL;
    f->faults->is_away = true;
    backup_node_run(f->node, SETTLE_MS);
    backup_node_stop(f->node);
    backup_node_start(f->node);
    (void)fetch(f, 100, &one, 1);
    assert_int_equal(one.error, ERROR_NOT_LEADER_OR_FOLLOWER);
    f->faults->is_away = false;
    backup_node_run(f->node, SETTLE_MS);
    const char *records = backup_node_read(f->node, "t", 0, false);
    assert_true(strlen(records) > strlen(f->all) / 2);
    assert_memory_equal(records, f->all, strlen(records));
    assert_int_equal(backup_node_produce(f->node, "t", 0, "next"), end);
    (void)backup_node_checkpoint(f->node);
    assert_null(strstr(f->node->reports, "backup_diverged"));
}
