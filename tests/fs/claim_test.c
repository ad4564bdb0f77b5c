/* SPDX-License-Identifier: Apache-2.0 */
/* Which claims of a schema are doubtful, and the evidence that decides them. */
#include "fs/formats/claim.h"

#include "base/byteorder.h"
#include "tests/test.h"

#define BYTES(text) slice_from(text, sizeof(text) - 1)
#define LONG "\0\0\0\0\1\x80\x86\1"
#define TIME "\0\0\1\xa2\3\4\5\6"

static bool is_doubtful(struct record record)
{
    struct schema_tag claim, tag;
    struct schema_datum datum;
    assert_true(claim_read(&record, true, &claim, &datum));
    assert_true(schema_envelope_read(&record, true, &tag, &datum));
    const struct schema_tag named = claim_tag(&claim);
    assert_memory_equal(&named, &tag, sizeof tag);
    return claim_is_doubtful(&claim) && claim_is_doubtful_key(&claim);
}

TEST(numbers_uuids_and_windows_are_doubtful)
{
    const struct slice keys[] = {
        BYTES(LONG),           BYTES(LONG TIME),       BYTES(LONG TIME "\0\0\0\0"),
        BYTES(LONG TIME TIME), BYTES("\0\0\0\1" TIME), BYTES("\0\0\0\0\1\x14\x41\xc3\xa9ghijklm")};
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++)
        assert_true(is_doubtful((struct record){.key = keys[i]}));
    assert_false(is_doubtful((struct record){.key = BYTES("\0\0\0\0\1\2")}));
    assert_false(is_doubtful((struct record){.key = BYTES("\0\0\0\0\1\x14order-1234")}));
}

TEST(a_header_may_be_left_over_from_another_record)
{
    uint8_t bytes[64];
    struct slice headers = slice_from(bytes, record_header_write(bytes, slice_of("__key_schema_id"),
                                                                 BYTES("\1ghijklmnopqrstuv")));
    assert_true(
        is_doubtful((struct record){.key = BYTES(LONG), .headers = headers, .header_count = 1}));
    assert_false(
        is_doubtful((struct record){.key = BYTES("\2"), .headers = headers, .header_count = 1}));
}

TEST(a_subject_is_kin_by_whole_words)
{
    assert_int_equal(kinship_of(slice_of("users-key"), "users", true), KIN_OWN);
    assert_int_equal(kinship_of(slice_of("users-key"), "eu.users-retry-1", true), KIN_NAMESAKE);
    assert_int_equal(kinship_of(slice_of("users-shop.Key"), "users", true), KIN_NAMESAKE);
    assert_int_equal(kinship_of(slice_of("users-old-key"), "users", true), KIN_STRANGER);
    assert_int_equal(kinship_of(slice_of("user-key"), "users", true), KIN_STRANGER);
    assert_int_equal(kinship_of(slice_of("users-value"), "users", true), KIN_OTHER_SIDE);
}

static enum claim_verdict longs_judge(const char *schema, enum kinship kinship, uint64_t first,
                                      uint64_t count)
{
    uint8_t key[8] = {0};
    struct schema_problem problem;
    struct schema_datum datum;
    struct evidence evidence = {.kinship = kinship};
    const struct record record = {.key = slice_from(key, sizeof key)};
    assert_int_equal(
        schema_parse(SCHEMA_AVRO, slice_of(schema), NULL, 0, &evidence.schema, &problem),
        ERROR_NONE);
    for (uint64_t i = 0; i < count; i++) {
        store_be64(key, first + i);
        assert_true(claim_read(&record, true, &evidence.claim, &datum));
        assert_int_equal(evidence_add(&evidence, &record), ERROR_NONE);
    }
    schema_release(evidence.schema);
    return evidence_judge(&evidence, (const bool[2]){false, false});
}

TEST(a_run_of_longs_proves_no_schema)
{
    for (uint64_t count = 1; count <= 1024; count *= 2) {
        assert_int_equal(longs_judge("\"long\"", KIN_STRANGER, 0x1808600, count), CLAIM_DOUBTED);
        assert_int_equal(longs_judge("\"bytes\"", KIN_NAMESAKE, 0x1808600, count), CLAIM_DOUBTED);
    }
    assert_int_equal(longs_judge("\"long\"", KIN_NAMESAKE, 0x180867f, 2), CLAIM_DOUBTED);
}
