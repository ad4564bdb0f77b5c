/* SPDX-License-Identifier: Apache-2.0 */
/* See old_disks.h. */
#include "backup/old_disks.h"

#include "catalog/survivors.h"
#include "health/backup_state.h"
#include "health/lines_text.h"
#include "replicate/engine/stored_metadata.h"
#include "sim/simulated_disk.h"

#include <cmocka.h>

struct simulated_storage *snapshot(struct backup_node *node)
{
    backup_node_stop(node);
    struct simulated_storage *copy = simulated_disk_copy(node->node.disk, 7);
    backup_node_start(node);
    return copy;
}

void go_back(struct backup_node *node, struct simulated_storage *copy)
{
    backup_node_crash(node, NODE_KILLED);
    simulated_storage_free(node->node.disk);
    node->node.disk = simulated_disk_copy(copy, 8);
}

void recover(struct backup_node *node, struct simulated_storage *copy, bool refills)
{
    const struct engine_member member = {
        .id = NODE_ID + 1, .address = "localhost:9092", .role = ENGINE_VOTER};
    struct stored_metadata stored;
    struct catalog *catalog;
    go_back(node, copy);
    struct storage *disk = simulated_storage_seam(node->node.disk);
    assert_int_equal(catalog_new(node->bucket->executor, &catalog), ERROR_NONE);
    assert_int_equal(stored_metadata_read(disk, "metadata", NULL, catalog, &stored, NULL),
                     ERROR_NONE);
    if (refills)
        assert_int_equal(survivors_await_refill(catalog), ERROR_NONE);
    assert_int_equal(survivors_take_over(catalog, &(int32_t){NODE_ID}, 1, (int64_t)stored.term),
                     ERROR_NONE);
    assert_int_equal(storage_rename(disk, "metadata", "before"), ERROR_NONE);
    assert_int_equal(stored_metadata_write(disk, "metadata", catalog, &member, 1, NULL),
                     ERROR_NONE);
    catalog_free(catalog);
    backup_node_start(node);
}

bool health_has(struct backup_node *node, const char *words)
{
    struct text text = {0};
    lines_text(backup_write_health, &text, backup_node_enter(node)->broker);
    bool has = text.size > 0 && strstr(text.bytes, words) != NULL;
    text_done(&text);
    return has;
}
