/* SPDX-License-Identifier: Apache-2.0 */
/* The texts of the S3 client: signatures, settings, credentials files, listings and errors. No case
 * opens a connection. */
#include "base/memory.h"
#include "s3/credentials.h"
#include "s3/listing.h"
#include "s3/open.h"
#include "s3/refusal.h"
#include "tests/test.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define EMPTY_HASH "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
#define BODY_HASH "44ce7dd67c959e0d3524ffac1771dfbba87d2b6b4b4e99e42034a8b803f8b072"

static struct libraries libraries;

static void assert_has(const char *text, const char *part)
{
    if (strstr(text, part) == NULL)
        fail_msg("\"%s\" lacks \"%s\"", text, part);
}

/* The four examples of "Signature Calculations for the Authorization Header" in S3's reference. */
TEST(signatures_are_those_of_the_reference)
{
    const struct header host = {"host", "examplebucket.s3.amazonaws.com"};
    const struct header date = {"x-amz-date", "20130524T000000Z"};
    const struct header empty = {"x-amz-content-sha256", EMPTY_HASH};
    const struct header plain[] = {host, empty, date};
    const struct header ranged[] = {host, {"range", "bytes=0-9"}, empty, date};
    const struct header put[] = {{"date", "Fri, 24 May 2013 00:00:00 GMT"},
                                 host,
                                 {"x-amz-content-sha256", BODY_HASH},
                                 date,
                                 {"x-amz-storage-class", "REDUCED_REDUNDANCY"}};
    const struct {
        const char *method, *path, *query;
        const struct header *headers;
        size_t count;
        const char *end;
    } cases[] = {
        {"GET", "/test.txt", "", ranged, 4,
         "AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request,"
         "SignedHeaders=host;range;x-amz-content-sha256;x-amz-date,"
         "Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41"},
        {"PUT", "/test%24file.text", "", put, 5,
         "=98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd"},
        {"GET", "/", "lifecycle=", plain, 3,
         "=fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543"},
        {"GET", "/", "max-keys=2&prefix=J", plain, 3,
         "=34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"}};
    struct text text = {0};
    for (size_t i = 0; i < COUNT(cases); i++) {
        char hash[SHA256_HEX_BYTES];
        assert_true(sha256_hex(slice_of(i == 1 ? "Welcome to Amazon S3." : ""), hash));
        const struct signed_request request = {cases[i].method,
                                               cases[i].path,
                                               cases[i].query,
                                               cases[i].headers,
                                               cases[i].count,
                                               hash,
                                               date.value,
                                               "us-east-1",
                                               "AKIAIOSFODNN7EXAMPLE",
                                               "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"};
        signature_add(&text, &request);
        assert_has(text.bytes, cases[i].end);
        text_done(&text);
    }
    query_escape(&text, "aZ0-._~ +/=&%\xc3\xa4");
    assert_string_equal(text.bytes, "aZ0-._~%20%2B%2F%3D%26%25%C3%A4");
    text_done(&text);
}

/* ---- settings ---- */

/* Words in capitals are variables, "url" is topicfs.backup.url, and the rest are keys of S3. */
static struct config_set *config_of(const char *words)
{
    struct config_set *config;
    char copy[512], key[128], reason[CONFIG_REASON_BYTES], *rest = copy;
    config = config_set_new();
    assert_int_equal(clearenv(), 0);
    (void)snprintf(copy, sizeof copy, "url=s3://bucket/p %s", words);
    for (char *value; (value = strsep(&rest, " ")) != NULL && value[0] != '\0';) {
        const char *name = strsep(&value, "=");
        (void)snprintf(key, sizeof key, "topicfs.backup.%s%s", name[0] == 'u' ? "" : "s3.", name);
        if (name[0] < 'a')
            assert_int_equal(setenv(name, value, 1), 0);
        else
            assert_int_equal(config_set_put(config, CONFIG_NODE, key, value, reason), ERROR_NONE);
    }
    return config;
}

static void assert_settings(const char *words, const char *expected)
{
    static const char *const sources[] = {"file", "variables", "identity", "container", "instance"};
    struct config_set *config = config_of(words);
    struct s3_settings settings;
    struct failure failure = {0};
    char found[512];
    if (s3_settings_read(config, &settings, &failure) != ERROR_NONE)
        fail_msg("%s: %s", words, failure.where);
    const struct http_address *role = &settings.role_server;
    (void)snprintf(found, sizeof found, "%s %s%s [%s] %s %s %s:%s%s",
                   settings.server.is_tls ? "https" : "http", settings.server.host,
                   settings.server.path, settings.prefix, settings.region,
                   settings.server.is_direct ? "direct" : "proxy", sources[settings.source],
                   role->host != NULL      ? role->host
                   : settings.file != NULL ? settings.file
                                           : "",
                   role->host != NULL ? role->path : "");
    assert_has(found, expected);
    s3_settings_done(&settings);
    config_set_free(config);
}

