/* SPDX-License-Identifier: Apache-2.0 */
/* Every kind of note goes there and back, and has the text that the releases wrote. TEST_SEED
 * chooses the random values. */
#include "catalog/note_kinds.h"

#include "catalog/clones.h"
#include "catalog/deletions.h"
#include "catalog_fixture.h"
#include "sim/random.h"
#include "tests/test.h"

#include <stdio.h>
#include <stdlib.h>

enum { TEXT_BYTES = 4096, ROUNDS = 200 };

static struct random chance;

/* clang-format off */
#define ID {{0xab, [15] = 1}}
#define ID_TEXT "qwAAAAAAAAAAAAAAAAAAAQ"
#define HEX "ab000000000000000000000000000001"
#define HEX_ZERO "00000000000000000000000000000000"
#define NAME "20260823T101112.000Z-00ff"
#define TEXT(literal) {.data = (const uint8_t *)(literal), .size = sizeof(literal) - 1}
#define SAMPLE(name, text, tag, ...) {name, text, &tag##_format, &(const struct tag){__VA_ARGS__}}
#define JOB .attempt = 2, .flags = 3, .started_ms = 4, .bytes = 5, .partitions = 6, \
            .generation = ID, .checkpoint = NAME, .checkpoint_ms = 7, .is_whole = true
#define JOB_TEXT " 2 3 4 5 6 " HEX " " NAME " 7 1 "
#define DELETION(name) SAMPLE(name, "5 " ID_TEXT, deletion_note, .time_ms = 5, .topic_id = ID)

/* Each form stands under the first release of tests/releases.txt that wrote it. Never change one.
 * The releases before these had no notes. */
