/* SPDX-License-Identifier: Apache-2.0 */
/* Both ends of a TLS connection in one thread, over a pair of sockets. */
#include "secure/tls_session.h"

#include "secure/authority.h"
#include "tests/test.h"

#include <errno.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

struct scene {
    struct issued authority, node, ann;
    char *keystore, *truststore;
    struct config_set *config;
    struct tls_settings settings;
    struct tls_context *context;
    int ours, theirs;
};

static void put(struct scene *scene, const char *key, const char *value)
{
    assert_int_equal(config_set_put_agreed(scene->config, CONFIG_NODE, key, value), ERROR_NONE);
}

static void scene_open(struct scene *scene, const char *client_auth)
{
    (void)signal(SIGPIPE, SIG_IGN);
    scene->authority = issue("/CN=authority", NULL, 3600);
    scene->node = issue("/CN=node", &scene->authority, 3600);
    scene->ann = issue("/O=acme/CN=Ann", &scene->authority, 3600);
    scene->keystore = store_write(&scene->node, true, STORE_PEM, NULL);
    scene->truststore = store_write(&scene->authority, false, STORE_PKCS12, "secret");
    scene->config = config_set_new();
    put(scene, "ssl.keystore.location", scene->keystore);
    put(scene, "ssl.truststore.location", scene->truststore);
    put(scene, "ssl.truststore.password", "secret");
    put(scene, "ssl.client.auth", client_auth);
    put(scene, "ssl.principal.mapping.rules", "RULE:^CN=([^,]*),O=acme$/$1/L");
    assert_int_equal(tls_settings_read(scene->config, "SSL", &scene->settings, NULL), ERROR_NONE);
    assert_int_equal(tls_context_new(&scene->settings, &scene->context, NULL), ERROR_NONE);
    int pair[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
    scene->ours = pair[0];
    scene->theirs = pair[1];
}

static void scene_close(struct scene *scene)
{
    (void)close(scene->ours);
    (void)close(scene->theirs);
    tls_context_free(scene->context);
    config_set_free(scene->config);
    store_remove(scene->keystore);
    store_remove(scene->truststore);
    issued_done(&scene->authority);
    issued_done(&scene->node);
    issued_done(&scene->ann);
}

static SSL *client_new(const struct scene *scene, const struct issued *own)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    if (own != NULL)
        assert_int_equal(SSL_CTX_use_cert_and_key(context, own->certificate, own->key, NULL, 1), 1);
    SSL *client = SSL_new(context);
    SSL_CTX_free(context);
    assert_int_equal(SSL_set_fd(client, scene->theirs), 1);
    SSL_set_connect_state(client);
    return client;
}

static enum tls_handshake shake(struct tls_session *session, SSL *client, const char **ret_reason)
{
    enum tls_handshake state = TLS_HANDSHAKE_READS;
    for (int i = 0; i < 100 && state != TLS_HANDSHAKE_DONE && state != TLS_REFUSED; i++) {
        (void)SSL_do_handshake(client);
        state = tls_session_handshake(session, ret_reason);
    }
    return state;
}

TEST(a_certificate_names_its_user)
{
    struct scene scene;
    scene_open(&scene, "required");
    SSL *client = client_new(&scene, &scene.ann);
    struct tls_session *session = tls_session_new(scene.context, scene.ours);
    const char *reason = NULL;
    char user[PRINCIPAL_BYTES_MAX];
    assert_int_equal(shake(session, client, &reason), TLS_HANDSHAKE_DONE);
    assert_int_equal(tls_session_user(session, user), ERROR_NONE);
    assert_string_equal(user, "User:ann");
    tls_session_free(session);
    SSL_free(client);
    scene_close(&scene);
}

TEST(strangers_are_refused)
{
    struct scene scene;
    scene_open(&scene, "required");
    struct issued stranger = issue("/O=acme/CN=Ann", NULL, 3600);
    struct issued late = issue("/O=acme/CN=Ann", &scene.authority, -60);
    const struct issued *clients[] = {NULL, &stranger, &late};
    static const char *const reasons[] = {"did not return a certificate", "self", "expired"};
    for (int i = 0; i < 3; i++) {
        int pair[2];
        (void)close(scene.ours);
        (void)close(scene.theirs);
        assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
        scene.ours = pair[0];
        scene.theirs = pair[1];
        SSL *client = client_new(&scene, clients[i]);
        struct tls_session *session = tls_session_new(scene.context, scene.ours);
        const char *reason = "";
        assert_int_equal(shake(session, client, &reason), TLS_REFUSED);
        assert_non_null(strstr(reason, reasons[i]));
        tls_session_free(session);
        SSL_free(client);
    }
    issued_done(&stranger);
    issued_done(&late);
    scene_close(&scene);
}

TEST(what_is_not_tls_is_named)
{
    static const struct {
        const char *bytes, *reason;
    } cases[] = {{"GET / HTTP/1.1", "HTTP"}, {"\0\0\0\x20", "without TLS"}, {"", NULL}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct scene scene;
        scene_open(&scene, "none");
        struct tls_session *session = tls_session_new(scene.context, scene.ours);
        const char *reason = "";
        assert_int_equal(tls_session_handshake(session, &reason), TLS_HANDSHAKE_READS);
        if (cases[i].reason != NULL)
            assert_int_equal(send(scene.theirs, cases[i].bytes, 4, 0), 4);
        else
            assert_int_equal(shutdown(scene.theirs, SHUT_WR), 0);
        assert_int_equal(tls_session_handshake(session, &reason), TLS_REFUSED);
        assert_true(cases[i].reason == NULL ? reason == NULL
                                            : strstr(reason, cases[i].reason) != NULL);
        tls_session_free(session);
        scene_close(&scene);
    }
}

