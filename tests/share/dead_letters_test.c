/* SPDX-License-Identifier: Apache-2.0 */
/* Records that a group gives up: counted, reported and copied, also when the dead letter topic
 * refuses, the leader changes, or memory runs out. */
#include "base/memory.h"
#include "handle/copier_fixture.h"
#include "handle/fetch_fixture.h"
#include "record/walk.h"
#include "share/member_fixture.h"
#include "tests/test.h"

#include <stdio.h>

#define expect(got, expected) assert_string_equal(got, expected)

#define REJECTED "Offset rejected by client."
#define EXHAUSTED "Offset delivery count exceeded the threshold."

/* Each letter as a line: key=value, then the values of its headers. */
static void letters_add(const struct batch_header *header, char *text, size_t size)
{
    static const char *const names[] = {"topic", "partition",      "offset",
                                        "group", "delivery.count", "message"};
    struct record_walk walk;
    struct record record;
    assert_int_equal(record_walk_init(&walk, header, NULL, 0), ERROR_NONE);
    while (record_walk_next(&walk, &record)) {
        struct slice key, value;
        (void)snprintf(text + strlen(text), size - strlen(text), "%.*s=%.*s",
                       SLICE_PRINT(record.key), SLICE_PRINT(record.value));
        assert_int_equal(record.header_count, 6);
        for (int i = 0; record_header_next(&record.headers, &key, &value); i++) {
            char name[40];
            (void)snprintf(name, sizeof name, "__dlq.errors.%s", names[i]);
            assert_slice(key, name);
            (void)snprintf(text + strlen(text), size - strlen(text), " %.*s%s", SLICE_PRINT(value),
                           i == 5 ? "\n" : "");
        }
    }
    record_walk_done(&walk);
}

static const char *letters(struct share_rig *rig)
{
    static char text[2000];
    struct fetching fetching;
    struct batch_header header;
    rig_run_for(rig, 4000); /* Longer than any pause between two attempts. */
    fetching_begin(rig->f, &fetching, 12);
    (void)fetching_add(&fetching, "dlq.orders", 0, 0);
    (void)fetching_run(&fetching);
    struct slice bytes = fetching_find(&fetching, "dlq.orders", 0)->records.data;
    text[0] = '\0';
    for (size_t at = 0; at < bytes.size; at += header.size) {
        assert_int_equal(batch_header_read(bytes.data + at, bytes.size - at, &header), ERROR_NONE);
        letters_add(&header, text, sizeof text);
    }
    fetching_done(&fetching);
    return text;
}

static void topic_set(struct share_rig *rig, const char *key, const char *value)
{
    rig_configure(rig, CATALOG_RESOURCE_TOPIC, "dlq.orders", key, value);
}

static void dead_letters_enable(struct share_rig *rig)
{
    (void)fixture_topic(rig->f, "dlq.orders", 1);
    topic_set(rig, "errors.deadletterqueue.group.enable", "true");
    rig_set(rig, "errors.deadletterqueue.topic.name", "dlq.orders");
    rig_set(rig, "errors.deadletterqueue.copy.record.enable", "true");
    rig_set(rig, "share.delivery.count.limit", "2");
}

/* One batch whose keys are "k" and whose values are these. */
static void append(struct share_rig *rig, enum codec codec, const char *const *values)
{
    struct batch_options options = batch_options_default();
    struct batch_builder builder;
    struct codec_context context;
    struct buffer *batch;
    options.codec = codec;
    options.level = codec_level_default(codec);
    batch_builder_init(&builder, &options);
    codec_context_init(&context);
    for (; *values != NULL; values++)
        assert_int_equal(batch_builder_append_next(&builder, SIMULATED_WALL_CLOCK_MS, slice_of("k"),
                                                   slice_of(*values)),
                         ERROR_NONE);
    assert_int_equal(batch_builder_finish(&builder, &context, &batch), ERROR_NONE);
    struct send send = send_of(batch);
    assert_int_equal(fixture_send(rig->f, &send).error_code, 0);
    buffer_unref(batch);
    codec_context_done(&context);
}

#define APPEND(rig, codec, ...) append(rig, codec, (const char *const[]){__VA_ARGS__, NULL})

FIXTURE(share_rig_setup, share_rig_teardown);