TEST(addresses_follow_from_keys_and_variables)
{
    assert_settings("region=eu-1", "https bucket.s3.eu-1.amazonaws.com [p/] eu-1 proxy");
    assert_settings("AWS_DEFAULT_REGION=a AWS_REGION=b url=s3://example.b",
                    "s3.b.amazonaws.com/example.b [] b");
    assert_settings("AWS_REGION=b region=cn-1 addressing=path", "s3.cn-1.amazonaws.com.cn/bucket");
    assert_settings("endpoint=http://127.0.0.1:9/ url=s3://bucket/a/B/",
                    "http 127.0.0.1:9/bucket [a/B/] us-east-1 direct");
    assert_settings("endpoint=https://s3.example.org:443/base AWS_ENDPOINT_URL=http://localhost",
                    "https s3.example.org/base/bucket [p/] us-east-1 proxy");
    assert_settings("AWS_ENDPOINT_URL=http://a AWS_ENDPOINT_URL_S3=http://b:81 addressing=host",
                    "http bucket.b:81 [p/]");
    assert_settings("endpoint=http://[::1]:9 url=s3://bucket/",
                    "[::1]:9/bucket [] us-east-1 direct");
}

TEST(a_role_is_asked_only_where_that_is_configured)
{
#define KEYS "region=r AWS_ACCESS_KEY_ID=a AWS_SECRET_ACCESS_KEY=b "
#define IDENTITY "AWS_WEB_IDENTITY_TOKEN_FILE=/t AWS_ROLE_ARN=r "
    assert_settings("region=r HOME=/h", "file:/h/.aws/credentials");
    assert_settings("region=r HOME=/h AWS_ENDPOINT_URL_STS=http://a", "file:/h/.aws/credentials");
    assert_settings(KEYS "AWS_SHARED_CREDENTIALS_FILE=/f", "variables:");
    assert_settings(KEYS "AWS_SHARED_CREDENTIALS_FILE=/f profile=p", "file:/f");
    assert_settings(KEYS "credentials.file=/c", "file:/c");
    assert_settings(KEYS "imds.endpoint=http://a/", "instance:a");
    assert_settings("region=r AWS_EC2_METADATA_SERVICE_ENDPOINT=http://a", "instance:a");
    assert_settings("region=r " IDENTITY "AWS_ENDPOINT_URL_STS=https://a", "identity:a");
    assert_settings("region=r AWS_CONTAINER_CREDENTIALS_FULL_URI=http://a/b?c", "container:a/b?c");
    assert_settings(
        "region=r container.endpoint=http://a AWS_CONTAINER_CREDENTIALS_RELATIVE_URI=/b",
        "container:a/b");
}

TEST(wrong_settings_are_named_and_not_shown)
{
    static const char *const cases[][2] = {
        {"", "needs topicfs.backup.s3.endpoint or topicfs.backup.s3.region"},
        {"url=backups/hush", "or an absolute path"},
        {"url=https://hush", "or an absolute path"},
        {"url=//", "a directory below /"},
        {"url=s3://", "must be s3://BUCKET/PREFIX"},
        {"url=s3://key:hush@bucket", "must be s3://BUCKET/PREFIX"},
        {"url=s3://bucket/a//hush", "wrong prefix"},
        {"url=s3://bucket/a/..", "wrong prefix"},
        {"url=s3://bucket/a?hush", "wrong prefix"},
        {"region=a/hush", "region must be the name of a region"},
        {"endpoint=hush:9000", "endpoint must be https://"},
        {"endpoint=https://key:hush@a", "endpoint must be https://"},
        {"AWS_ENDPOINT_URL=http://a:65536", "AWS_ENDPOINT_URL must be https://"},
        {"endpoint=http://[", "endpoint must be https://"},
        {"endpoint=http://a/b?hush", "endpoint must be https://"},
        {"endpoint=http://127.0.0.1:9 addressing=host", "needs an endpoint with a host name"},
        {"region=r credentials.file=hush", "credentials.file must be an absolute path"},
        {"region=r AWS_SECRET_ACCESS_KEY=hush", "must be set together"},
        {"region=r " IDENTITY, "needs topicfs.backup.s3.sts.endpoint"},
        {"region=r sts.endpoint=https://a", "needs AWS_WEB_IDENTITY_TOKEN_FILE"},
        {"region=r AWS_CONTAINER_CREDENTIALS_RELATIVE_URI=/hush", "container.endpoint"},
        {"region=r kms.key.id=hush", "needs topicfs.backup.s3.encryption=sse-kms"},
        {"region=r encryption=sse-c", "must be set together"},
        {"endpoint=http://a encryption=sse-c customer.key.file=/k", "needs an https endpoint"}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct config_set *config = config_of(cases[i][0]);
        struct failure failure = {0};
        assert_int_equal(bucket_check(config, &failure), ERROR_INVALID_CONFIG);
        assert_has(failure.where, cases[i][1]);
        assert_null(strstr(failure.where, "hush"));
        config_set_free(config);
    }
}

