/* SPDX-License-Identifier: Apache-2.0 */
/* Files that are read from scripted brokers: over a change of the leader, and with damage. */
#include "cluster_fixture.h"

#include "client/assignor.h"
#include "client/consumer.h"
#include "fs/kernel_fixture.h"
#include "record/build.h"
#include "tests/record/old_samples.h"
#include "tests/test.h"
#include "wire/api_describe_groups.h"
#include "wire/api_fetch.h"
#include "wire/api_join_group.h"
#include "wire/api_list_offsets.h"
#include "wire/api_offset_commit.h"
#include "wire/api_offset_fetch.h"
#include "wire/api_share_fetch.h"
#include "wire/api_share_group_heartbeat.h"
#include "wire/api_sync_group.h"

#include <errno.h>
#include <fcntl.h>

#define ONE(array) (array##_count = 1, (array) = arena_allocate(&call->arena, sizeof *(array)))

enum { RECORDS_MAX = 16, DAMAGED = 2, LEADER = 2, LINE_BYTES = 2, TEXT_BYTES = 1 << 12 };

/* What is wrong at the offset DAMAGED. */
enum damage { SOUND, REFUSED, CHECKSUM, MAGIC, NEGATIVE_OFFSET, OLD_MESSAGE, STUCK, LOOK_REFUSED };

/* The topic "orders" has one partition. Each batch has one record, whose value is a letter. */
static struct {
    struct cluster_fixture *f;
    struct broker_fixture node;
    struct kernel kernel;
    struct text log;
    size_t positions[RECORDS_MAX + 1];
    int64_t end;
    enum damage damage;
    int64_t acquired; /* The queue's next offset. */
    char text[TEXT_BYTES];
} world;

/* ---- the brokers ---- */

static void batch_add(struct slice value)
{
    struct batch_builder builder;
    struct buffer *batch;
    struct batch_options options = batch_options_default();
    struct record record = {world.end, 1000, SLICE_NULL, value, SLICE_EMPTY, 0};
    enum damage damage = world.end == DAMAGED ? world.damage : SOUND;
    options.base_offset = world.end;
    batch_builder_init(&builder, &options);
    assert_int_equal(batch_builder_append(&builder, &record), ERROR_NONE);
    assert_int_equal(batch_builder_finish(&builder, NULL, &batch), ERROR_NONE);
    batch_builder_done(&builder);
    batch->data[BATCH_CRC_AT] ^= damage == CHECKSUM;
    if (damage == MAGIC)
        batch->data[BATCH_MAGIC_AT]++;
    if (damage == NEGATIVE_OFFSET)
        batch_set_base_offset(batch->data, -3);
    text_add_bytes(&world.log, batch->data, batch->size);
    buffer_unref(batch);
}

static void records_add(const char *letters)
{
    for (; *letters != '\0'; letters++) {
        if (world.end == DAMAGED && world.damage == OLD_MESSAGE) {
            old_message_add(&world.log, 1, 0, world.end, SLICE_NULL, slice_from(letters, 1));
            world.log.bytes[world.log.size - 1] ^= 1;
        } else {
            batch_add(slice_from(letters, 1));
        }
        world.positions[++world.end] = world.log.size;
    }
}

static struct slice batches_of(int64_t from, int64_t to)
{
    return slice_from(world.log.bytes + world.positions[from],
                      world.positions[to] - world.positions[from]);
}

static void offsets_serve(struct call *call, const struct list_offsets_request *body,
                          struct list_offsets_response *response)
{
    int64_t asked = body->topics->partitions->timestamp;
    ONE(response->topics)->name = body->topics->name;
    ONE(response->topics->partitions)->offset = asked == CLIENT_OFFSET_LATEST ? world.end : 0;
    if (world.damage == LOOK_REFUSED)
        response->topics->partitions->error_code = error_to_kafka(ERROR_CORRUPT_MESSAGE);
}

