/* SPDX-License-Identifier: Apache-2.0 */
/* Two nodes with a common secret, a relay at each end: what one owner writes the other reads. */
#include "secure/tls_relay.h"

#include "authority.h"
#include "secure/node_certificate.h"
#include "tests/test.h"

#include <dirent.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

static const struct peer_token token = {.bytes = "the token of our cluster", .size = 32};
static const struct peer_token other_token = {.bytes = "the token of another one", .size = 32};

/* Both ends of the network, with their sessions. */
struct ends {
    int asking, answering;
    bool is_stranger; /* The asking one has another token. */
    struct tls_session *asker, *answerer;
    struct tls_context *asking_certificates, *answering_certificates; /* Or NULL. */
};

static enum tls_handshake ends_open(struct ends *ends, uint8_t asking, uint8_t answering)
{
    uint8_t asking_secret[PEER_SECRET_BYTES] = {asking};
    uint8_t answering_secret[PEER_SECRET_BYTES] = {answering};
    int pair[2];
    (void)signal(SIGPIPE, SIG_IGN);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
    ends->asking = pair[0];
    ends->answering = pair[1];
    ends->asker = tls_session_new_for_node(PEER_ASKING, ends->is_stranger ? &other_token : &token,
                                           asking_secret, ends->asking_certificates, ends->asking);
    ends->answerer = tls_session_new_for_node(PEER_ANSWERING, &token, answering_secret,
                                              ends->answering_certificates, ends->answering);
    enum tls_handshake asked = TLS_HANDSHAKE_READS;
    enum tls_handshake answered = TLS_HANDSHAKE_READS;
    const char *reason;
    for (int i = 0; i < 100 && answered != TLS_REFUSED; i++) {
        if (asked != TLS_HANDSHAKE_DONE)
            asked = tls_session_handshake(ends->asker, &reason);
        if (answered != TLS_HANDSHAKE_DONE)
            answered = tls_session_handshake(ends->answerer, &reason);
    }
    return answered;
}

static void ends_close(struct ends *ends)
{
    tls_session_free(ends->asker);
    tls_session_free(ends->answerer);
    (void)close(ends->asking);
    (void)close(ends->answering);
}

TEST(another_secret_is_refused)
{
    struct ends ends = {0};
    assert_int_equal(ends_open(&ends, 1, 2), TLS_REFUSED);
    ends_close(&ends);
    ends.is_stranger = true; /* Only its certificate tells. */
    assert_int_equal(ends_open(&ends, 1, 1), TLS_REFUSED);
    ends_close(&ends);
}

/* Somebody between two nodes passes their proofs on, and then begins TLS with a certificate of his
 * own instead of the secret. */
