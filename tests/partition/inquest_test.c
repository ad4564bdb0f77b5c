/* SPDX-License-Identifier: Apache-2.0 */
/* Segments that are gone together with their list: when they count as lost. Real nodes meet such
 * faults in tests/sick. */
#include "base/byteorder.h"
#include "base/memory.h"
#include "log/check/damage.h"
#include "log/checkpoint_store.h"
#include "log/segment.h"
#include "pair_fixture.h"
#include "partition/repair/peer_read.h"
#include "sim/settled.h"
#include "tests/test.h"

#define LIST "orders-0/topicfs.segments"
#define POINTS "recovery-point-offset-checkpoint"
#define STARTS "log-start-offset-checkpoint"

enum { RECORDS = 6, SILENT = -1, DAMAGED = 5 }; /* Each record has its own segment. */

static struct peer_read *asked;
static int64_t fresh_offset = -1;   /* Its batch never expires. */
static int64_t peers_end = RECORDS; /* 0: their logs wait for an inquest too. */
static uint8_t batch[BATCH_HEADER_BYTES];

static enum error peer_ask(struct partition_peers *peers, struct peer_read *read)
{
    (void)peers;
    if (partition_damage(read->partition) >= 0) /* The repair has its own tests. */
        return ERROR_NETWORK;
    asked = read;
    return ERROR_NONE;
}

static void fill_and_stop(struct partition_fixture *f, bool clean)
{
    size_t size;
    f->config.log.segment_bytes = 100;
    struct partition *partition = fixture_assign(f, "orders", 1, 0);
    for (int i = 0; i < RECORDS; i++)
        (void)fixture_append_one(f, partition);
    uint8_t *bytes = pair_read(partition, 0, &size);
    memcpy(batch, bytes, sizeof batch);
    memory_free(bytes);
    fixture_close(f, true);
    if (!clean) {
        fixture_open(f);
        fixture_close(f, false);
    }
}

static void lose(struct partition_fixture *f, const char *path)
{
    assert_int_equal(storage_remove(simulated_storage_seam(f->disk), path), ERROR_NONE);
}

static void lose_segments(struct partition_fixture *f, int64_t from, int64_t to)
{
    for (; from < to; from++) {
        struct file_place place = {simulated_storage_seam(f->disk), "orders-0", from};
        assert_int_equal(segment_remove_files(&place, ""), ERROR_NONE);
    }
}

static struct partition *start(struct partition_fixture *f)
{
    static struct partition_peers peers = {peer_ask};
    struct partition_assignment assignment = fixture_assignment(0, 5, 10, "0");
    fixture_open(f);
    partition_table_peers(f->table, &peers);
    return fixture_take(f, &assignment);
}

/* The logs of nodes 1 and 2 begin at these offsets. NULL: the log is not open after `ms`. */
static struct log *answer_for(struct partition_fixture *f, struct partition *partition, int64_t ms,
                              int64_t first_start, int64_t second_start)
{
    struct log *log = NULL;
    for (; ms > 0 && partition_log(partition, &log) == ERROR_PENDING; ms -= 10) {
        simulated_executor_run_for(f->events, 10);
        struct peer_read *read = asked;
        asked = NULL;
        if (read == NULL)
            continue;
        int64_t first = read->node_id == 1 ? first_start : second_start;
        bool has_it = read->question.offset >= first;
        struct peer_answer answer = {.end_offset = peers_end,
                                     .resume_offset = has_it ? 0 : first,
                                     .is_hole = first == DAMAGED};
        if (fresh_offset >= 0)
            store_be64(batch + BATCH_MAX_TIMESTAMP_AT,
                       read->question.offset == fresh_offset ? INT64_MAX : 0);
        store_be64(batch, (uint64_t)read->question.offset);
        read->done(read, first == SILENT ? ERROR_NETWORK : ERROR_NONE, &answer,
                   slice_from(batch, has_it ? sizeof batch : 0));
    }
    return log;
}

