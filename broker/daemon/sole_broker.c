/* SPDX-License-Identifier: Apache-2.0 */
/* A thread asks ZooKeeper in rounds, and the start waits for its findings. */
#include "daemon/sole_broker.h"

#include "base/clock.h"
#include "base/report.h"
#include "base/thread.h"
#include "daemon/zookeeper.h"

#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/random.h>
#include <unistd.h>

#define NO_CLUSTER "zookeeper.connect forms no cluster here, and "
#define WAY_OUT "for a cluster, give every broker controller.quorum.voters"

enum {
    SERVERS_MAX = 7,
    ROUND_MS = 500,
    NAME_WAIT_MS = 2000,    /* A name that stays unknown is a service that was taken out. */
    ANSWER_WAIT_MS = 18000, /* Kafka waits as long for its ZooKeeper. */
    YIELD_MS = 1500,        /* Broker 1 takes the znode within this time, if it runs. */
};

enum finding {
    FINDING_NO_NAME,
    FINDING_NO_ANSWER,
    FINDING_UNUSABLE, /* The server is no ZooKeeper, or wants TLS or a login. */
    FINDING_OURS,
    FINDING_CONTESTED, /* The holder may be this broker's last process, which was killed. */
    FINDING_TAKEN,
};

/* The thread may hang in the resolver when the process ends. So it is never joined, and uses only
 * this static memory. */
static struct {
    struct endpoint servers[SERVERS_MAX];
    uint32_t server_count;
    char path[ZOOKEEPER_TEXT_BYTES];
    uint8_t mark[16];
    int32_t broker_id;
    _Atomic enum finding finding;
    atomic_bool node_runs;
    atomic_bool has_ended;
    pthread_mutex_t mutex; /* Guards the rest. */
    struct zookeeper session;
    int64_t contested_ms; /* Another mark has been there since then; 0: none is. */
    bool was_ours;
} claim = {.mutex = PTHREAD_MUTEX_INITIALIZER, .session.descriptor = -1};

/* ---- the thread ---- */

static enum finding finding_of(enum error error)
{
    return error == ERROR_NOT_FOUND ? FINDING_NO_ANSWER : FINDING_UNUSABLE;
}

static bool session_open(struct zookeeper *ret_session)
{
    enum finding finding = FINDING_NO_NAME;
    for (uint32_t i = 0; i < claim.server_count; i++) {
        struct address address;
        if (address_resolve(claim.servers[i].host, claim.servers[i].port, &address, NULL) !=
            ERROR_NONE)
            continue;
        if (claim.finding == FINDING_NO_NAME)
            claim.finding = FINDING_NO_ANSWER;
        int descriptor = zookeeper_dial(&address);
        enum error error =
            descriptor < 0 ? ERROR_NOT_FOUND : zookeeper_open(descriptor, ret_session);
        if (error == ERROR_NONE)
            return true;
        finding = finding_of(error);
    }
    claim.finding = finding;
    return false;
}

static enum finding znode_check(void)
{
    struct slice mark = slice_from(claim.mark, sizeof claim.mark);
    enum error error = zookeeper_hold(&claim.session, claim.path, mark);
    if (error == ERROR_EXISTS && claim.broker_id == 1) {
        error = zookeeper_delete(&claim.session, claim.path);
        if (error == ERROR_NONE)
            error = zookeeper_hold(&claim.session, claim.path, mark);
    }
    if (error != ERROR_EXISTS) {
        claim.contested_ms = 0;
        claim.was_ours |= error == ERROR_NONE;
        return error == ERROR_NONE ? FINDING_OURS : finding_of(error);
    }
    if (claim.contested_ms == 0)
        claim.contested_ms = clock_now_ms();
    bool holder_lives = claim.was_ours ||
                        clock_now_ms() - claim.contested_ms > 2 * (int64_t)claim.session.session_ms;
    return holder_lives && claim.broker_id != 1 ? FINDING_TAKEN : FINDING_CONTESTED;
}

static void session_use(struct zookeeper session)
{
    (void)pthread_mutex_lock(&claim.mutex);
    claim.session = session;
    while (!claim.has_ended) {
        claim.finding = znode_check();
        if (claim.finding != FINDING_OURS && claim.finding != FINDING_CONTESTED)
            break;
        (void)pthread_mutex_unlock(&claim.mutex);
        (void)poll(NULL, 0, ROUND_MS);
        (void)pthread_mutex_lock(&claim.mutex);
    }
    zookeeper_close(&claim.session);
    (void)pthread_mutex_unlock(&claim.mutex);
}

static void *claim_keep(void *unused)
{
    (void)unused;
    while (!claim.has_ended) {
        struct zookeeper session;
        if (claim.finding != FINDING_TAKEN && session_open(&session))
            session_use(session);
        if (claim.finding == FINDING_TAKEN && claim.node_runs) {
            (void)kill(getpid(), SIGTERM);
            break;
        }
        bool is_hopeless = claim.node_runs && claim.finding != FINDING_NO_ANSWER;
        (void)poll(NULL, 0, is_hopeless ? 10 * ROUND_MS : ROUND_MS);
    }
    return NULL;
}

/* ---- the start ---- */

/* The text is HOST[:PORT],...[/CHROOT]. Each chroot is another Kafka cluster, and has its own
 * znode. */
