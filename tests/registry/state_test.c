/* SPDX-License-Identifier: Apache-2.0 */
/* The topic `_schemas`: records of other registries, racing writers, loads, and refused memory. */
#include "registry/registry_fixture.h"

#include "base/account.h"
#include "record/build.h"
#include "registry/state.h"

#include <cmocka.h>
#include <stdio.h>

#define ADDRESS "{\"type\":\"record\",\"name\":\"Address\",\"fields\":[]}"
#define ORDER                                                                                      \
    "{\"type\":\"record\",\"name\":\"O\",\"fields\":[{\"name\":\"to\",\"type\":\"Address\"}]}"
#define REFERS "\"references\":[{\"name\":\"Address\",\"subject\":\"address\",\"version\":1}],"
#define NOOP "{\"keytype\":\"NOOP\",\"magic\":0}"

static const char *last_line(struct broker_fixture *f)
{
    const char *all = topic_dump(f);
    const char *line = all + strlen(all) - 1;
    while (line > all && line[-1] != '\n')
        line--;
    return line;
}

static void loaded(struct registry_load *load)
{
    load->done = NULL;
}

static bool is_loaded(void *load)
{
    return ((struct registry_load *)load)->done == NULL;
}

static enum error load(struct broker_fixture *f, int32_t id, const char *subject)
{
    struct registry_load loads[2];
    for (int i = 0; i < 2; i++) {
        loads[i] =
            (struct registry_load){.tag.id = id, .subject = slice_of(subject), .done = loaded};
        registry_load_start(f->broker.registry, &loads[i]);
    }
    for (int i = 0; i < 2; i++) {
        assert_true(simulated_executor_run_until(f->executor, is_loaded, &loads[i], 60000));
        assert_int_equal(loads[i].schema != NULL, loads[i].error == ERROR_NONE);
        schema_release(loads[i].schema);
    }
    return loads[0].error;
}

/* ---- other registries ---- */

static void rewritten_records_keep_unknown_members(void **state)
{
    struct broker_fixture *f = *state;
    foreign_put(f, "address", 1, 1, ADDRESS, "");
    foreign_put(f, "order", 1, 2, ORDER,
                REFERS "\"guid\":\"00000000-0000-0000-0000-0000000000ff\",\"metadata\":{\"a\":1},");
    foreign_put(f, "xml", 1, 3, "<a/>", "\"schemaType\":\"XML\",");
    record_put(f, "{\"keytype\":\"CONFIG\",\"subject\":\"order\",\"magic\":0}",
               "{\"normalize\":true,\"compatibilityGroup\":\"major\"}");
    level_set(f, "order", "FULL");
    assert_non_null(strstr(last_line(f), "|{\"subject\":\"order\",\"compatibilityLevel\":\"FULL\","
                                         "\"normalize\":true,\"compatibilityGroup\":\"major\"}"));
    assert_int_equal(CODE(DELETE_VERSION, "order", .version = 1), 0);
    assert_non_null(strstr(last_line(f), REFERS));
    assert_non_null(strstr(last_line(f), "00ff\",\"metadata\":{\"a\":1}}"));
    const struct schema_tag tag = {.guid.bytes[15] = 0xff};
    assert_int_equal(registry_schema_find(f->broker.registry, &tag)->id, 2);
    assert_int_equal(CODE(DELETE_VERSION, "xml", .version = 1), 0);
    assert_non_null(strstr(last_line(f), "\"schemaType\":\"XML\""));
    assert_int_equal(load(f, 3, NULL), ERROR_MALFORMED);
}

static void texts_are_read_with_every_escape(void **state)
{
    static const char *const texts[] = {"", "a\n\"b\\\"\xc3\xa4", "\t\x01", "\\n,\"schema\":\"x"};
    struct broker_fixture *f = *state;
    for (int id = 1; id <= 8; id++) {
        foreign_put(f, "a", id, id, texts[id % 4],
                    id > 4 ? "\"x\":{\"a\":1,\"schema\":\"no\"}," : "");
        assert_int_equal(registry_read(f), ERROR_NONE);
        assert_slice(registry_schema_find(f->broker.registry, &(struct schema_tag){.id = id})->text,
                     texts[id % 4]);
    }
}

static void a_tombstone_has_every_spelling_of_its_key(void **state)
{
    struct broker_fixture *f = *state;
    foreign_put(f, "a", 1, 1, "\"int\"", "");
    record_put(f, "{\"subject\": \"a\", \"version\": 1, \"magic\": 1, \"keytype\": \"SCHEMA\"}",
               "{\"id\":1,\"schema\":\"\\\"int\\\"\",\"deleted\":true}");
    assert_int_equal(CODE(DELETE_VERSION, "a", .version = 1, .is_permanent = true), 0);
    topic_compact(f);
    assert_null(strstr(topic_dump(f), "SCHEMA"));
}