TEST(the_delivery_limit_is_counted_and_reported_without_a_topic)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1);
    rig_set(rig, "share.delivery.count.limit", "2");
    APPEND(rig, CODEC_NONE, "a", "b", "c");
    expect(member_fetch(&ann), "0:0-2x1");
    member_note(&ann, 0, 0, 2, ACKNOWLEDGE_RELEASE);
    expect(member_fetch(&ann), "0:0-2x2");
    expect(member_ack(&ann, 0, 0, ACKNOWLEDGE_ACCEPT), "");
    rig_run_for(rig, 31000);
    expect_state(rig, "3");
    assert_int_equal(rig->f->broker.share_leader->counts.records.exhausted, 2);
    expect_report(rig, "share_delivery_limit orders-0 group=\"g\" offset=1 records=2 deliveries=2 "
                       "outcome=\"skipped");
}

TEST(records_at_the_limit_are_summed_up_each_second)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1);
    rig_set(rig, "share.delivery.count.limit", "2");
    APPEND(rig, CODEC_NONE, "a", "b", "c", "d", "e");
    expect(member_fetch(&ann), "0:0-4x1");
    member_note(&ann, 0, 0, 4, ACKNOWLEDGE_RELEASE);
    expect(member_fetch(&ann), "0:0-4x2");
    expect(member_ack(&ann, 3, 3, ACKNOWLEDGE_RELEASE), "");
    expect(member_ack(&ann, 0, 1, ACKNOWLEDGE_RELEASE), "");
    assert_null(strstr(rig->reports, "_sum"));
    rig_run_for(rig, 1200);
    expect_report(rig, "share_delivery_limit_sum orders-0 group=\"g\" first=0 last=3 records=3 ");
    handle_disconnect(&rig->f->broker, 1);
    rig_new_leader(rig);
    expect_report(rig, "share_delivery_limit_sum orders-0 group=\"g\" first=2 last=4 records=2 ");
}

TEST(the_waiting_letters_of_a_group_that_is_reset_are_dropped)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1);
    rig_set(rig, "errors.deadletterqueue.topic.name", "dlq.orders");
    APPEND(rig, CODEC_NONE, "a");
    expect(member_fetch(&ann), "0:0-0x1");
    expect(member_ack(&ann, 0, 0, ACKNOWLEDGE_REJECT), "");
    handle_disconnect(&rig->f->broker, 1);
    rig_run_for(rig, 4000);
    assert_int_equal(share_leader_figures(rig->f->broker.share_leader).letters_stuck, 1);
    rig_initialize(rig, 0, 2, 0);
    dead_letters_enable(rig);
    expect(letters(rig), "");
    assert_true(share_leader_idle(rig->f->broker.share_leader));
}

TEST(rejected_and_exhausted_records_are_copied)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1);
    dead_letters_enable(rig);
    APPEND(rig, CODEC_GZIP, "a", "b", "c");
    APPEND(rig, CODEC_NONE, "d", "e");
    expect(member_fetch(&ann), "0:0-4x1");
    member_note(&ann, 0, 0, 0, ACKNOWLEDGE_GAP);
    member_note(&ann, 0, 1, 1, ACKNOWLEDGE_RELEASE);
    member_note(&ann, 0, 2, 3, ACKNOWLEDGE_REJECT);
    expect(member_fetch(&ann), "0:1-1x2");
    expect(letters(rig), "k=c orders 0 2 g 1 " REJECTED "\nk=d orders 0 3 g 1 " REJECTED "\n");
    rig_set(rig, "errors.deadletterqueue.copy.record.enable", "false");
    handle_disconnect(&rig->f->broker, 1);
    assert_non_null(strstr(letters(rig), "\n= orders 0 1 g 2 " EXHAUSTED "\n"));
    expect_state(rig, "4 4-4x1=0");
    assert_int_equal(rig->f->broker.share_leader->counts.dead_letters, 3);
    assert_null(strstr(rig->reports, "share_dead_letter"));
    assert_true(share_leader_idle(rig->f->broker.share_leader));
}

