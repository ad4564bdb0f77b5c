/* SPDX-License-Identifier: Apache-2.0 */
/* A packed table against a plain array. */
#include "log/packed_table.h"

#include "base/memory.h"
#include "log/fixture.h"
#include "tests/test.h"

enum { ROWS_MAX = 1000, COLUMNS = 3 };

static int64_t rows[ROWS_MAX][COLUMNS];

static void rows_compare(const struct packed_table *table)
{
    for (uint32_t i = 0; i < table->count; i++) {
        for (uint32_t column = 0; column < COLUMNS; column++)
            assert_int_equal(packed_table_at(table, i, column), rows[i][column]);
        assert_int_equal(packed_table_find(table, 0, rows[i][0] - 1), i);
    }
    assert_int_equal(packed_table_find(table, 0, INT64_MAX), table->count);
}

/* Numbers of each width, through cuts and refused memory. */
TEST(rows_come_back)
{
    struct random random;
    random_seed(&random, 1);
    for (int bits = 0; bits < 64; bits++) {
        struct packed_table table = {0};
        for (int step = 0; step < 12; step++) {
            uint32_t count = (uint32_t)random_below(&random, (ROWS_MAX - table.count) / 4 + 1);
            memory_fault_arm((long)random_below(&random, 4));
            if (packed_table_reserve(&table, COLUMNS, count) != ERROR_NONE)
                count = 0;
            memory_fault_arm(-1);
            for (; count > 0; count--) {
                int64_t *row = rows[table.count];
                row[0] = 2 * (int64_t)table.count;
                row[1] = (int64_t)random_below(&random, UINT64_C(1) << bits);
                row[2] = bits % 2 == 0 ? -7 : table.count % 2 == 0 ? INT64_MIN : row[1];
                packed_table_append(&table, row);
            }
            if (step % 5 == 4)
                packed_table_truncate(&table, (uint32_t)random_below(&random, table.count + 1));
            rows_compare(&table);
        }
        packed_table_done(&table);
    }
}
