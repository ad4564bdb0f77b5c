/* SPDX-License-Identifier: Apache-2.0 */
/* Bodies of the REST API: what clients send, and each refusal. */
#include "registry/rest/body.h"
#include "tests/test.h"

static const char registration[] =
    "{\"schema\":\"a\\nb\",\"schemaType\":\"protobuf\",\"id\":-1,\"version\":4,\"unknown\":1,"
    "\"metadata\":{\"tags\":{},\"sensitive\":null},\"ruleSet\":null,"
    "\"references\":[{\"name\":\"n\",\"subject\":\":.:s\",\"version\":-1}]}";

#define RULES(rules) "{\"ruleSet\":{\"domainRules\":[" rules "]}}"

static int code_of(enum registry_action action, const char *body)
{
    struct registry_request request = {.action = action};
    struct schema_problem problem = {0};
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    enum rest_code code = rest_body_read(slice_of(body), &arena, &request, &problem);
    arena_done(&arena);
    assert_int_equal(code == 0, problem.reason[0] == '\0');
    return (int)code;
}

TEST(a_registration_is_read)
{
    struct registry_request request = {.action = REGISTRY_REGISTER};
    struct schema_problem problem;
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    assert_int_equal(rest_body_read(slice_of(registration), &arena, &request, &problem), 0);
    assert_true(slice_equals_text(request.text, "a\nb"));
    assert_int_equal(request.format, SCHEMA_PROTOBUF);
    assert_int_equal(request.id, 0);
    assert_int_equal(request.version, 4);
    assert_int_equal(request.reference_count, 1);
    assert_true(slice_equals_text(request.references[0].subject, "s"));
    assert_int_equal(request.references[0].version, -1);
    arena_done(&arena);
}

TEST(mistakes_have_their_codes)
{
    static const struct {
        const char *body;
        enum registry_action action;
        int code;
    } cases[] = {
        {"", REGISTRY_REGISTER, 400},
        {"[]", REGISTRY_REGISTER, 400},
        {"\xef\xbb\xbf{\"schema\":\"\"}", REGISTRY_REGISTER, 0},
        {"{}", REGISTRY_CHECK, 42201},
        {"{\"schema\":{}}", REGISTRY_REGISTER, 42201},
        {"{\"schema\":\"\",\"schemaType\":\"XML\"}", REGISTRY_REGISTER, 42201},
        {"{\"schema\":\"\",\"version\":2147483648}", REGISTRY_REGISTER, 42202},
        {"{\"schema\":\"\",\"references\":[1]}", REGISTRY_LOOK_UP, 42201},
        {"{\"schema\":\"\",\"references\":[{\"name\":\"n\",\"subject\":\":.c:s\",\"version\":1}]}",
         REGISTRY_REGISTER, 0},
        {"{\"schema\":\"\",\"metadata\":{\"properties\":{\"a\":\"b\"}}}", REGISTRY_REGISTER, 0},
        {"{\"metadata\":{\"tags\":{\"a\":\"b\"}}}", REGISTRY_REGISTER, 400},
        {"{\"metadata\":[1]}", REGISTRY_REGISTER, 400},
        {"{\"schema\":\"\",\"schemaTagsToAdd\":[{}]}", REGISTRY_REGISTER, 42205},
        {"{\"ruleSet\":{\"enableAt\":\"HOME\"}}", REGISTRY_REGISTER, 42210},
        {"{\"ruleSet\":{\"migrationRules\":[{\"name\":\"a\",\"type\":\"T\"}]}}", REGISTRY_REGISTER,
         42210},
        {RULES("{\"name\":\"a\",\"type\":\"T\",\"onFailure\":\"A,B\"}"), REGISTRY_REGISTER, 0},
        {RULES("{\"name\":\"a\"}"), REGISTRY_REGISTER, 42210},
        {RULES("{\"name\":\"1\",\"type\":\"T\"}"), REGISTRY_REGISTER, 42210},
        {RULES("{\"name\":\"a\",\"type\":\"T\",\"tags\":\"PII\"}"), REGISTRY_REGISTER, 42210},
        {RULES("{\"name\":\"a\",\"type\":\"T\",\"mode\":\"UPGRADE\"}"), REGISTRY_REGISTER, 42210},
        {RULES("{\"name\":\"a\",\"type\":\"T\",\"mode\":\"READ\",\"onFailure\":\"A,B\"}"),
         REGISTRY_REGISTER, 42210},
        {RULES("{\"name\":\"a\",\"type\":\"T\"},{\"name\":\"a\",\"type\":\"U\"}"),
         REGISTRY_REGISTER, 42210},
        {"{}", REGISTRY_SET_CONFIG, 42203},
        {"{\"normalize\":1}", REGISTRY_SET_CONFIG, 400},
        {"{\"normalize\":false,\"compatibilityGroup\":null}", REGISTRY_SET_CONFIG, 0},
        {"{\"normalize\":false,\"compatibilityGroup\":\"g\"}", REGISTRY_SET_CONFIG, 0},
        {"{\"mode\":\"readonly\"}", REGISTRY_SET_MODE, 0},
        {"{}", REGISTRY_SET_MODE, 42204},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        assert_int_equal(code_of(cases[i].action, cases[i].body), cases[i].code);
}

TEST(references_are_taken_up_to_their_limit)
{
    for (int count = SCHEMA_REFERENCES_MAX; count <= SCHEMA_REFERENCES_MAX + 1; count++) {
        struct text body = {0};
        text_add(&body, "{\"schema\":\"\",\"references\":[");
        for (int i = 1; i <= count; i++)
            text_add(&body, "{\"name\":\"n\",\"subject\":\"s\",\"version\":%d}%s", i,
                     i == count ? "]}" : ",");
        assert_int_equal(code_of(REGISTRY_REGISTER, body.bytes),
                         count == SCHEMA_REFERENCES_MAX ? 0 : CODE_TOO_LARGE);
        text_done(&body);
    }
}

TEST(every_allocation_may_fail)
{
    bool fired = true;
    for (long granted = 0; fired; granted++) {
        memory_fault_arm(granted);
        int code = code_of(REGISTRY_REGISTER, registration);
        fired = memory_fault_fired();
        memory_fault_arm(-1);
        assert_int_equal(code, fired ? CODE_UNAVAILABLE : 0);
    }
}