static void servers_read(const char *text)
{
    char list[SERVERS_MAX * ENDPOINT_HOST_BYTES], server[ENDPOINT_HOST_BYTES + 32];
    size_t size = strcspn(text, "/");
    (void)snprintf(claim.path, sizeof claim.path, "/topicfs-broker%.200s", text + size);
    for (char *at = claim.path + 1; (at = strchr(at, '/')) != NULL;)
        *at = '-';
    (void)snprintf(list, sizeof list, "%.*s", (int)size, text);
    struct slice element;
    for (const char *rest = list;
         claim.server_count < SERVERS_MAX && config_list_next(&rest, &element);) {
        struct endpoint *next = &claim.servers[claim.server_count];
        (void)snprintf(server, sizeof server, "SERVER://%.*s%s", SLICE_PRINT(element),
                       memchr(element.data, ':', element.size) == NULL ? ":2181" : "");
        if (endpoint_parse(slice_of(server), next, NULL) == ERROR_NONE && next->host[0] != '\0')
            claim.server_count++;
    }
}

static bool is_final(enum finding finding, int64_t waited_ms, int64_t held_ms)
{
    bool has_id = claim.broker_id >= 0;
    switch (finding) {
    case FINDING_NO_NAME:
        return waited_ms >= (has_id ? ANSWER_WAIT_MS : NAME_WAIT_MS);
    case FINDING_NO_ANSWER:
        return waited_ms >= ANSWER_WAIT_MS;
    case FINDING_OURS:
        return !has_id || held_ms >= YIELD_MS;
    case FINDING_CONTESTED:
        return false;
    case FINDING_UNUSABLE:
    case FINDING_TAKEN:
        break;
    }
    return true;
}

/* False: a signal asks the node to stop. */
static bool finding_wait(struct probes *probes, enum finding *ret_finding)
{
    const struct timespec pause = {.tv_nsec = 20L * 1000 * 1000};
    int64_t began_ms = clock_now_ms(), not_ours_ms = began_ms;
    sigset_t ending, before;
    bool is_known = false;
    (void)sigemptyset(&ending);
    (void)sigaddset(&ending, SIGTERM);
    (void)sigaddset(&ending, SIGINT);
    (void)pthread_sigmask(SIG_BLOCK, &ending, &before);
    report(REPORT_INFO, "cluster_waiting", "",
           "for=\"ZooKeeper, to see that this is its only broker\" lost=nothing");
    probes_set_unready(probes, "waiting for ZooKeeper");
    while (!is_known && sigtimedwait(&ending, NULL, &pause) < 0) {
        int64_t now_ms = clock_now_ms();
        probes_beat(probes, false);
        *ret_finding = claim.finding;
        if (*ret_finding != FINDING_OURS)
            not_ours_ms = now_ms;
        is_known = is_final(*ret_finding, now_ms - began_ms, now_ms - not_ours_ms);
    }
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    return is_known;
}

static enum error refuse_second(struct failure *failure)
{
    return failure_because(failure, ERROR_INVALID_CONFIG,
                           NO_CLUSTER "another broker uses that ZooKeeper: " WAY_OUT);
}

static enum error verdict_wait(struct probes *probes, struct failure *failure)
{
    enum finding finding = FINDING_NO_NAME;
    if (!finding_wait(probes, &finding))
        return ERROR_CLOSING;
    if (finding == FINDING_OURS)
        return ERROR_NONE;
    if (finding == FINDING_TAKEN)
        return refuse_second(failure);
    if (claim.broker_id >= 0)
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               NO_CLUSTER "ZooKeeper does not say whether this broker is alone: if "
                                          "it is, take the key out; " WAY_OUT);
    report(
        REPORT_WARNING, "zookeeper_silent", "",
        "reason=\"this broker runs alone, and cannot tell whether there are others\" lost=nothing "
        "do=\"take zookeeper.connect out; " WAY_OUT "\"");
    return ERROR_NONE;
}

enum error sole_broker_begin(const struct settings *settings, struct probes *probes,
                             struct failure *failure)
{
    const char *servers = config_node_value(settings->config, "zookeeper.connect", NULL);
    if (!settings->container || settings->earlier_data || settings->cluster.node_count > 0 ||
        settings->backup_files != NULL || servers == NULL || servers[0] == '\0')
        return ERROR_NONE;
    servers_read(servers);
    /* In Kafka the id -1 asks ZooKeeper for one. */
    bool is_generated = config_set_get(settings->config, "node.id") == NULL &&
                        config_node_number(settings->config, "broker.id") < 0;
    claim.broker_id = is_generated ? -1 : settings->node_id;
    if (getrandom(claim.mark, sizeof claim.mark, 0) != (ssize_t)sizeof claim.mark ||
        !thread_start(NULL, "zookeeper", claim_keep, NULL))
        return failure_at(failure, ERROR_OUT_OF_THREADS, "start the thread for ZooKeeper");
    /* Testcontainers names a ZooKeeper in the broker's own container, which may never run. */
    const char *host = claim.servers[0].host;
    bool is_own =
        is_generated && (strcmp(host, "localhost") == 0 || strcmp(host, "127.0.0.1") == 0);
    enum error error = claim.broker_id == 1 || is_own ? ERROR_NONE : verdict_wait(probes, failure);
    claim.node_runs = error == ERROR_NONE;
    return error;
}

enum error sole_broker_end(struct failure *failure)
{
    claim.node_runs = false;
    claim.has_ended = true;
    (void)pthread_mutex_lock(&claim.mutex);
    zookeeper_close(&claim.session);
    (void)pthread_mutex_unlock(&claim.mutex);
    return claim.finding == FINDING_TAKEN ? refuse_second(failure) : ERROR_NONE;
}
