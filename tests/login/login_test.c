/* SPDX-License-Identifier: Apache-2.0 */
/* Greetings over a socket pair, against brokers that no node can play: old ones, lying ones and
 * silent ones. tests/foreign/logins.sh has the usual ones. */
#include "base/base64.h"
#include "base/clock.h"
#include "base/memory.h"
#include "login/conversation.h"
#include "login/login.h"
#include "secure/authority.h"
#include "secure/scram.h"
#include "secure/tls_session.h"
#include "tests/test.h"
#include "wire/api_metadata.h"
#include "wire/api_sasl_authenticate.h"
#include "wire/api_sasl_handshake.h"
#include "wire/frame.h"

#include <netinet/in.h>
#include <openssl/evp.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#define SASL "security.protocol=sasl_plaintext"
#define SCRAM SASL, "sasl.mechanism=SCRAM-SHA-256", "sasl.username=a=n,n", "sasl.password=hush"
#define COMMAND(text) SASL, "sasl.mechanism=OAUTHBEARER", ("sasl.oauthbearer.token.command=" text)
#define LOGIN(...) login_make((const char *[]){__VA_ARGS__, NULL})

enum { PATIENT_MS = 60000 };

struct peer {
    int16_t authenticate_version; /* -1: it has only SaslHandshake 0. */
    struct tls_context *tls;
    int32_t iterations; /* Not 0: it speaks SCRAM, and names this count. */
    bool forges_signature;
    bool has_long_salt;  /* It speaks SCRAM with 130 bytes of salt, as Redpanda does. */
    int endpoint;        /* Not 0: after SaslHandshake it leaves once this listener has a caller. */
    const char *refusal; /* The answer to the first message of another mechanism. */
    int64_t timeout_ms;

    /* Results. */
    char heard[200]; /* The first message, with '|' for control characters. */
    char user[300];  /* By the certificate. */
    int16_t version;
    struct greeting greeting;

    int step;
    struct scram scram;
    struct scram_answer answer;
    struct conversation conversation;
};

static struct slice scram_answer(struct peer *peer, struct slice message)
{
    struct credential credential = {
        .mechanism = SASL_SCRAM_SHA_256, .iterations = 4096, .salt_size = 8};
    uint8_t salted[CREDENTIAL_HASH_BYTES_MAX];
    if (peer->step == 1) {
        (void)credential_salt_password(&credential, slice_of("hush"), salted);
        (void)credential_fill_keys(&credential, slice_from(salted, 32));
        credential.iterations = peer->iterations;
        credential.server_key[0] ^= peer->forges_signature;
        if (scram_greet(&peer->scram, message) != ERROR_NONE ||
            scram_challenge(&peer->scram, &credential, &peer->answer) != ERROR_NONE)
            return SLICE_EMPTY;
    } else if (scram_finish(&peer->scram, message, &peer->answer) != ERROR_NONE) {
        return slice_of("e=invalid-proof");
    }
    return slice_of(peer->answer.text);
}

/* The node's own SCRAM cannot keep such a salt. */
static struct slice long_salt_answer(struct peer *peer)
{
    static const uint8_t salt[130] = {[129] = 1};
    struct credential keys = {.mechanism = SASL_SCRAM_SHA_256};
    uint8_t salted[32], signature[CREDENTIAL_HASH_BYTES_MAX];
    char encoded[BASE64_TEXT_BYTES(sizeof salt)], said[2000];
    char *answer = peer->answer.text;
    const char *nonce = strstr(peer->heard, ",r=") + 1;
    if (peer->step == 1) {
        (void)snprintf(answer, sizeof peer->answer.text, "%.40sx,s=%s,i=4096", nonce,
                       base64_encode(slice_from(salt, sizeof salt), encoded));
        return slice_of(answer);
    }
    (void)snprintf(said, sizeof said, "%s,%.400s,c=biws,%.40sx", peer->heard + 3, answer, nonce);
    (void)PKCS5_PBKDF2_HMAC("hush", 4, salt, sizeof salt, 4096, EVP_sha256(), 32, salted);
    (void)credential_fill_keys(&keys, slice_from(salted, 32));
    (void)credential_hmac(keys.mechanism, slice_from(keys.server_key, 32), slice_of(said),
                          signature);
    (void)snprintf(answer, sizeof peer->answer.text, "v=%s",
                   base64_encode(slice_from(signature, 32), encoded));
    return slice_of(answer);
}