TEST(opening_survives_refused_allocations)
{
    struct config_set *config = config_of("endpoint=http://127.0.0.1:9");
    struct monitor *monitor;
    assert_int_equal(monitor_new(1, NULL, NULL, &monitor), ERROR_NONE);
    bool fired = true;
    for (long countdown = 0; fired; countdown++) {
        struct bucket *bucket;
        memory_fault_arm(countdown);
        enum error error = bucket_open(config, monitor, &bucket, NULL);
        fired = memory_fault_fired();
        memory_fault_arm(-1);
        assert_int_equal(error, fired ? ERROR_OUT_OF_MEMORY : ERROR_NONE);
        bucket_close(bucket);
    }
    monitor_free(monitor);
    config_set_free(config);
}

/* ---- files and answers ---- */

TEST(credentials_files_are_read_as_people_save_them)
{
    static const char *const cases[][2] = {
        {"[work]\naws_access_key_id=a\naws_secret_access_key=b/+=\n", "a b/+= ."},
        {"\xef\xbb\xbf[ work ] ; mine\r\n; note\r\nAWS_Access_Key_Id = a # old\r\n\r\n"
         "aws_secret_access_key\t= \"b\"\r\naws_session_token=c",
         "a b c."},
        {"[default]\naws_session_token=x y\n[profile work]\nregion=r\naws_access_key_id=a\n"
         "aws_secret_access_key=b\n[other]\naws_access_key_id=x\n",
         "a b ."},
        {"export AWS_ACCESS_KEY_ID='a'\nAWS_SECRET_ACCESS_KEY=b\n", "a b ."},
        {"", "there is no profile [work]"},
        {"[default]\naws_access_key_id=a\naws_secret_access_key=hush", "no profile [work]"},
        {"[work]\naws_access_key_id=hush\n", "has no aws_secret_access_key"},
        {"[work]\n\naws_secret_access_key=hush hush\n", "line 3: the value holds a blank"},
        {"[work\n", "line 1: the name of a profile"}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct credentials read;
        struct failure failure = {0};
        if (credentials_parse(slice_of(cases[i][0]), "work", &read, &failure) == ERROR_NONE)
            (void)snprintf(failure.where, sizeof failure.where, "%.20s %.20s %.20s.", read.key_id,
                           read.secret, read.token);
        assert_has(failure.where, cases[i][1]);
        assert_null(strstr(failure.where, "hush"));
    }
    struct credentials read;
    struct failure failure = {0};
    assert_int_equal(credentials_parse(slice_from("\xff\xfe[\0w\0", 6), "work", &read, &failure),
                     ERROR_NOT_PERMITTED);
    assert_has(failure.where, "UTF-16");
}

#define PAGE(inner) "<ListBucketResult>" inner "</ListBucketResult>"
#define LAST "<IsTruncated>false</IsTruncated>"
#define MORE "<IsTruncated>true</IsTruncated>"
#define OBJECT(key)                                                                                \
    "<Contents><Key>" key "</Key><LastModified>1970-01-01T00:00:01.500Z</LastModified>"            \
    "<Size>7</Size></Contents>"

TEST(a_doubtful_listing_is_an_error)
{
    static const char *const cases[][2] = {
        {PAGE(LAST), ""},
        {PAGE(OBJECT("p%2Ff%2Fz") OBJECT("p/f/A") OBJECT("p/f/") OBJECT("p/f/b%00")
                  OBJECT("p/f/c/") "<CommonPrefixes><Prefix>p/f/d/</Prefix></CommonPrefixes>" LAST),
         "f/d/ 0 0,f/z 7 1500,"},
        {PAGE(MORE "<NextContinuationToken>a&amp;b</NextContinuationToken>"), "more a&b"},
        {PAGE(MORE), "malformed"},
        {PAGE(OBJECT("p/f/a")), "malformed"},
        {PAGE(LAST OBJECT("q/f/a")), "malformed"},
        {PAGE(LAST OBJECT("p/g/a")), "malformed"},
        {PAGE(LAST "<Contents><Key>p/f/a</Key><Size>7</Size></Contents>"), "malformed"},
        {PAGE(LAST "<Contents><Size>7</Size></Contents>"), "malformed"},
        {"<ListBucketResult>" LAST OBJECT("p/f/a"), "malformed"},
        {"<!DOCTYPE a []>" PAGE(LAST), "malformed"},
        {"<html>" LAST "</html>", "malformed"},
        {"", "malformed"}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct job job = {.request = {.key = "f/"}};
        char token[XML_TEXT_BYTES];
        struct text found = {0};
        enum error error = listing_read(&libraries, slice_of(cases[i][0]), "p/", &job, token);
        for (uint32_t j = 0; j < job.request.entry_count; j++) {
            const struct bucket_entry *entry = &job.request.entries[j];
            text_add(&found, "%s %d %d,", entry->key, (int)entry->size, (int)entry->modified_ms);
        }
        if (error != ERROR_NONE)
            text_add(&found, "%s", error_text(error));
        else if (job.request.is_truncated)
            text_add(&found, "more %s", token);
        assert_string_equal(found.size == 0 ? "" : found.bytes, cases[i][1]);
        text_done(&found);
        bucket_request_done(&job.request);
    }
}

