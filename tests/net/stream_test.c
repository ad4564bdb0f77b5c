/* SPDX-License-Identifier: Apache-2.0 */
/* A connection inside TLS behaves as one in clear does. */
#include "net/stream.h"

#include "base/memory.h"
#include "cold_disk.h"
#include "secure/authority.h"
#include "tests/test.h"

#include <errno.h>
#include <openssl/ssl.h>
#include <unistd.h>

struct scene {
    struct node node;
    struct issued issued;
    char *keystore;
    struct config_set *config;
    struct tls_context *context;
};

static void scene_open(struct scene *scene, const struct net_limits *limits)
{
    struct tls_settings settings;
    scene->issued = issue("/CN=node", NULL, 3600);
    scene->keystore = store_write(&scene->issued, true, STORE_PEM, NULL);
    scene->config = config_set_new();
    assert_int_equal(
        config_set_put_agreed(scene->config, CONFIG_NODE, "ssl.keystore.location", scene->keystore),
        ERROR_NONE);
    assert_int_equal(tls_settings_read(scene->config, "SSL", &settings, NULL), ERROR_NONE);
    assert_int_equal(tls_context_new(&settings, &scene->context, NULL), ERROR_NONE);
    node_start_secure(&scene->node, limits, scene->context);
}

static void scene_close(struct scene *scene)
{
    node_stop(&scene->node);
    tls_context_free(scene->context);
    config_set_free(scene->config);
    store_remove(scene->keystore);
    issued_done(&scene->issued);
}

/* The end of an earlier node's io_uring interrupts a call on a socket that has a timeout. */
static bool is_interrupted(const SSL *client, int result)
{
    if (result == 1)
        return false;
    assert_true(errno == EINTR && SSL_want_read(client));
    return true;
}

static SSL *secure_connect(const struct scene *scene)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    SSL *client = SSL_new(context);
    SSL_CTX_free(context);
    assert_int_equal(SSL_set_fd(client, client_connect_to(&scene->node, 1)), 1);
    while (is_interrupted(client, SSL_connect(client)))
        continue;
    return client;
}

static void secure_close(SSL *client)
{
    int descriptor = SSL_get_fd(client);
    SSL_free(client);
    (void)close(descriptor);
}

static void secure_read(SSL *client, uint8_t *bytes, size_t size)
{
    for (size_t got = 0, part = 0; got < size; got += part)
        while (is_interrupted(client, SSL_read_ex(client, bytes + got, size - got, &part)))
            continue;
}

/* Ranges of files, small answers between them: the same bytes as in clear. */
TEST(answers_are_those_of_a_clear_connection)
{
    static const int32_t sizes[] = {1, 100, 16384, 16385, 65536, 1000000, 3 << 20};
    enum { SIZES = sizeof sizes / sizeof sizes[0], ROOM = 5 << 20 };
    struct scene scene;
    struct net_limits limits = node_limits();
    scene_open(&scene, &limits);
    node_file_make(&scene.node, 4 << 20);
    int clear = client_connect(&scene.node);
    SSL *secure = secure_connect(&scene);
    uint8_t frames[4096];
    size_t used = 0;
    for (int32_t i = 0; i < SIZES; i++) {
        used += frame_fetch(2 * i, sizes[i], i * 1000, frames + used, sizeof frames - used);
        used += frame_heartbeat(2 * i + 1, 3, frames + used, sizeof frames - used);
    }
    client_send(clear, frames, used);
    for (size_t at = 0; at < used; at += 7) /* In many records. */
        assert_true(SSL_write(secure, frames + at, (int)(used - at < 7 ? used - at : 7)) > 0);
    uint8_t *expected = memory_allocate_raw(ROOM);
    uint8_t *got = memory_allocate_raw(ROOM);
    for (int i = 0; i < 2 * SIZES; i++) {
        assert_true(client_read(clear, expected, 4));
        size_t size = (size_t)expected[0] << 24 | (size_t)expected[1] << 16 |
                      (size_t)expected[2] << 8 | expected[3];
        assert_true(size + 4 <= ROOM);
        assert_true(client_read(clear, expected + 4, size));
        secure_read(secure, got, size + 4);
        assert_memory_equal(got, expected, size + 4);
    }
    memory_free(expected);
    memory_free(got);
    secure_close(secure);
    (void)close(clear);
    scene_close(&scene);
}

/* Pages come and go between the attempts to send, and the socket is often full. */
TEST(others_are_served_while_encrypted_records_are_loaded)
{
    enum { SIZE = 9 << 20 };
    struct scene scene;
    struct net_limits limits = node_limits();
    limits.io_threads = 1;
    limits.send_buffer_bytes = 128 << 10;
    scene_open(&scene, &limits);
    node_file_make(&scene.node, SIZE);
    cold_disk_begin(&scene.node, 3);
    SSL *secure = secure_connect(&scene);
    uint8_t frame[128];
    assert_true(SSL_write(secure, frame, (int)frame_fetch(1, SIZE, 0, frame, sizeof frame)) > 0);
    node_wait(&scene.node, cold_disk_loads, 1);
    int other = client_connect(&scene.node);
    client_heartbeat(other, 1, 4);
    client_expect_heartbeat(other, 1, 4);
    cold_disk_release(ERROR_NONE);
    secure_read(secure, frame, 4);
    size_t size = load_be32(frame), same = 0;
    uint8_t *got = memory_allocate_raw(size);
    secure_read(secure, got, size);
    while (same < SIZE && got[size - SIZE + same] == node_file_byte(same))
        same++;
    assert_int_equal(same, SIZE);
    memory_free(got);
    secure_close(secure);
    (void)close(other);
    scene_close(&scene);
}

/* One record holds more requests than may be under way: the rest is taken although the socket has
 * nothing more to tell. */
TEST(requests_of_one_record_are_all_answered)
{
    enum { REQUESTS = 200 };
    struct scene scene;
    struct net_limits limits = node_limits();
    limits.connection_requests_max = 2;
    scene_open(&scene, &limits);
    SSL *client = secure_connect(&scene);
    uint8_t frames[REQUESTS * 64];
    uint8_t answer[64];
    size_t used = 0;
    for (int32_t i = 0; i < REQUESTS; i++)
        used += frame_heartbeat(i, 3, frames + used, sizeof frames - used);
    assert_int_equal(SSL_write(client, frames, (int)used), (int)used);
    for (int32_t i = 0; i < REQUESTS; i++) {
        secure_read(client, answer, 4);
        secure_read(client, answer + 4, answer[3]);
        assert_int_equal(answer[7], i & 0xff);
    }
    secure_close(client);
    scene_close(&scene);
}

TEST(who_does_not_begin_tls_is_closed)
{
    struct scene scene;
    struct net_limits limits = node_limits();
    limits.receive_timeout_ms = 100;
    scene_open(&scene, &limits);
    int silent = client_connect_to(&scene.node, 1);
    int clear = client_connect_to(&scene.node, 1);
    client_heartbeat(clear, 1, 3);
    assert_true(client_is_closed(clear));
    assert_true(client_is_closed(silent));
    (void)close(clear);
    (void)close(silent);
    node_wait(&scene.node, node_connections, 0);
    scene_close(&scene);
}