static const struct sample {
    const char *name, *text;
    const struct note_format *format;
    const void *value;
} samples[] = {
    /* 34052346 */
    SAMPLE("generation", HEX, generation_note, .id = ID),
    SAMPLE("halted", HEX, generation_note, .id = ID),
    SAMPLE("parent", HEX " 5", parent_note, .generation = ID, .checkpoint_ms = 5),
    SAMPLE("manifest", "AAAAAAAAAAAAAAAAAAAAAKsAAAAAAAAAAAAAAAAAAAEAAA"
                       "AAAAAAAQAAAAAAAAAJAAAAAAAAAAMAAAAEAAAAAAAAAAU=",
           manifest_head, .id = ID, .start_offset = 1, .end_offset = 9, .batch_bytes = 3,
           .last_epoch = 4, .first_end_offset = 5),
    SAMPLE("restore", "!1" JOB_TEXT HEX_ZERO " " HEX_ZERO " * ", restore_note, JOB,
           .closes_all = true, .state = 1, .topic = "*"),
    SAMPLE("restore", "6" JOB_TEXT HEX " " HEX_ZERO " orders no room", restore_note, JOB,
           .state = 6, .source = ID, .topic = "orders", .failure = TEXT("no room")),
    SAMPLE("restoring", "0 0 ", restoring_note, .bytes = 0),
    SAMPLE("restoring", "5 1 no room", restoring_note, .bytes = 5, .failed_attempt = 1,
           .failure = TEXT("no room")),
    /* 56603a3b */
    SAMPLE("parent", HEX " 5 partial", parent_note, .generation = ID, .checkpoint_ms = 5,
           .is_partial = true),
    SAMPLE("restore", "+1 8 2" JOB_TEXT HEX " " HEX " orders ", restore_note, JOB, .refill_kind = 1,
           .refill_partition = 8, .state = 2, .source = ID, .target = ID, .topic = "orders"),
    SAMPLE("recovered", "3 70", recovered_note, .term = 3, .index = 70),
    SAMPLE("lost", "8 4294967295 2 0 10 20 30 3 1", loss, .flags = 8, .checksum = UINT32_MAX,
           .range_count = 2, .ranges = {{0, 10}, {20, 30}}, .tried_count = 2, .tried = {3, 1}),
    SAMPLE("behind", "1 2 3", behind_note, .current_ms = 1, .whole_ms = 2, .started_ms = 3),
    SAMPLE("accepted", "7 9 -", accepted_note, .offset = 7, .end_offset = 9, .checkpoint = "-"),
    SAMPLE("missing", "the bucket lacks", text_note, .text = TEXT("the bucket lacks")),
    SAMPLE("ahead", "a.b/2 has lost records below offset 9, which are in checkpoint " NAME,
           ahead_note, .topic = "a.b", .partition = 2, .end_offset = 9, .checkpoint = NAME),
    DELETION("_schemas"), DELETION("__consumer_offsets"), DELETION("__transaction_state"),
    DELETION("__share_group_state"),
    SAMPLE("mirror.", "client=a.properties\ntopics=a*, !ab\ngroups=*\nschemas=true\nacls=false\n"
                      "quotas=true\nrate=5\nlag.max.ms=60000\nstate=paused\nsource=",
           definition_note, .client = TEXT("a.properties"), .topics = TEXT("a*, !ab"),
           .groups = TEXT("*"), .copies_schemas = true, .copies_quotas = true,
           .bytes_per_second = 5, .lag_max_ms = 60000, .state = TEXT("paused")),
    SAMPLE("mirrored", "2 1 0 3 4 " ID_TEXT " old", mirrored_topic, .turn = 2, .is_switched = true,
           .switched_partitions = 3, .switched_ms = 4, .source_id = ID, .mirror = "old"),
    SAMPLE("mirrored", "2 1 50 -1 it differs", copy_note, .turn = 2, .state = MIRRORED_STOPPED,
           .offset = 50, .leader_epoch = -1, .remark = TEXT("it differs")),
    SAMPLE("opened", "orders,", opened_entry, .topic = "orders"),
    SAMPLE("contact.", "1 2 3", contact_note, .records_ms = 1, .groups_ms = 2, .late_records = 3),
    SAMPLE("forced", "-1 2 3", mirror_loss, .source_end_offset = -1, .records_ms = 2,
           .groups_ms = 3),
    SAMPLE("passes.", "4", passes_note, .fence = 4),
    SAMPLE("schemas.", ID_TEXT, text_note, .text = TEXT(ID_TEXT)),
    /* 11230b2b */
    SAMPLE("gaps", "0 2 3 4", gaps, .count = 2, .each = {{0, 2}, {3, 4}}),
    SAMPLE("origin", HEX "/checkpoints/" NAME " hidden", origin_note, .generation = ID,
           .checkpoint = NAME, .hides_producers = true),
    SAMPLE("mirrored", "2 0 0 0 0 AAAAAAAAAAAAAAAAAAAAAA old " ID_TEXT " 6", mirrored_topic,
           .turn = 2, .mirror = "old", .first_id = ID, .source_partitions = 6),
    SAMPLE("opened", "!orders,", opened_entry, .is_forced = true, .topic = "orders"),
    SAMPLE("ledger.", "= ffffffffffffffff 000000000000001a;", ledger_entry, .sign = '=',
           .id = UINT64_MAX, .value = 26),
    SAMPLE("offsets", "0 -1", offsets_note, .turn = 0, .setbacks = -1),
    SAMPLE("repeated", "2 a, b", repeated_note, .count = 2, .names = TEXT("a, b")),
    SAMPLE("rewinds", "2 30 5 0", rewinds_note, .count = 2, .each = {{2, 30}, {5, 0}}),
    SAMPLE("missed", "2 3 4 5 6 1", mirror_missed, .deleted_ms = 2, .deleted_offset = 3,
           .deleted_end = 4, .compacted_ms = 5, .compacted_offset = 6, .is_avoidable = true),
    /* c8bb96ed */
    SAMPLE("fork", "2 30 4", fork_note, .turn = 2, .offset = 30, .adopted_ms = 4),
    /* d7456f18 */
    SAMPLE("clone.", "5 1 " ID_TEXT " 9092 a.b", clone_note, .named_ms = 5, .has_met = true,
           .directory_id = ID, .port = 9092, .host = "a.b"),
    SAMPLE("drill", "5", drill_note, .switched_ms = 5),
    SAMPLE("emptied", "3", text_note, .text = TEXT("3")),
    SAMPLE("skipped", "AAAAAAAAAAAAAAAAAAAAAKsAAAAAAAAAAAAAAAAAAAEAAA"
                      "AAAAAAAQAAAAAAAAAJAAAAAAAAAAMAAAAEAAAAAAAAAAU=",
           manifest_head, .id = ID, .start_offset = 1, .end_offset = 9, .batch_bytes = 3,
           .last_epoch = 4, .first_end_offset = 5),
    /* abed9fd9 */
    SAMPLE("differs", "7 0 1 2 3 1 2", difference_note, .offset = 7, .having_count = 1,
           .lacking_count = 2, .having = {3}, .lacking = {1, 2}),
    /* b536acda */
    SAMPLE("mirror.", "client=a\ntopics=*\ngroups=*\nschemas=false\nacls=false\nquotas=false\n"
                      "rate=0\nlag.max.ms=0\nstate=paused\nsource=b\n"
                      "source.was.open=true\npaused.for=rules",
           definition_note, .client = TEXT("a"), .topics = TEXT("*"), .groups = TEXT("*"),
           .state = TEXT("paused"), .cluster_id = TEXT("b"), .had_open_source = true,
           .is_paused_for_rules = true),
    {0},
};
/* clang-format on */

