/* SPDX-License-Identifier: Apache-2.0 */
/* The rules of the registry's requests: ids, references, levels, deletions and modes. */
#include "handle/security/audit.h"
#include "registry/registry_fixture.h"
#include "tests/test.h"

#include <malloc.h>
#include <stdio.h>

#define RECORD(fields) "{\"type\":\"record\",\"name\":\"R\",\"fields\":[" fields "]}"
#define FIELD(name) "{\"name\":\"" name "\",\"type\":\"int\"}"
#define OPTIONAL(name) "{\"name\":\"" name "\",\"type\":\"int\",\"default\":0}"
#define ADDRESS "{\"type\":\"record\",\"name\":\"Address\",\"fields\":[]}"
#define ORDER RECORD("{\"name\":\"to\",\"type\":\"Address\"}")

static const struct registry_schema *schema_of(struct broker_fixture *f, int32_t id)
{
    return registry_schema_find(f->broker.registry, &(struct schema_tag){.id = id});
}

static struct registry_call add_referring(struct broker_fixture *f, const char *subject,
                                          const char *text, const char *to, int32_t version)
{
    const struct registry_reference reference = {slice_of(to), slice_of(to), version};
    return ASK(REGISTER, subject, .text = slice_of(text), .references = &reference,
               .reference_count = 1);
}

FIXTURE(registry_setup, registry_teardown);

TEST(a_schema_has_one_id_under_all_subjects)
{
    struct broker_fixture *f = *state;
    assert_int_equal(add(f, "a", "{\"type\":\"strin\"}"), -42201);
    assert_null(catalog_topic_find(f->broker.catalog, slice_of(REGISTRY_TOPIC)));
    assert_int_equal(add(f, "a", RECORD(FIELD("x"))), 1);
    assert_int_equal(add(f, "b", " " RECORD(" " FIELD("x"))), 1);
    assert_int_equal(add(f, "c", "\"string\""), 2);
    size_t size = strlen(topic_dump(f));
    assert_int_equal(
        add(f, "a", "{\"name\":\"R\",\"type\":\"record\",\"fields\":[" FIELD("x") "]}"), 1);
    assert_int_equal(strlen(topic_dump(f)), size);
    assert_non_null(strstr(topic_dump(f), "{\"keytype\":\"SCHEMA\",\"subject\":\"c\",\"version\":1,"
                                          "\"magic\":1}|{\"subject\":\"c\",\"version\":1,\"id\":2,"
                                          "\"schema\":\"\\\"string\\\"\",\"deleted\":false}\n"));
    /* printf '"string"' | md5sum */
    const struct schema_tag tag = {.guid = {{0x09, 0x5d, 0x71, 0xcf, 0x12, 0x55, 0x6b, 0x9d, 0x5e,
                                             0x33, 0x0a, 0xd5, 0x75, 0xb3, 0xdf, 0x5d}}};
    assert_ptr_equal(registry_schema_find(f->broker.registry, &tag), schema_of(f, 2));
    assert_int_equal(ASK(LOOK_UP, "b", .text = slice_of(RECORD(FIELD("x")))).request.version, 1);
    assert_int_equal(CODE(LOOK_UP, "b", .text = slice_of("\"string\"")), 40403);
    assert_int_equal(CODE(LOOK_UP, "d", .text = slice_of("\"string\"")), 40401);
    const char *loose = "{\"size\":1,\"name\":\"F\",\"type\":\"fixed\"}";
    assert_int_equal(ASK(REGISTER, "n", .text = slice_of(loose), .normalize = true).request.id, 3);
    assert_false(slice_equals_text(schema_of(f, 3)->text, loose));
    assert_int_equal(add(f, "n", loose), 3);
}