static enum error fetch_serve(struct call *call, const struct fetch_request *body,
                              struct fetch_response *response)
{
    int64_t offset = body->topics->partitions->fetch_offset;
    bool stops = world.damage == REFUSED || world.damage == STUCK;
    ONE(response->responses)->topic_id = body->topics->topic_id;
    struct fetch_response_partition_data *data = ONE(response->responses->partitions);
    fetch_response_partition_data_init(data);
    data->high_watermark = data->last_stable_offset = world.end;
    if (offset > world.end)
        data->error_code = error_to_kafka(ERROR_OFFSET_OUT_OF_RANGE);
    else if (world.damage == REFUSED && offset >= DAMAGED)
        data->error_code = error_to_kafka(ERROR_CORRUPT_MESSAGE);
    else
        data->records.data = stops ? batches_of(offset < DAMAGED ? offset : 0, DAMAGED)
                                   : batches_of(offset, world.end);
    return offset == world.end && body->max_wait_ms > 0 ? ERROR_PENDING : ERROR_NONE;
}

static void share_fetch_serve(struct call *call, const struct share_fetch_request *body,
                              struct share_fetch_response *response)
{
    response->acquisition_lock_timeout_ms = 30000;
    if (body->max_records == 0 || body->topics_count == 0)
        return;
    ONE(response->responses)->topic_id = body->topics->topic_id;
    struct share_fetch_response_partition_data *data = ONE(response->responses->partitions);
    data->records.data = SLICE_EMPTY;
    if (world.damage == REFUSED && world.acquired == DAMAGED) {
        data->error_code = error_to_kafka(ERROR_CORRUPT_MESSAGE);
        return;
    }
    data->records.data = batches_of(world.acquired, world.acquired + 1);
    *ONE(data->acquired_records) =
        (struct share_fetch_response_acquired_records){world.acquired, world.acquired, 1};
    world.acquired++;
}

/* "queue" is a share group, and every other group is a classic one. */
static void join_serve(struct call *call, const struct join_group_request *body,
                       struct join_group_response *response)
{
    if (slice_equals_text(body->group_id, "queue"))
        response->error_code = error_to_kafka(ERROR_INCONSISTENT_GROUP_PROTOCOL);
    response->member_id = response->leader = slice_of("me");
    response->protocol_name = slice_of(ASSIGNOR_NAME);
    response->generation_id = 1;
    ONE(response->members)->member_id = response->member_id;
    response->members->metadata = body->protocols->metadata;
}

static void group_serve(struct call *call, const void *request, void *response)
{
    const struct sync_group_request *sync = request;
    struct offset_fetch_response *offsets = response;
    struct offset_commit_response *commit = response;
    struct share_group_heartbeat_response *heartbeat = response;
    struct describe_groups_response *described = response;
    if (call->api->key == API_JOIN_GROUP) {
        join_serve(call, request, response);
    } else if (call->api->key == API_SYNC_GROUP) {
        ((struct sync_group_response *)response)->assignment = sync->assignments->assignment;
    } else if (call->api->key == API_DESCRIBE_GROUPS) {
        ONE(described->groups)->group_state = slice_of("Empty");
    } else if (call->api->key == API_OFFSET_FETCH) {
        ONE(offsets->groups);
        ONE(offsets->groups->topics)->name = slice_of("orders");
        ONE(offsets->groups->topics->partitions);
    } else if (call->api->key == API_OFFSET_COMMIT) {
        ONE(commit->topics);
        ONE(commit->topics->partitions);
    } else if (call->api->key == API_SHARE_GROUP_HEARTBEAT) {
        heartbeat->member_epoch = 1;
        heartbeat->heartbeat_interval_ms = 5000;
    }
}

static enum error serve(struct cluster_fixture *f, struct fake_broker *broker, struct call *call,
                        const void *request, void *response)
{
    (void)f, (void)broker;
    if (call->api->key == API_FETCH)
        return fetch_serve(call, request, response);
    if (call->api->key == API_LIST_OFFSETS)
        offsets_serve(call, request, response);
    else if (call->api->key == API_SHARE_FETCH)
        share_fetch_serve(call, request, response);
    else
        group_serve(call, request, response);
    return ERROR_NONE;
}

/* ---- the mount ---- */

