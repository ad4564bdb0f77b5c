/* SPDX-License-Identifier: Apache-2.0 */
/* What /proc/self/mountinfo says about a path. */
#include "fs/kernel/mount_point.h"
#include "tests/test.h"

#include <stdlib.h>
#include <unistd.h>

static const char mountinfo[] = "22 1 254:0 / / rw,relatime shared:1 - ext4 /dev/vda rw\n"
                                "40 22 0:39 / /mnt/kafka rw,nosuid,nodev shared:7 master:2 - "
                                "fuse.topicfs topicfs rw,user_id=0\n"
                                "41 22 0:40 / /mnt/other rw - fuse.sshfs host: rw\n"
                                "42 22 0:41 / /mnt/with\\040blank rw - fuse.topicfs topicfs rw\n"
                                "45 22 0:44 / /mnt/prod ro - fuse.topicfs broker:9092 ro\n"
                                "43 22 0:42 / /mnt/twice rw - fuse.topicfs topicfs rw\n"
                                "44 43 0:43 / /mnt/twice rw - tmpfs tmpfs rw\n";

TEST(the_topmost_mount_is_found)
{
    struct mount_point found = mount_point_parse(mountinfo, "/mnt/kafka");
    assert_true(found.is_mounted);
    assert_true(found.is_ours);
    assert_true(found.is_of_node);
    found = mount_point_parse(mountinfo, "/mnt/prod");
    assert_true(found.is_ours);
    assert_false(found.is_of_node);
    found = mount_point_parse(mountinfo, "/mnt/other");
    assert_true(found.is_mounted);
    assert_false(found.is_ours);
    found = mount_point_parse(mountinfo, "/mnt/with blank");
    assert_true(found.is_ours);
    found = mount_point_parse(mountinfo, "/mnt/twice");
    assert_true(found.is_mounted);
    assert_false(found.is_ours);
    assert_false(mount_point_parse(mountinfo, "/mnt/kafka2").is_mounted);
    assert_false(mount_point_parse(mountinfo, "/mnt").is_mounted);
    assert_false(mount_point_parse("", "/mnt").is_mounted);
}

TEST(a_mount_on_a_directory_above_hides_a_mount)
{
#define HIDDEN                                                                                     \
    "22 22 254:0 / / rw - ext4 /dev/vda rw\n"                                                      \
    "40 22 0:39 / /mnt/kafka rw - fuse.topicfs topicfs rw\n"                                       \
    "41 22 0:40 / /mnt rw - tmpfs tmpfs rw\n"
    assert_false(mount_point_parse(HIDDEN, "/mnt/kafka").is_mounted);
    assert_true(mount_point_parse(HIDDEN, "/mnt").is_mounted);
    assert_true(mount_point_parse(HIDDEN, "/").is_mounted);
    static const char again[] = HIDDEN "42 41 0:41 / /mnt/kafka rw - fuse.topicfs topicfs rw\n";
    assert_true(mount_point_parse(again, "/mnt/kafka").is_of_node);
#undef HIDDEN
}

/* A mount that was moved stands before its parent. A mount on the root is not entered. */
TEST(the_order_of_the_lines_hides_nothing)
{
    static const char moved[] = "40 41 0:39 / /mnt/kafka rw - fuse.topicfs topicfs rw\n"
                                "41 22 0:40 / /mnt rw - tmpfs tmpfs rw\n"
                                "42 41 0:41 / /mnt/kaf rw - tmpfs tmpfs rw\n"
                                "22 1 254:0 / / rw - ext4 /dev/vda rw\n"
                                "43 22 0:42 / / rw - tmpfs tmpfs rw\n";
    assert_true(mount_point_parse(moved, "/mnt/kafka").is_of_node);
}

/* Lines that are cut off or odd are passed over. */
TEST(odd_lines_are_no_mounts)
{
    static const char *const odd[] = {
        "22",   "22 1 254:0 / /mnt/kafka",       "22 1 254:0 / /mnt/kafka rw -",
        "\n\n", "22 1 254:0 / /mnt/kafka rw - ", "22 1 0:1 / /mnt\\04"};
    for (size_t i = 0; i < sizeof odd / sizeof odd[0]; i++)
        assert_false(mount_point_parse(odd[i], "/mnt/kafka").is_mounted);
}

/* Unless it is to be covered. */
TEST(a_directory_that_is_not_empty_is_refused)
{
    char directory[] = "/tmp/topicfs-mount-point-XXXXXX", path[64], found[256];
    struct failure failure = {0};
    assert_non_null(mkdtemp(directory));
    assert_int_equal(mount_point_prepare(directory, false, found, sizeof found, &failure),
                     ERROR_NONE);
    assert_string_equal(found, directory);

    (void)snprintf(path, sizeof path, "%s/file", directory);
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    (void)fclose(file);
    assert_int_equal(mount_point_prepare(directory, false, found, sizeof found, &failure),
                     ERROR_NOT_EMPTY);
    assert_non_null(strstr(failure.where, "is not empty, it holds file"));
    assert_int_equal(mount_point_prepare(directory, true, found, sizeof found, NULL), ERROR_NONE);
    assert_int_equal(mount_point_prepare(path, false, found, sizeof found, NULL), ERROR_NOT_FOUND);
    (void)unlink(path);
    (void)rmdir(directory);
    assert_int_equal(mount_point_prepare(directory, false, found, sizeof found, NULL),
                     ERROR_NOT_FOUND);
}