TEST(bad_requests_are_refused)
{
    static char large[SCHEMA_BYTES_MAX + 2];
    struct broker_fixture *f = *state;
    memset(large, ' ', sizeof large - 1);
    assert_int_equal(add(f, "a", large), -42209);
    assert_int_equal(add(f, large, "\"int\""), -42208);
    assert_int_equal(add(f, "", "\"int\""), -42208);
    assert_int_equal(add(f, "a\nb", "\"int\""), -42208);
    assert_int_equal(add(f, "\xff", "\"int\""), -42208);
    assert_int_equal(add(f, ":.staging:", "\"int\""), -42208);
    assert_int_equal(add(f, "a", RECORD("{\"name\":\"x\",\"type\":\"int\",\"default\":\"\"}")),
                     -42201);
    assert_int_equal(CODE(REGISTER, "a", .text = slice_of("\"int\""), .version = 2), 42201);
    assert_int_equal(CODE(DELETE_VERSION, "a", .version = -2), 42202);
    assert_int_equal(CODE(SET_CONFIG, "a", .settings.compatibility = slice_of("BACK")), 42203);
    assert_int_equal(CODE(SET_CONFIG, "a", .settings.policy = slice_of("MILD")), 42203);
    assert_int_equal(CODE(SET_MODE, "a", .settings.mode = MODE_UNSET), 42204);
    foreign_put(f, "last", 1, INT32_MAX, "\"long\"", "");
    assert_int_equal(add(f, "a", "\"int\""), -42205);
}

TEST(each_level_asks_for_its_own)
{
    /* The versions are {x} and {x with a default}. */
    static const char *const texts[] = {RECORD(""), RECORD(OPTIONAL("x") "," FIELD("y")),
                                        RECORD("{\"name\":\"x\",\"type\":\"long\"}")};
    static const struct {
        const char *level;
        bool takes[3];
    } rows[] = {{"NONE", {true, true, true}},
                {"BACKWARD", {true, false, true}},
                {"BACKWARD_TRANSITIVE", {true, false, true}},
                {"FORWARD", {true, true, false}},
                {"FORWARD_TRANSITIVE", {false, true, false}},
                {"FULL", {true, false, false}},
                {"FULL_TRANSITIVE", {false, false, false}}};
    struct broker_fixture *f = *state;
    assert_int_equal(add(f, "a", RECORD(FIELD("x"))), 1);
    assert_int_equal(add(f, "a", RECORD(OPTIONAL("x"))), 2);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        level_set(f, i % 2 == 0 ? NULL : "a", rows[i].level);
        for (int k = 0; k < 3; k++) {
            struct registry_call call = ASK(CHECK, "a", .text = slice_of(texts[k]));
            assert_int_equal(call.request.code, 0);
            assert_int_equal(call.message[0] == '\0', rows[i].takes[k]);
        }
        assert_int_equal(CODE(DELETE_CONFIG, "a", .id = 0), i % 2 == 0 ? 40401 : 0);
    }
    struct registry_call call = ASK(REGISTER, "a", .text = slice_of(texts[0]));
    assert_int_equal(call.request.code, 40901);
    assert_non_null(strstr(call.message, "cannot be read with version 1: x: "));
    assert_string_equal(ASK(CHECK, "a", .text = slice_of(texts[0]), .version = -1).message, "");
    assert_int_equal(CODE(CHECK, "a", .text = slice_of(texts[0]), .version = 3), 40402);
    assert_int_equal(CODE(DELETE_VERSION, "a", .version = 1), 0);
    assert_int_equal(add(f, "a", texts[0]), 3);
}

/* More versions than one job of the pool takes. */
TEST(a_long_history_is_searched_and_compared_whole)
{
    struct broker_fixture *f = *state;
    char text[200];
    foreign_put(f, "a", 1, 1, " " RECORD("{\"name\":\"x\",\"type\":\"string\"}"), "");
    for (int i = 2; i <= 200; i++) {
        (void)snprintf(text, sizeof text, " " RECORD(OPTIONAL("f%d")), i);
        foreign_put(f, "a", i, i, text, "");
    }
    assert_int_equal(add(f, "a", RECORD(OPTIONAL("f150"))), 150);
    level_set(f, "a", "BACKWARD_TRANSITIVE");
    assert_int_equal(add(f, "a", RECORD(OPTIONAL("x"))), -40901);
    assert_int_equal(add(f, "a", RECORD(OPTIONAL("y"))), 201);
}

