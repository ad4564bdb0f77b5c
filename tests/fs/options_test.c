/* SPDX-License-Identifier: Apache-2.0 */
/* -o: every option, and refusals that name what they refuse. */
#include "fs/tree/options.h"
#include "tests/test.h"

#include <string.h>

TEST(every_option_is_read)
{
    struct mount_options options = mount_options_default(false);
    assert_int_equal(options.acks, -1);
    assert_false(options.allow_other);
    assert_true(mount_options_default(true).allow_other);

    assert_int_equal(mount_options_parse("acks=1,isolation=read_uncommitted,internal=show,,"
                                         "allow_other,ro,crlf=strip,timeo=5",
                                         &options, NULL),
                     ERROR_NONE);
    assert_int_equal(options.acks, 1);
    assert_true(options.read_uncommitted);
    assert_true(options.internal_shown);
    assert_true(options.allow_other);
    assert_true(options.read_only);
    assert_int_equal(options.carriage, CARRIAGE_STRIP);
    assert_int_equal(options.write_timeout_ms, 5000);

    assert_int_equal(mount_options_parse("rmdir=empty,nonempty,inotify=on", &options, NULL),
                     ERROR_NONE);
    assert_true(options.removes_empty_only);
    assert_true(options.covers);
    assert_int_equal(options.inotify, INOTIFY_ON);

    assert_int_equal(mount_options_parse("acks=all,rw,cache_size=3g", &options, NULL), ERROR_NONE);
    assert_int_equal(options.cache_bytes, INT64_C(3) << 30);
    assert_int_equal(options.acks, -1);
    assert_false(options.read_only);
}

/* As mount(8) calls a type's helper for a line of fstab. */
TEST(what_fstab_holds_is_accepted)
{
    struct mount_options options = mount_options_default(false);
    assert_int_equal(mount_options_parse("rw,dev,suid,nofail,_netdev,noatime,acks=1,"
                                         "x-systemd.requires=network-online.target",
                                         &options, NULL),
                     ERROR_NONE);
    assert_int_equal(options.acks, 1);
}

/* A typing error does not mount with something else than was asked for. */
TEST(an_unknown_option_is_refused_by_name)
{
    static const char *const refused[] = {"akcs=1",
                                          "acks=2",
                                          "acks",
                                          "ro=1",
                                          "timeo=0",
                                          "timeo=",
                                          "timeo=1x",
                                          "timeo=99999999",
                                          "cache_size=1K",
                                          "cache_size=2GB",
                                          "cache_size=9999999T"};
    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++) {
        struct mount_options options = mount_options_default(false);
        struct failure failure = {0};
        char text[64] = "ro,";
        strncat(text, refused[i], 40);
        assert_int_equal(mount_options_parse(text, &options, &failure), ERROR_INVALID_CONFIG);
        assert_non_null(strstr(failure.where, refused[i]));
        assert_false(options.read_only);
    }
}