static struct slice message_answer(struct peer *peer, struct slice message)
{
    for (size_t i = 0; peer->step == 0 && i < message.size && i + 1 < sizeof peer->heard; i++)
        peer->heard[i] = (char)(message.data[i] < ' ' ? '|' : message.data[i]);
    peer->step++;
    if (peer->has_long_salt)
        return long_salt_answer(peer);
    if (peer->iterations != 0)
        return scram_answer(peer, message);
    return peer->refusal != NULL ? slice_of(peer->refusal) : SLICE_EMPTY;
}

static enum api_key request_answer(struct peer *peer, struct slice frame)
{
    struct api_versions_response_api_version keys[] = {
        {API_SASL_HANDSHAKE, 0, peer->authenticate_version >= 0},
        {API_SASL_AUTHENTICATE, 0, peer->authenticate_version}};
    const struct api_versions_response versions = {
        .api_keys = keys, .api_keys_count = peer->authenticate_version < 0 ? 1 : 2};
    const struct sasl_handshake_response handshake = {.mechanisms = WIRE_EMPTY};
    struct sasl_authenticate_response step = {.session_lifetime_ms = 7000};
    struct frame_request request;
    struct reader reader;
    struct outgoing outgoing;
    void *body;
    reader_init(&reader, frame);
    if (frame_request_decode(&reader, &request) != ERROR_NONE ||
        frame_body_decode(&reader, &request, peer->conversation.arena, &body) != ERROR_NONE)
        abort();
    const void *response =
        request.api->key == API_API_VERSIONS ? (const void *)&versions : &handshake;
    peer->version = request.version;
    if (request.api->key == API_SASL_AUTHENTICATE) {
        step.auth_bytes =
            message_answer(peer, ((struct sasl_authenticate_request *)body)->auth_bytes);
        response = &step;
    }
    if (frame_response_encode(request.api, request.version, request.correlation_id, response,
                              &outgoing) != ERROR_NONE)
        abort();
    (void)conversation_send(&peer->conversation,
                            slice_from(outgoing.first->data + 4, outgoing.first->size - 4));
    outgoing_done(&outgoing);
    return request.api->key;
}

static bool handshake(struct peer *peer)
{
    char user[PRINCIPAL_BYTES_MAX];
    const char *reason;
    enum tls_handshake state;
    peer->conversation.tls = tls_session_new(peer->tls, peer->conversation.descriptor);
    while ((state = tls_session_handshake(peer->conversation.tls, &reason)) == TLS_HANDSHAKE_READS)
        (void)conversation_wait(&peer->conversation, POLLIN);
    if (state != TLS_HANDSHAKE_DONE || tls_session_user(peer->conversation.tls, user) != ERROR_NONE)
        return false;
    (void)snprintf(peer->user, sizeof peer->user, "%.200s", user);
    return true;
}

static void *serve(void *argument)
{
    struct peer *peer = argument;
    struct arena arena;
    struct slice frame;
    arena_init(&arena, 1 << 20);
    peer->conversation.arena = &arena;
    bool is_open = peer->tls == NULL || handshake(peer), is_bare = false;
    while (is_open && conversation_receive(&peer->conversation, &frame) == ERROR_NONE) {
        if (is_bare) {
            (void)conversation_send(&peer->conversation, message_answer(peer, frame));
        } else if (request_answer(peer, frame) == API_SASL_HANDSHAKE) {
            is_bare = peer->version == 0;
            is_open = peer->endpoint == 0;
        }
    }
    if (peer->endpoint != 0)
        (void)poll(&(struct pollfd){.fd = peer->endpoint, .events = POLLIN}, 1, PATIENT_MS);
    tls_session_free(peer->conversation.tls);
    (void)close(peer->conversation.descriptor);
    arena_done(&arena);
    return NULL;
}