static void count_referrer(void *count, const struct registry_version *referrer)
{
    (void)referrer;
    ++*(int *)count;
}

TEST(a_referenced_version_stays)
{
    struct broker_fixture *f = *state;
    int count = 0;
    assert_int_equal(add_referring(f, "order", ORDER, "address", 1).request.code, 42201);
    assert_int_equal(add(f, "address", ADDRESS), 1);
    assert_int_equal(add(f, "order", ORDER), -42201);
    assert_int_equal(add_referring(f, "order", ORDER, "address", -1).request.id, 2);
    assert_int_equal(add_referring(f, "copy", ORDER, "address", 1).request.id, 2);
    registry_restart(f);
    assert_int_equal(schema_of(f, 2)->references[0].version, 1);
    registry_referrer_each(
        f->broker.registry,
        registry_subject_find(f->broker.registry, slice_of("address"))->versions[0], false,
        count_referrer, &count);
    assert_int_equal(count, 2);
    assert_int_equal(CODE(DELETE_VERSION, "address", .version = 1), 42206);
    assert_int_equal(CODE(DELETE_SUBJECT, "address", .id = 0), 42206);
    /* The user may have no right to know the subjects that refer to it. */
    assert_string_equal(ASK(DELETE_SUBJECT, "address", .id = 0).message,
                        "another version refers to version 1: delete that one first. The route "
                        "/subjects/SUBJECT/versions/1/referencedby lists the ids");
    assert_int_equal(CODE(DELETE_SUBJECT, "order", .id = 0), 0);
    assert_int_equal(CODE(DELETE_SUBJECT, "copy", .id = 0), 0);
    assert_int_equal(CODE(DELETE_VERSION, "address", .version = 1), 0);
    assert_int_equal(add_referring(f, "other", ORDER, "address", 1).request.code, 42201);
    /* Records with the id 2 can still be read. */
    assert_int_equal(CODE(DELETE_VERSION, "address", .version = 1, .is_permanent = true), 42206);
}

TEST(references_have_limits)
{
    struct broker_fixture *f = *state;
    char name[20], text[100], more[200];
    for (int i = 0; i <= SCHEMA_REFERENCES_MAX; i++) {
        (void)snprintf(name, sizeof name, "s%d", i);
        (void)snprintf(text, sizeof text, "{\"type\":\"fixed\",\"name\":\"s%d\",\"size\":1}", i);
        (void)snprintf(more, sizeof more,
                       "\"references\":[{\"name\":\"s%d\",\"subject\":\"s%d\",\"version\":1}],",
                       i - 1, i - 1);
        foreign_put(f, name, 1, i + 1, text, i == 0 ? "" : more);
    }
    assert_int_equal(add_referring(f, "a", "[\"s0\"]", "s1999", 1).request.code, 0);
    assert_int_equal(add_referring(f, "b", "[\"s0\"]", "s2000", 1).request.code, 42209);
    foreign_put(f, "s0", 1, 9000, ADDRESS,
                "\"references\":[{\"name\":\"s5\",\"subject\":\"s5\",\"version\":1}],");
    assert_non_null(strstr(add_referring(f, "c", ORDER, "s7", 1).message, "is part of a cycle"));
}

enum { CROWD = 64 };

struct crowd {
    struct registry_call calls[CROWD];
    size_t peak_bytes;
};

static size_t heap_bytes(void)
{
    struct mallinfo2 heap = mallinfo2();
    return heap.uordblks + heap.hblkhd;
}

static bool is_crowd_answered(void *context)
{
    struct crowd *crowd = context;
    size_t bytes = heap_bytes();
    crowd->peak_bytes = bytes > crowd->peak_bytes ? bytes : crowd->peak_bytes;
    for (int i = 0; i < CROWD; i++) {
        if (!crowd->calls[i].is_done)
            return false;
    }
    return true;
}

