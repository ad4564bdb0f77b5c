/* SPDX-License-Identifier: Apache-2.0 */
/* Which of Kafka's settings make a cluster, which a single node, and which are refused. */
#include "config/node/settings.h"
#include "tests/test.h"

#include <stdio.h>
#include <string.h>

#define THREE "controller.quorum.voters=0@a:9093,1@b:9093,2@c:9093 "
#define TOKEN "topicfs.token.file=/token "
#define ZOOKEEPER "zookeeper.connect=zookeeper:2181 "

enum place { MACHINE, CONTAINER };

/* "3 nodes, self 1, roles 0, PLAINTEXT CONTROLLER", or the refusal. */
static const char *outcome(enum place place, const char *words)
{
    static struct failure failure;
    char line[1000], *overrides[20], *rest = line;
    struct options options = {
        .no_mount = true, .container = place == CONTAINER, .overrides = overrides};
    struct settings settings;
    (void)snprintf(line, sizeof line,
                   "log.dirs=/nonexistent controller.listener.names=CONTROLLER "
                   "listeners=CONTROLLER://:9093,PLAINTEXT://:9092 %s",
                   words);
    while (rest != NULL)
        overrides[options.override_count++] = strsep(&rest, " ");
    failure = (struct failure){0};
    if (settings_load(&options, &settings, &failure) != ERROR_NONE)
        return failure.where;
    const struct cluster_settings *cluster = &settings.cluster;
    (void)snprintf(failure.where, sizeof failure.where, "%u nodes, self %d, roles %d, %s %s",
                   cluster->node_count, cluster->self, cluster->roles, settings.listeners[0].name,
                   settings.listener_count > 1 ? settings.listeners[1].name : "alone");
    settings_done(&settings);
    return failure.where;
}

TEST(settings_are_judged)
{
    static const struct {
        enum place place;
        const char *words, *expected;
    } cases[] = {
        {CONTAINER, THREE "node.id=0", "3 nodes, self 0, roles 0, PLAINTEXT CONTROLLER"},
        {MACHINE, THREE TOKEN "node.id=2", "3 nodes, self 2, roles 0, PLAINTEXT CONTROLLER"},
        {CONTAINER, THREE "node.id=4 process.roles=broker",
         "3 nodes, self -1, roles 2, PLAINTEXT alone"},
        {CONTAINER, THREE "node.id=1 process.roles=controller inter.broker.listener.name=INTERNAL",
         "3 nodes, self 1, roles 1, CONTROLLER alone"},
        {CONTAINER,
         "controller.quorum.voters=1@a:9093 node.id=2 process.roles=broker min.insync.replicas=1",
         "1 nodes, self -1, roles 22"},
        {CONTAINER, "controller.quorum.voters=1@a:9093 node.id=1", "1 nodes, self 0"},
        {CONTAINER, "controller.quorum.voters=1@localhost:9093 node.id=1", "0 nodes"},
        {CONTAINER,
         "controller.quorum.voters=1@a:9093 "
         "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT",
         "0 nodes"},
        {MACHINE, "controller.quorum.voters=1@a:9093 node.id=1", "0 nodes"},
        {CONTAINER,
         "controller.quorum.bootstrap.servers=a:9093,b:9093 "
         "advertised.listeners=CONTROLLER://b:9093",
         "2 nodes, self 1"},
        {MACHINE, THREE TOKEN "topicfs.nodes=a:9092 process.roles=controller",
         "1 nodes, self -1, roles 0, PLAINTEXT alone"},
        {MACHINE, THREE "node.id=0", "controller.quorum.voters needs topicfs.token.file"},
        {CONTAINER, THREE "node.id=0 listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT",
         "needs topicfs.token.file unless"},
        {CONTAINER,
         THREE "node.id=4 process.roles=broker "
               "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SSL",
         "needs topicfs.token.file unless"},
        {MACHINE, THREE TOKEN "process.roles=controller", "needs node.id"},
        {CONTAINER, THREE "node.id=1 process.roles=broker", "has this node's id 1"},
        {CONTAINER, THREE "node.id=1 listeners=CONTROLLER://:9093", "has none for clients"},
        {CONTAINER, THREE "node.id=1 process.roles=controller listeners=PLAINTEXT://:9092",
         "has none of controller.listener.names"},
        {CONTAINER, "controller.quorum.voters=1@a:1,1@b:1", "id 1 is there twice"},
        {CONTAINER, "controller.quorum.voters=1@a:1,b:1", "\"b:1\" is not ID@HOST:PORT"},
        {CONTAINER, "controller.quorum.voters=99999999999999999999@a:1,2@b:1",
         "is not ID@HOST:PORT"},
        {CONTAINER, "controller.quorum.voters=1@a:1,2@", "is not HOST:PORT"},
        {CONTAINER, "process.roles=broker", "it would run alone"},
        {CONTAINER, ZOOKEEPER "broker.id=1 offsets.topic.replication.factor=1", "0 nodes"},
        {CONTAINER, ZOOKEEPER "broker.id=1 offsets.topic.replication.factor=3",
         "needs several brokers"},
        {CONTAINER, ZOOKEEPER "broker.id=0", "0 nodes"},
        {CONTAINER, "zookeeper.connect=zookeeper:2181", "0 nodes"},
        {CONTAINER, "segment.bytes=1 advertised.host.name=a", "0 nodes"},
        {CONTAINER, "topicfs.token=a", "unknown key topicfs.token"},
        {CONTAINER, "user_ann=a", "may be part of a secret"},
        {MACHINE, "segment.bytes=1", "unknown key segment.bytes"},
        {MACHINE, "cluster.id=a\\b", "cluster.id may have 127"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const char *found = outcome(cases[i].place, cases[i].words);
        if (strstr(found, cases[i].expected) == NULL)
            fail_msg("%s: %s", cases[i].words, found);
    }
}
