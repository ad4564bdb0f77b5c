/* SPDX-License-Identifier: Apache-2.0 */
/* The remote back end against answers that a node's REST port never gives: those of other
 * registries, and broken ones. */
#include "base/clock.h"
#include "registry/import.h"
#include "registry/remote_fixture.h"
#include "tests/test.h"

#define STRING "\"schema\":\"\\\"string\\\"\""
#define ABSENT 404, "{\"error_code\":40403,\"message\":\"Schema not found\"}"
#define RECORD(name, type)                                                                         \
    "\"schema\":\"{\\\"type\\\":\\\"record\\\",\\\"name\\\":\\\"" name                             \
    "\\\",\\\"fields\\\":[{\\\"name\\\":\\\"f\\\",\\\"type\\\":\\\"" type "\\\"}]}\""
#define REFERS(name)                                                                               \
    "\"references\":[{\"name\":\"" name "\",\"subject\":\"s/" name "\",\"version\":1}]"
#define REFERENCE(name) "GET /subjects/s%2F" name "/versions/1?deleted=true"
#define GUID "/schemas/guids/ab000000-0000-0000-0000-000000000000"
#define ROUTE(request_, ...) ROUTE_OF(request_, __VA_ARGS__)
#define ROUTE_OF(request_, status_, body_)                                                         \
    {                                                                                              \
        .request = (request_), .status = (status_), .body = (body_)                                \
    }
#define ONCE(request_, status_)                                                                    \
    {                                                                                              \
        .request = (request_), .status = (status_), .body = "", .is_once = true                    \
    }
#define S .subject = slice_of("s")
#define CHAIN                                                                                      \
    ROUTE("GET /subjects/s/versions/latest", 200, "{\"id\":7,\"version\":3," STRING "}"),          \
        ROUTE("GET /schemas/ids/7", 200, "{" RECORD("A", "B") "," REFERS("B") "}"),                \
        ROUTE(REFERENCE("B"), 200,                                                                 \
              "{\"id\":6,\"version\":1," RECORD("B", "C") "," REFERS("C") "}"),                    \
        ROUTE(REFERENCE("C"), 200,                                                                 \
              "{\"id\":5,\"version\":1,\"references\":null," RECORD("C", "int") "}")

#define assert_says(text)                                                                          \
    do {                                                                                           \
        if (strstr(f->reason, text) == NULL)                                                       \
            fail_msg("the reason is: %s", f->reason);                                              \
    } while (0)

FIXTURE(remote_setup, remote_teardown);

TEST(a_schema_is_fetched_once_and_the_latest_each_time)
{
    struct fixture *f = *state;
    struct registry_load all[] = {{.tag.id = 7}, {.tag.id = 7}, {.tag.id = 7}}, latest = {S};
    ROUTES(CHAIN);
    assert_int_equal(loads(f, all, 3), ERROR_NONE);
    assert_int_equal(all[2].error, ERROR_NONE);
    assert_int_equal(LOAD(.tag.id = 7), ERROR_NONE);
    assert_int_equal(requests(f), 3);
    assert_int_equal(loads(f, &latest, 1), ERROR_NONE);
    assert_int_equal(latest.id, 7);
    assert_int_equal(LOAD(S), ERROR_NONE);
    assert_int_equal(requests(f), 5);
}

TEST(a_missing_or_circular_reference_is_a_flaw)
{
    struct fixture *f = *state;
    ROUTES(ROUTE(REFERENCE("C"), ABSENT), CHAIN);
    assert_int_equal(LOAD(.tag.id = 7), ERROR_MALFORMED);
    assert_says("names no version that exists");
    ROUTES(ROUTE(REFERENCE("C"), 403, "{}"), CHAIN);
    assert_int_equal(LOAD(.tag.id = 7), ERROR_CLUSTER_AUTHORIZATION_FAILED);
    ROUTES(ROUTE(REFERENCE("C"), 200, "{\"id\":5,\"version\":1," STRING "," REFERS("B") "}"),
           CHAIN);
    assert_int_equal(LOAD(.tag.id = 7), ERROR_MALFORMED);
    assert_says("cycle");
}