static void crowd_begin(struct broker_fixture *f, struct crowd *crowd)
{
    static struct registry_reference reference;
    reference = (struct registry_reference){slice_of("Address"), slice_of("address"), 1};
    for (int i = 0; i < CROWD; i++)
        call_begin(
            f->broker.registry, &crowd->calls[i],
            &(struct registry_request){.action = i % 2 == 0 ? REGISTRY_CHECK : REGISTRY_REGISTER,
                                       .subject = slice_of("order"),
                                       .text = slice_of(i % 4 == 1 ? "\"Unknown\"" : ORDER),
                                       .references = &reference,
                                       .reference_count = 1});
}

TEST(requests_that_refer_to_a_large_schema_take_turns)
{
    static char large[(1 << 20) + 100];
    static struct crowd crowd;
    struct broker_fixture *f = *state;
    (void)snprintf(large, sizeof large,
                   "{\"type\":\"record\",\"name\":\"Address\",\"fields\":[],\"doc\":\"%*s\"}",
                   1 << 20, "");
    assert_int_equal(add(f, "address", large), 1);
    size_t before = heap_bytes();
    crowd_begin(f, &crowd);
    assert_true(simulated_executor_run_until(f->executor, is_crowd_answered, &crowd, 60000));
    for (int i = 0; i < CROWD; i++)
        assert_int_equal(crowd.calls[i].request.code, i % 4 == 1 ? 42201 : 0);
    /* Seven at once, each with the version that it is compared with. All at once take 240 MB. */
    assert_in_range(crowd.peak_bytes, 0, before + (100 << 20));
    /* A stop answers those that still wait. */
    crowd_begin(f, &crowd);
    call_wait(f, &crowd.calls[0]);
    registry_restart(f);
    assert_true(is_crowd_answered(&crowd));
}

TEST(deleting_takes_two_steps)
{
    struct broker_fixture *f = *state;
    level_set(f, "a", "NONE");
    assert_int_equal(CODE(DELETE_SUBJECT, "a", .id = 0), 40401);
    assert_int_equal(add(f, "a", "\"int\""), 1);
    assert_int_equal(add(f, "a", "\"string\""), 2);
    assert_int_equal(CODE(DELETE_VERSION, "a", .version = 3), 40402);
    assert_int_equal(CODE(DELETE_VERSION, "a", .version = 2, .is_permanent = true), 40407);
    assert_int_equal(ASK(DELETE_VERSION, "a", .version = -1).request.version, 2);
    assert_int_equal(CODE(DELETE_VERSION, "a", .version = 2), 40406);
    assert_non_null(schema_of(f, 2));
    assert_int_equal(CODE(LOOK_UP, "a", .text = slice_of("\"string\"")), 40403);
    assert_int_equal(CODE(LOOK_UP, "a", .text = slice_of("\"string\""), .with_deleted = true), 0);
    struct registry_call again = ASK(REGISTER, "a", .text = slice_of("\"string\""));
    assert_int_equal(again.request.id, 2);
    assert_int_equal(again.request.version, 3);
    assert_int_equal(CODE(DELETE_SUBJECT, "a", .is_permanent = true), 40405);
    assert_int_equal(ASK(DELETE_SUBJECT, "a", .id = 0).deleted_count, 2);
    assert_non_null(
        registry_subject_find(f->broker.registry, slice_of("a"))->settings.compatibility.data);
    assert_int_equal(CODE(DELETE_SUBJECT, "a", .id = 0), 40404);
    assert_int_equal(ASK(DELETE_SUBJECT, "a", .is_permanent = true).deleted_count, 3);
    assert_null(schema_of(f, 2));
    record_put(f, "{\"keytype\":\"NOOP\",\"magic\":0}", NULL);
    topic_compact(f);
    registry_restart(f);
    assert_null(registry_subject_find(f->broker.registry, slice_of("a")));
    assert_int_equal(add(f, "a", "\"long\""), 3);
    topic_compact(f); /* The older DELETE_SUBJECT is still there. */
    assert_int_equal(ASK(LOOK_UP, "a", .text = slice_of("\"long\"")).request.version, 1);
}