TEST(a_certificate_is_no_secret)
{
    uint8_t secret[PEER_SECRET_BYTES] = {7};
    SSL_CTX *context = SSL_CTX_new(TLS_server_method());
    SSL *between = SSL_new(context);
    assert_true(node_certificate_use(between, &other_token));
    SSL_set_verify(between, SSL_VERIFY_NONE, NULL);
    SSL_CTX_free(context);
    int pair[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
    assert_int_equal(SSL_set_fd(between, pair[1]), 1);
    SSL_set_accept_state(between);
    struct tls_session *asker =
        tls_session_new_for_node(PEER_ASKING, &token, secret, NULL, pair[0]);
    enum tls_handshake asked = TLS_HANDSHAKE_READS;
    const char *reason = "";
    for (int i = 0; i < 100 && asked != TLS_HANDSHAKE_DONE && asked != TLS_REFUSED; i++) {
        asked = tls_session_handshake(asker, &reason);
        (void)SSL_do_handshake(between);
    }
    assert_int_equal(asked, TLS_REFUSED);
    assert_non_null(strstr(reason, "signature"));
    tls_session_free(asker);
    SSL_free(between);
    (void)close(pair[0]);
    (void)close(pair[1]);
}

/* ---- with certificates ---- */

/* What one node has: a certificate of `issuer`, and trust in `trusted`. */
struct holder {
    char *keystore, *truststore;
    struct tls_context *context;
};

static struct holder holder_make(const struct issued *issuer, const struct issued *trusted)
{
    struct issued own = issue("/CN=node", issuer, 3600);
    struct holder holder = {store_write(&own, true, STORE_PEM, NULL),
                            store_write(trusted, false, STORE_PEM, NULL), NULL};
    struct tls_settings settings = {
        .listener = "SSL",
        .keystore = {.location = holder.keystore},
        .truststore = {.location = holder.truststore},
        .client_auth = TLS_CLIENTS_REQUIRED,
        .oldest_version = TLS1_2_VERSION,
        .newest_version = TLS1_3_VERSION,
        .cipher_suites = "",
        .principal_rules = "DEFAULT",
    };
    assert_int_equal(tls_context_new(&settings, &holder.context, NULL), ERROR_NONE);
    issued_done(&own);
    return holder;
}

static void holder_done(struct holder *holder)
{
    tls_context_free(holder->context);
    store_remove(holder->keystore);
    store_remove(holder->truststore);
}

/* A certificate of the operator's authority is wanted, and the token none the less. */
TEST(certificates_are_wanted_beside_the_secret)
{
    struct issued ours = issue("/CN=ours", NULL, 3600);
    struct issued theirs = issue("/CN=theirs", NULL, 3600);
    struct holder node = holder_make(&ours, &ours);
    struct holder other = holder_make(&ours, &ours);
    struct holder stranger = holder_make(&theirs, &ours);
    const struct {
        struct tls_context *asking, *answering;
        uint8_t asking_secret;
        enum tls_handshake outcome;
    } cases[] = {
        {node.context, other.context, 7, TLS_HANDSHAKE_DONE},
        {node.context, other.context, 8, TLS_REFUSED},
        {stranger.context, node.context, 7, TLS_REFUSED},
        {node.context, stranger.context, 7, TLS_REFUSED},
        {NULL, node.context, 7, TLS_REFUSED},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct ends ends = {.asking_certificates = cases[i].asking,
                            .answering_certificates = cases[i].answering};
        if (ends_open(&ends, cases[i].asking_secret, 7) != cases[i].outcome)
            fail_msg("case %zu ended otherwise", i);
        ends_close(&ends);
    }
    holder_done(&node);
    holder_done(&other);
    holder_done(&stranger);
    issued_done(&ours);
    issued_done(&theirs);
}

/* ---- the relay ---- */

static void wait_for(int descriptor, short events)
{
    struct pollfd wanted = {.fd = descriptor, .events = events};
    assert_int_equal(poll(&wanted, 1, 10000), 1);
}

static int threads_count(void)
{
    int count = -2; /* "." and ".." are no threads. */
    DIR *tasks = opendir("/proc/self/task");
    assert_non_null(tasks);
    while (readdir(tasks) != NULL)
        count++;
    (void)closedir(tasks);
    return count;
}

static void *own_id(void *ret_id)
{
    *(pid_t *)ret_id = gettid();
    return NULL;
}

/* With the first thread the thread sanitizer starts one of its own, which stays. */
static int threads_that_stay(void)
{
    pthread_t thread;
    pid_t id;
    char path[40];
    assert_int_equal(pthread_create(&thread, NULL, own_id, &id), 0);
    assert_int_equal(pthread_join(thread, NULL), 0);
    (void)snprintf(path, sizeof path, "/proc/self/task/%d", (int)id);
    while (access(path, F_OK) == 0)
        (void)sched_yield();
    return threads_count();
}

/* More than every buffer on the way holds, both ways, with many renewed keys; then one owner
 * closes. */
TEST(owners_read_what_the_other_writes)
{
    enum { BYTES = 2 << 20 };
    static uint8_t from[BYTES], to[BYTES];
    struct ends ends = {0};
    int threads = threads_that_stay();
    assert_int_equal(ends_open(&ends, 7, 7), TLS_HANDSHAKE_DONE);
    tls_session_limit_key(ends.asker, 3);
    tls_session_limit_key(ends.answerer, 5);
    int owners[] = {tls_relay_start(ends.asker, ends.asking),
                    tls_relay_start(ends.answerer, ends.answering)};
    assert_true(owners[0] >= 0 && owners[1] >= 0);
    for (size_t i = 0; i < BYTES; i++)
        from[i] = (uint8_t)(i * 13 + i / 241);
    for (int writer = 0; writer < 2; writer++) {
        size_t sent = 0, got = 0;
        memset(to, 0, BYTES);
        while (got < BYTES) {
            ssize_t part = sent == BYTES ? -1 : send(owners[writer], from + sent, BYTES - sent, 0);
            sent += part > 0 ? (size_t)part : 0;
            if (part > 0)
                continue;
            wait_for(owners[!writer], POLLIN);
            part = recv(owners[!writer], to + got, BYTES - got, 0);
            assert_true(part > 0);
            got += (size_t)part;
        }
        assert_memory_equal(from, to, BYTES);
    }
    (void)close(owners[0]);
    wait_for(owners[1], POLLIN);
    assert_int_equal(recv(owners[1], to, 1, 0), 0);
    (void)close(owners[1]);
    /* The relays end by themselves: what they hold is to be gone before the test is. */
    while (threads_count() > threads)
        (void)sched_yield();
}