TEST(nonsense_says_nothing_about_a_schema)
{
    struct fixture *f = *state;
    const struct route answers[] = {
        ROUTE("not of Confluent's API", 200, "<html>"),
        ROUTE("not of Confluent's API", 200, ""),
        ROUTE("not of Confluent's API", 200, "{\"schema\":7}"),
        ROUTE("not of Confluent's API", 200, "{\"schema\":\"\\\"str"),
        ROUTE("not of Confluent's API", 200, "{" STRING ",\"references\":[{\"name\":\"a\"}]}"),
        ROUTE("status 404", 404, "<html>"),
        ROUTE("status 404: No route", 404, "{\"error_code\":404,\"message\":\"No route\\nmore\"}"),
        ROUTE("status 400", 400, "{\"error_code\":40403}"),
        ROUTE("not followed", 307, ""),
        ROUTE("more than 16 MiB", ENDLESS, ""),
    };
    for (size_t i = 0; i < sizeof answers / sizeof *answers; i++) {
        ROUTES(ROUTE("GET /schemas/ids/1", answers[i].status, answers[i].body),
               ROUTE("GET /subjects/s/versions/latest", answers[i].status, answers[i].body));
        assert_int_equal(LOAD(.tag.id = 1), ERROR_UNKNOWN_SERVER);
        assert_says(answers[i].request);
        assert_says("the schema registry at http://127.0.0.1:");
        assert_int_equal(LOAD(S), ERROR_UNKNOWN_SERVER);
        assert_int_equal(requests(f), 2);
    }
    ROUTES(ROUTE("GET /schemas/ids/7", ABSENT), CHAIN);
    assert_int_equal(LOAD(S), ERROR_UNKNOWN_SERVER);
    assert_says("names as the latest of s");
}

static bool has(struct fixture *f, const struct schema_tag *tag)
{
    monitor_enter(f->monitor);
    bool found = registry_has_schema(f->registry, tag, SLICE_NULL);
    monitor_leave(f->monitor);
    return found;
}

TEST(unknown_answers_no_later_load)
{
    struct fixture *f = *state;
    const struct schema_tag tag = {.id = 9};
    struct registry_load all[] = {{.tag = tag}, {.tag = tag}, {.tag = tag}, {.tag.id = -4}};
    ROUTES(ROUTE("GET /schemas/ids/9", ABSENT));
    assert_int_equal(loads(f, all, 4), ERROR_NOT_FOUND);
    assert_int_equal(requests(f), 2); /* The later two share a request of their own. */
    assert_false(has(f, &tag) || has(f, &all[3].tag));
    ROUTES(ROUTE("GET /schemas/ids/9", 200, "{" STRING "}"),
           ROUTE("POST /subjects/s/versions", 200, "{\"id\":9}"));
    assert_int_equal(CHANGE(REGISTER, S, .text = slice_of("\"string\"")), ERROR_NONE);
    for (int i = 0; i < 2; i++)
        assert_int_equal(ASK(TAGS, .tags = &tag, .tag_count = 1), ERROR_NONE);
    assert_int_equal(requests(f), 2);
    assert_true(has(f, &tag));
}

TEST(a_guid_is_unknown_only_to_a_registry)
{
    struct fixture *f = *state;
    struct registry_load load = {.tag.guid.bytes = {0xab}};
    assert_int_equal(loads(f, &load, 1), ERROR_UNKNOWN_SERVER);
    ROUTES(ROUTE("GET /schemas/ids/2147483647", ABSENT));
    assert_int_equal(loads(f, &load, 1), ERROR_NOT_FOUND);
    ROUTES(ROUTE("GET " GUID, 200, "{" STRING "}"),
           ROUTE("GET " GUID "/ids", 200,
                 "[{\"context\":\".a\",\"id\":1},{\"context\":\".\",\"id\":4}]"));
    assert_int_equal(loads(f, &load, 1), ERROR_NONE);
    assert_int_equal(load.id, 4);
}

