/* SPDX-License-Identifier: Apache-2.0 */
/* A replica here and another node give the same batches. tests/foreign/text_test.c has Kafka. */
#include "elsewhere_fixture.h"
#include "source_fixture.h"

#include "base/memory.h"

#include <cmocka.h>

static void assert_reads_from_any_offset(struct kernel *kernel)
{
    struct sample sample;
    for (int i = 0; i < 3; i++)
        assert_int_equal(kernel_append(kernel, "orders/0", "a\nb\n"), 0);
    for (int64_t offset = 0; offset <= 6; offset++) {
        assert_int_equal(sample_read(kernel, offset, &sample), ERROR_NONE);
        assert_non_null(strstr(sample.offsets, &"0 2 4 "[offset / 2 * 2]));
        assert_int_equal(sample.read.batches.text, 2 * offset);
        assert_int_equal(sample.read.batches.end_offset, 6);
    }
    assert_int_equal(sample.batch_count, 0);
    bool has_fired = true;
    for (long countdown = 0; has_fired; countdown++) {
        memory_fault_arm(countdown);
        enum error error = sample_read(kernel, 0, &sample);
        has_fired = memory_fault_fired();
        memory_fault_arm(-1);
        assert_true(has_fired || error == ERROR_NONE);
        assert_string_equal(sample.offsets, error == ERROR_NONE ? "0 2 4 " : "");
    }
}

static void a_replica_gives_the_batches_from_an_offset(void **state)
{
    struct kernel kernel;
    fixture_topic(*state, "orders", 1);
    kernel_mount(&kernel, *state, "");
    assert_reads_from_any_offset(&kernel);
    kernel_umount(&kernel);
}

static void another_node_gives_the_batches_from_an_offset(void **state)
{
    struct elsewhere e;
    fixture_topic(*state, "orders", 1);
    elsewhere_start(&e, *state, "");
    assert_reads_from_any_offset(&e.kernel);
    elsewhere_end(&e);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_BROKER(a_replica_gives_the_batches_from_an_offset),
        WITH_BROKER(another_node_gives_the_batches_from_an_offset),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
