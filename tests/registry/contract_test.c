/* SPDX-License-Identifier: Apache-2.0 */
/* Metadata, rules, compatibility groups and contexts. JSON is written with ' in place of ". */
#include "registry/registry_fixture.h"
#include "registry/rest/body.h"
#include "tests/test.h"

#include <stdio.h>

#define INT "'schema':'\\'int\\''"
#define LONG "'schema':'\\'long\\''"
#define TEXT "'schema':'\\'string\\''"
#define PROPERTIES(members) "{'properties':{" members "}}"
#define MAJOR(number) "'metadata':" PROPERTIES("'major':" #number)
#define RULE(name, more) "{'name':'" name "','type':'T'" more "}"
#define SHOWN(name, more)                                                                          \
    "{'name':'" name "','kind':'TRANSFORM','mode':'WRITEREAD','type':'T'" more ",'disabled':"      \
    "false}"
#define DOMAIN(rules) "{'domainRules':[" rules "]}"

/* It holds until the next call. */
static const char *quoted(const char *json)
{
    static char text[2000];
    (void)snprintf(text, sizeof text, "%s", json);
    for (char *at = text; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    return text;
}

/* The version, or the negative error code. */
static int32_t body_send(struct broker_fixture *f, enum registry_action action, const char *subject,
                         const char *body)
{
    struct registry_request request = {.action = action, .subject = slice_of(subject)};
    struct schema_problem problem;
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    assert_int_equal(rest_body_read(slice_of(quoted(body)), &arena, &request, &problem), 0);
    request = ask(f, request).request;
    arena_done(&arena);
    return request.code == 0 ? request.version : -request.code;
}

#define GIVES(result, action, subject, members)                                                    \
    assert_int_equal(body_send(f, REGISTRY_##action, subject, "{" members "}"), result)

static const struct registry_schema *latest_of(struct broker_fixture *f, const char *subject)
{
    return registry_version_find(registry_subject_find(f->broker.registry, slice_of(subject)), -1,
                                 true)
        ->schema;
}

static void assert_contract(struct broker_fixture *f, const char *subject, const char *members)
{
    struct text text = {0};
    contract_print(latest_of(f, subject)->contract, &text);
    assert_string_equal(text.size == 0 ? "" : text.bytes + 1, quoted(members));
    text_done(&text);
}

static const struct registry_schema *of_guid(struct broker_fixture *f, const char *bytes)
{
    struct schema_tag tag = {0};
    memcpy(tag.guid.bytes, bytes, UUID_BYTES);
    return registry_schema_find(f->broker.registry, &tag);
}

FIXTURE(registry_setup, registry_teardown);

TEST(a_contract_is_part_of_the_identity_and_is_inherited)
{
    struct broker_fixture *f = *state;
    GIVES(1, REGISTER, "a", INT);
    GIVES(1, REGISTER, "a", INT ",'metadata':{'tags':{}},'ruleSet':{}");
    GIVES(2, REGISTER, "a", INT ",'metadata':" PROPERTIES("'b':2,'a':'1'"));
    GIVES(2, LOOK_UP, "a", INT ",'metadata':" PROPERTIES("'a':1,'b':'2'"));
    GIVES(-40403, LOOK_UP, "a", INT ",'metadata':" PROPERTIES("'a':'1b2'"));
    GIVES(1, LOOK_UP, "a", INT);
    GIVES(3, REGISTER, "a", "'ruleSet':" DOMAIN(RULE("r", "")));
    GIVES(4, REGISTER, "a", LONG);
    registry_restart(f);
    GIVES(4, REGISTER, "a", LONG);
    GIVES(4, LOOK_UP, "a", LONG);
    assert_contract(
        f, "a", "'metadata':" PROPERTIES("'a':'1','b':'2'") ",'ruleSet':" DOMAIN(SHOWN("r", "")));
    GIVES(5, REGISTER, "a", "'metadata':{},'ruleSet':{}");
    assert_contract(f, "a", "");
    GIVES(1, REGISTER, "b", INT ",'metadata':" PROPERTIES("'a':1,'b':2"));
    assert_int_equal(latest_of(f, "b")->id, 2);
    GIVES(-42201, REGISTER, "c", MAJOR(1));
}

TEST(a_named_version_is_a_property)
{
    struct broker_fixture *f = *state;
    GIVES(1, REGISTER, "a", INT);
    GIVES(2, REGISTER, "a", INT ",'version':2");
    GIVES(-42201, REGISTER, "a", INT ",'version':2");
    GIVES(1, LOOK_UP, "a", INT);
    GIVES(2, REGISTER, "a", INT ",'version':-1");
    GIVES(1, LOOK_UP, "a", INT ",'metadata':" PROPERTIES("'confluent:version':1"));
    GIVES(3, REGISTER, "a", LONG);
    assert_contract(f, "a", "'metadata':" PROPERTIES("'confluent:version':'3'"));
}

TEST(defaults_and_overrides_are_merged)
{
    struct broker_fixture *f = *state;
    GIVES(1, REGISTER, "old", INT);
    GIVES(0, SET_CONFIG, NULL, "'defaultMetadata':" PROPERTIES("'a':0,'b':0,'c':0"));
    GIVES(0, SET_CONFIG, NULL, "'overrideMetadata':" PROPERTIES("'c':2"));
    GIVES(0, SET_CONFIG, NULL, "'overrideRuleSet':" DOMAIN(RULE("x", "")));
    registry_restart(f);
    GIVES(1, REGISTER, "a",
          INT ",'metadata':" PROPERTIES("'b':1,'c':1") ",'ruleSet':" DOMAIN(
              RULE("x", ",'disabled':true") "," RULE("y", "")));
    assert_contract(f, "a",
                    "'metadata':" PROPERTIES("'a':'0','b':'1','c':'2'") ",'ruleSet':" DOMAIN(
                        SHOWN("y", "") "," SHOWN("x", "")));
    GIVES(2, REGISTER, "old", INT);
    GIVES(2, REGISTER, "old", INT);
    GIVES(0, SET_CONFIG, NULL, "'defaultMetadata':null,'overrideRuleSet':null");
    GIVES(1, REGISTER, "b", INT);
    assert_contract(f, "b", "'metadata':" PROPERTIES("'c':'2'"));
}

TEST(only_versions_of_one_group_are_compared)
{
    struct broker_fixture *f = *state;
    GIVES(1, REGISTER, "a", INT "," MAJOR(1));
    GIVES(-40901, REGISTER, "a", TEXT "," MAJOR(2));
    GIVES(0, SET_CONFIG, "a", "'compatibilityGroup':'major'");
    GIVES(2, REGISTER, "a", TEXT "," MAJOR(2));
    GIVES(-40901, REGISTER, "a", LONG);
    GIVES(-40901, REGISTER, "a", TEXT "," MAJOR(1));
    GIVES(3, REGISTER, "a", LONG "," MAJOR(1));
}

TEST(a_taken_over_version_keeps_its_guid_and_members)
{
    struct broker_fixture *f = *state;
    char rule[RULE_LABEL_BYTES];
    static const char members[] =
        "'metadata':{'sensitive':['z','k'],'tags':{'f':['B','A']},'properties':{'z':'1','k':'2'},'"
        "later':[1]},"
        "'ruleSet':{'enableAt':'ALL','encodingRules':[{'name':'e','type':'E','later':true}],'"
        "domainRules':[{'name':'d','doc':'o','type':'D','tags':['B','A'],'params':{'q':'1','p':'2'}"
        ",'expr':'x','onSuccess':'S','onFailure':'F','disabled':true},{'name':'r','type':'R','mode'"
        ":'READ'}],'migrationRules':[{'name':'m','type':'M','kind':'CONDITION','mode':'UPGRADE'}]},"
        "'huge':18446744073709551616123,";
    foreign_put(f, "a", 1, 1, "\"int\"", quoted(members));
    foreign_put(f, "b", 1, 2, "\"long\"", quoted("'md5':'MDEyMzQ1Njc4OWFiY2RlZg==',"));
    assert_int_equal(CODE(DELETE_VERSION, "a", .version = 1), 0);
    topic_compact(f);
    registry_restart(f);
    assert_non_null(
        memmem(topic_dump(f), strlen(topic_dump(f)), quoted(members), sizeof members - 2));
    /* As Confluent's client computes it, and as earlier releases did. */
    assert_ptr_equal(of_guid(f, "\x61\x0b\x30\x9a\xc0\xef\x8b\xd4\x69\x79\xa2\x14\x72\x2d\x67\xe4"),
                     latest_of(f, "a"));
    assert_ptr_equal(of_guid(f, "\xef\x52\x4e\xa1\xb9\x1e\x73\x17\x3d\x93\x8a\xde\x36\xc1\xdb\x32"),
                     latest_of(f, "a"));
    assert_ptr_equal(of_guid(f, "0123456789abcdef"), latest_of(f, "b"));
    contract_write_rule(latest_of(f, "a")->contract, rule);
    assert_string_equal(rule, "e (E)");
}

TEST(two_versions_of_one_identity_keep_their_ids)
{
    struct broker_fixture *f = *state;
    foreign_put(f, "a", 1, 1, "\"int\"", "");
    foreign_put(f, "a", 2, 2, "{\"type\":\"int\"}", "");
    assert_int_equal(add(f, "a", "\"int\""), 1);
    assert_int_equal(add(f, "a", "{\"type\":\"int\"}"), 2);
}

static const struct registry_schema *first_id_for(struct broker_fixture *f, const char *subject)
{
    return registry_schema_for(f->broker.registry, &(struct schema_tag){.id = 1},
                               slice_of(subject));
}

TEST(a_context_has_its_own_ids_references_and_settings)
{
    struct broker_fixture *f = *state;
    GIVES(1, REGISTER, "a", INT);
    GIVES(0, SET_MODE, ":.c:", "'mode':'IMPORT'");
    GIVES(1, REGISTER, ":.c:b",
          "'schema':'{\\'type\\':\\'fixed\\',\\'name\\':\\'F\\',\\'size\\':1}','id':1");
    assert_int_equal(CODE(DELETE_MODE, ":.c:", .is_recursive = true), 0);
    assert_ptr_equal(first_id_for(f, "b"), latest_of(f, ":.c:b"));
    assert_ptr_equal(first_id_for(f, ":.c:"), latest_of(f, ":.c:b"));
    assert_ptr_equal(first_id_for(f, "other"), latest_of(f, "a"));
    assert_null(first_id_for(f, ":.d:a"));
#define TO(subject)                                                                                \
    "'schema':'[\\'F\\']','references':[{'name':'F','subject':'" subject "','version':1}]"
    GIVES(1, REGISTER, ":.c:list", TO("b"));
    GIVES(-42201, REGISTER, "list", TO("b"));
    GIVES(1, REGISTER, "list", TO(":.c:b"));
    assert_int_equal(CODE(DELETE_VERSION, ":.c:b", .version = 1), 42206);

    level_set(f, NULL, "NONE");
    assert_int_equal(add(f, ":.c:a", "\"int\""), 4);
    GIVES(-40901, REGISTER, ":.c:a", TEXT);
    level_set(f, CONTEXT_GLOBAL, "NONE");
    GIVES(2, REGISTER, ":.c:a", TEXT);
    level_set(f, ":.c:", "FULL");
    GIVES(-40901, REGISTER, ":.c:a", LONG);
    GIVES(-42208, REGISTER, ":.c:", INT);
    GIVES(-42208, REGISTER, CONTEXT_GLOBAL "a", INT);
    assert_non_null(
        strstr(topic_dump(f), quoted("{'keytype':'CONTEXT','tenant':'default','context':'.c','"
                                     "magic':0}|{'tenant':'default','context':'.c'}")));
}

TEST(a_gap_in_the_ids_covers_every_context)
{
    struct broker_fixture *f = *state;
    foreign_put(f, ":.c:a", 1, 500000, "\"int\"", "");
    record_put(f, "{ \"keytype\":\"NOOP\",\"magic\":0}",
               quoted("{'idGap':100000,'leaderEpoch':1}"));
    assert_true(add(f, ":.c:a", "\"long\"") > 600000);
    assert_true(add(f, ":.lost:a", "\"long\"") > 600000);
    assert_true(add(f, "a", "\"long\"") > 600000);
}

TEST(settings_outlast_a_soft_deletion_and_an_import_keeps_it)
{
    struct broker_fixture *f = *state;
    GIVES(0, SET_CONFIG, "a", "'compatibility':'FULL','normalize':true");
    GIVES(1, REGISTER, "a", INT);
    GIVES(1, REGISTER, ":.c:a", INT);
    assert_int_equal(CODE(DELETE_SUBJECT, "a", .is_permanent = false), 0);
    assert_int_equal(CODE(DELETE_SUBJECT, ":.c:a", .is_permanent = false), 0);
    assert_int_equal(registry_own_settings(f->broker.registry, slice_of("a"))->compatibility.size,
                     4);
    GIVES(0, SET_MODE, NULL, "'mode':'IMPORT'");
    assert_int_equal(CODE(DELETE_SUBJECT, "a", .is_permanent = true), 0);
    GIVES(1, REGISTER, "a", "'schema':'{\\'type\\':\\'long\\'}','id':1,'version':1");
    assert_true(slice_equals_text(latest_of(f, "a")->text, "{\"type\":\"long\"}"));
    assert_int_equal(latest_of(f, ":.c:a")->id, 2);
    assert_int_equal(CODE(DELETE_VERSION, "a", .version = 1), 0);
    assert_int_equal(CODE(DELETE_VERSION, "a", .version = 1, .is_permanent = true), 0);
    assert_null(registry_subject_find(f->broker.registry, slice_of("a")));
}

static void loaded(struct registry_load *load)
{
    assert_int_equal(load->error, ERROR_NONE);
}

static bool is_idle(void *registry)
{
    return registry_idle(registry);
}

TEST(an_idle_node_learns_that_an_id_has_another_schema)
{
    struct broker_fixture *f = *state;
    struct registry_load load = {.tag.id = 1, .done = loaded};
    GIVES(1, REGISTER, "a", INT);
    record_put(f, quoted("{'keytype':'SCHEMA','subject':'a','version':1,'magic':1}"), NULL);
    foreign_put(f, "b", 1, 1, "{}", quoted("'schemaType':'JSON',"));
    simulated_executor_run_for(f->executor, 5000);
    registry_load_start(f->broker.registry, &load);
    assert_true(simulated_executor_run_until(f->executor, is_idle, f->broker.registry, 1000));
    assert_int_equal(schema_format_of(load.schema), SCHEMA_JSON);
    assert_int_equal(registry_id_reuses(f->broker.registry), 1);
    schema_release(load.schema);
}

TEST(a_normalized_schema_is_found_again)
{
    struct broker_fixture *f = *state;
    GIVES(0, SET_CONFIG, NULL, "'normalize':true");
    for (int i = 0; i < 2; i++) {
        GIVES(1, REGISTER, "j",
              "'schemaType':'JSON','schema':'{\\'type\\':\\'object\\',\\'properties\\':{}}'");
        GIVES(1, REGISTER, "p",
              "'schemaType':'PROTOBUF','schema':'message M { optional bool b = 2; optional bool a "
              "= 1; }'");
    }
}