TEST(listings_are_paged_sorted_and_checked)
{
    struct fixture *f = *state;
    struct text page = {0};
    for (int i = 0; i < 20000; i++)
        text_add(&page, "%s\"s%05d\"%s", i == 0 ? "[" : ",", i, i == 19999 ? "]" : "");
    ROUTES(ROUTE("GET /subjects", 200, page.bytes),
           ROUTE("GET /subjects?offset=20000", 200, "[\"a\",\"s19999\",\"\"]"));
    assert_int_equal(ASK(SUBJECTS, .number = 0), ERROR_NONE);
    assert_int_equal(f->items_size, 2 + 7 * 20000);
    assert_memory_equal(f->items, "a s00000 ", 9);
    ROUTES(ROUTE("GET /subjects", 200, page.bytes),
           ROUTE("GET /subjects?offset=20000", 200, page.bytes));
    assert_int_equal(ASK(SUBJECTS, .number = 0), ERROR_NONE);
    assert_int_equal(f->items_size, 7 * 20000);
    ROUTES(ROUTE("GET /subjects/s/versions", 200, "[3,1,3]"),
           ROUTE("GET /subjects/s/versions/1", ABSENT),
           ROUTE("GET /subjects/s/versions/3", 200,
                 "{\"id\":7,\"version\":3," STRING "," REFERS("B") "}"),
           ROUTE("GET /subjects/t/versions", 200, "[1,-2]"), ROUTE("GET /subjects", 200, "[1]"));
    assert_int_equal(ASK(NUMBERS, S), ERROR_NONE);
    assert_string_equal(f->items, "1 3 ");
    assert_int_equal(ASK(VERSIONS, S), ERROR_NONE);
    assert_string_equal(f->items, "3:7::1 ");
    assert_int_equal(ASK(NUMBERS, .subject = slice_of("t")), ERROR_UNKNOWN_SERVER);
    assert_string_equal(f->items, "");
    assert_int_equal(ASK(SUBJECTS, .number = 0), ERROR_UNKNOWN_SERVER);
    routes_set(f, NULL); /* The server has taken later requests, so it no longer reads the page. */
    text_done(&page);
}

TEST(a_short_page_may_be_cut_off_too)
{
    struct fixture *f = *state;
    ROUTES(ROUTE("GET /subjects", 200, "[\"a\"]"), ROUTE("GET /subjects?offset=1", 200, "[\"b\"]"),
           ROUTE("GET /subjects?offset=2", 200, "[]"),
           ROUTE("GET /subjects/s/versions", 200, "[1,2]"),
           ROUTE("GET /subjects/s/versions?offset=2", 200, "[3]"),
           ROUTE("GET /subjects/t/versions", 200, "[1]"));
    assert_int_equal(ASK(SUBJECTS, .number = 0), ERROR_NONE);
    assert_string_equal(f->items, "a b ");
    assert_int_equal(ASK(NUMBERS, S), ERROR_NONE);
    assert_string_equal(f->items, "1 2 3 ");
    assert_int_equal(ASK(NUMBERS, .subject = slice_of("t")), ERROR_NONE);
    assert_int_equal(requests(f), 6);
    ROUTES(ROUTE("GET /subjects", 200, "[\"a\"]"), ROUTE("GET /subjects?offset=1", 200, "[\"b\"]"));
    assert_int_equal(ASK(SUBJECTS, .number = 0), ERROR_UNKNOWN_SERVER);
}

static void export_ended(struct registry_export *export)
{
    assert_int_equal(sem_post(&((struct fixture *)export->context)->answered), 0);
}