static void world_begin(void **state, enum damage damage, const char *letters)
{
    struct cluster_fixture *f = *state;
    memset(&world, 0, sizeof world);
    world.f = f;
    world.damage = damage;
    records_add(letters);
    f->truth = (struct fake_view){0};
    f->serve = serve;
    struct fake_topic *topic = fake_topic_add(f, "orders", 1);
    topic->leader = LEADER;
    topic->replica_count = FAKE_BROKERS;
    assert_int_equal(cluster_fixture_open(f, KAFKA_NEWEST), ERROR_NONE);
    assert_int_equal(cluster_fixture_refresh(f, FOREIGN_TOPIC, "orders"), ERROR_NONE);
    world.node = (struct broker_fixture){.executor = f->executor, .broker = *f->broker};
    kernel_mount(&world.kernel, &world.node, "");
}

static void world_end(void)
{
    simulated_executor_run_for(world.f->executor, 60000);
    kernel_umount(&world.kernel);
    cluster_fixture_close(world.f);
    text_done(&world.log);
}

static struct fuse_req *read_begin(fuse_ino_t node, struct fuse_file_info *info, size_t position,
                                   size_t size)
{
    struct fuse_req *request = request_new(&world.kernel);
    info->lock_owner = 1; /* A read for the page cache has none, and gets all or nothing. */
    world.kernel.ops.read(request, node, size, (off_t)position, info);
    return request;
}

/* ---- a new leader ---- */

static struct fuse_req *slow_open_begin(fuse_ino_t node)
{
    struct fuse_file_info info = {.flags = O_RDONLY};
    struct fuse_req *request = request_new(&world.kernel);
    world.f->brokers[LEADER - 1].delay_ms = 100;
    world.kernel.ops.open(request, node, &info);
    simulated_executor_run_for(world.f->executor, 10);
    world.f->brokers[LEADER - 1].delay_ms = 0;
    assert_int_equal(request->answers, 0);
    return request;
}

FIXTURE(cluster_fixture_setup, cluster_fixture_teardown);

/* A broker is back before the mount knows its new epoch. Two look-ups of the partition's end are
 * then under way, one from each epoch, and the first brings a later end. */
TEST(look_ups_from_two_epochs_move_no_offset)
{
    for (int was_read = 0; was_read < 2; was_read++) {
        fuse_ino_t node;
        struct fuse_req *opens[2];
        world_begin(state, SOUND, "abc");
        if (was_read)
            assert_int_equal(kernel_cat(&world.kernel, "orders/0", world.text, TEXT_BYTES), 0);
        records_add("de");
        assert_int_equal(kernel_path(&world.kernel, "orders/0", &node), 0);
        opens[0] = slow_open_begin(node);
        world.f->truth.topics[0].leader_epoch += 2;
        assert_int_equal(cluster_fixture_refresh(world.f, FOREIGN_TOPIC, "orders"), ERROR_NONE);
        opens[1] = slow_open_begin(node);
        for (int i = 0; i < 2; i++) {
            assert_int_equal(request_finish(opens[i]), 0);
            kernel_release(&world.kernel, node, &opens[i]->info);
            request_free(opens[i]);
        }
        kernel_forget(&world.kernel, node);
        assert_int_equal(kernel_cat(&world.kernel, "orders/0", world.text, TEXT_BYTES), 0);
        assert_string_equal(world.text, "a\nb\nc\nd\ne\n");
        world_end();
    }
}

/* An election takes about as long as the wait for names and offsets. */
TEST(reads_wait_as_long_as_the_limit_for_records)
{
    static const char *const paths[] = {"orders/0", "orders/.all", "orders/.kv/all@-1h"};
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        fuse_ino_t node;
        struct fuse_file_info info;
        size_t size = 0, got;
        world_begin(state, SOUND, "ab");
        world.kernel.tree.options.answer_timeout_ms = 10000;
        assert_int_equal(kernel_path(&world.kernel, paths[i], &node), 0);
        assert_int_equal(kernel_open(&world.kernel, node, O_RDONLY, &info), 0);
        do {
            struct fuse_req *request = read_begin(node, &info, size, TEXT_BYTES);
            assert_int_equal(request_finish(request), 0);
            size += got = request->count;
            request_free(request);
        } while (got > 0);
        records_add("c");
        simulated_executor_run_for(world.f->executor, 2000);
        world.f->brokers[LEADER - 1].refuses = ERROR_LEADER_NOT_AVAILABLE;
        struct fuse_req *request = read_begin(node, &info, size, TEXT_BYTES);
        simulated_executor_run_for(world.f->executor, 15000);
        world.f->brokers[LEADER - 1].refuses = ERROR_NONE;
        assert_int_equal(request_finish(request), 0);
        assert_true(request->count > 0);
        request_free(request);
        kernel_release(&world.kernel, node, &info);
        kernel_forget(&world.kernel, node);
        world_end();
    }
}