TEST(the_text_of_a_refusal_is_safe_to_print)
{
    struct xml_refusal refusal = xml_refusal_of(
        &libraries, slice_of("<Error><Code>A</Code><Message>b\n&quot;\xc3\xa4</Message>"
                             "<Token-0>hush</Token-0><Region>r</Region></Error>"));
    assert_string_equal(refusal.code, "A");
    assert_string_equal(refusal.message, "b????");
    assert_string_equal(refusal.region, "r");
}

TEST(the_servers_own_reason_is_shown)
{
#define USER "User: arn:aws:sts::111122223333:assumed-role/topicfs/i-0123456789abcdef0"
    static const struct {
        long status;
        const char *code, *message, *expected;
    } cases[] = {
        {403, "AccessDenied",
         USER " is not authorized to perform: kms:Decrypt on resource: arn:aws:kms:k because no "
              "policy allows it",
         "access denied: kms:Decrypt is refused because no policy allows it (resource: "
         "arn:aws:kms:k, " USER ")"},
        {403, "AccessDenied",
         USER " is not authorized to perform: s3:PutObject on resource: \"arn:aws:s3:::b/k\" with "
              "an explicit deny",
         "access denied: s3:PutObject is refused with an explicit deny (resource: "
         "arn:aws:s3:::b/k, " USER ")"},
        {403, "AccessDenied", "a is not authorized to perform: on resource: ",
         "access denied: a is not authorized to perform: on resource: "},
        {403, "AccessDenied", "Transaction cap exceeded",
         "access denied: Transaction cap exceeded"},
        {403, "AccessDenied", "Access Denied.",
         "access denied without a reason: check the right s3:PutObject"},
        {403, "InvalidAccessKeyId", "Your account is disabled",
         "(InvalidAccessKeyId): Your account is disabled"},
        {507, "XMinioStorageFull", "The drives are full", BUCKET_IS_FULL ": The drives are full"},
        {400, "XMinioAdminBucketQuotaExceeded", "", BUCKET_IS_FULL},
        {503, "SlowDown", "Wait", "host answers HTTP 503 SlowDown: Wait"},
        {400, "KMS.DisabledException", USER " " USER " is disabled", USER " is disabled"},
    };
    const struct s3_settings settings = {.server.host = "host", .region = "region"};
    struct job job = {.request.verb = BUCKET_PUT};
    const struct s3_channel channel = {.http.libraries = &libraries,
                                       .settings = &settings,
                                       .http.handle = libraries.easy_init(),
                                       .job = &job};
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct exchange exchange = {.status = cases[i].status, .body = buffer_new(1000)};
        struct failure failure = {0};
        bool is_of_credentials;
        exchange.body->size = (size_t)snprintf(
            (char *)exchange.body->data, 1000,
            "<Error><Code>%s</Code><Message>%s</Message></Error>", cases[i].code, cases[i].message);
        assert_int_equal(refusal_explain(&channel, &exchange, &is_of_credentials, &failure),
                         strstr(cases[i].expected, BUCKET_IS_FULL) != NULL ? ERROR_DISK_FULL
                         : cases[i].status >= 500                          ? ERROR_NETWORK
                                                                           : ERROR_NOT_PERMITTED);
        assert_has(failure.where, cases[i].expected);
        buffer_unref(exchange.body);
    }
    libraries.easy_cleanup(channel.http.handle);
    struct xml_refusal of_sts =
        xml_refusal_of(&libraries, slice_of("<ErrorResponse><Error><Message>Incorrect token "
                                            "audience</Message></Error></ErrorResponse>"));
    assert_string_equal(of_sts.message, "Incorrect token audience");
}

int main(void)
{
    if (libraries_load(&libraries, NULL) != ERROR_NONE)
        return 1;
    return tests_run(NULL, NULL);
}