static void a_check_that_cannot_run_fails(void **state)
{
    struct broker_fixture *f = *state;
    foreign_put(f, "broken", 1, 1, "{\"type\":", "");
    foreign_put(f, "dangling", 1, 2, ORDER, REFERS);
    foreign_put(f, "json", 1, 3, "{}", "\"schemaType\":\"JSON\",");
    foreign_put(f, "odd", 1, 4, "\"int\"", "");
    record_put(f, "{\"keytype\":\"CONFIG\",\"subject\":\"odd\",\"magic\":0}",
               "{\"compatibilityLevel\":\"SIDEWAYS\"}");
    record_put(f, "{\"keytype\":\"MODE\",\"subject\":\"far\",\"magic\":0}",
               "{\"mode\":\"FORWARD\"}");
    assert_int_equal(add(f, "broken", "\"long\""), -40901);
    assert_int_equal(add(f, "dangling", "\"long\""), -40901);
    assert_int_equal(add(f, "json", "\"long\""), -40901);
    assert_int_equal(add(f, "odd", "\"long\""), -42203);
    assert_int_equal(add(f, "far", "\"long\""), -42205);
    assert_int_equal(load(f, 2, NULL), ERROR_MALFORMED);
    assert_int_equal(add(f, "address", ADDRESS), 5);
    assert_int_equal(load(f, 2, NULL), ERROR_NONE);
}

static void ids_of_contexts_and_of_odd_records_are_not_shared(void **state)
{
    static const char *const keys[] = {
        NOOP, "{\"keytype\":7}", "[]", "no JSON", "", "{\"keytype\":\"SCHEMA\",\"version\":1}"};
    struct broker_fixture *f = *state;
    foreign_put(f, ":.staging:address", 1, 1, ADDRESS, "");
    foreign_put(f, ":.staging:order", 1, 2, ORDER, REFERS);
    foreign_put(f, "first", 1, 1, "\"long\"", "");
    foreign_put(f, "second", 1, 1, "\"string\"", "");
    foreign_put(f, "ruled", 1, 3, "\"int\"", "\"ruleSet\":{},");
    foreign_put(f, "odd", 1, 7, "\"int\"", "\"references\":[7],");
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++)
        record_put(f, keys[i], "{\"id\":99,\"schema\":\"\"}");
    record_put(f, "{\"keytype\":\"SCHEMA\",\"subject\":\"first\",\"version\":1,\"magic\":1}", "{");
    assert_int_equal(add(f, "a", ADDRESS), 8);
    assert_int_equal(add(f, "b", "\"string\""), 9);
    assert_int_equal(add(f, "c", "\"int\""), 10);
    assert_slice(registry_schema_find(f->broker.registry, &(struct schema_tag){.id = 1})->text,
                 "\"long\"");
    assert_int_equal(load(f, 2, NULL), ERROR_NOT_FOUND);
    assert_int_equal(load(f, 0, ":.staging:order"), ERROR_NONE);
    assert_int_equal(CODE(DELETE_SUBJECT, "a", .id = 0), 0);
    record_put(f, "{\"keytype\":\"CLEAR_SUBJECT\",\"subject\":null,\"magic\":0}", "{}");
    assert_int_equal(registry_read(f), ERROR_NONE);
    assert_int_equal(load(f, 8, NULL), ERROR_NOT_FOUND);
}

static void retention_leaves_the_topic_alone(void **state)
{
    struct broker_fixture *f = *state;
    foreign_put(f, "a", 1, 1, "\"int\"", "");
    const struct partition_config *config =
        partition_config(partition_table_find(f->broker.partitions, slice_of(REGISTRY_TOPIC), 0));
    assert_true(config->log.delete_enabled);
    assert_int_equal(config->log.retention_ms, -1);
}

static void the_cache_is_bounded(void **state)
{
    enum { COUNT = 200, BYTES = 900000 };
    static char text[BYTES + 100];
    struct broker_fixture *f = *state;
    for (int id = 1; id <= COUNT; id++) {
        (void)snprintf(text, sizeof text, "{\"type\":\"int\",\"doc\":\"%*d\"}", BYTES, id);
        const struct schema_record record = {
            .subject = slice_of("a"), .version = id, .id = id, .text = slice_of(text)};
        if (id == 1)
            assert_int_equal(registry_read(f), ERROR_NONE);
        assert_true(state_apply(f->broker.registry, &record));
        assert_int_equal(load(f, id, NULL), ERROR_NONE);
        struct schema *first =
            registry_load_cached(f->broker.registry, &(struct registry_load){.tag.id = 1});
        assert_non_null(first);
        schema_release(first);
        if (registry_schema_find(f->broker.registry, &(struct schema_tag){.id = 2}) != NULL &&
            stored_schema_of(
                registry_schema_find(f->broker.registry, &(struct schema_tag){.id = 2}))
                    ->cached == NULL)
            break;
    }
    assert_null(registry_load_cached(f->broker.registry, &(struct registry_load){.tag.id = 2}));
    assert_in_range(account_held(ACCOUNT_CACHES), 64 << 20, 128 << 20);
}