static void expect_hole(const struct log *log, int64_t log_start, int64_t from, int64_t to)
{
    assert_non_null(log);
    assert_int_equal(log_start_offset(log), log_start);
    assert_int_equal(log_damage(log).offset, from);
    assert_int_equal(log_damage(log).end_offset, to);
    assert_int_equal(log_end_offset(log), RECORDS);
}

static void expect_deleted(struct partition_fixture *f, const struct log *log, int64_t log_start)
{
    expect_hole(log, log_start, -1, 0);
    assert_string_equal(f->reported, "");
}

static void restart_expect_hole(struct partition_fixture *f, int64_t log_start, int64_t from,
                                int64_t to)
{
    fixture_close(f, false);
    expect_hole(answer_for(f, start(f), 1000, SILENT, SILENT), log_start, from, to);
}

FIXTURE(partition_fixture_setup, partition_fixture_teardown);

TEST_WITH(records_that_a_peer_has_are_a_hole, NULL, NULL)
{
    for (int bits = 0; bits < 16; bits++) {
        void *own;
        (void)partition_fixture_setup(&own);
        struct partition_fixture *f = own;
        int64_t from = bits & 2;
        f->config.log.compact_enabled = (bits & 4) != 0;
        fill_and_stop(f, (bits & 1) != 0);
        lose(f, (bits & 8) != 0 ? LIST : CHECKSUMS_FOLDER);
        lose_segments(f, from, from + 2);
        expect_hole(answer_for(f, start(f), 1000, 4, 0), 0, from, from + 2);
        restart_expect_hole(f, 0, from, from + 2);
        (void)partition_fixture_teardown(&own);
    }
}

static void middle_lose(struct partition_fixture *f)
{
    fill_and_stop(f, false);
    lose(f, LIST);
    lose_segments(f, 2, 4);
}

TEST(a_gap_that_all_replicas_ask_about_is_a_hole)
{
    struct partition_fixture *f = *state;
    middle_lose(f);
    peers_end = 0;
    struct log *log = answer_for(f, start(f), 1000, 4, 4);
    peers_end = RECORDS;
    expect_hole(log, 0, 2, 4);
}

TEST(a_gap_that_an_open_log_has_too_is_no_loss)
{
    struct partition_fixture *f = *state;
    middle_lose(f);
    expect_deleted(f, answer_for(f, start(f), 1000, 4, 4), 0);
}

/* So it also looks when an earlier release was killed just after its retention. */
static void front_lose(struct partition_fixture *f)
{
    fill_and_stop(f, false);
    lose(f, LIST);
    lose(f, CHECKSUMS_FOLDER);
    lose_segments(f, 0, 3);
}

TEST(a_lost_start_comes_from_the_peers)
{
    struct partition_fixture *f = *state;
    front_lose(f);
    lose(f, STARTS);
    expect_hole(answer_for(f, start(f), 1000, 2, 1), 1, 1, 3);
}

TEST(a_hole_brings_no_deleted_record_back)
{
    struct partition_fixture *f = *state;
    fill_and_stop(f, true);
    struct log *log = answer_for(f, start(f), 1000, 0, 0);
    assert_int_equal(OUTSIDE(log_start_advance(log, 1)), ERROR_NONE);
    fixture_close(f, true);
    lose(f, CHECKSUMS_FOLDER);
    lose(f, STARTS);
    lose(f, POINTS);
    lose_segments(f, 3, 4);
    expect_hole(answer_for(f, start(f), 1000, 1, 1), 1, 3, 4);
}

TEST(what_a_peer_has_deleted_is_no_loss)
{
    struct partition_fixture *f = *state;
    front_lose(f);
    expect_deleted(f, answer_for(f, start(f), 3000, SILENT, 3), 3);
    restart_expect_hole(f, 3, -1, 0);
}

TEST(expired_records_are_no_loss)
{
    struct partition_fixture *f = *state;
    front_lose(f);
    f->config.log.retention_ms = 1;
    expect_deleted(f, answer_for(f, start(f), 1000, 0, 0), 3);
}