#define VERSION(n)                                                                                 \
    ROUTE("GET /subjects/s/versions/" #n "?deleted=true", 200,                                     \
          "{\"id\":" #n ",\"version\":" #n "," STRING "}")

TEST(a_paced_export_has_all_pages_and_the_mode)
{
    struct fixture *f = *state;
    atomic_bool is_cancelled = false;
    struct registry_export export = {S, .is_cancelled = &is_cancelled, .is_paced = true,
                                     .done = export_ended, .context = f};
    ROUTES(ROUTE("GET /config/s", ABSENT), ROUTE("GET /mode/s", 200, "{\"mode\":\"READONLY\"}"),
           ROUTE("GET /subjects/s/versions?deleted=true", 200, "[1]"),
           ROUTE("GET /subjects/s/versions?deleted=true&offset=1", 200, "[2]"),
           ROUTE("GET /subjects/s/versions?deleted=true&offset=2", 200, "[3]"),
           ROUTE("GET /subjects/s/versions?deleted=true&offset=3", 200, "[]"),
           ROUTE("GET /subjects/s/versions", 200, "[1]"),
           ROUTE("GET /subjects/s/versions?offset=1", 200, "[3]"),
           ROUTE("GET /subjects/s/versions?offset=2", 200, "[]"), VERSION(1), VERSION(2),
           VERSION(3));
    int64_t began_ms = clock_now_ms();
    monitor_enter(f->monitor);
    assert_int_equal(registry_export_start(f->registry, f->registry, "old", &export), ERROR_NONE);
    monitor_leave(f->monitor);
    assert_int_equal(sem_wait(&f->answered), 0);
    assert_int_equal(export.error, ERROR_NONE);
    assert_true(export.has_mode && export.mode == MODE_READONLY);
    for (int32_t i = 1; i <= 3; i++)
        assert_int_equal(exported_version_find(&export.versions, i)->is_deleted, i == 2);
    assert_int_equal(requests(f), 12);
    assert_true(clock_now_ms() - began_ms >= 11 * 40);
    registry_export_done(&export);
}

TEST(status_429_holds_back_later_calls_too)
{
    struct fixture *f = *state;
    remote_open(f, "http://127.0.0.1:PORT", "", 1500);
    ROUTES(ROUTE("GET /subjects", 429, "60"));
    assert_int_equal(ASK(SUBJECTS, .number = 0), ERROR_NETWORK);
    assert_int_equal(LOAD(.tag.id = 1), ERROR_NETWORK);
    assert_says("429");
    assert_int_equal(requests(f), 1);
}

TEST(the_holders_of_an_id_are_found_also_without_their_listing)
{
    struct fixture *f = *state;
    const char *listing = "GET /schemas/ids/7/subjects?deleted=true&subject=t-value";
    ROUTES(ROUTE(listing, 200, "[\"b\",\"a\"]"));
    assert_int_equal(ASK(HOLDERS, .subject = slice_of("t"), .tag.id = 7), ERROR_NONE);
    assert_string_equal(f->items, "a b ");
    ROUTES(
        ROUTE("GET /subjects/t-value/versions/latest", 200, "{\"id\":9,\"version\":3," STRING "}"),
        ROUTE("GET /subjects/t-value/versions/2?deleted=true", ABSENT),
        ROUTE("GET /subjects/t-value/versions/1?deleted=true", 200,
              "{\"id\":7,\"version\":1," STRING "}"));
    assert_int_equal(ASK(HOLDERS, .subject = slice_of("t"), .tag.id = 7), ERROR_NONE);
    assert_string_equal(f->items, "t-value ");
    ROUTES(ROUTE(listing, 403, "{}"), ROUTE("GET /subjects/t-value/versions/latest", 403, "{}"));
    assert_int_equal(ASK(HOLDERS, .subject = slice_of("t"), .tag.id = 7), ERROR_NONE);
    assert_int_equal(f->items_size, 0);
}

TEST(a_subject_without_settings_has_those_of_the_registry)
{
    struct fixture *f = *state;
    ROUTES(ROUTE("GET /config", 200, "{\"compatibilityLevel\":\"FULL\"}"),
           ROUTE("GET /mode/s?defaultToGlobal=true", 200, "{\"mode\":\"A\\nB\"}"));
    assert_int_equal(ASK(LEVEL, S), ERROR_NONE);
    assert_string_equal(f->items, "FULL ");
    assert_int_equal(ASK(MODE, S), ERROR_UNKNOWN_SERVER);
}

TEST(changes_are_repeated_and_refusals_quoted)
{
    struct fixture *f = *state;
    ROUTES(ONCE("DELETE /subjects/s", HANG_UP), ROUTE("DELETE /subjects/s", ABSENT),
           ROUTE("POST /subjects/a%2Fb%3F%20%25/versions", 409,
                 "{\"error_code\":409,\"message\":\"No.\"}"),
           ROUTE("POST /subjects/s/versions", 200, "{}"));
    assert_int_equal(
        CHANGE(SET_CONFIG, .subject = slice_of("."), .settings.compatibility = slice_of("NONE")),
        ERROR_INVALID_REQUEST);
    assert_int_equal(CHANGE(SET_CONFIG, S, .settings.compatibility = slice_of("\"")),
                     ERROR_INVALID_CONFIG);
    assert_int_equal(requests(f), 0);
    assert_int_equal(CHANGE(DELETE_SUBJECT, S), ERROR_NONE);
    assert_int_equal(CHANGE(DELETE_SUBJECT, S), ERROR_NOT_FOUND);
    assert_int_equal(CHANGE(REGISTER, .subject = slice_of("a/b? %"), .text = slice_of("1")),
                     ERROR_INVALID_REQUEST);
    assert_says("status 409: No.");
    assert_int_equal(CHANGE(REGISTER, S, .text = slice_of("1")), ERROR_UNKNOWN_SERVER);
    assert_says("may be stored");
    const struct remote_registry_options options = {
        .access = f->access, .monitor = f->monitor, .broker = &f->broker, .is_read_only = true};
    remote_registry_free(f->registry);
    f->registry = remote_registry_new(&options);
    assert_int_equal(CHANGE(DELETE_SUBJECT, S), ERROR_READ_ONLY);
    assert_int_equal(requests(f), 5);
}

TEST(the_next_url_is_tried_and_then_preferred)
{
    struct fixture *f = *state;
    remote_open(f, "http://127.0.0.1:PORT/a/, http://127.0.0.1:PORT/b,http://127.0.0.1:PORT/c", "",
                60000);
    ROUTES(ROUTE("GET /a/subjects", HANG_UP, ""), ROUTE("GET /b/subjects", 503, ""),
           ONCE("GET /c/subjects", 429), ROUTE("GET /c/subjects", 200, "[]"));
    assert_int_equal(ASK(SUBJECTS, .number = 0), ERROR_NONE);
    assert_int_equal(requests(f), 6);
    assert_int_equal(ASK(SUBJECTS, .number = 0), ERROR_NONE);
    assert_int_equal(requests(f), 7);
}

TEST(silence_ends_at_the_deadline_or_the_stop)
{
    struct fixture *f = *state;
    ROUTES(ROUTE("GET /schemas/ids/1", NO_ANSWER, ""));
    remote_registry_stop(f->registry);
    assert_int_equal(LOAD(.tag.id = 1), ERROR_CLOSING);
    remote_open(f, "http://127.0.0.1:PORT", "", 300);
    assert_int_equal(LOAD(.tag.id = 1), ERROR_REQUEST_TIMED_OUT);
    assert_says("the schema registry at http://127.0.0.1:");
    routes_set(f, NULL); /* The server may only now take the request. */
}

TEST(logins_are_sent_and_never_shown)
{
    struct fixture *f = *state;
    static const char *const cases[][3] = {
        {"http://ann:se%2Fcret@127.0.0.1:PORT", "", "Basic YW5uOnNlL2NyZXQ=\r"},
        {"http://ann:se/cret@127.0.0.1:PORT",
         "\nbasic.auth.credentials.source=URL\nbasic.auth.user.info=a:b",
         "Basic YW5uOnNlL2NyZXQ=\r"},
        {"http://a:b@127.0.0.1:PORT",
         "\nbasic.auth.credentials.source=USER_INFO\nschema.registry.basic.auth.user.info=ann:se/"
         "cret",
         "Basic YW5uOnNlL2NyZXQ=\r"},
        {"http://127.0.0.1:PORT",
         "\nbasic.auth.credentials.source=SASL_INHERIT\nsasl.username=ann\nsasl.password=se/cret",
         "Basic YW5uOnNlL2NyZXQ=\r"},
        {"http://127.0.0.1:PORT", "\nbearer.auth.token=se/cret\nbearer.auth.logical.cluster=c",
         "Bearer se/cret\r\ntarget-sr-cluster: c\r"},
    };
    ROUTES(ROUTE("GET /subjects", 403, "{\"message\":\"se/cret is wrong\"}"),
           ROUTE("GET /mode", 401, ""));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        remote_open(f, cases[i][0], cases[i][1], 60000);
        assert_int_equal(ASK(SUBJECTS, .number = 0), ERROR_CLUSTER_AUTHORIZATION_FAILED);
        assert_true(last_request_has(f, cases[i][2]));
        assert_null(strstr(f->reason, "cret"));
        assert_int_equal(ASK(MODE, .number = 0), ERROR_SASL_AUTHENTICATION_FAILED);
        assert_says("refuses the login");
    }
}