TEST(letters_wait_for_their_topic_through_a_change_of_leader)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1), bob = member_of(rig, "bob", 2);
    (void)fixture_topic(rig->f, "payments", 1);
    rig_configure(rig, CATALOG_RESOURCE_TOPIC, "payments", "errors.deadletterqueue.group.enable",
                  "true");
    rig_set(rig, "errors.deadletterqueue.topic.name", "payments");
    APPEND(rig, CODEC_NONE, "a", "b");
    expect(member_fetch(&ann), "0:0-1x1");
    member_note(&ann, 0, 0, 0, ACKNOWLEDGE_REJECT);
    expect(member_ack(&ann, 1, 1, ACKNOWLEDGE_ACCEPT), "");
    expect_report(rig, "share_dead_letter_failed orders-0 group=\"g\" offset=0 records=1");
    expect_report(rig, "name lacks errors.deadletterqueue.topic.name.prefix");
    rig_set(rig, "errors.deadletterqueue.topic.name", "dlq.orders");
    rig_run_for(rig, 4000);
    expect_report(rig, "topic does not exist");
    (void)fixture_topic(rig->f, "dlq.orders", 1);
    expect(letters(rig), "");
    expect_report(rig, "lacks errors.deadletterqueue.group.enable");
    topic_set(rig, "cleanup.policy", "compact"); /* It takes no record without a key. */
    topic_set(rig, "errors.deadletterqueue.group.enable", "true");
    expect(letters(rig), "");
    expect_report(rig, "error=INVALID_RECORD reason=\"the dead letter topic did not take");
    expect_report(rig, "if it is compacted");
    assert_int_equal(share_leader_figures(rig->f->broker.share_leader).letters_stuck, 1);
    expect_state(rig, "0 0-0x1=3 1-1x1=2");

    rig_new_leader(rig);
    topic_set(rig, "cleanup.policy", "delete");
    expect(member_fetch(&bob), "");
    expect(letters(rig), "= orders 0 0 g 1 " REJECTED "\n");
    expect_state(rig, "2");
    assert_int_equal(fixture_end_offset(rig->f, "payments", 0), 0);
}

TEST(a_missing_topic_is_made_where_the_node_allows_it)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1);
    fixture_set(rig->f, "errors.deadletterqueue.auto.create.topics.enable", "true");
    rig_set(rig, "errors.deadletterqueue.topic.name", "dlq.orders");
    APPEND(rig, CODEC_NONE, "a");
    expect(member_fetch(&ann), "0:0-0x1");
    expect(member_ack(&ann, 0, 0, ACKNOWLEDGE_REJECT), "");
    expect(letters(rig), "= orders 0 0 g 1 " REJECTED "\n");
    expect(rig->reports, "");
}

TEST(waiting_letters_are_dropped_with_a_report_when_the_key_is_removed)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1);
    rig_set(rig, "errors.deadletterqueue.topic.name", "dlq.orders");
    APPEND(rig, CODEC_NONE, "a", "b");
    expect(member_fetch(&ann), "0:0-1x1");
    expect(member_ack(&ann, 0, 1, ACKNOWLEDGE_REJECT), "");
    rig_set(rig, "errors.deadletterqueue.topic.name", NULL);
    rig_run_for(rig, 4000);
    expect_report(rig, "share_dead_letter_dropped orders-0 group=\"g\" offset=0 records=2");
    expect_state(rig, "2");
}

TEST(a_deleted_or_oversized_record_gets_a_letter_without_its_value)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1);
    char large[600] = "";
    memset(large, 'x', sizeof large - 1);
    dead_letters_enable(rig);
    topic_set(rig, "max.message.bytes", "500");
    topic_set(rig, "errors.deadletterqueue.group.enable", "false");
    APPEND(rig, CODEC_NONE, "a", "b", large, "d");
    expect(member_fetch(&ann), "0:0-3x1");
    expect(member_ack(&ann, 0, 3, ACKNOWLEDGE_REJECT), "");
    rig_delete_records(rig, 1);
    expect(member_fetch(&ann), "");
    topic_set(rig, "errors.deadletterqueue.group.enable", "true");
    expect(letters(rig), "= orders 0 0 g 1 " REJECTED "\nk=b orders 0 1 g 1 " REJECTED "\n"
                         "= orders 0 2 g 1 " REJECTED "\nk=d orders 0 3 g 1 " REJECTED "\n");
    expect_report(rig, "share_dead_letter_bare orders-0 group=\"g\" offset=0 records=1");
    expect_report(rig, "share_dead_letter_bare orders-0 group=\"g\" offset=2 records=1");
    expect_state(rig, "4");
}

