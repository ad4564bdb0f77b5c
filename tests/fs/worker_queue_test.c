/* SPDX-License-Identifier: Apache-2.0 */
/* The files of a queue when memory runs out: the Nth allocation is refused, for every N. */
#include "base/memory.h"
#include "fs/kernel_fixture.h"
#include "group/group.h"
#include "share/member_fixture.h"
#include "tests/test.h"

#include <fcntl.h>
#include <stdio.h>

enum { LINE_BYTES = 256, SETTLE_MS = 1000, LOCK_MS = 30000, STEP_MS = 100 };

/* Reads one record of claim and acknowledges it. Gives 0 or an errno. */
static int claim_and_ack(struct share_rig *rig, struct kernel *kernel, const char *expected)
{
    fuse_ino_t node;
    struct fuse_file_info info;
    int error = kernel_path(kernel, ".groups/g/orders/claim", &node);
    if (error != 0)
        return error;
    error = kernel_open(kernel, node, O_RDONLY, &info);
    if (error == 0) {
        struct fuse_req *read = request_new(kernel);
        info.lock_owner = 1; /* As for read(2): a stream refuses the page cache. */
        kernel->ops.read(read, node, LINE_BYTES, 0, &info);
        /* A record whose answer was lost comes again when its lock has timed out. */
        for (int ms = 0; read->answers == 0 && ms < 2 * LOCK_MS; ms += STEP_MS)
            rig_run_for(rig, STEP_MS);
        error = request_finish(read);
        if (error == 0)
            assert_memory_equal(read->bytes, expected, strlen(expected));
        request_free(read);
        if (error == 0) {
            char line[LINE_BYTES];
            (void)snprintf(line, sizeof line, "ack %s\n", expected);
            error = kernel_append(kernel, ".groups/g/orders/ack", line);
        }
        kernel_release(kernel, node, &info);
    }
    kernel_forget(kernel, node);
    rig_run_for(rig, SETTLE_MS);
    return error;
}

static bool starts_at(struct kernel *kernel, long offset)
{
    char shown[LINE_BYTES], expected[LINE_BYTES];
    (void)snprintf(expected, sizeof expected, "%ld\n", offset);
    return kernel_cat(kernel, ".groups/g/orders/0", shown, sizeof shown) == 0 &&
           strcmp(shown, expected) == 0;
}

FIXTURE(share_rig_setup, share_rig_teardown);

TEST(no_record_is_lost_for_lack_of_memory)
{
    struct share_rig *rig = *state;
    struct kernel kernel;
    assert_true(group_coordinator_change_over(rig->f->broker.groups));
    fixture_set(rig->f, "offsets.topic.num.partitions", "1");
    for (int32_t i = 0; i < MEMBER_PARTITIONS_MAX; i++) /* The first join sets it up. */
        rig_delete_state(rig, i);
    kernel_mount(&kernel, rig->f, "");
    assert_int_equal(kernel_mkdir_in(&kernel, ".groups", "g"), 0);
    assert_int_equal(kernel_append(&kernel, ".groups/g/.type", "share\n"), 0);
    for (long offset = 0, fired = 1; fired; offset++) {
        char id[LINE_BYTES];
        (void)snprintf(id, sizeof id, "0:%ld\t", offset);
        fixture_append(rig->f, "orders", 0, 1, -1);
        memory_fault_arm(offset);
        int error = claim_and_ack(rig, &kernel, id);
        fired = memory_fault_fired();
        memory_fault_arm(-1);
        if (error != 0) {
            assert_true(fired);
            if (!starts_at(&kernel, offset + 1))
                assert_int_equal(claim_and_ack(rig, &kernel, id), 0);
        }
        assert_true(starts_at(&kernel, offset + 1));
    }
    kernel_umount(&kernel);
}