static struct login *login_make(const char **pairs)
{
    struct login *login = login_new();
    struct failure failure = {0};
    for (; *pairs != NULL; pairs++)
        assert_int_equal(login_set(login, *pairs, NULL), ERROR_NONE);
    if (login_finish(login, &failure) != ERROR_NONE)
        fail_msg("%s", failure.where);
    return login;
}

/* Returns the peer with its results. */
static struct peer greet(struct login *login, struct peer peer, enum error expected,
                         const char *words)
{
    int ends[2];
    pthread_t thread;
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
    peer.conversation = (struct conversation){.descriptor = ends[1],
                                              .deadline_ms = clock_now_ms() + PATIENT_MS,
                                              .answer_bytes_max = 1 << 16,
                                              .close_advice = ""};
    peer.greeting =
        (struct greeting){.descriptor = ends[0],
                          .host = "node",
                          .timeout_ms = peer.timeout_ms > 0 ? peer.timeout_ms : PATIENT_MS};
    assert_int_equal(pthread_create(&thread, NULL, serve, &peer), 0);
    enum error error = login_greet(login, &peer.greeting);
    tls_session_free(peer.greeting.tls);
    (void)close(ends[0]);
    assert_int_equal(pthread_join(thread, NULL), 0);
    const char *said = peer.greeting.failure.where;
    if (error != expected || strstr(said, words) == NULL || strstr(said, "hush") != NULL)
        fail_msg("%s: %s", error_name(error), said);
    return peer;
}

static struct peer admitted(struct login *login, struct peer peer)
{
    return greet(login, peer, ERROR_NONE, "");
}

static void refused(struct login *login, struct peer peer, const char *words)
{
    (void)greet(login, peer, ERROR_SASL_AUTHENTICATION_FAILED, words);
}

static void heard_check(struct login *login, int64_t timeout_ms, const char *expected)
{
    struct peer peer = admitted(login, (struct peer){.timeout_ms = timeout_ms});
    assert_string_equal(peer.heard, expected);
}

TEST(every_version_of_sasl_is_spoken)
{
    struct login *scram = LOGIN(SCRAM), *plain = LOGIN(SCRAM, "sasl.mechanism=PLAIN");
    for (int16_t version = -1; version <= 3; version++) {
        struct peer peer =
            admitted(scram, (struct peer){.authenticate_version = version, .iterations = 4096});
        assert_string_equal(peer.scram.user, "a=n,n");
        assert_int_equal(peer.greeting.lifetime_ms, version >= 1 ? 7000 : 0);
        peer = admitted(plain, (struct peer){.authenticate_version = version});
        assert_string_equal(peer.heard, "|a=n,n|hush");
    }
    login_free(scram);
    login_free(plain);
}

/* This peer leaves its `version` as it is until a request comes. */
TEST(kafka_0_9_is_not_asked_for_its_versions)
{
    static const struct {
        const char *asks, *release;
        int16_t version;
    } cases[] = {{"api.version.request=false", "broker.version.fallback=0.9.0", -1},
                 {"api.version.request=0", "broker.version.fallback=0.8.2.2", -1},
                 {"api.version.request=true", "broker.version.fallback=0.9.0", 0},
                 {"api.version.request=false", "broker.version.fallback=0.10.0", 0},
                 {"api.version.request=false", NULL, 0}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct login *login = LOGIN(cases[i].asks, cases[i].release);
        assert_int_equal(admitted(login, (struct peer){.version = -1}).version, cases[i].version);
        login_free(login);
    }
}

