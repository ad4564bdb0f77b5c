/* SPDX-License-Identifier: Apache-2.0 */
/* Lines of `.decoded` in both directions, and the set of schemas behind them. */
#include "fs/formats/decoded.h"

#include "base/memory.h"
#include "tests/test.h"

#define BYTES(text) slice_from(text, sizeof(text) - 1)
#define HEAD "{\"topic\":\"orders\",\"partition\":0,\"offset\":7,\"tstype\":\"create\",\"ts\":5,"
#define GUID "0123456789abcde\xff"

enum { ORDER = 1, NAME, MAYBE, OPEN, EVENTS, TIMES, SCHEMA_COUNT };

static const struct record_place place = {.topic = "orders"};

struct fixture {
    struct schema *schemas[SCHEMA_COUNT];
    struct line_encoder encoder;
    struct record_input input;
    struct text line;
};

static int fixture_up(void **state)
{
    static const char order[] =
        "{\"type\":\"record\",\"name\":\"Order\",\"fields\":[{\"name\":\"id\",\"type\":"
        "\"long\"},{\"name\":\"tags\",\"type\":{\"type\":\"array\",\"items\":\"string\"},"
        "\"default\":[]}]}";
    static const char events[] = "syntax='proto3'; message E { map<bool, bool> m = 1; message A { "
                                 "string a = 1; } message B { int32 b = 1; } }";
    static const char times[] = "[\"long\",{\"type\":\"int\",\"logicalType\":\"time-millis\"}]";
    static const char *const texts[SCHEMA_COUNT] = {
        [ORDER] = order,   [NAME] = "\"string\"", [MAYBE] = "[\"null\",\"int\"]",
        [EVENTS] = events, [TIMES] = times,       [OPEN] = "{\"type\":\"object\"}"};
    struct schema_problem problem;
    struct fixture *f = *state = memory_allocate(sizeof *f);
    for (int id = ORDER; id < SCHEMA_COUNT; id++)
        assert_int_equal(schema_parse(id == OPEN     ? SCHEMA_JSON
                                      : id == EVENTS ? SCHEMA_PROTOBUF
                                                     : SCHEMA_AVRO,
                                      slice_of(texts[id]), NULL, 0, &f->schemas[id], &problem),
                         ERROR_NONE);
    line_encoder_init(&f->encoder);
    f->input = (struct record_input){.encoder = &f->encoder, .topic = "orders"};
    return 0;
}

static int fixture_down(void **state)
{
    struct fixture *f = *state;
    for (int id = ORDER; id < SCHEMA_COUNT; id++)
        schema_release(f->schemas[id]);
    line_encoder_done(&f->encoder);
    record_input_done(&f->input);
    text_done(&f->line);
    memory_free(f);
    return 0;
}

FIXTURE(fixture_up, fixture_down);

/* As the registry would: GUID names ORDER, and no subject has a version. */
static void fetch(struct fixture *f)
{
    struct schema_cursor *cursor = &f->encoder.cursor;
    for (uint32_t i = 0; i < cursor->wanted_count; i++) {
        struct schema_answer answer = {.tag = cursor->wanted[i], .unknown_to = cursor->wanted_to};
        answer.id = memcmp(answer.tag.guid.bytes, GUID, UUID_BYTES) == 0 ? ORDER : answer.tag.id;
        answer.schema = answer.id < SCHEMA_COUNT ? f->schemas[answer.id] : NULL;
        assert_int_equal(schema_set_add(cursor->set, &answer), ERROR_NONE);
    }
    cursor->wanted_count = 0;
    for (size_t i = 0; i < 2; i++) {
        if (f->encoder.wants_latest[i])
            f->encoder.latest[i] = SUBJECT_ABSENT;
        f->encoder.wants_latest[i] = false;
    }
}

static enum error line_read(struct fixture *f, struct slice line)
{
    enum error error = decoded_format.read(line, &f->input);
    if (error != ERROR_PENDING)
        return error;
    fetch(f);
    return decoded_format.read(line, &f->input);
}

static enum error line_write(struct fixture *f, const struct record *record)
{
    f->line.size = 0;
    enum error error = decoded_write(&f->encoder.cursor, &place, record, &f->line);
    if (error != ERROR_PENDING)
        return error;
    assert_int_equal(f->line.size, 0);
    fetch(f);
    return decoded_write(&f->encoder.cursor, &place, record, &f->line);
}