/* ---- writers ---- */

static void registries_race(struct broker_fixture *f)
{
    enum { REGISTRIES = 3, COUNT = 30 };
    static struct registry_call calls[COUNT];
    struct registry *registries[REGISTRIES];
    char texts[COUNT][60];
    bool has_id[COUNT + 1] = {false}, has_version[COUNT + 1] = {false};
    level_set(f, NULL, "NONE");
    for (int i = 0; i < REGISTRIES; i++)
        registries[i] = registry_new(&f->broker);
    for (int i = 0; i < COUNT; i++) {
        (void)snprintf(texts[i], sizeof texts[i], "{\"type\":\"fixed\",\"name\":\"f\",\"size\":%d}",
                       i);
        const struct registry_request request = {.subject = slice_of("a"),
                                                 .text = slice_of(texts[i])};
        call_begin(registries[i % REGISTRIES], &calls[i], &request);
    }
    for (int i = 0; i < COUNT; i++) {
        const struct registry_request *request = &calls[i].request;
        call_wait(f, &calls[i]);
        assert_int_equal(request->code, 0);
        assert_in_range(request->id, 1, COUNT);
        assert_in_range(request->version, 1, COUNT);
        assert_false(has_id[request->id] || has_version[request->version]);
        has_id[request->id] = has_version[request->version] = true;
    }
    int count = 0;
    for (const char *at = topic_dump(f); (at = strstr(at + 1, "\"id\":")) != NULL;)
        count++;
    assert_int_equal(count, COUNT);
    for (int i = 0; i < REGISTRIES; i++)
        registry_close(f, registries[i]);
}

static void racing_writers_leave_no_loser_in_the_topic(void **state)
{
    registries_race(*state);
}

static void transaction_done(struct client_transaction *transaction, enum error error)
{
    (void)transaction;
    assert_int_equal(error, ERROR_NONE);
}

static bool is_sent(void *transaction)
{
    return !((struct client_transaction *)transaction)->is_busy;
}

/* Leaves a transaction open, and registers `subject`. That aborts the transaction. */
static int32_t add_behind_open_transaction(struct broker_fixture *f, const char *subject)
{
    struct client_transaction old = {.broker = &f->broker,
                                     .id = "topicfs.schemas",
                                     .is_stopping = &f->broker.stopping,
                                     .done = transaction_done};
    struct batch_options options = batch_options_default();
    struct batch_builder builder;
    struct transaction_batch batch = {.topic_id = f->broker.registry->topic_id};
    options.is_transactional = true;
    batch_builder_init(&builder, &options);
    assert_int_equal(batch_builder_append_next(
                         &builder, 1,
                         slice_of("{\"keytype\":\"SCHEMA\",\"subject\":\"b\",\"version\":1}"),
                         slice_of("{\"id\":2,\"schema\":\"[]\"}")),
                     ERROR_NONE);
    assert_int_equal(batch_builder_finish(&builder, NULL, &batch.batch), ERROR_NONE);
    client_transaction_send(&old, &batch, 10000);
    assert_true(simulated_executor_run_until(f->executor, is_sent, &old, 10000));
    int32_t id = add(f, subject, "\"long\"");
    client_transaction_done(&old);
    batch_builder_done(&builder);
    buffer_unref(batch.batch);
    return id;
}

static void a_transaction_that_was_left_open_is_ended(void **state)
{
    struct broker_fixture *f = *state;
    assert_int_equal(add(f, "a", "\"int\""), 1);
    assert_int_equal(add_behind_open_transaction(f, "c"), 3);
    assert_null(registry_subject_find(f->broker.registry, slice_of("b")));
}

/* The subject "gone" is only in the state, so it stays until the topic is read from its start.
 * tests/life/stories/idle_registry.story has a gap that compaction leaves. */
static void new_records_and_markers_keep_the_state(void **state)
{
    struct broker_fixture *f = *state;
    struct registry *registry = f->broker.registry;
    const struct schema_record gone = {
        .subject = slice_of("gone"), .version = 1, .id = 7, .text = slice_of("\"bytes\"")};
    assert_int_equal(add(f, "a", "\"int\""), 1);
    assert_true(state_apply(registry, &gone));
    foreign_put(f, "imported", 1, 7, "\"float\"", "");
    assert_int_equal(registry_read(f), ERROR_NONE);
    assert_int_equal(registry_id_reuses(registry), 1);
    assert_int_equal(add_behind_open_transaction(f, "c"), 8);
    assert_non_null(registry_subject_find(registry, gone.subject));
}

