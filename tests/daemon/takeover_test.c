/* SPDX-License-Identifier: Apache-2.0 */
/* A takeover reads Apache Kafka's metadata log, whole, torn and damaged. */
#include "daemon/kraft_fixture.h"
#include "daemon/takeover/plan.h"
#include "sim/simulated_storage.h"
#include "tests/test.h"
#include "wire/kraft_records.h"
#include "wire/writer.h"

#include <stdio.h>

#define SEGMENT(offset_) KRAFT_DIRECTORY "/0000000000000000000" #offset_ ".log"
#define SNAPSHOT(offset_) KRAFT_DIRECTORY "/0000000000000000000" #offset_ "-0000000001.checkpoint"

struct kafka {
    struct simulated_storage *disk;
    struct storage *storage;
    struct config_set *config;
    struct kraft_file file;
    int64_t now_ms;
    struct text said;
};

static int set_up(void **state)
{
    struct kafka *kafka = memory_allocate(sizeof *kafka);
    assert_non_null(kafka);
    kafka->disk = simulated_storage_new(1);
    kafka->storage = simulated_storage_seam(kafka->disk);
    kafka->config = config_set_new();
    assert_int_equal(storage_make_directory(kafka->storage, KRAFT_DIRECTORY), ERROR_NONE);
    *state = kafka;
    return 0;
}

static int tear_down(void **state)
{
    struct kafka *kafka = *state;
    simulated_storage_free(kafka->disk);
    config_set_free(kafka->config);
    text_done(&kafka->file.bytes);
    text_done(&kafka->said);
    memory_free(kafka);
    return 0;
}

FIXTURE(set_up, tear_down);

/* ---- writing ---- */

static void record_end(struct kafka *kafka, struct writer *writer)
{
    struct arena arena;
    struct slice value = SLICE_NULL;
    arena_init(&arena, 1 << 20);
    assert_int_equal(writer_finish_slice(writer, &arena, &value), ERROR_NONE);
    kraft_file_add(&kafka->file, kafka->now_ms, SLICE_NULL, value);
    arena_done(&arena);
}

#define ADD(type_, name_, ...)                                                                     \
    do {                                                                                           \
        struct writer writer;                                                                      \
        writer_init(&writer);                                                                      \
        memcpy(writer_take(&writer, 3), (const uint8_t[]){1, type_, 0}, 3);                        \
        name_##_encode(&writer, 0, &(struct name_){__VA_ARGS__});                                  \
        record_end(kafka, &writer);                                                                \
    } while (0)

static void mark_add(struct kafka *kafka, enum kraft_type type)
{
    const uint8_t value[] = {1, (uint8_t)type, 0, 0};
    kraft_file_add(&kafka->file, kafka->now_ms, SLICE_NULL, slice_from(value, sizeof value));
}

static void topic_add(struct kafka *kafka, const char *name, uint8_t id)
{
    int32_t node = 1;
    ADD(KRAFT_TOPIC_MADE, topic_record, slice_of(name), {{id}});
    ADD(KRAFT_PARTITION, partition_record, .topic_id = {{id}}, .replicas = &node,
        .replicas_count = 1, .leader_epoch = 3);
}

static void retention_add(struct kafka *kafka, const char *topic, const char *value)
{
    ADD(KRAFT_CONFIG, config_record, CATALOG_RESOURCE_TOPIC, slice_of(topic),
        slice_of("retention.ms"), slice_of(value));
}

static void put(struct kafka *kafka, const char *path, const void *bytes, size_t size)
{
    assert_int_equal(storage_write_whole(kafka->storage, path, bytes, size), ERROR_NONE);
}

static void text_put(struct kafka *kafka, const char *path, const char *text)
{
    put(kafka, path, text, strlen(text));
}

static void save(struct kafka *kafka, const char *path)
{
    put(kafka, path, kafka->file.bytes.bytes, kafka->file.bytes.size);
}

static void file_begin(struct kafka *kafka, int64_t offset)
{
    text_done(&kafka->file.bytes);
    kafka->file.next_offset = offset;
}

/* A directory orders-0 with records. */
static void partition_make(struct kafka *kafka, uint8_t id)
{
    char text[80];
    char id_text[UUID_TEXT_BYTES];
    uuid_to_text(&(struct uuid){{id}}, id_text);
    (void)snprintf(text, sizeof text, "version: 0\ntopic_id: %s", id_text);
    assert_int_equal(storage_make_directory(kafka->storage, "orders-0"), ERROR_NONE);
    text_put(kafka, "orders-0/partition.metadata", text);
    text_put(kafka, "orders-0/00000000000000000000.log", "records");
}

/* ---- reading ---- */

static enum error survey(struct kafka *kafka, struct takeover **ret_takeover,
                         struct failure *failure)
{
    const struct takeover_source source = {.storage = kafka->storage,
                                           .metadata_storage = kafka->storage,
                                           .identity = {.node_id = 1},
                                           .config = kafka->config};
    return takeover_survey(&source, ret_takeover, failure);
}