static void assert_round_trip(struct fixture *f, struct record record, const char *expected)
{
    record.offset = 7;
    record.timestamp = 5;
    assert_int_equal(line_write(f, &record), ERROR_NONE);
    assert_string_equal(f->line.bytes, expected);
    assert_int_equal(line_read(f, slice_from(f->line.bytes, f->line.size - 1)), ERROR_NONE);
    assert_true(slice_equals(f->input.record.key, record.key));
    assert_true(slice_equals(f->input.record.value, record.value));
    assert_int_equal(f->input.record.header_count, record.header_count);
}

TEST(every_line_gives_its_record_back)
{
    const struct {
        struct slice key, value;
        const char *line;
    } cases[] = {
        {BYTES("\0\0\0\0\2\2k"), BYTES("\0\0\0\0\1\x54\2\4\"}\0"),
         HEAD "\"key_schema_id\":2,\"key\":\"k\",\"payload_schema_id\":1,\"payload\":{\"id\":42,"
              "\"tags\":[\"\\\"}\"]}}\n"},
        {BYTES("k"), SLICE_NULL, HEAD "\"key\":\"k\",\"payload\":null}\n"},
        {BYTES("\0\0\0\0\0\0\0\xff"), SLICE_EMPTY,
         HEAD "\"key_b64\":\"AAAAAAAAAP8=\",\"payload\":\"\"}\n"},
        {SLICE_NULL, BYTES("\0\0\0\0\3\0"),
         HEAD "\"key\":null,\"payload_schema_id\":3,\"payload\":null}\n"},
        {SLICE_NULL, BYTES("\0\0\0\0\3\2\1"),
         HEAD "\"key\":null,\"payload_schema_id\":3,\"payload\":-1}\n"},
        {SLICE_NULL, BYTES("\0\0\0\0\4{\"a\":[1.50]}"),
         HEAD "\"key\":null,\"payload_schema_id\":4,\"payload\":{\"a\":[1.50]}}\n"},
        {BYTES("\0\0\0\0\4{\"a\":\"\\ud83d\\uDE00\\\\ud83d\"}"), BYTES("\0\0\0\0\4\"\\ud83d\""),
         HEAD "\"key_schema_id\":4,\"key\":{\"a\":\"\\ud83d\\uDE00\\\\ud83d\"},\"payload_schema_"
              "id\":4,\"payload_b64\":\"AAAAAAQiXHVkODNkIg==\",\"error\":\"payload: half of a "
              "surrogate pair is no character\"}\n"},
        {BYTES("\0\0\0\0\x63k"), BYTES("\0\0\0\0\1\x54\2\x20"),
         HEAD "\"key_schema_id\":99,\"key_b64\":\"AAAAAGNr\",\"payload_schema_id\":1,"
              "\"payload_b64\":\"AAAAAAFUAiA=\",\"error\":\"key: no schema has the id 99; payload: "
              "tags[0]: the value is longer than the rest of the record\"}\n"},
        {SLICE_NULL, BYTES("\1aaaaaaaaaaaaaaab"),
         HEAD "\"key\":null,\"payload_b64\":\"AWFhYWFhYWFhYWFhYWFhYWI=\",\"error\":\"payload: no "
              "schema has the GUID 61616161-6161-6161-6161-616161616162\"}\n"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        assert_round_trip(*state, (struct record){.key = cases[i].key, .value = cases[i].value},
                          cases[i].line);
}

TEST(a_header_names_the_schema_of_a_bare_value)
{
    uint8_t headers[64];
    size_t size = record_header_write(headers, slice_of("__value_schema_id"), BYTES("\1" GUID));
    assert_round_trip(
        *state,
        (struct record){
            .value = BYTES("\2\0"), .headers = slice_from(headers, size), .header_count = 1},
        HEAD "\"headers\":[\"__value_schema_id\",{\"b64\":\"ATAxMjM0NTY3ODlhYmNkZf8=\"}],"
             "\"key\":null,\"payload_schema_id\":1,\"payload\":{\"id\":1,\"tags\":[]}}\n");
}

TEST(a_line_without_an_id_takes_the_latest_version)
{
    const struct {
        const char *line;
        struct slice key, value;
    } cases[] = {
        {"{\"payload\":{\"id\":1}}", SLICE_NULL, BYTES("\0\0\0\0\1\2\0")},
        {" { \"payload\" : { \"id\" : 1 } , \"payload_schema_id\" : null , \"key\" : \"k\" } \r",
         BYTES("k"), BYTES("\0\0\0\0\1\2\0")},
        {"{\"payload\":\"a\",\"payload_schema_id\":2}", SLICE_NULL, BYTES("\0\0\0\0\2\2a")},
        {"{\"payload\":\"a\",\"payload_schema_id\":0}", SLICE_NULL, BYTES("a")},
        {"{\"payload_b64\":\"YQ==\"}", SLICE_NULL, BYTES("a")},
        {"{\"key\":\"k\",\"payload\":null}", BYTES("k"), SLICE_NULL},
        {"{\"payload_schema_id\":1,\"payload\":null}", SLICE_NULL, SLICE_NULL},
    };
    struct fixture *f = *state;
    f->encoder.latest[false] = ORDER;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_equal(line_read(f, slice_of(cases[i].line)), ERROR_NONE);
        assert_true(slice_equals(f->input.record.key, cases[i].key));
        assert_true(slice_equals(f->input.record.value, cases[i].value));
    }
}

TEST(a_refusal_says_what_would_do)
{
    static const char *const cases[][2] = {
        {"{\"id\":1}", "no field id: a value goes into payload"},
        {"{\"payload\":{}}", "register the subject orders-value, or give payload_schema_id"},
        {"{\"key\":1,\"payload\":null}", "register the subject orders-key"},
        {"{\"payload\":1,\"payload_schema_id\":0}", "the id 0 means no schema"},
        {"{\"payload\":1,\"payload_schema_id\":99}", "payload: no schema has the id 99"},
        {"{\"payload\":1,\"payload_schema_id\":-2}", "payload_schema_id is no id"},
        {"{\"payload\":1,\"payload_schema_id\":4294967297}", "payload_schema_id is no id"},
        {"{\"payload\":{\"id\":1,\"tags\":[\"a\",2]},\"payload_schema_id\":1}",
         "payload does not fit schema 1: tags[1]: "},
        {"{\"payload\":nul,\"payload_schema_id\":3}", "no JSON"},
        {"{\"payload\":{\"id\":1", "payload has no whole value"},
        {"{\"payload\":}", "payload has no whole value"},
        {"{\"key\":\"k\"}", "payload is missing"},
        {"{\"headers\":[\"__value_schema_id\",{\"b64\":\"ATAxMjM0NTY3ODlhYmNkZf8=\"}],"
         "\"payload_schema_id\":2,\"payload\":\"a\"}",
         "a header names the schema 1"},
    };
    struct fixture *f = *state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_equal(line_read(f, slice_of(cases[i][0])), ERROR_MALFORMED);
        if (strstr(f->input.reason, cases[i][1]) == NULL)
            fail_msg("%s: %s", cases[i][0], f->input.reason);
    }
    assert_int_equal(json_format.read(slice_of("{\"payload\":\"\",\"error\":\"\"}"), &f->input),
                     ERROR_MALFORMED);
    line_encoder_retry(&f->encoder);
    assert_int_equal(decoded_format.read(slice_of(cases[1][0]), &f->input), ERROR_PENDING);
}

