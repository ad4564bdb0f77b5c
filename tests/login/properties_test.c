/* SPDX-License-Identifier: Apache-2.0 */
/* Files of both kinds, single properties, and what login_finish refuses. */
#include "base/memory.h"
#include "login/login.h"
#include "tests/test.h"

#include <sys/mman.h>
#include <unistd.h>

#define SASL "security.protocol=sasl_plaintext\n"
#define OAUTH SASL "sasl.mechanism=OAUTHBEARER\n"
#define STRIMZI                                                                                    \
    OAUTH "sasl.jaas.config=M required oauth.token.endpoint.uri=\"http://localhost/\" "            \
          "oauth.client.id=app oauth.client.secret=hush "

static enum error text_read(struct login *login, const char *text, struct failure *failure)
{
    char path[40];
    int file = memfd_create("client", 0);
    assert_int_equal(write(file, text, strlen(text)), strlen(text));
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", file);
    enum error error = login_read(login, path, failure);
    (void)close(file);
    return error == ERROR_NONE ? login_finish(login, failure) : error;
}

TEST(values_are_read)
{
    static const char *const cases[][3] = {
        {"sasl.password=a\\tb#c\\\nclient.id=x", "sasl.password", "a\\tb#c\\"},
        {"\xef\xbb\xbf client.id = a=b \r\n# client.id=c\r\n", "client.id", "a=b"},
        {"client.id=a\nclient.id=", "client.id", NULL},
        {"metadata.broker.list=a:1", "bootstrap.servers", "a:1"},
        {"sasl.mechanism=PLAIN", "sasl.mechanisms", "PLAIN"},
        {"topic.request.required.acks=1", "acks", "1"},
        {"topic.auto.offset.reset=SMALLEST", "auto.offset.reset", "earliest"},
        {"auto.offset.reset=none", "auto.offset.reset", "error"},
        {"topic.blacklist=^a,^b", "topic.blacklist", "^a,^b"},
        {"compression.type=LZ4", "compression.codec", "lz4"},
        {"enable.ssl.certificate.verification=0", "enable.ssl.certificate.verification", "false"},
        {"ssl.ca.location=ca.pem", "ssl.ca.location", "/tmp/ca.pem"},
        {"ssl.ca.location=probe", "ssl.ca.location", "probe"},
        {"schema.registry.ssl.ca.location=a", "schema.registry.ssl.ca.location", "/tmp/a"},
        {"basic.auth.user.info=a:b", "basic.auth.user.info", "a:b"},
        /* Only Java turns the check off by an empty value. */
        {"ssl.endpoint.identification.algorithm=", "ssl.endpoint.identification.algorithm", NULL},
        {"ssl.endpoint.identification.algorithm=\nssl.truststore.type=PEM",
         "ssl.endpoint.identification.algorithm", "none"},
        /* Each of Java's marks. */
        {"client.id=a\\tb\nkey.serializer=x\nmy.key=1", "client.id", "a\tb"},
        {"client.id: a\nmy.key=1", "client.id", "a"},
        {"client.id a", "client.id", "a"},
        {"! note\nclient.id=\\u00e9", "client.id", "\xc3\xa9"},
        {"bootstrap.servers=a:1,\\\n  b:2", "bootstrap.servers", "a:1,b:2"},
        {"bootstrap.servers=a\\:1", "bootstrap.servers", "a:1"},
        {SASL "sasl.mechanism=plain\nsasl.jaas.config=M required \\\r\n username=\"a\" \\\r\n"
              " password=\"b \";",
         "sasl.password", "b "},
        {SASL "sasl.mechanism=PLAIN\nsasl.password=own\n"
              "sasl.jaas.config=M required username=a password=b;",
         "sasl.password", "own"},
        {STRIMZI "oauth.ssl.truststore.certificates=PEM;", "https.ca.pem", "PEM"},
    };
    assert_int_equal(chdir("/tmp"), 0);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct login *login = login_new();
        struct failure failure = {0};
        if (text_read(login, cases[i][0], &failure) != ERROR_NONE)
            fail_msg("%s: %s", cases[i][0], failure.where);
        const char *value = login_value(login, cases[i][1]);
        assert_string_equal(value == NULL ? "(none)" : value,
                            cases[i][2] == NULL ? "(none)" : cases[i][2]);
        login_free(login);
    }
}