TEST(one_record_that_has_not_expired_makes_a_loss)
{
    struct partition_fixture *f = *state;
    front_lose(f);
    f->config.log.retention_ms = 1;
    fresh_offset = 1;
    struct log *log = answer_for(f, start(f), 1000, 0, 0);
    fresh_offset = -1;
    expect_hole(log, 0, 0, 3);
}

TEST(the_hole_of_a_peer_proves_no_deletion)
{
    struct partition_fixture *f = *state;
    front_lose(f);
    expect_hole(answer_for(f, start(f), 3000, SILENT, DAMAGED), 0, 0, 3);
}

TEST(records_beyond_the_size_limit_are_no_loss)
{
    struct partition_fixture *f = *state;
    front_lose(f);
    f->config.log.retention_bytes = 150;
    expect_deleted(f, answer_for(f, start(f), 1000, 0, 0), 3);
}

TEST(a_log_of_kafka_is_taken_as_it_is)
{
    struct partition_fixture *f = *state;
    struct file_place place = {simulated_storage_seam(f->disk), "orders-0", 3};
    front_lose(f);
    for (; place.base_offset < RECORDS; place.base_offset++)
        assert_int_equal(file_remove(&place, LINE_INDEX_SUFFIX), ERROR_NONE);
    (void)storage_remove(place.storage, "orders-0/topicfs.resume");
    expect_deleted(f, answer_for(f, start(f), 1000, 0, 0), 3);
}

TEST(silence_raises_no_start)
{
    struct partition_fixture *f = *state;
    front_lose(f);
    struct partition *partition = start(f);
    assert_null(answer_for(f, partition, 15000, SILENT, SILENT));
    assert_true(partition_table_recover_on(f->table));
    expect_hole(answer_for(f, partition, 10000, SILENT, SILENT), 0, 0, 3);
}

TEST(a_stop_decides_nothing)
{
    struct partition_fixture *f = *state;
    front_lose(f);
    for (int i = 0; i < 2; i++) {
        assert_null(answer_for(f, start(f), 1000, SILENT, SILENT));
        fixture_close(f, true);
    }
    expect_deleted(f, answer_for(f, start(f), 1000, 3, 3), 3);
}

static struct log *start_alone(struct partition_fixture *f)
{
    fixture_open(f);
    return answer_for(f, fixture_assign(f, "orders", 1, 0), 1000, SILENT, SILENT);
}

TEST(a_sole_replica_knows_its_start_after_a_clean_stop)
{
    struct partition_fixture *f = *state;
    fill_and_stop(f, true);
    lose(f, CHECKSUMS_FOLDER);
    lose_segments(f, 0, 2);
    lose_segments(f, 3, 4);
    struct log *log = start_alone(f);
    expect_hole(log, 0, 0, 2);
    assert_int_equal(log_damage_from(log, 2).offset, 3);
}

TEST_WITH(a_sole_replica_takes_a_gap_between_its_segments_for_a_hole, NULL, NULL)
{
    for (int bits = 0; bits < 4; bits++) {
        void *own;
        (void)partition_fixture_setup(&own);
        struct partition_fixture *f = own;
        f->config.log.compact_enabled = (bits & 2) != 0;
        fill_and_stop(f, (bits & 1) != 0);
        lose(f, LIST);
        lose_segments(f, 2, 4);
        expect_hole(start_alone(f), 0, 2, 4);
        fixture_close(f, false);
        expect_hole(start_alone(f), 0, 2, 4);
        (void)partition_fixture_teardown(&own);
    }
}