static bool is_step_over(void *steps)
{
    return --*(int *)steps < 0;
}

static void a_stop_at_any_moment_answers_every_request(void **state)
{
    struct broker_fixture *f = *state;
    struct registry_call calls[2];
    char subject[20];
    assert_int_equal(add(f, "first", "\"int\""), 1);
    for (int moment = 0; moment == 0 || calls[1].request.code != 0; moment++) {
        int steps = moment;
        (void)snprintf(subject, sizeof subject, "s%d", moment);
        for (int i = 0; i < 2; i++)
            call_begin(
                f->broker.registry, &calls[i],
                &(struct registry_request){.subject = slice_of(subject),
                                           .text = slice_of(i == 0 ? "\"int\"" : "\"long\"")});
        (void)simulated_executor_run_until(f->executor, is_step_over, &steps, 1000);
        registry_restart(f);
        assert_true(calls[0].is_done && calls[1].is_done);
        assert_in_range(moment, 0, 1000);
    }
}

/* ---- memory ---- */

static bool is_refused(struct broker_fixture *f, struct registry_request request)
{
    struct registry_call call = ask(f, request);
    assert_true(call.request.code == 0 || call.request.code == 50001);
    return call.request.code != 0;
}

static void refused_memory_gives_no_wrong_answer(void **state)
{
    const struct registry_reference reference = {slice_of("Address"), slice_of("address"), 1};
    struct broker_fixture *f = *state;
    bool has_fired = true;
    foreign_put(f, "address", 1, 1, ADDRESS, "\"metadata\":{},");
    for (long granted = 0; has_fired; granted++) {
        const struct registry_request adding = {.subject = slice_of("order"),
                                                .text = slice_of(ORDER),
                                                .references = &reference,
                                                .reference_count = 1};
        struct registry_request deleting = {.action = REGISTRY_DELETE_SUBJECT,
                                            .subject = slice_of("order")};
        foreign_put(f, "order", 1, 2,
                    "{\"type\":\"record\",\"name\":\"O\",\"fields\":[{\"name\":"
                    "\"to\",\"type\":\"Address\",\"doc\":\"\"}]}",
                    REFERS);
        level_set(f, "order", "FULL");
        topic_compact(f);
        memory_fault_arm(granted);
        bool is_cut = is_refused(f, adding);
        enum error error = is_cut ? ERROR_NONE : load(f, 0, "order");
        is_cut = is_cut || is_refused(f, deleting);
        has_fired = memory_fault_fired();
        memory_fault_arm(-1);
        assert_true(error == ERROR_NONE || error == ERROR_OUT_OF_MEMORY);
        assert_true(has_fired || !is_cut);
        int32_t code = ask(f, deleting).request.code;
        assert_true(code == 40404 || (is_cut && code == 0));
        deleting.is_permanent = true;
        assert_in_range(ask(f, deleting).deleted_count, is_cut ? 1 : 2, 2);
    }
}

static void refused_memory_fails_a_write_or_none(void **state)
{
    struct broker_fixture *f = *state;
    char subject[20], text[60];
    bool has_fired = true;
    assert_int_equal(add(f, "first", "\"int\""), 1);
    for (int granted = 0; has_fired; granted++) {
        (void)snprintf(subject, sizeof subject, "s%d", granted);
        (void)snprintf(text, sizeof text, "{\"type\":\"fixed\",\"name\":\"f\",\"size\":%d}",
                       granted);
        memory_fault_arm(granted);
        int32_t id = add(f, subject, text);
        has_fired = memory_fault_fired();
        memory_fault_arm(-1);
        assert_true(id == granted + 2 || id == -50001);
        assert_int_equal(add(f, subject, text), granted + 2);
    }
}

#define WITH_REGISTRY(name) cmocka_unit_test_setup_teardown(name, registry_setup, registry_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_REGISTRY(rewritten_records_keep_unknown_members),
        WITH_REGISTRY(texts_are_read_with_every_escape),
        WITH_REGISTRY(a_tombstone_has_every_spelling_of_its_key),
        WITH_REGISTRY(a_check_that_cannot_run_fails),
        WITH_REGISTRY(ids_of_contexts_and_of_odd_records_are_not_shared),
        WITH_REGISTRY(retention_leaves_the_topic_alone),
        WITH_REGISTRY(the_cache_is_bounded),
        WITH_REGISTRY(racing_writers_leave_no_loser_in_the_topic),
        WITH_REGISTRY(a_transaction_that_was_left_open_is_ended),
        WITH_REGISTRY(new_records_and_markers_keep_the_state),
        WITH_REGISTRY(a_stop_at_any_moment_answers_every_request),
        WITH_REGISTRY(refused_memory_gives_no_wrong_answer),
        WITH_REGISTRY(refused_memory_fails_a_write_or_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