static void assert_same(const struct note_field *field, const char *one, const char *other)
{
    for (; field->type != NOTE_FIELD_END; field++) {
        const void *a = one + field->offset, *b = other + field->offset;
        if (field->type == NOTE_FIELD_REST) {
            const struct slice *left = a, *right = b;
            assert_true(left->size + right->size == 0 || slice_equals(*left, *right));
        } else if (field->type == NOTE_FIELD_OPTIONAL) {
            assert_same(field->inner, one, other);
        } else if (field->type == NOTE_FIELD_LIST) {
            assert_memory_equal(one + field->count_offset, other + field->count_offset, 4);
            assert_memory_equal(a, b, field->size * field->most);
        } else if (field->type == NOTE_FIELD_MANIFEST) {
            uint8_t left[MANIFEST_HEAD_BYTES], right[MANIFEST_HEAD_BYTES];
            manifest_head_encode(a, left);
            manifest_head_encode(b, right);
            assert_memory_equal(left, right, sizeof left);
        } else {
            assert_memory_equal(a, b, field->size);
        }
    }
}

static void assert_reads(const struct note_format *format, const char *text, const void *expected)
{
    union note_value value;
    const char *field = "";
    if (note_decode(format, text, &value, &field) != NOTE_FOUND)
        fail_msg("\"%s\" has no valid %s", text, field);
    assert_same(format->fields, (const char *)&value, expected);
}

TEST(the_texts_are_those_of_the_releases)
{
    char text[TEXT_BYTES];
    for (const struct sample *each = samples; each->name != NULL; each++) {
        assert_string_equal(note_encode(each->format, each->value, text, sizeof text), each->text);
        assert_reads(each->format, text, each->value);
        if (text[strlen(text) - 1] == ' ') /* The catalog trims it. */
            text[strlen(text) - 1] = '\0';
        assert_reads(each->format, text, each->value);
    }
    for (const struct note_kind *kind = note_kinds; kind->name != NULL; kind++) {
        const struct sample *each = samples;
        while (each->name != NULL &&
               (strcmp(each->name, kind->name) != 0 || each->format != kind->format))
            each++;
        if (each->name == NULL)
            fail_msg("the note %s has no sample", kind->name);
    }
    for (const struct state_topic *each = state_topics; each->name != NULL; each++)
        assert_non_null(note_kind_of(catalog_cluster_note(each->name)));
}

TEST(fields_of_a_later_release_are_skipped)
{
    char text[TEXT_BYTES];
    for (const struct sample *each = samples; each->name != NULL; each++) {
        const struct note_field *last = each->format->fields;
        while (last[1].type != NOTE_FIELD_END)
            last++;
        if (each->format->layout == NOTE_BY_KEY)
            (void)snprintf(text, sizeof text, "new.rate=7\n%s\nlater=a b", each->text);
        else if (each->format->layout == NOTE_IN_ORDER && last->type != NOTE_FIELD_REST)
            (void)snprintf(text, sizeof text, "%s later 7", each->text);
        else
            continue;
        assert_reads(each->format, text, each->value);
    }
}

/* The ends of the range are likely. */
static int64_t number_choose(const struct note_field *field)
{
    int64_t number = (int64_t)random_next(&chance);
    number >>= random_below(&chance, 64);
    if (number >= field->least && number <= field->most && random_chance(&chance, 3, 4))
        return number;
    return random_chance(&chance, 1, 2) ? field->least : field->most;
}

