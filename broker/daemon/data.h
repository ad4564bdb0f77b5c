/* SPDX-License-Identifier: Apache-2.0 */
/* The node's data directory: made, locked, identified.
 *
 *   log.dirs/  .lock  meta.properties  orders-0/ ...  raft/  topicfs.pid  topicfs.report
 *              topicfs.reserve  topicfs.origin  topicfs.registry  topicfs.ignored
 */
#ifndef BROKER_DAEMON_DATA_H
#define BROKER_DAEMON_DATA_H

#include "config/node/settings.h"
#include "daemon/background.h"
#include "daemon/disk_probe.h"
#include "daemon/takeover/takeover.h"
#include "log/directory.h"

struct data {
    struct storage *disk;         /* The directory itself. */
    struct storage *storage;      /* The file cache before it, which all code uses. */
    struct storage *journal_disk; /* topicfs.journal.dir; NULL: it is not set. */
    int journal_lock;             /* Only with journal_disk. */
    struct log_directory *directory;
    int lock;   /* Held while the node runs; -1: not. */
    bool fresh; /* Identified just now, or holds no partition: a cluster may be founded. */
    struct takeover *takeover; /* Of Apache Kafka's directory; NULL: it is none. */
    bool is_blamed;            /* The start has failed at one of its files. */
};

/* Before data_lock. Plans the takeover of Apache Kafka's directory, or refuses it and tells the
 * operator each doubt. It changes nothing. *ret_takeover is NULL for any other directory. */
enum error data_survey(const struct settings *settings, const struct background *background,
                       struct takeover **ret_takeover, struct failure *failure);

/* Whether a node or an Apache Kafka holds the lock. It changes nothing. */
bool data_is_locked(const struct settings *settings);

/* topicfs.journal.dir; NULL: it is not set. */
const char *data_journal_directory(const struct settings *settings);

/* Makes the directory and takes its lock: EXISTS when another node has it. */
enum error data_lock(const struct settings *settings, struct data *ret_data,
                     struct failure *failure);

/* Reads the rest; a fresh directory of a node alone gets a random cluster id and the configured
 * node id, that of a node in a cluster stays without until data_identify. A directory of another
 * node is refused. */
enum error data_open(const struct settings *settings, struct executor *executor, struct data *data,
                     struct failure *failure);

/* INVALID_CONFIG with both ids when cluster.id names another cluster than this one. */
enum error data_check_cluster(const struct settings *settings, const struct cluster_name *name,
                              const struct uuid *id, struct failure *failure);

/* INVALID_CONFIG when cluster.id or node.id names another owner. */
enum error data_check_identity(const struct settings *settings, const struct log_identity *known,
                               struct failure *failure);

bool data_is_identified(const struct data *data);

/* Writes meta.properties; on stable storage when it returns. */
enum error data_identify(const struct settings *settings, struct data *data,
                         const struct log_identity *identity, struct failure *failure);

/* After the metadata log was opened. disk_probe_close ends it. */
enum error data_watch(const struct settings *settings, const struct data *data,
                      struct disk_probe *ret_probe);

/* Undoes data_open, and keeps the lock. */
void data_forget(struct data *data);

/* Accepts what data_lock or data_open left. */
void data_close(struct data *data);

/* Replaces the pid file's contents by this process's id. */
enum error pid_file_write(const char *path, struct failure *failure);

/* Ask before the node registers again. */
bool data_has_crashed(const struct data *data);

/* Notes the result of a step that reads the directory's files, for data_advice. Returns `error`. */
enum error data_blame(struct data *data, enum error error);

/* What the operator can do about a failed start, to be appended to its message. May be empty. */
const char *data_advice(const struct settings *settings, const struct data *data,
                        const struct failure *failure);

#endif