TEST(modes_decide_what_changes)
{
    struct broker_fixture *f = *state;
    const struct slice spaced = slice_of(" \"long\"");
    assert_int_equal(add(f, "a", "\"int\""), 1);
    assert_int_equal(CODE(SET_MODE, NULL, .settings.mode = MODE_READONLY), 0);
    assert_int_equal(add(f, "a", "\"int\""), 1);
    assert_int_equal(add(f, "a", "\"long\""), -42205);
    assert_int_equal(CODE(DELETE_SUBJECT, "a", .id = 0), 42205);
    assert_int_equal(CODE(DELETE_VERSION, "a", .version = 1), 42205);
    assert_int_equal(CODE(SET_CONFIG, "a", .settings.normalize = slice_of("true")), 42205);
    assert_int_equal(CODE(SET_MODE, "b", .settings.mode = MODE_READWRITE), 0);
    assert_int_equal(add(f, "b", "\"int\""), 1);
    assert_int_equal(CODE(REGISTER, "b", .text = spaced, .id = 50), 42205);
    assert_int_equal(CODE(SET_MODE, NULL, .settings.mode = MODE_READONLY_OVERRIDE), 0);
    assert_int_equal(add(f, "b", "\"long\""), -42205);
    assert_int_equal(CODE(SET_MODE, NULL, .settings.mode = MODE_IMPORT), 42205);
    assert_int_equal(CODE(SET_MODE, NULL, .settings.mode = MODE_IMPORT, .is_forced = true), 0);
    assert_int_equal(add(f, "a", "\"long\""), -42205);
    assert_int_equal(CODE(REGISTER, "a", .text = spaced, .id = 1), 42205);
    assert_int_equal(CODE(REGISTER, "a", .text = spaced, .id = 50, .version = 1), 42205);
    assert_int_equal(CODE(REGISTER, "a", .text = slice_of("\"int\""), .id = 9, .version = 1),
                     42207);
    assert_int_equal(CODE(REGISTER, "a", .text = spaced, .id = 50, .version = 7), 0);
    assert_int_equal(CODE(REGISTER, "a", .text = slice_of("\"null\""), .id = 40, .version = 4), 0);
    assert_int_equal(CODE(REGISTER, "c", .text = slice_of("\"long\""), .id = 50), 0);
    assert_true(slice_equals(schema_of(f, 50)->text, spaced));
    assert_int_equal(CODE(DELETE_MODE, NULL, .id = 0), 0);
    struct registry_call next = ASK(REGISTER, "a", .text = slice_of("\"double\""));
    assert_int_equal(next.request.id, 51);
    assert_int_equal(next.request.version, 8);
}

static char audited[400];

static void audit_add(struct audit *audit, const struct audit_event *event)
{
    size_t size = strlen(audited);
    (void)audit;
    (void)snprintf(audited + size, sizeof audited - size, "%.*s %s %.*s %.*s;",
                   SLICE_PRINT(event->principal), event->operation, SLICE_PRINT(event->resource),
                   SLICE_PRINT(event->change));
}

TEST(only_changes_are_audited)
{
    struct broker_fixture *f = *state;
    struct audit audit = {audit_add};
    const struct slice ann = slice_of("User:ann");
    assert_int_equal(add(f, "first", "\"long\""), 1);
    f->broker.audit = &audit;
    for (int i = 0; i < 2; i++)
        assert_int_equal(CODE(REGISTER, "a", .text = slice_of("\"int\""), .principal = ann), 0);
    assert_int_equal(CODE(SET_MODE, NULL, .settings.mode = MODE_READONLY, .principal = ann), 0);
    f->broker.audit = NULL;
    assert_string_equal(audited, "User:ann RegisterSchema a version=1 id=2;"
                                 "User:ann SetSchemaMode schemas mode=READONLY;");
}