static void value_fill(const struct note_field *field, void *member)
{
    static const char *const rests[] = {"", "7", "two  words", "a=b, \xc3\xa4; rate=1"};
    int64_t number = number_choose(field);
    if (field->type == NOTE_FIELD_LETTER || field->type == NOTE_FIELD_WORD) {
        for (int64_t i = field->size == 1 ? 1
                                          : random_between(&chance, 1, (int64_t)field->size - 1);
             i-- > 0;)
            ((char *)member)[i] = "aZ09._-*"[random_below(&chance, 8)];
    } else if (field->size == sizeof(bool)) {
        *(bool *)member = random_chance(&chance, 1, 2);
    } else if (field->type == NOTE_FIELD_NUMBER && field->size == sizeof(uint32_t)) {
        *(uint32_t *)member = (uint32_t)number;
    } else if (field->type == NOTE_FIELD_NUMBER) {
        *(int64_t *)member = number;
    } else if (field->type == NOTE_FIELD_REST) {
        *(struct slice *)member = slice_of(rests[random_below(&chance, 4)]);
    } else {
        random_fill(&chance, member, field->size);
    }
    if (field->type == NOTE_FIELD_MANIFEST) {
        struct manifest_head *head = member;
        head->batch_bytes &= INT64_MAX;
        head->end_offset &= INT64_MAX;
        head->start_offset &= head->end_offset;
    }
}

static void fields_fill(const struct note_field *field, char *value)
{
    for (; field->type != NOTE_FIELD_END; field++) {
        if (field->type == NOTE_FIELD_LIST) {
            uint32_t *count = (void *)(value + field->count_offset);
            *count = (uint32_t)number_choose(field);
            for (uint32_t i = 0; i < *count; i++)
                fields_fill(field->inner, value + field->offset + i * field->size);
        } else if (field->type != NOTE_FIELD_OPTIONAL) {
            value_fill(field, value + field->offset);
        } else if (random_chance(&chance, 1, 2)) {
            fields_fill(field->inner, value);
        }
    }
}

/* A damaged text is refused whole, or it has a value that goes there and back. */
static void damage_check(const struct note_format *format, char *text)
{
    static const char zero[sizeof(union note_value)];
    static const char letters[] = " -9x,;\n!+"; /* Its NUL cuts the text. */
    union note_value value;
    char again[TEXT_BYTES];
    if (text[0] == '\0')
        return;
    size_t at = random_below(&chance, strlen(text));
    text[at] = letters[random_below(&chance, sizeof letters)];
    if (note_decode(format, text, &value, NULL) != NOTE_FOUND)
        assert_memory_equal(&value, zero, format->size);
    else if (format->layout != NOTE_SERIES)
        assert_reads(format, note_encode(format, &value, again, sizeof again), &value);
}

TEST(every_kind_goes_there_and_back)
{
    char text[TEXT_BYTES];
    union note_value value;
    for (const struct note_kind *kind = note_kinds; kind->name != NULL; kind++) {
        for (int i = 0; i < ROUNDS; i++) {
            memset(&value, 0, sizeof value);
            fields_fill(kind->format->fields, (char *)&value);
            assert_reads(kind->format, note_encode(kind->format, &value, text, sizeof text),
                         &value);
            damage_check(kind->format, text);
        }
    }
}

TEST(absent_differs_from_malformed)
{
    union note_value value;
    for (const struct note_kind *kind = note_kinds; kind->name != NULL; kind++) {
        assert_int_equal(note_decode(kind->format, NULL, &value, NULL), NOTE_ABSENT);
        assert_int_equal(note_decode(kind->format, "?", &value, NULL),
                         kind->format == &text_note_format ? NOTE_FOUND : NOTE_MALFORMED);
    }
    assert_int_equal(note_read("+", &value.as_restore_note), NOTE_ABSENT);
    assert_int_equal(note_read("+3" JOB_TEXT HEX " " HEX " *", &value.as_restore_note),
                     NOTE_MALFORMED);
    assert_int_equal(note_read(";", &value.as_ledger_entry), NOTE_ABSENT);
    assert_int_equal(note_read(",a,!a,", &value.as_opened_entry), NOTE_FOUND);
    assert_int_equal(note_read(",a,b", &value.as_opened_entry), NOTE_MALFORMED);
    assert_int_equal(note_read("0 0 2 1 2", &value.as_loss), NOTE_MALFORMED);
    assert_int_equal(note_read("1 2 3", &value.as_gaps), NOTE_MALFORMED);
    assert_int_equal(note_read("4294967296 1 1", &value.as_fork_note), NOTE_MALFORMED);
    assert_int_equal(note_read("1 9223372036854775808 1", &value.as_fork_note), NOTE_MALFORMED);
    assert_int_equal(note_read("1 1 1x", &value.as_fork_note), NOTE_MALFORMED);
}

int main(void)
{
    const char *seed = getenv("TEST_SEED");
    random_seed(&chance, seed == NULL ? 1 : strtoull(seed, NULL, 10));
    return tests_run(NULL, NULL);
}