TEST_WITH(a_gap_behind_the_last_checkpoint_is_no_torn_end, NULL, NULL)
{
    for (int lost = 1; lost < RECORDS - 1; lost++) {
        void *own;
        (void)partition_fixture_setup(&own);
        struct partition_fixture *f = own;
        f->config.log.segment_bytes = 100;
        struct partition *partition = fixture_assign(f, "orders", 1, 0);
        for (int i = 0; i < RECORDS; i++)
            (void)fixture_append_one(f, partition);
        fixture_close(f, false);
        /* As if the crash had come before the first checkpoint. */
        (void)storage_remove(simulated_storage_seam(f->disk), POINTS);
        (void)storage_remove(simulated_storage_seam(f->disk), CHECKSUMS_FOLDER "/" POINTS);
        lose(f, LIST);
        lose_segments(f, lost, lost + 1);
        expect_hole(start_alone(f), 0, lost, lost + 1);
        (void)partition_fixture_teardown(&own);
    }
}

/* Kafka's compaction may have made it, before the topic got another policy. */
TEST(a_gap_from_an_earlier_release_is_no_loss)
{
    struct partition_fixture *f = *state;
    fill_and_stop(f, true);
    lose(f, LIST);
    lose(f, CHECKSUMS_FOLDER);
    lose_segments(f, 2, 4);
    expect_deleted(f, start_alone(f), 0);
    fixture_close(f, true);
    expect_deleted(f, start_alone(f), 0);
}

TEST(a_gap_behind_a_segment_of_kafka_is_no_loss)
{
    struct partition_fixture *f = *state;
    struct file_place place = {simulated_storage_seam(f->disk), "orders-0", 1};
    f->config.log.compact_enabled = true;
    fill_and_stop(f, true);
    lose(f, LIST);
    lose_segments(f, 2, 4);
    assert_int_equal(file_remove(&place, LINE_INDEX_SUFFIX), ERROR_NONE);
    expect_deleted(f, start_alone(f), 0);
    fixture_close(f, true);
    lose(f, LIST);
    f->config.log.compact_enabled = false;
    expect_deleted(f, start_alone(f), 0);
}

TEST(a_leader_with_holes_lets_a_longer_log_claim)
{
    struct partition_fixture *f = *state;
    struct partition_offsets offsets;
    struct partition_divergence divergence;
    struct partition_assignment assignment = fixture_assignment(0, 5, 10, "0");
    fill_and_stop(f, false);
    lose_segments(f, 4, RECORDS);
    fixture_open(f);
    assignment.comparing = true;
    struct partition *partition = fixture_take(f, &assignment);
    expect_hole(answer_for(f, partition, 1000, SILENT, SILENT), 0, 4, RECORDS);
    simulated_executor_run_for(f->events, 500);
    assert_int_equal(partition_check_replica(partition, 5, 3, RECORDS + 2, &offsets, &divergence),
                     ERROR_NONE);
    assert_int_equal(divergence.epoch, 3);
    assert_int_equal(divergence.end_offset, offsets.log_end_offset);
}

static struct partition *lead_without_end(struct partition_fixture *f, bool is_unclean)
{
    struct partition_assignment assignment = fixture_assignment(0, 5, 10, "0");
    fill_and_stop(f, true);
    lose(f, CHECKSUMS_FOLDER);
    lose(f, POINTS);
    lose_segments(f, 4, RECORDS);
    fixture_open(f);
    assignment.comparing = f->quorum.may_not_join[1] = f->quorum.may_not_join[2] = true;
    assignment.recovering = is_unclean;
    return fixture_take(f, &assignment);
}

TEST(an_unclean_election_does_not_wait_for_a_second_replica)
{
    struct partition_fixture *f = *state;
    (void)lead_without_end(f, true);
    simulated_executor_run_for(f->events, 5000);
    fixture_expect_isr(f, "0");
}

TEST(a_log_without_a_known_end_waits_for_a_second_replica)
{
    struct partition_fixture *f = *state;
    struct partition *partition = lead_without_end(f, false);
    simulated_executor_run_for(f->events, 25000);
    fixture_expect_isr(f, NULL);
    fixture_progress(f, partition, 1, 4, 4);
    fixture_expect_isr(f, "0");
}