TEST(wrong_settings_stop_only_a_mount_that_names_the_registry)
{
    struct fixture *f = *state;
    static const char *const cases[][3] = {
        {"ftp://ann:secret@localhost", "", "must be https://"},
        {"ann:secret@localhost", "", "must be https://"},
        {",", "", "needs a URL"},
        {"http://localhost", "\nbasic.auth.credentials.source=secret", "must be USER_INFO"},
        {"http://localhost", "\nbasic.auth.credentials.source=SASL_INHERIT", "needs the user"},
        {"http://localhost", "\nbearer.auth.token=secret\rHost: a", "control character"},
        {"http://localhost", "\nbearer.auth.credentials.source=OAUTHBEARER", "STATIC_TOKEN"},
        {"http://localhost", "\nschema.registry.ssl.truststore.certificates=secret",
         "registry's truststore"},
    };
    struct registry_access *access;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct failure failure = {0};
        assert_int_equal(access_of(cases[i][0], cases[i][1], &access, &failure),
                         ERROR_INVALID_CONFIG);
        assert_non_null(strstr(failure.where, cases[i][2]));
        assert_null(strstr(failure.where, "secret"));
    }
    assert_int_equal(access_of(NULL, "\nbasic.auth.credentials.source=no", &access, NULL),
                     ERROR_NONE);
    assert_null(access);
    remote_open(f, NULL, "\nschema.registry.url=mock://a", 60000);
    assert_int_equal(LOAD(.tag.id = 1), ERROR_INVALID_CONFIG);
    assert_says("schema.registry.url must be");
}