static enum error find(struct schema_set *set, int32_t id, int32_t partition, int64_t offset,
                       struct schema_problem *problem)
{
    struct schema_found found;
    struct schema_cursor cursor = {.set = set, .partition = partition};
    return schema_set_find(&cursor, &(struct schema_tag){.id = id}, false, offset, &found, problem);
}

static bool is_below(void *limit, const struct schema_tag *tag)
{
    return tag->id < *(int *)limit;
}

TEST(an_answer_holds_for_its_records_also_after_a_restart)
{
    struct fixture *f = *state;
    struct schema_problem problem;
    struct schema_set *set = &f->encoder.set, next = {0};
    struct schema_answer answer = {.tag.id = ORDER, .unknown_to = 10};
    const struct schema_answer flawed = {.tag.id = 0, .unknown_to = 1, .flaw = "no JSON"};
    assert_int_equal(schema_set_add(set, &answer), ERROR_NONE);
    assert_int_equal(schema_set_add(set, &flawed), ERROR_NONE);
    assert_int_equal(find(set, ORDER, 0, 10, &problem), ERROR_PENDING);
    assert_int_equal(find(set, ORDER, 1, 9, &problem), ERROR_PENDING);
    assert_false(schema_set_is_stale(set, is_below, &(int){ORDER}));
    assert_true(schema_set_is_stale(set, is_below, &(int){ORDER + 1}));

    struct text changes;
    assert_true(schema_set_save(set, false, &f->line));
    answer = (struct schema_answer){.tag.id = ORDER, .id = ORDER, .schema = f->schemas[ORDER]};
    assert_int_equal(schema_set_add(set, &answer), ERROR_NONE);
    assert_int_equal(find(set, ORDER, 0, 10, &problem), ERROR_NONE);
    assert_int_equal(find(set, ORDER, 0, 9, &problem), ERROR_NOT_FOUND);
    assert_true(schema_set_is_stale(set, is_below, &(int){ORDER + 1}));

    assert_false(schema_set_save(set, false, &changes));
    assert_int_equal(changes.size, 48);
    text_add_bytes(&f->line, changes.bytes, changes.size);
    text_done(&changes);
    assert_int_equal(schema_set_load(&next, slice_from(f->line.bytes, f->line.size)), ERROR_NONE);
    assert_int_equal(find(&next, ORDER, 0, 9, &problem), ERROR_NOT_FOUND);
    assert_int_equal(find(&next, ORDER, 0, 10, &problem), ERROR_PENDING);
    assert_int_equal(find(&next, 0, 0, 0, &problem), ERROR_NOT_FOUND);
    assert_non_null(strstr(problem.reason, "cannot be parsed: no JSON"));
    answer.schema = NULL;
    assert_int_equal(schema_set_add(&next, &answer), ERROR_STALE);
    schema_set_done(&next);
}

