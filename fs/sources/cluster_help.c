/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of `.help` that depend on the cluster. */
#include "fs/sources/rows.h"

static const char mirrors_part[] =
    "  mkdir .mirrors/old                  a paused mirror of another Kafka, whose client file is\n"
    "                                      /etc/topicfs/mirrors/old.properties; rmdir removes it\n"
    "  echo start > .mirrors/old/.ctl      copy it with its offsets; also pause, switch "
    "[PATTERNS]\n"
    "  cat .mirrors/old/status             its lag and troubles; the settings lie beside it\n";

static const char node_part[] =
    "\n"
    "Every node's mount shows the same, wherever leaders and replicas are. A node without a\n"
    "majority of the cluster says so in .health; its reads fail where records may be missing.\n"
    "To read what it has for an hour: echo allow-stale > .brokers/ITS_ID/.ctl\n"
    "Without a mount: topicfs files cat PATH, write PATH TEXT for >, append PATH TEXT for >>.\n";

/* A mount without a node leaves out the entries that begin so. */
static const char *const node_entries[] = {"  mv .trash",
                                           "  cp -r orders",
                                           "  cp orders/.raw",
                                           "  cat FILE > .users",
                                           "  cat .access",
                                           "  cat .health",
                                           "  cat .metrics",
                                           "  cat .brokers",
                                           "  echo drain",
                                           "  echo delete-before",
                                           "  cat .cluster",
                                           "  echo 3 > orders/.config/replication.factor",
                                           NULL};

static const char foreign_part[] =
    "  cat .health                         ok, or which broker is not reached, and why\n"
    "  cat .brokers/2/host                 a broker's address; also port\n"
    "  cat .cluster/id                     the cluster's id; also controller\n"
    "\n"
    "This machine is a client of the cluster: see topicfs-mount(1). rmdir deletes a topic with\n"
    "records only with -o rmdir=any. .decoded and .schemas need -o registry=URL.\n";

static const char read_only_part[] =
    "This mount is read-only: changes, next, take, claim and .tx need -o write.\n";

static const char sizes_part[] =
    "tail reads all of a partition here: use orders/0@-100 and orders/.follow/0 instead.\n";

static const char *const no_entries[] = {NULL};

const struct cluster_help own_cluster_help = {no_entries, mirrors_part, node_part, "", ""};
const struct cluster_help other_topicfs_help = {node_entries, mirrors_part, foreign_part,
                                                read_only_part, ""};
const struct cluster_help any_kafka_help = {node_entries, "", foreign_part, read_only_part,
                                            sizes_part};
