/* SPDX-License-Identifier: Apache-2.0 */
/* Keys go where Kafka's Java client sends them. */
#include "record/partitioner.h"
#include "tests/test.h"

/* Values of Kafka's UtilsTest.testMurmur2. */
TEST(hashes_are_kafkas)
{
    static const struct {
        const char *text;
        int32_t hash;
    } known[] = {
        {"21", -973932308},
        {"foobar", -790332482},
        {"a-little-bit-long-string", -985981536},
        {"a-little-bit-longer-string", -1486304829},
        {"lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8", -58897971},
        {"abc", 479470107},
    };
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
        assert_int_equal((int32_t)murmur2(slice_of(known[i].text)), known[i].hash);
}

TEST(a_key_has_one_partition_of_those_there_are)
{
    assert_int_equal(partition_of_key(slice_of("21"), 1), 0);
    /* toPositive(-973932308) % 7, and a hash that is positive already. */
    assert_int_equal(partition_of_key(slice_of("21"), 7), 1173551340 % 7);
    assert_int_equal(partition_of_key(slice_of("abc"), 1000), 107);
    assert_int_equal(partition_of_key(SLICE_EMPTY, 5), (murmur2(SLICE_EMPTY) & INT32_MAX) % 5);
}