/* ---- damage ---- */

static void assert_said(const char *path, const char *reason)
{
    assert_int_equal(kernel_cat(&world.kernel, ".errors", world.text, TEXT_BYTES), 0);
    if (strstr(world.text, reason) == NULL)
        fail_msg("%s: .errors lacks \"%s\":\n%s", path, reason, world.text);
}

/* Reads until the error, which has to be EBADMSG. The records before it are in world.text. */
static void read_to_damage(const char *path, size_t read_bytes)
{
    fuse_ino_t node;
    struct fuse_file_info info;
    int error = 0;
    assert_int_equal(kernel_path(&world.kernel, path, &node), 0);
    assert_int_equal(kernel_open(&world.kernel, node, O_RDONLY, &info), 0);
    for (size_t used = 0; error == 0;) {
        struct fuse_req *request = read_begin(node, &info, used, read_bytes);
        error = request_finish(request);
        if (error == 0) {
            assert_in_range(request->count, 1, TEXT_BYTES - used - 1);
            memcpy(world.text + used, request->bytes, request->count);
            used += request->count;
        }
        request_free(request);
    }
    if (error != EBADMSG)
        fail_msg("%s: %s", path, strerror(error));
    kernel_release(&world.kernel, node, &info);
    kernel_forget(&world.kernel, node);
}

static void assert_damage(void **state, enum damage damage, const char *path, const char *reason)
{
    /* A small read leaves the damaged batch to the next one, which has not fetched it. */
    static const size_t sizes[] = {LINE_BYTES, TEXT_BYTES};
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        world_begin(state, damage, "abcd");
        read_to_damage(path, sizes[i]);
        if (strcmp(world.text, "a\nb\n") != 0)
            fail_msg("%s gives \"%s\" before the error", path, world.text);
        assert_said(path, reason);
        world_end();
    }
}

static const char *const readers[] = {"orders/0", "orders/.follow/0@start", "orders/.all",
                                      "orders/.follow/all@start", ".groups/team/orders/next"};
static const char queue[] = ".groups/queue/orders/next";
static const char received[] =
    "orders/0, offset 2: this mount found a damaged batch among the records from broker 2";

TEST(damage_that_the_broker_finds_is_named)
{
    for (size_t i = 0; i < sizeof readers / sizeof readers[0]; i++)
        assert_damage(state, REFUSED, readers[i], "orders/0, offset 2: broker 2 found");
    assert_damage(state, REFUSED, queue, "orders/0, offset not known: broker 2 found");
}

TEST(damage_that_the_mount_finds_is_named)
{
    for (size_t i = 0; i < sizeof readers / sizeof readers[0]; i++) {
        assert_damage(state, CHECKSUM, readers[i], received);
        assert_damage(state, MAGIC, readers[i], received);
        assert_damage(state, OLD_MESSAGE, readers[i], received);
    }
    assert_damage(state, NEGATIVE_OFFSET, "orders/0", received);
    assert_damage(state, CHECKSUM, queue, received);
    assert_damage(state, MAGIC, queue, received);
}

TEST(answers_without_progress_are_named)
{
    assert_damage(state, STUCK, "orders/0", "orders/0, offset 2: this mount found only earlier");
}

TEST(damage_in_a_look_up_is_named)
{
    static const char *const paths[] = {"orders/0", "orders/0@-1h", "orders/.all"};
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        world_begin(state, LOOK_REFUSED, "abcd");
        assert_int_equal(kernel_cat(&world.kernel, paths[i], world.text, TEXT_BYTES), EBADMSG);
        assert_said(paths[i], "orders/0, offset not known: broker 2 found");
        world_end();
    }
}