TEST(faults_are_named_without_secrets)
{
    static const char *const cases[][2] = {
        {"client.id=a\n\nnothing=hush", "line 3: No such configuration property: \"nothing\""},
        {"sasl.password=a\\\nnothing=hush", "line 2: No such configuration property"},
        {"topic.sasl.password=hush", "No such configuration property"},
        {"sasl.username", "line 1: \"sasl.username\" is not KEY=VALUE"},
        {"sasl.pasword hush", "\"sasl.pasword\" is not KEY=VALUE"},
        {"sasl.pasword: hush=1", "property: \"sasl.pasword\""},
        {"ssl.key.pem=-----BEGIN PRIVATE KEY-----\nMC4CAQAwBQYDK2VwBCIEIhush",
         "line 2: \"...\" is"},
        {"security.protocol=ssl\nssl.cipher.suites=TLS_UNHEARD_OF", "leave no version"},
        {"security.protocol=tls", "use plaintext, ssl, sasl_plaintext, sasl_ssl"},
        {"key.serializer=a\nsecurity.protocol=", "line 2: Invalid value \"\""},
        {"key.serializer=a\nisolation.level=all", "line 2: Invalid value \"all\""},
        {"key.serializer=a\nsasl.password=hush\\u12", "line 2: a NUL, or \\u"},
        {"its.key=1\nplugin.library.paths=a", "No such configuration property: \"its.key\""},
        {"security.protocol=ssl\nssl.engine.location=/dev/null/engine.so", "cannot be loaded"},
        {"ssl.engine.factory.class=a", "ssl.engine.factory.class is not supported"},
        {"config.providers=file\nsasl.password=${file:hush}", "give the value of sasl.password"},
        {"security.protocol=ssl\nssl.ca.location=/dev/null/ca", "ssl.ca.location: /dev/null/ca"},
        {"security.protocol=ssl\nssl.key.pem=hush", "the key has no certificate"},
        {"security.protocol=ssl\nssl.cipher.suites=none", "ssl.cipher.suites: "},
        {"security.protocol=ssl\nssl.curves.list=none", "ssl.curves.list: "},
        {"security.protocol=ssl\nssl.sigalgs.list=none", "ssl.sigalgs.list: "},
        {"security.protocol=ssl\nssl.providers=default,none", "none cannot be loaded"},
        {"security.protocol=ssl\nssl.enabled.protocols=TLSv1.1", "leave no version"},
        {SASL "sasl.mechanism=PLAIN\nsasl.password=hush", "sasl.username and sasl.password"},
        {SASL "sasl.mechanism=PLAIN\nsasl.jaas.config=M required password=hush;", "no username"},
        {SASL "sasl.mechanism=PLAIN\nsasl.jaas.config=M required password=\"hush", "not closed"},
        {SASL "sasl.mechanism=CRAM-MD5", "CRAM-MD5 is not supported"},
        {SASL "sasl.mechanism=AWS_MSK_IAM\nsasl.jaas.config=M required;",
         "Write sasl.mechanism=OAUTHBEARER and sasl.oauthbearer.token.command="},
        {SASL "sasl.kerberos.kinit.cmd=kinit %{sasl.kerberos.keytab}", "Property not available"},
        {OAUTH, "needs sasl.oauthbearer.token.command"},
        {OAUTH "sasl.login.callback.handler.class=software.amazon.msk.auth.H", "AWS's"},
        {OAUTH "sasl.login.callback.handler.class=com.google.auth.GcpLoginCallbackHandler",
         "no bare access token"},
        {OAUTH "sasl.login.callback.handler.class=H", "handler.class is not supported"},
        {OAUTH "enable.sasl.oauthbearer.unsecure.jwt=true", "principal=NAME"},
        {OAUTH "sasl.oauthbearer.token.command=true\nsasl.oauthbearer.extensions=auth=hush",
         "an extension"},
        {OAUTH "sasl.oauthbearer.token.endpoint.url=https://localhost/", "client.secret"},
        {STRIMZI "oauth.refresh.token.location=hush;", "oauth.refresh.token.location asks for"},
        {STRIMZI "oauth.password.grant.username=ann;", "needs both"},
        {STRIMZI "oauth.password.grant.password=hush;", "needs both"},
        {STRIMZI ";\nsasl.oauthbearer.jwt.retriever.class=a.JwtBearerJwtRetriever",
         "class asks for"},
        {STRIMZI ";\nsasl.oauthbearer.metadata.authentication.type=azure_imds", "type asks for"},
        {STRIMZI ";\nsasl.oauthbearer.grant.type=other", "grant.type asks for"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct login *login = login_new();
        struct failure failure = {0};
        if (text_read(login, cases[i][0], &failure) != ERROR_INVALID_CONFIG ||
            strstr(failure.where, cases[i][1]) == NULL || strstr(failure.where, "hush") != NULL)
            fail_msg("%s: %s", cases[i][0], failure.where);
        assert_int_equal(failure.code, ERROR_INVALID_CONFIG);
        login_free(login);
    }
}

TEST(a_file_has_a_mebibyte_at_most)
{
    enum { MOST = 1 << 20 };
    char *text = calloc(MOST + 2, 1);
    struct login *login = login_new();
    struct failure failure = {0};
    assert_non_null(text);
    memset(text, '#', MOST);
    assert_int_equal(text_read(login, text, &failure), ERROR_NONE);
    text[MOST] = '#';
    assert_int_equal(text_read(login, text, &failure), ERROR_INVALID_CONFIG);
    assert_non_null(strstr(failure.where, "larger than 1 MiB"));
    login_free(login);
    free(text);
}

TEST(a_pair_has_a_known_key)
{
    struct login *login = login_new();
    assert_int_equal(login_set(login, "ssl.truststore.password=a\\b", NULL), ERROR_NONE);
    assert_string_equal(login_value(login, "ssl.truststore.password"), "a\\b");
    assert_int_equal(login_set(login, "my.key=1", NULL), ERROR_INVALID_CONFIG);
    assert_int_equal(login_set(login, "", NULL), ERROR_INVALID_CONFIG);
    login_free(login);
}

TEST(every_allocation_may_fail)
{
    static const char *const files[] = {
        "security.protocol=sasl_ssl\nssl.ca.location=.\nssl.cipher.suites=TLS_AES_128_GCM_SHA256\n"
        "sasl.mechanism=PLAIN\nsasl.jaas.config=M required username=a password=b;",
        OAUTH "sasl.jaas.config=M required unsecuredLoginStringClaim_sub=a extension_b=c;",
        OAUTH "sasl.oauthbearer.token.endpoint.url=http://localhost/\nsasl.oauthbearer.scope=a\n"
              "sasl.oauthbearer.client.id=a\nsasl.oauthbearer.client.secret=b",
        STRIMZI "oauth.refresh.token=r oauth.audience=kafka;",
    };
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        bool has_fired = true;
        for (long countdown = 0; has_fired; countdown++) {
            struct failure failure = {0};
            memory_fault_arm(countdown);
            struct login *login = login_new();
            enum error error =
                login == NULL ? ERROR_OUT_OF_MEMORY : text_read(login, files[i], &failure);
            has_fired = memory_fault_fired();
            memory_fault_arm(-1);
            assert_int_equal(error, has_fired ? ERROR_OUT_OF_MEMORY : ERROR_NONE);
            login_free(login);
        }
    }
}

int main(void)
{
    (void)unsetenv("KAFKA_OPTS");
    return tests_run(NULL, NULL);
}