static enum error step_run(struct fixture *f, int step)
{
    struct registry_access *access;
    if (step < 3)
        return step == 0   ? LOAD(S)
               : step == 1 ? ASK(VERSIONS, S)
                           : CHANGE(REGISTER, S, .text = slice_of("\"int\""));
    enum error error = access_of("http://a:b@localhost", "", &access, NULL);
    registry_access_free(access);
    return error;
}

TEST(every_allocation_may_fail)
{
    struct fixture *f = *state;
    ROUTES(CHAIN, ROUTE("GET /subjects/s/versions", 200, "[3]"),
           ROUTE("POST /subjects/s/versions", 200, "{\"id\":9}"),
           ROUTE("GET /subjects/s/versions/3", 200,
                 "{\"id\":7,\"version\":3," STRING "," REFERS("B") "}"));
    for (int step = 0; step < 4; step++) {
        bool has_fired = true;
        for (long granted = 0; has_fired; granted++) {
            remote_open(f, "http://127.0.0.1:PORT", "", 60000);
            memory_fault_arm(granted);
            enum error error = step_run(f, step);
            has_fired = memory_fault_fired();
            memory_fault_arm(-1);
            /* An index that cannot grow only gets slower. */
            assert_true(error == ERROR_NONE || (has_fired && error == ERROR_OUT_OF_MEMORY));
            assert_true(has_fired || granted > 0);
        }
    }
}