/* The doubts, the refusal, or else the steps: "orders@4 retention.ms=5;", with the leader epoch. */
static const char *outcome(struct kafka *kafka)
{
    struct takeover *takeover = NULL;
    struct failure failure = {0};
    text_done(&kafka->said);
    if (survey(kafka, &takeover, &failure) != ERROR_NONE) {
        text_add(&kafka->said, "refused: %s", failure.where);
        return kafka->said.bytes;
    }
    doubts_show(takeover_doubts(takeover), "", &kafka->said);
    for (const struct takeover_step *step = kafka->said.size > 0 ? NULL : takeover->steps;
         step != NULL; step = step->next) {
        text_add(&kafka->said, "%.*s@%d", SLICE_PRINT(step->name), step->leader_epoch);
        for (uint32_t i = 0; i < step->pair_count; i++)
            text_add(&kafka->said, " %.*s=%.*s", SLICE_PRINT(step->pairs[i].key),
                     SLICE_PRINT(step->pairs[i].value));
        text_add(&kafka->said, ";");
    }
    takeover_free(takeover);
    return kafka->said.size > 0 ? kafka->said.bytes : "";
}

static void assert_says(struct kafka *kafka, const char *part)
{
    const char *said = outcome(kafka);
    if (strstr(said, part) == NULL)
        fail_msg("\"%s\" lacks \"%s\"", said, part);
}

/* ---- tests ---- */

TEST(only_committed_transactions_count)
{
    struct kafka *kafka = *state;
    mark_add(kafka, KRAFT_BEGIN);
    topic_add(kafka, "orders", 1);
    retention_add(kafka, "orders", "5");
    mark_add(kafka, KRAFT_END);
    mark_add(kafka, KRAFT_BEGIN);
    retention_add(kafka, "orders", "6");
    mark_add(kafka, KRAFT_ABORT);
    mark_add(kafka, KRAFT_BEGIN);
    topic_add(kafka, "unfinished", 2);
    save(kafka, SEGMENT(0));
    assert_string_equal(outcome(kafka), "orders@4 retention.ms=5;");
    mark_add(kafka, KRAFT_BEGIN);
    save(kafka, SEGMENT(0));
    assert_says(kafka, "a transaction lacks its beginning or its end");
}

TEST(the_log_goes_on_behind_the_newest_snapshot)
{
    struct kafka *kafka = *state;
    topic_add(kafka, "orders", 1);
    retention_add(kafka, "orders", "5");
    save(kafka, SNAPSHOT(3));
    assert_says(kafka, "the snapshot is cut short");
    kraft_file_add_footer(&kafka->file);
    save(kafka, SNAPSHOT(4));
    text_put(kafka, SNAPSHOT(5) ".part", "unfinished");
    assert_says(kafka, "a snapshot, but no segment");

    text_put(kafka, SEGMENT(0), "older than the snapshot");
    file_begin(kafka, 2);
    topic_add(kafka, "orders", 1);
    topic_add(kafka, "later", 2);
    save(kafka, SEGMENT(2));
    file_begin(kafka, 6);
    ADD(KRAFT_PARTITION_CHANGE, partition_change_record, .topic_id = {{1}}, .leader = 1);
    ADD(KRAFT_PARTITION_CHANGE, partition_change_record, .topic_id = {{1}}, .leader = -2);
    save(kafka, SEGMENT(6));
    assert_string_equal(outcome(kafka), "orders@5 retention.ms=5;later@4;");

    text_put(kafka, KRAFT_DIRECTORY "/00000000000000000009.snapshot", "");
    assert_says(kafka, "it ends at offset 8, and has reached 9 before");
    assert_int_equal(storage_remove(kafka->storage, SEGMENT(0)), ERROR_NONE);
    assert_int_equal(storage_remove(kafka->storage, SEGMENT(2)), ERROR_NONE);
    assert_says(kafka, "offset 4 is due, and a segment begins at 6");
}

TEST(a_torn_last_batch_is_left_out)
{
    struct kafka *kafka = *state;
    char value[601] = "";
    topic_add(kafka, "orders", 1);
    size_t whole = kafka->file.bytes.size;
    retention_add(kafka, "orders", memset(value, '1', sizeof value - 1));
    for (size_t size = whole; size < kafka->file.bytes.size; size++) {
        put(kafka, SEGMENT(0), kafka->file.bytes.bytes, size);
        assert_string_equal(outcome(kafka), "orders@4;");
    }
    memset(kafka->file.bytes.bytes + 512, 0, kafka->file.bytes.size - 512);
    save(kafka, SEGMENT(0));
    assert_string_equal(outcome(kafka), "orders@4;");
    text_put(kafka, SEGMENT(2), "");
    assert_says(kafka, "is damaged");
}

TEST(no_changed_byte_changes_the_plan)
{
    struct kafka *kafka = *state;
    topic_add(kafka, "orders", 1);
    retention_add(kafka, "orders", "5");
    size_t last = kafka->file.bytes.size;
    mark_add(kafka, KRAFT_NO_OP);
    uint32_t unnoticed = 0;
    for (size_t at = 0; at < last; at++) {
        kafka->file.bytes.bytes[at] ^= 0x10;
        save(kafka, SEGMENT(0));
        kafka->file.bytes.bytes[at] ^= 0x10;
        if (strcmp(outcome(kafka), "orders@4 retention.ms=5;") == 0)
            unnoticed++;
        else
            assert_says(kafka, "doubt metadata: " SEGMENT(0) ": the batch at byte");
    }
    assert_int_equal(unnoticed, 3 * 4); /* The leader epochs of the batches have no checksum. */
}