TEST(scram_doubts_the_broker)
{
    struct login *login = LOGIN(SCRAM);
    refused(login, (struct peer){.iterations = 4096, .forges_signature = true}, "did not prove");
    refused(login, (struct peer){.iterations = 4095}, "too few");
    refused(login, (struct peer){.iterations = INT32_MAX}, "too many");
    refused(login, (struct peer){.iterations = 4097}, "check the user and the password");
    refused(login, (struct peer){.refusal = "r=other,s=AAAA,i=4096"}, "challenge is invalid");
    (void)admitted(login, (struct peer){.has_long_salt = true});
    (void)admitted(login, (struct peer){.iterations = 4096});
    login_free(login);
    login = LOGIN(SCRAM, "sasl.jaas.config=M required tokenauth=TRUE;");
    struct peer peer = greet(login, (struct peer){0}, ERROR_SASL_AUTHENTICATION_FAILED, "");
    assert_non_null(strstr(peer.heard, ",tokenauth=true"));
    login_free(login);
}

TEST(a_greeting_ends_whatever_comes)
{
    static const struct {
        char bytes[9];
        size_t size;
        bool shuts_down;
        enum error error;
        const char *words;
    } cases[] = {
        {"", 0, false, ERROR_REQUEST_TIMED_OUT, "does not answer"},
        {"", 0, true, ERROR_NETWORK, "closed"},
        {"HTTP/1.1", 8, false, ERROR_MALFORMED, "Kafka's protocol"},
        {"\x15\x03\x03\x00", 4, false, ERROR_MALFORMED, "wants TLS"},
        {"\0\0\0\4\0\0\0\1", 8, false, ERROR_MALFORMED, "cannot be read"},
    };
    struct login *login = LOGIN(SCRAM);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        int ends[2];
        assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
        assert_int_equal(write(ends[1], cases[i].bytes, cases[i].size), cases[i].size);
        if (cases[i].shuts_down)
            assert_int_equal(shutdown(ends[0], SHUT_RDWR), 0);
        struct greeting greeting = {.descriptor = ends[0], .host = "node", .timeout_ms = 10};
        assert_int_equal(login_greet(login, &greeting), cases[i].error);
        assert_non_null(strstr(greeting.failure.where, cases[i].words));
        (void)close(ends[0]);
        (void)close(ends[1]);
    }
    login_free(login);
}

/* ---- tokens ---- */

static void script_write(const char *text)
{
    FILE *file = fopen("script", "we");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

/* Greets until the command has run again, which it does a second after its last run at most. */
static void wait_for_run(struct login *login, const char *expected)
{
    int64_t deadline_ms = clock_now_ms() + PATIENT_MS;
    (void)unlink("ran");
    for (;;) {
        struct peer peer = admitted(login, (struct peer){0});
        if (access("ran", F_OK) == 0) {
            assert_string_equal(peer.heard, expected);
            return;
        }
        assert_true(clock_now_ms() < deadline_ms);
        (void)poll(NULL, 0, 50);
    }
}

TEST(a_token_is_kept_until_it_is_refused_and_replaced)
{
    struct login *login =
        LOGIN(COMMAND("touch ran; . ./script"), "sasl.oauthbearer.extensions=a=b");
    script_write("echo '{\"token\":\"one\",\"expires_in\":3600}'");
    heard_check(login, 0, "n,,|auth=Bearer one|a=b||");
    script_write("echo 'no credentials' >&2; exit 3");
    assert_int_equal(unlink("ran"), 0);
    heard_check(login, 0, "n,,|auth=Bearer one|a=b||");
    assert_int_equal(access("ran", F_OK), -1);
    refused(login, (struct peer){.refusal = "{\"status\":\"invalid_token\"}"}, "invalid_token");
    wait_for_run(login, "n,,|auth=Bearer one|a=b||");
    refused(login, (struct peer){.refusal = "no"}, "status 3: no credentials");
    script_write("echo two");
    wait_for_run(login, "n,,|auth=Bearer two|a=b||");
    login_free(login);
}

TEST(a_token_is_renewed_without_a_refusal)
{
    struct login *login = LOGIN(COMMAND("touch ran; . ./script"));
    script_write("echo '{\"token\":\"one\",\"expires_in\":1}'");
    heard_check(login, 0, "n,,|auth=Bearer one||");
    script_write("echo two");
    wait_for_run(login, "n,,|auth=Bearer two||");
    login_free(login);
    login = LOGIN(SASL, "sasl.mechanism=OAUTHBEARER", "sasl.oauthbearer.token.location=script");
    script_write("one\n");
    heard_check(login, 0, "n,,|auth=Bearer one||");
    script_write("two\n");
    heard_check(login, 0, "n,,|auth=Bearer two||");
    script_write(""); /* The writer has not finished. */
    heard_check(login, 0, "n,,|auth=Bearer two||");
    login_free(login);
}

TEST(a_failed_command_is_named)
{
    static const char *const cases[][2] = {
        {"echo hush; echo first >&2; echo last >&2; exit 2", "command ended with status 2: last"},
        {"kill -9 $$", "command ended with signal 9"},
        {"yes hush", "command printed more than 64 KiB"},
        {"true", "command: it gave no token"},
        {"echo note; echo hush", "command: it gave more than a token"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct login *login = LOGIN(COMMAND(". ./script"));
        script_write(cases[i][0]);
        (void)signal(SIGCHLD, SIG_IGN);
        refused(login, (struct peer){0}, cases[i][1]);
        login_free(login);
    }
    /* On a busy machine the time may be over before the command starts. */
    struct login *login = LOGIN(COMMAND("tail -f /dev/null"));
    (void)greet(login, (struct peer){.timeout_ms = 300}, ERROR_REQUEST_TIMED_OUT, "");
    login_free(login);
}

static int endpoint_listen(char *ret_url, size_t url_size)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(listener, (struct sockaddr *)&address, size), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &size), 0);
    (void)snprintf(ret_url, url_size, "sasl.oauthbearer.token.endpoint.url=http://127.0.0.1:%u/",
                   ntohs(address.sin_port));
    return listener;
}

