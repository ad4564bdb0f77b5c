/* SPDX-License-Identifier: Apache-2.0 */
/* Lists of brokers on the command line of topicfs mount. */
#include "foreign/brokers.h"

#include "base/text.h"
#include "tests/test.h"

static struct brokers brokers;

TEST(the_forms_of_librdkafka_are_read)
{
    static const char *const cases[][2] = {
        {"kafka", "kafka 9092;"},
        {"a:1,b:65535", "a 1;b 65535;"},
        {" a:1 , b,,", "a 1;b 9092;"},
        {":9093", "localhost 9093;"},
        {"SASL_SSL://a:1,sasl_ssl://b/", "a 1;b 9092;"},
        {"[::1]:1,[fe80::1%eth0],::1", "::1 1;fe80::1%eth0 9092;::1 9092;"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct text found = {0};
        assert_int_equal(brokers_parse(cases[i][0], "sasl_ssl", &brokers, NULL), ERROR_NONE);
        for (uint32_t k = 0; k < brokers.count; k++)
            text_add(&found, "%s %u;", brokers.each[k].host, brokers.each[k].port);
        assert_string_equal(found.bytes, cases[i][1]);
        text_done(&found);
    }
}

static void assert_refused(const char *list, const char *words)
{
    struct failure failure = {0};
    assert_int_equal(brokers_parse(list, "plaintext", &brokers, &failure), ERROR_INVALID_CONFIG);
    assert_non_null(strstr(failure.where, words));
}

TEST(a_wrong_entry_is_named)
{
    static const char *const wrong[] = {"a:", "a:0", "a:65536", "a:-1", "a:1x", "[::1", "[::1]1"};
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        assert_refused(wrong[i], wrong[i]);
    assert_refused("a,SSL://b", "SSL://b: the scheme is not that of security.protocol");
    assert_refused(" ,", "no broker is named");
}

TEST(lists_and_names_are_bounded)
{
    struct text list = {0}, name = {0};
    for (int i = 0; i < BROKERS_MAX; i++)
        text_add(&list, "a,");
    assert_int_equal(brokers_parse(list.bytes, "plaintext", &brokers, NULL), ERROR_NONE);
    text_add(&list, "a");
    assert_refused(list.bytes, "more than 256");
    for (int size = 1; size < 2 * FOREIGN_HOST_BYTES; size++) {
        text_add(&name, "a");
        assert_int_equal(brokers_parse(name.bytes, "plaintext", &brokers, NULL),
                         size < FOREIGN_HOST_BYTES ? ERROR_NONE : ERROR_INVALID_CONFIG);
    }
    text_done(&list);
    text_done(&name);
}
