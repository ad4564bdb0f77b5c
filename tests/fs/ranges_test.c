/* SPDX-License-Identifier: Apache-2.0 */
/* The ranges of `.parquet` are bounded, and the same wherever a log starts. Their names and their
 * saved form survive any damage. */
#include "fs/kinds/tables/ranges.h"
#include "tests/test.h"

#define APRIL_MS INT64_C(1775001600000)
enum { DAY_MS = 86400000, MIB = 1 << 20 };

static const uint8_t zeros[8192];

static void fill(struct ranges *ranges, int64_t start, int64_t end)
{
    ranges_reset(ranges, start);
    for (int64_t offset = start; offset < end; offset++) {
        const struct record record = {.offset = offset,
                                      .timestamp = APRIL_MS + offset / 7000 * DAY_MS,
                                      .value =
                                          slice_from(zeros, (size_t)offset * 77 % sizeof zeros)};
        assert_int_equal(ranges_add(ranges, &record), ERROR_NONE);
    }
}

TEST(final_names_do_not_depend_on_the_ends_of_the_log)
{
    struct ranges whole = {0}, part = {0};
    fill(&whole, 0, 40000);
    for (int64_t start = 1; start < 20000; start += 6999) {
        uint32_t finals = 0;
        fill(&part, start, start + 20000);
        assert_int_equal(ranges_name(&part, 0, 0, 1).standing, TABLE_OLD);
        assert_int_equal(part.stretches[0].first, start);
        for (uint32_t i = 1; i < part.count; i++) {
            assert_int_equal(part.stretches[i].first, part.stretches[i - 1].last + 1);
            if (ranges_name(&part, i, 0, 1).standing != TABLE_FINAL)
                continue;
            assert_non_null(memmem(whole.stretches, whole.count * sizeof(struct stretch),
                                   &part.stretches[i], sizeof(struct stretch)));
            finals++;
        }
        assert_true(finals >= 2);
    }
    ranges_reset(&whole, 0);
    ranges_reset(&part, 0);
}

TEST(ranges_are_bounded_if_every_nth_record_is_large)
{
    static const int64_t periods[] = {1, 2, 3, 10, 16, 100};
    for (size_t i = 0; i < sizeof periods / sizeof periods[0]; i++) {
        size_t bytes = 0;
        for (int64_t offset = 0; offset < 200000; offset++) {
            const struct record record = {.offset = offset,
                                          .value.size = offset % periods[i] == 0 ? MIB : 10};
            bytes = range_cut_behind(&record) == CUT_RANGE ? 0 : bytes + record.value.size;
            assert_true(bytes < 256 * MIB);
        }
    }
}

TEST(wild_times_do_not_stop_the_daily_ranges)
{
    const int64_t wild[] = {APRIL_MS + INT64_C(20000) * DAY_MS,
                            APRIL_MS + INT64_C(365) * DAY_MS,
                            APRIL_MS * 1000000,
                            INT64_MIN,
                            INT64_MAX,
                            -1,
                            APRIL_MS};
    struct ranges ranges = {0};
    struct record record = {0};
    for (int64_t day = 0; day < 30; day++) {
        uint32_t before = ranges.count;
        for (size_t i = 0; i < 2 * (sizeof wild / sizeof wild[0]); i++, record.offset++) {
            record.timestamp = i % 2 == 0 ? APRIL_MS + day * DAY_MS : wild[i / 2];
            assert_int_equal(ranges_add(&ranges, &record), ERROR_NONE);
        }
        assert_int_equal(ranges.count - before, day == 0 ? 3 : 1);
    }
    ranges_reset(&ranges, 0);
}

TEST(only_the_lowest_ids_are_kept)
{
    struct ranges ranges = {0};
    struct used_tags *tags = &ranges.tags[0];
    for (int32_t i = 0; i < 1009; i++)
        assert_int_equal(used_tags_add(tags, &(struct schema_tag){.id = i * 37 % 1009 + 1}, i),
                         ERROR_NONE);
    assert_int_equal(tags->count, USED_TAGS_MAX);
    for (uint32_t i = 0; i < tags->count; i++)
        assert_int_equal(tags->each[i].tag.id, i + 1);
    used_tags_trim(tags, 1);
    assert_int_equal(tags->each[0].tag.id, 2);
    ranges_reset(&ranges, 0);
}

TEST(only_whole_ranges_are_loaded)
{
    struct ranges ranges = {0}, loaded = {0};
    struct text bytes = {0};
    fill(&ranges, 6000, 9000);
    ranges_save(&ranges, &bytes);
    for (size_t size = 0; size <= bytes.size; size++)
        assert_int_equal(ranges_load(&loaded, slice_from(bytes.bytes, size)), size == bytes.size);
    assert_memory_equal(&loaded.head, &ranges.head, sizeof ranges.head);
    assert_memory_equal(loaded.stretches, ranges.stretches, ranges.count * sizeof(struct stretch));
    text_done(&bytes);
    ranges_reset(&ranges, 0);
    ranges_reset(&loaded, 0);
}

TEST(a_name_has_one_spelling)
{
    char text[TABLE_NAME_BYTES], again[TABLE_NAME_BYTES];
    const struct table_name longest = {INT32_MAX - 1, INT64_MAX - 2, INT64_MAX - 1, 10, 11,
                                       TABLE_OLD};
    struct table_name name;
    assert_true(table_name_parse(table_name_print(&longest, text), &name));
    assert_int_equal(name.standing, TABLE_OLD);
    for (size_t at = strlen(text); at-- > 0;) {
        for (int byte = 0; byte < 256; byte++) {
            (void)table_name_print(&longest, text);
            text[at] = (char)byte;
            if (!table_name_parse(text, &name))
                continue;
            assert_string_equal(table_name_print(&name, again), text);
            assert_true(name.partition >= 0 && name.first >= 0 && name.last < INT64_MAX);
        }
    }
}