TEST(a_silent_endpoint_is_left_with_the_connection)
{
    char url[100];
    int listener = endpoint_listen(url, sizeof url);
    struct login *login =
        LOGIN(SASL, "sasl.mechanism=OAUTHBEARER", url, "sasl.oauthbearer.client.id=a",
              "sasl.oauthbearer.client.secret=hush");
    (void)greet(login, (struct peer){.endpoint = listener}, ERROR_NETWORK, "endpoint.url");
    login_free(login);
    (void)close(listener);
}

/* Its token is the request's "Authorization" and form, with a slash between. */
static void *endpoint_echo(void *listener)
{
    char request[2000] = "", token[1000], basic[100] = "none";
    int caller = accept(*(int *)listener, NULL, NULL);
    if (caller < 0)
        return NULL;
    const char *form = NULL;
    for (ssize_t got = 1, size = 0; got > 0 && form == NULL; size += got) {
        got = read(caller, request + size, sizeof request - 1 - (size_t)size);
        form = strstr(request, "grant_type=");
    }
    const char *header = strstr(request, "Basic ");
    if (header != NULL)
        (void)sscanf(header, "Basic %99s", basic);
    int size = snprintf(token, sizeof token, "%s/%.800s", basic, form == NULL ? "" : form);
    (void)dprintf(caller, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", size, token);
    (void)close(caller);
    return NULL;
}

TEST(strimzis_options_choose_the_grant)
{
#define USER "oauth.password.grant.username=ann oauth.password.grant.password=\"p &\" "
    static const char *const cases[][2] = {
        {"oauth.client.secret=s oauth.scope=a oauth.audience=\"b c\"",
         "YXBwOnM=/grant_type=client_credentials&scope=a&audience=b%20c"},
        {"oauth.client.secret=s oauth.client.credentials.grant.type=own",
         "YXBwOnM=/grant_type=own"},
        {USER "oauth.client.secret=s",
         "YXBwOnM=/grant_type=password&username=ann&password=p%20%26"},
        {USER, "YXBwOg==/grant_type=password&username=ann&password=p%20%26"},
        {USER "oauth.client.secret=s oauth.refresh.token=r",
         "YXBwOnM=/grant_type=refresh_token&refresh_token=r&client_id=app"},
        {"oauth.refresh.token=r", "none/grant_type=refresh_token&refresh_token=r&client_id=app"},
        {USER "oauth.client.secret=s oauth.access.token=given", "given"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char url[100], jaas[300], expected[200];
        pthread_t thread;
        int listener = endpoint_listen(url, sizeof url);
        (void)snprintf(jaas, sizeof jaas, "sasl.jaas.config=M required oauth.client.id=app %s;",
                       cases[i][0]);
        (void)snprintf(expected, sizeof expected, "n,,|auth=Bearer %s||", cases[i][1]);
        struct login *login = LOGIN(SASL, "sasl.mechanism=OAUTHBEARER", url, jaas);
        assert_int_equal(pthread_create(&thread, NULL, endpoint_echo, &listener), 0);
        struct peer peer = admitted(login, (struct peer){0});
        (void)shutdown(listener, SHUT_RDWR); /* It may not have been asked. */
        assert_int_equal(pthread_join(thread, NULL), 0);
        assert_string_equal(peer.heard, expected);
        login_free(login);
        (void)close(listener);
    }
}

/* ---- certificates ---- */

TEST(renewed_certificates_are_used)
{
    struct issued root = issue("/CN=root", NULL, 600), node = issue("/CN=node", &root, 600);
    struct issued users[] = {issue("/CN=ann", &root, 600), issue("/CN=bob", &root, 600),
                             issue("/CN=eve", NULL, 600)};
    char *paths[] = {store_write(&root, false, STORE_PEM, NULL),
                     store_write(&node, true, STORE_PEM, NULL),
                     store_write(&users[0], true, STORE_PEM, NULL)};
    const struct tls_settings settings = {.listener = "SSL",
                                          .truststore.location = paths[0],
                                          .keystore.location = paths[1],
                                          .client_auth = TLS_CLIENTS_REQUIRED,
                                          .oldest_version = TLS1_3_VERSION,
                                          .newest_version = TLS1_3_VERSION,
                                          .cipher_suites = "",
                                          .principal_rules = "DEFAULT"};
    struct peer peer = {0}, seen;
    char trusted[300], own[300];
    assert_int_equal(tls_context_new(&settings, &peer.tls, NULL), ERROR_NONE);
    (void)snprintf(trusted, sizeof trusted, "ssl.ca.location=%s", paths[0]);
    (void)snprintf(own, sizeof own, "ssl.keystore.location=%s", paths[2]);
    struct login *login = LOGIN("security.protocol=SSL", trusted, own,
                                "ssl.cipher.suites=TLS_UNHEARD_OF,TLS_AES_128_GCM_SHA256");
    seen = admitted(login, peer);
    assert_string_equal(seen.user, "User:CN=ann");
    assert_int_equal(truncate(paths[2], 10), 0);
    seen = admitted(login, peer);
    assert_string_equal(seen.user, "User:CN=ann");
    store_replace(paths[2], &users[1]);
    seen = admitted(login, peer);
    assert_string_equal(seen.user, "User:CN=bob");
    assert_int_equal(unlink(paths[2]), 0);
    seen = admitted(login, peer);
    store_replace(paths[2], &users[2]);
    refused(login, peer, "wants a client certificate that it trusts");
    assert_int_equal(truncate(paths[2], 10), 0);
    refused(login, peer, "the earlier certificates are in use");
    login_free(login);
    tls_context_free(peer.tls);
    for (size_t i = 0; i < 3; i++) {
        store_remove(paths[i]);
        issued_done(&users[i]);
    }
    issued_done(&root);
    issued_done(&node);
}

int main(void)
{
    char directory[] = "/tmp/topicfs-login-XXXXXX";
    (void)signal(SIGPIPE, SIG_IGN);
    if (mkdtemp(directory) == NULL || chdir(directory) != 0)
        return 1;
    int failures = tests_run(NULL, NULL);
    (void)unlink("script");
    (void)unlink("ran");
    return failures + (rmdir(directory) != 0);
}