TEST(a_marker_gets_no_letter)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1);
    dead_letters_enable(rig);
    copiers_begin(rig->f);
    struct copier copier = copier_new(rig->f, "copier");
    assert_int_equal(copier_produce(rig->f, &copier, 12), ERROR_NONE);
    assert_int_equal(copier_end(rig->f, &copier, 5, true), ERROR_NONE);
    expect(member_fetch(&ann), "0:0-2x1");
    member_note(&ann, 0, 0, 1, ACKNOWLEDGE_ACCEPT);
    expect(member_ack(&ann, 2, 2, ACKNOWLEDGE_REJECT), "");
    expect(letters(rig), "");
    expect_state(rig, "3");
}

/* The leader stops at each event from the rejection to the end of its letter. */
TEST_WITH(a_letter_is_written_wherever_the_leader_stops, NULL, NULL)
{
    int repeated = 0;
    bool is_over = false;
    for (int events = 0; !is_over; events++) {
        assert_int_equal(share_rig_setup(state), 0);
        struct share_rig *rig = *state;
        struct member ann = member_of(rig, "ann", 1), bob = member_of(rig, "bob", 2);
        dead_letters_enable(rig);
        APPEND(rig, CODEC_NONE, "a");
        expect(member_fetch(&ann), "0:0-0x1");
        member_note(&ann, 0, 0, 0, ACKNOWLEDGE_REJECT);
        ann.epoch = -1;
        member_start(&ann, API_SHARE_ACKNOWLEDGE);
        for (int i = 0; i < events; i++)
            assert_true(simulated_executor_step(rig->f->executor));
        is_over = share_leader_idle(rig->f->broker.share_leader);
        rig_new_leader(rig);
        bool is_confirmed = member_answer(&ann)[0] == '\0';
        if (member_fetch(&bob)[0] != '\0') {
            assert_false(is_confirmed);
            expect(member_ack(&bob, 0, 0, ACKNOWLEDGE_REJECT), "");
        }
        const char *text = letters(rig);
        assert_non_null(strstr(text, "k=a orders 0 0 g 1 " REJECTED));
        repeated += strstr(text, "\nk=a") != NULL;
        expect_state(rig, "1");
        assert_int_equal(share_rig_teardown(state), 0);
    }
    assert_true(repeated > 0); /* Some stops fell between the letter and its write. */
}

/* ---- memory ---- */

/* Accepts offset 0, rejects offset 1 and releases offset 2. After an error it reconnects. */
static void work(struct share_rig *rig)
{
    static const int8_t types[] = {ACKNOWLEDGE_ACCEPT, ACKNOWLEDGE_REJECT, ACKNOWLEDGE_RELEASE};
    struct member ann = member_of(rig, "ann", 1);
    ann.asked.max_records = 1;
    ann.asked.share_acquire_mode = 1;
    ann.asked.max_wait_ms = 1000;
    for (int round = 0; round < 8; round++) {
        const char *answer = member_fetch(&ann);
        if (strncmp(answer, "0:", 2) == 0 && answer[2] >= '0' && answer[2] <= '2') {
            int64_t offset = answer[2] - '0';
            member_note(&ann, 0, offset, offset, types[offset]);
            if (offset != 1)
                continue;
            member_start(&ann, API_SHARE_ACKNOWLEDGE);
            answer = member_answer(&ann);
        }
        if (answer[0] != '\0') {
            handle_disconnect(&rig->f->broker, ann.connection_id++);
            ann.epoch = 0;
        }
    }
}

TEST_WITH(no_record_is_lost_when_an_allocation_is_refused, NULL, NULL)
{
    long countdown = 0;
    for (bool fired = true; fired; countdown++) {
        assert_int_equal(share_rig_setup(state), 0);
        struct share_rig *rig = *state;
        dead_letters_enable(rig);
        rig_set(rig, "share.delivery.count.limit", "3");
        rig_set(rig, "share.auto.offset.reset", "earliest");
        rig_initialize(rig, 0, 2, -1);
        APPEND(rig, CODEC_GZIP, "a", "b", "c");
        memory_fault_arm(countdown);
        work(rig);
        fired = memory_fault_fired() != 0;
        memory_fault_arm(-1);
        const char *text = letters(rig);
        if (strstr(text, "k=b orders 0 1 g ") == NULL ||
            strstr(text, "k=c orders 0 2 g 3") == NULL || strstr(text, "k=a") != NULL)
            fail_msg("allocation %ld: the letters are\n%s%s", countdown, text, rig->reports);
        expect_state(rig, "3");
        assert_int_equal(share_rig_teardown(state), 0);
    }
    assert_true(countdown > 100);
}
