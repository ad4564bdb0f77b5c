/* SPDX-License-Identifier: Apache-2.0 */
/* From certificates to users. The expected names are those of Kafka's SslPrincipalMapper and of
 * Java's X500Principal. */
#include "secure/principal_rules.h"

#include "secure/authority.h"
#include "tests/test.h"

#define ANN "CN=Ann,OU=Service Users,O=Acme,C=DE"

TEST(rules_give_kafkas_names)
{
    static const struct {
        const char *rules, *subject, *name;
    } cases[] = {
        {"DEFAULT", ANN, ANN},
        {"RULE:^CN=(.*?),OU=Service Users.*$/$1/", ANN, "Ann"},
        {"RULE:^CN=(.*?),OU=Service Users.*$/$1/L", ANN, "ann"},
        {"RULE:^CN=(.*?),OU=(.*?),O=(.*?),C=(.*?)$/$1@$2/U", ANN, "ANN@SERVICE USERS"},
        {"RULE:^CN=(.*?),OU=none.*$/$1/, DEFAULT", ANN, ANN},
        {" RULE:^CN=(.*?),OU=none.*$/$1/ , RULE:^CN=([^,]*),.*$/$1-$1/L , DEFAULT ", ANN,
         "ann-ann"},
        {"RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/L", "OU=x,CN=Bo.2,O=y", "bo.2"},
        {"RULE:^cn=(.?),ou=(.?),dc=(.?),dc=(.?)$/$1@$2/", ANN, NULL},
        {"RULE:^CN=(.*?),.*$/\\$1\\/$2x/", ANN, "$1/$2x"},
        {"RULE:^CN=(.*?),.*$/$12/", ANN, "Ann2"},
        {"RULE:CN=(\\w+),OU=a\\/b/$1/", "CN=Cy,OU=a/b", "Cy"},
        {"RULE:^CN=(.*)$/$1/L", "CN=\xc3\x84rger", "\xc3\xa4rger"},
        {"RULE:.*/x/", "CN=a", "xx"}, /* What Java's replaceAll makes of it. */
        {"", ANN, NULL},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct principal_rules *rules;
        char name[SUBJECT_BYTES_MAX] = "";
        assert_int_equal(principal_rules_parse(cases[i].rules, &rules, NULL), ERROR_NONE);
        enum error error = principal_rules_apply(rules, cases[i].subject, name, sizeof name);
        assert_int_equal(error, cases[i].name == NULL ? ERROR_NOT_FOUND : ERROR_NONE);
        assert_string_equal(name, cases[i].name == NULL ? "" : cases[i].name);
        principal_rules_free(rules);
    }
}

TEST(wrong_rules_are_refused)
{
    static const char *const wrong[] = {
        "default",           "RULE:",      "RULE:a",    "RULE:a/b",   "RULE:a/b/LU",
        "RULE:a/b/ DEFAULT", "RULE:(a/b/", "DEFAULT/L", "RULE:a/b/l", "RULE:a\\/b/",
    };
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        struct principal_rules *rules;
        struct failure failure = {0};
        assert_int_equal(principal_rules_parse(wrong[i], &rules, &failure), ERROR_INVALID_CONFIG);
        assert_non_null(strstr(failure.where, "ssl.principal.mapping.rules"));
    }
}

TEST(names_that_are_too_long_are_refused)
{
    struct principal_rules *rules;
    char name[4];
    assert_int_equal(principal_rules_parse("DEFAULT", &rules, NULL), ERROR_NONE);
    assert_int_equal(principal_rules_apply(rules, "CN=a", name, sizeof name), ERROR_TOO_LARGE);
    principal_rules_free(rules);
    assert_int_equal(principal_rules_parse("RULE:.*/12345/", &rules, NULL), ERROR_NONE);
    assert_int_equal(principal_rules_apply(rules, "CN=a", name, sizeof name), ERROR_TOO_LARGE);
    principal_rules_free(rules);
}

TEST(subjects_are_spelt_as_java_does)
{
    static const struct {
        const char *subject, *spelt;
    } cases[] = {
        {"/C=DE/O=Acme/OU=Service Users/CN=Ann", ANN},
        {"/O=a, b+c/CN= \"x\" ", "CN=\\ \\\"x\\\"\\ ,O=a\\, b\\+c"},
        {"/DC=org/UID=7/CN=\xc3\xa4", "CN=\xc3\xa4,UID=7,DC=org"},
        {"/O=a/emailAddress=a@b", "1.2.840.113549.1.9.1=#1603614062,O=a"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct issued made = issue(cases[i].subject, NULL, 60);
        char subject[SUBJECT_BYTES_MAX];
        assert_int_equal(certificate_subject(made.certificate, subject, sizeof subject),
                         ERROR_NONE);
        assert_string_equal(subject, cases[i].spelt);
        assert_int_equal(certificate_subject(made.certificate, subject, 5), ERROR_TOO_LARGE);
        issued_done(&made);
    }
}

/* Java 25 gave these names; Java 17.0.15 reads the bytes as UTF-8. */
TEST(old_string_types_are_decoded)
{
    struct issued made = issue("/CN=x", NULL, 60);
    X509_NAME *name = X509_NAME_new();
    char subject[SUBJECT_BYTES_MAX];
    assert_int_equal(
        X509_NAME_add_entry_by_txt(name, "O", V_ASN1_T61STRING, (const uint8_t *)"\xe9=", 2, -1, 0),
        1);
    assert_int_equal(X509_NAME_add_entry_by_txt(name, "CN", V_ASN1_BMPSTRING,
                                                (const uint8_t *)"\0a\x65\xe5", 4, -1, 0),
                     1);
    assert_int_equal(X509_set_subject_name(made.certificate, name), 1);
    X509_NAME_free(name);
    assert_int_equal(certificate_subject(made.certificate, subject, sizeof subject), ERROR_NONE);
    assert_string_equal(subject, "CN=a日,O=é\\=");
    issued_done(&made);
}

/* The next rule would give the client another name, for which no DENY rule is written. */
TEST(a_pattern_that_takes_too_long_refuses_the_client)
{
    struct principal_rules *rules;
    char name[SUBJECT_BYTES_MAX];
    assert_int_equal(principal_rules_parse("RULE:CN=(?:(a|aa)+\\d|.*)/x/,DEFAULT", &rules, NULL),
                     ERROR_NONE);
    assert_int_equal(principal_rules_apply(rules,
                                           "CN=aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", name,
                                           sizeof name),
                     ERROR_TOO_LARGE);
    principal_rules_free(rules);
}

/* "CN=root" must not be had with a certificate for "root\0.example". */
TEST(a_nul_does_not_end_a_name)
{
    struct issued made = issue("/CN=x", NULL, 60);
    X509_NAME *name = X509_NAME_new();
    char subject[SUBJECT_BYTES_MAX];
    assert_int_equal(X509_NAME_add_entry_by_txt(name, "CN", V_ASN1_UTF8STRING,
                                                (const uint8_t *)"root\0.example", 13, -1, 0),
                     1);
    assert_int_equal(X509_set_subject_name(made.certificate, name), 1);
    X509_NAME_free(name);
    assert_int_equal(certificate_subject(made.certificate, subject, sizeof subject), ERROR_NONE);
    assert_string_equal(subject, "CN=root\\00.example");
    issued_done(&made);
}
