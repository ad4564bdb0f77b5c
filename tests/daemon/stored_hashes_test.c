/* SPDX-License-Identifier: Apache-2.0 */
/* Hashes that are stored, or sent to nodes of another release, have the values of release 0.7.0. */
#include "group/streams/topology.h"
#include "mirror/state/ledger.h"
#include "page/history.h"
#include "replicate/core/bootstrap.h"
#include "tests/test.h"

TEST(the_id_in_a_mirrors_ledger)
{
    uint64_t id = ledger_id(CATALOG_RESOURCE_TOPIC, slice_of("orders"), slice_of("retention.ms"));
    assert_int_equal(id, 0xcc08e37d00e99366);
}

TEST(the_hash_of_a_list_of_nodes)
{
    const struct bootstrap_address addresses[] = {{"b", 2}, {"a", 1}};
    assert_int_equal(bootstrap_list_hash(addresses, 2), 0xc0808ed7d8c9db19);
}

TEST(the_source_of_a_subtopology)
{
    struct uuid source = subtopology_source(slice_of("0"));
    assert_memory_equal(source.bytes, "0\0\0\0\0\0\0\0\xaf\x63\xad\x4c\x86\x01\x9c\xaf",
                        UUID_BYTES);
    source = subtopology_source(slice_of("subtopology-0"));
    assert_memory_equal(source.bytes, "subtopol\xb1\xe8\xe5\xd5\xe7\x32\x37\x91", UUID_BYTES);
}

TEST(the_key_of_a_series_on_the_status_page)
{
    assert_int_equal(history_key(HISTORY_GROUP_LAG, slice_of("billing")), 0x0305570295afd21c);
}