TEST(a_topic_that_was_made_again_has_nothing_of_the_old_one)
{
    struct kafka *kafka = *state;
    topic_add(kafka, "orders", 1);
    retention_add(kafka, "orders", "5");
    ADD(KRAFT_REMOVE_TOPIC, remove_topic_record, {{1}});
    topic_add(kafka, "orders", 2);
    save(kafka, SEGMENT(0));
    partition_make(kafka, 1);
    text_put(kafka, "orders-0/leader-epoch-checkpoint", "0\n1\n9 0\n");
    text_put(kafka, "replication-offset-checkpoint", "0\n1\norders 0 7\n");
    assert_string_equal(outcome(kafka), "orders@4;");
}

/* Each of the three signs tells a lost partition from one that Kafka had no time to make. */
TEST(only_a_new_partition_may_lack_its_directory)
{
    struct kafka *kafka = *state;
    topic_add(kafka, "orders", 1);
    partition_make(kafka, 1);
    kafka->now_ms += 1000;
    topic_add(kafka, "new", 2);
    save(kafka, SEGMENT(0));
    assert_string_equal(outcome(kafka), "orders@4;new@4;");

    text_put(kafka, "replication-offset-checkpoint", "0\n1\nnew 0 7\n");
    assert_says(kafka, "doubt partitions: new-0 is missing");
    assert_int_equal(storage_remove(kafka->storage, "replication-offset-checkpoint"), ERROR_NONE);

    kafka->now_ms += 61000;
    mark_add(kafka, KRAFT_NO_OP);
    save(kafka, SEGMENT(0));
    assert_says(kafka, "doubt partitions: new-0 is missing");

    file_begin(kafka, 0);
    topic_add(kafka, "new", 2);
    topic_add(kafka, "orders", 1);
    save(kafka, SEGMENT(0));
    assert_says(kafka, "doubt partitions: new-0 is missing");
}

TEST(a_quota_is_removed_whatever_the_order_of_its_entity)
{
    struct kafka *kafka = *state;
    struct client_quota_record_entity_data parts[] = {
        {slice_of("user"), slice_of("ann")},
        {slice_of("client-id"), SLICE_NULL},
        {slice_of("user"), slice_of("ann")},
        {slice_of("ip"), slice_of("0:0:0:0:0:0:0:1")}};
    ADD(KRAFT_QUOTA, client_quota_record, parts, 2, slice_of("request_percentage"), 2.5, false);
    save(kafka, SEGMENT(0));
    assert_string_equal(outcome(kafka), "user=ann\nclient-id@0 request_percentage=2.5;");
    ADD(KRAFT_QUOTA, client_quota_record, parts + 1, 2, slice_of("request_percentage"), 0, true);
    ADD(KRAFT_QUOTA, client_quota_record, parts + 3, 1, slice_of("connection_creation_rate"), 9,
        false);
    save(kafka, SEGMENT(0));
    assert_string_equal(outcome(kafka), "ip=::1@0 connection_creation_rate=9;");
}

/* Apache Kafka was killed between making the file of leader epochs and filling it. */
TEST(an_empty_file_of_epochs_is_no_damage_and_a_wrong_id_is)
{
    struct kafka *kafka = *state;
    topic_add(kafka, "orders", 1);
    save(kafka, SEGMENT(0));
    partition_make(kafka, 1);
    text_put(kafka, "orders-0/leader-epoch-checkpoint", "");
    assert_string_equal(outcome(kafka), "orders@4;");
    text_put(kafka, "orders-0/partition.metadata", "version: 0\ntopic_id: nonsense");
    assert_says(kafka, "refused: orders-0");
}

/* An operator who has accepted `metadata` must not lose it to a shortage. */
TEST(refused_memory_is_no_doubt)
{
    struct kafka *kafka = *state;
    mark_add(kafka, KRAFT_BEGIN);
    topic_add(kafka, "orders", 1);
    retention_add(kafka, "orders", "5");
    mark_add(kafka, KRAFT_END);
    save(kafka, SEGMENT(0));
    partition_make(kafka, 1);
    for (long countdown = 1;; countdown++) {
        struct takeover *takeover = NULL;
        struct failure failure = {0};
        memory_fault_arm(countdown);
        enum error error = survey(kafka, &takeover, &failure);
        bool was_refused = memory_fault_fired();
        memory_fault_arm(-1);
        if (error == ERROR_NONE)
            assert_true(!doubts_refuse(takeover_doubts(takeover)) &&
                        takeover->steps->pair_count == 1);
        else
            assert_true(was_refused && error == ERROR_OUT_OF_MEMORY);
        takeover_free(takeover);
        if (!was_refused) {
            assert_true(countdown > 10);
            break;
        }
    }
}
