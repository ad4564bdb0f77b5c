/* SPDX-License-Identifier: Apache-2.0 */
/* Which texts name a cluster, and which clusters a configured name fits. */
#include "base/cluster_name.h"
#include "tests/test.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

TEST(names_are_plain_and_bounded)
{
    static const char *const good[] = {"MkU3OEVBNTcwNTJENDM2Qk", "abc", "my cluster", "YQ=="};
    static const char *const bad[] = {"a\nb", "a\"b", "a\\b", "caf\xc3\xa9"};
    struct cluster_name name;
    for (size_t i = 0; i < sizeof good / sizeof *good; i++) {
        assert_true(cluster_name_read(slice_of(good[i]), &name));
        assert_string_equal(name.text, good[i]);
        assert_false(cluster_name_read(slice_of(bad[i]), &name));
    }
    char longest[CLUSTER_NAME_BYTES];
    memset(longest, 'a', sizeof longest);
    assert_true(cluster_name_read(slice_from(longest, sizeof longest - 1), &name));
    assert_false(cluster_name_read(slice_from(longest, sizeof longest), &name));
}

TEST(a_cluster_without_a_name_goes_by_its_uuid)
{
    const struct cluster_name none = {0}, shop = {"shop"}, as_uuid = {"5L6g3nShT-eMCtK--X86sw"};
    struct uuid id;
    assert_true(uuid_from_text(as_uuid.text, &id));
    assert_true(cluster_name_fits(&as_uuid, &none, &id));
    assert_true(cluster_name_fits(&none, &shop, &id));
    assert_true(cluster_name_fits(&shop, &shop, &id));
    assert_false(cluster_name_fits(&shop, &none, &id));
    assert_false(cluster_name_fits(&as_uuid, &shop, &id));
}