static void key_update_count(int writes, int version, int type, const void *bytes, size_t size,
                             SSL *ssl, void *count)
{
    (void)version;
    (void)ssl;
    if (!writes && type == SSL3_RT_HANDSHAKE && size > 0 &&
        *(const uint8_t *)bytes == SSL3_MT_KEY_UPDATE)
        ++*(int *)count;
}

/* More than the sockets hold goes each way, in pieces of every size, and comes out as it went in.
 */
TEST(bytes_come_as_they_were_sent)
{
    enum { BYTES = 3 << 20 };
    static uint8_t from[BYTES], to[BYTES];
    struct scene scene;
    const char *reason = NULL;
    scene_open(&scene, "none");
    SSL *client = client_new(&scene, NULL);
    struct tls_session *session = tls_session_new(scene.context, scene.ours);
    assert_int_equal(shake(session, client, &reason), TLS_HANDSHAKE_DONE);
    (void)SSL_set_mode(client, SSL_MODE_ENABLE_PARTIAL_WRITE);
    int updates = 0;
    SSL_set_msg_callback(client, key_update_count);
    (void)SSL_set_msg_callback_arg(client, &updates);
    tls_session_limit_key(session, 10);
    for (size_t i = 0; i < BYTES; i++)
        from[i] = (uint8_t)(i * 7 + i / 253);
    size_t sent = 0, got = 0;
    while (got < BYTES) {
        size_t most =
            TLS_RECORD_BYTES * (1 + sent / TLS_RECORD_BYTES * 7 % 11); /* Gathered, or alone. */
        size_t part = BYTES - sent < most ? BYTES - sent : most;
        ssize_t result = part == 0 ? 0 : tls_session_send(session, from + sent, part);
        assert_true(result >= 0 || errno == EAGAIN);
        sent += result > 0 ? (size_t)result : 0;
        if (result > 0)
            continue;
        int read = SSL_read(client, to + got, (int)(1 + (BYTES - got) / 3));
        assert_true(read > 0 || SSL_get_error(client, read) == SSL_ERROR_WANT_READ);
        got += read > 0 ? (size_t)read : 0;
    }
    assert_memory_equal(from, to, BYTES);
    assert_int_equal(updates, BYTES / TLS_RECORD_BYTES / 10);
    sent = got = 0;
    while (got < BYTES) {
        int result = sent == BYTES ? 0 : SSL_write(client, from + sent, (int)(BYTES - sent));
        if (result > 0) {
            sent += (size_t)result;
            continue;
        }
        size_t wanted = 1 + (BYTES - got) / 2;
        ssize_t read = tls_session_receive(session, to + got, wanted);
        assert_true(read > 0 || errno == EAGAIN);
        got += read > 0 ? (size_t)read : 0;
    }
    assert_memory_equal(from, to, BYTES);
    assert_false(tls_session_has_more(session));
    (void)SSL_shutdown(client);
    assert_int_equal(tls_session_receive(session, to, 10), 0);
    tls_session_free(session);
    SSL_free(client);
    scene_close(&scene);
}

/* New files are for new connections; a bad one changes nothing, and is told once. */
TEST(certificates_are_renewed)
{
    struct scene scene;
    struct failure failure = {0};
    bool renewed;
    scene_open(&scene, "none");
    int64_t before_ms = tls_context_expires_ms(scene.context);
    assert_int_equal(tls_context_refresh(scene.context, &renewed, &failure), ERROR_NONE);
    assert_false(renewed);
    struct issued bad = {.key = scene.ann.key, .certificate = scene.node.certificate};
    store_replace(scene.keystore, &bad);
    assert_int_equal(tls_context_refresh(scene.context, &renewed, &failure), ERROR_INVALID_CONFIG);
    assert_int_equal(tls_context_refresh(scene.context, &renewed, &failure), ERROR_NONE);
    assert_false(renewed);
    assert_int_equal(tls_context_expires_ms(scene.context), before_ms);
    struct issued next = issue("/CN=next", &scene.authority, 7200);
    store_replace(scene.keystore, &next);
    assert_int_equal(tls_context_refresh(scene.context, &renewed, &failure), ERROR_NONE);
    assert_true(renewed);
    assert_true(tls_context_expires_ms(scene.context) > before_ms);

    SSL *client = client_new(&scene, NULL);
    struct tls_session *session = tls_session_new(scene.context, scene.ours);
    const char *reason = NULL;
    char user[PRINCIPAL_BYTES_MAX];
    assert_int_equal(shake(session, client, &reason), TLS_HANDSHAKE_DONE);
    assert_int_equal(X509_cmp(SSL_get0_peer_certificate(client), next.certificate), 0);
    assert_int_equal(tls_session_user(session, user), ERROR_NONE);
    assert_string_equal(user, "User:ANONYMOUS");
    tls_session_free(session);
    SSL_free(client);
    issued_done(&next);
    scene_close(&scene);
}