TEST(ids_without_a_schema_are_bounded)
{
    struct fixture *f = *state;
    struct schema_problem problem;
    struct schema_set *set = &f->encoder.set;
    for (int32_t id = ORDER; id < 2 * SCHEMA_UNKNOWN_MAX; id++) {
        const struct schema_answer answer = {
            .tag.id = id, .id = id, .schema = id == ORDER ? f->schemas[id] : NULL, .unknown_to = 1};
        schema_set_forget(set, true);
        assert_int_equal(schema_set_add(set, &answer), ERROR_NONE);
        assert_in_range(set->unknown_count, 0, SCHEMA_UNKNOWN_MAX);
    }
    assert_int_equal(find(set, ORDER, 0, 0, &problem), ERROR_NONE);
    assert_int_equal(find(set, NAME, 0, 0, &problem), ERROR_PENDING);
    assert_true(schema_set_is_stale(set, is_below, &(int){ORDER + 1}));
}

#define WARNED                                                                                     \
    HEAD "\"key\":null,\"payload_schema_id\":5,\"payload_warning\":\"if the writer counted maps "  \
         "and groups in the message indexes, as older releases of topicfs did, the message is "    \
         "E.A\","

TEST(a_line_names_the_message_of_the_former_numbering)
{
    struct fixture *f = *state;
    assert_round_trip(f, (struct record){.value = BYTES("\0\0\0\0\5\4\0\2\x08\1")},
                      WARNED "\"payload_message\":\"E.B\",\"payload\":{\"b\":1}}\n");
    assert_round_trip(f, (struct record){.value = BYTES("\0\0\0\0\5\4\0\2\x0a\1x")},
                      WARNED "\"payload_b64\":\"AAAAAAUEAAIKAXg=\",\"error\":\"payload: b: the "
                             "value has another wire type; expected int32\"}\n");
    struct record last = {.key = BYTES("\0\0\0\0\5\4\0\4")};
    assert_int_equal(line_write(f, &last), ERROR_NONE);
    assert_non_null(
        strstr(f->line.bytes, "Java clients do not find E.B\",\"key_message\":\"E.B\""));
}
