/* SPDX-License-Identifier: Apache-2.0 */
/* A tiered topic that is larger than its node's disk. */
#include "backup/fixture.h"
#include "backup/tiers/state.h"
#include "base/reserve_file.h"
#include "handle/produce_fixture.h"
#include "tests/test.h"

#include <stdlib.h>

enum { BATCHES = 100, SETTLE_MS = 5000 };

struct fixture {
    struct simulated_store *store;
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

static const struct backup_status *status(struct fixture *f)
{
    return &backup_node_enter(f->node)->service.status;
}

static void reads_all(struct fixture *f)
{
    assert_string_equal(backup_node_read(f->node, "t", 0, false), f->all);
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

enum { DISK_BYTES = 16 << 20, MARGIN_BYTES = 3 << 20, ROOM_BYTES = 400000, MORE_THAN_FITS = 4000 };

static struct storage *disk_of(struct fixture *f)
{
    return backup_node_enter(f->node)->broker->storage;
}

static uint64_t used_bytes(struct fixture *f)
{
    struct storage_space space;
    assert_int_equal(storage_space(disk_of(f), &space), ERROR_NONE);
    return space.total_bytes - space.free_bytes;
}

static void file_make(struct fixture *f, const char *name, size_t size)
{
    static uint8_t zeros[DISK_BYTES];
    simulated_storage_guard(f->node->node.disk, false);
    assert_int_equal(storage_write_whole(disk_of(f), name, zeros, size), ERROR_NONE);
    simulated_storage_guard(f->node->node.disk, true);
}

/* ROOM_BYTES are free above the margin. */
static void leave_room(struct fixture *f)
{
    file_make(f, "ballast", DISK_BYTES - MARGIN_BYTES - ROOM_BYTES - used_bytes(f));
    simulated_storage_limit(f->node->node.disk, DISK_BYTES);
}

/* Retention's interval and the delete delay are the defaults. */
static int with_defaults(void **state)
{
    static const struct node_setting settings[] = {
        {"topicfs.backup.piece.bytes", "20000"}, {"topicfs.journal.bytes", "0"}, {0}};
    struct fixture *f = *state = calloc(1, sizeof *f);
    assert_non_null(f);
    f->store = simulated_store_new(1);
    f->node = backup_node_new(f->store, 1, settings);
    (void)backup_node_topic(f->node, "t", 1,
                            "remote.storage.enable=true internal.segment.bytes=20000 "
                            "local.retention.bytes=20000");
    return 0;
}

FIXTURE(with_defaults, finished);

TEST(new_pieces_free_the_disk_at_once)
{
    struct fixture *f = *state;
    backup_node_configure(f->node, "t", "topicfs.durability=replicated");
    backup_node_run(f->node, SETTLE_MS);
    uint64_t before = used_bytes(f);
    backup_node_fill(f->node, "t", 0, 1000);
    backup_node_run(f->node, SETTLE_MS);
    assert_in_range(used_bytes(f) - before, 20000, 100000);
}

TEST(a_writer_waits_for_a_slow_upload)
{
    struct fixture *f = *state;
    leave_room(f);
    backup_node_configure(f->node, NULL, "remote.log.manager.copy.max.bytes.per.second=20000");
    for (int i = 0; i < MORE_THAN_FITS; i += BATCHES) {
        backup_node_fill(f->node, "t", 0, BATCHES);
        assert_true(used_bytes(f) < DISK_BYTES - MARGIN_BYTES + 20000);
    }
    assert_int_equal(backup_node_offsets(f->node, "t", 0).log_start_offset, 0);
    assert_true(local_start(f) > MORE_THAN_FITS / 2);
}

TEST(writers_are_refused_in_the_end_and_leave_room)
{
    struct fixture *f = *state;
    struct backup *backup = backup_node_enter(f->node);
    struct partition_tiers *seam = &backup->tiers->seam;
    size_t most = MARGIN_BYTES + ROOM_BYTES - 100;
    leave_room(f);
    assert_int_equal(seam->admit(seam, most, 0, false), ERROR_NONE);
    assert_int_equal(seam->admit(seam, most, 0, true), ERROR_PENDING);
    backup_node_run(f->node, 30000);
    assert_int_equal(seam->admit(seam, 2 * (size_t)ROOM_BYTES, 0, true), ERROR_NONE);
    assert_int_equal(seam->admit(seam, most, 0, true), ERROR_DISK_FULL);
    assert_int_equal(seam->admit(seam, 100, 0, true), ERROR_NONE);
}

static void appended(struct partition_append *append)
{
    (void)append;
}

/* The upload needs the end of the transaction, and the writer needs the upload. */
TEST(a_marker_passes_a_waiting_writer)
{
    struct fixture *f = *state;
    struct backup_producer producer = backup_node_producer(f->node, "id");
    (void)backup_node_produce_in(f->node, &producer, "t", 0, "open");
    leave_room(f);
    file_make(f, "more", 2 * (size_t)ROOM_BYTES);
    backup_node_run(f->node, SETTLE_MS);
    backup_node_enter(f->node)->tiers->room_credit = 0; /* Or it would not ask the disk yet. */
    struct buffer *batch = batch_make_idempotent(1, producer.id + 1, 0, 0);
    struct partition_append append = {.batch = batch->data,
                                      .size = batch->size,
                                      .facts.offsets_in_order = true,
                                      .acks = -1,
                                      .timeout_ms = 60000,
                                      .done = appended};
    assert_int_equal(batch_header_read(batch->data, batch->size, &append.facts.header), ERROR_NONE);
    partition_append(partition_of(f, 0), &append);
    backup_node_end(f->node, &producer, true);
    backup_node_run(f->node, 1000);
    assert_true(append.is_held);
    assert_int_equal(backup_node_offsets(f->node, "t", 0).last_stable_offset, 2);
    partition_append_cancel(&append);
    backup_node_run(f->node, 1000);
    assert_int_equal(append.error, ERROR_INTERRUPTED);
    buffer_unref(batch);
}

TEST(a_full_disk_frees_itself)
{
    struct fixture *f = *state;
    backup_node_configure(f->node, "t", "local.retention.bytes= local.retention.ms=100000");
    backup_node_fill(f->node, "t", 0, 1000);
    f->all = strdup(backup_node_read(f->node, "t", 0, false));
    (void)backup_node_checkpoint(f->node);
    assert_int_equal(local_start(f), 0);
    file_make(f, RESERVE_FILE_NAME, 50000);
    simulated_storage_limit(f->node->node.disk, used_bytes(f));
    backup_node_run(f->node, 400000);
    assert_true(local_start(f) >= 800);
    reads_all(f);
}

TEST(the_cache_gives_way_to_records)
{
    struct fixture *f = *state;
    (void)backup_node_topic(f->node, "plain", 1, "");
    backup_node_fill(f->node, "t", 0, MORE_THAN_FITS);
    backup_node_run(f->node, SETTLE_MS);
    leave_room(f);
    (void)backup_node_read(f->node, "t", 0, false);
    backup_node_run(f->node, SETTLE_MS);
    assert_in_range(status(f)->cache_bytes, MARGIN_BYTES / 48, ROOM_BYTES / 3);
    backup_node_fill(f->node, "plain", 0, 2000);
    assert_true(status(f)->cache_bytes <= MARGIN_BYTES / 64);
}
