/* SPDX-License-Identifier: Apache-2.0 */
/* meta.properties: whose the data directory is, and which journal it depends on. These block. */
#ifndef BROKER_LOG_PROPERTIES_H
#define BROKER_LOG_PROPERTIES_H

#include "log/directory.h"

#define PROPERTIES_NAME "meta.properties"

enum { PROPERTIES_BYTES_MAX = 64 << 10, PROPERTIES_VERSION_ZOOKEEPER = 0 };

struct properties {
    int version;
    struct log_identity identity;
    struct journal_mark journal;
    bool is_journal_given_up; /* The operator has changed the version, to start without it. */
};

/* NOT_FOUND, MALFORMED. */
enum error properties_read(struct storage *storage, struct properties *ret_found);
/* Also the file of an Apache Kafka under ZooKeeper, whose cluster id may be zero. */
enum error properties_read_any(struct storage *storage, struct properties *ret_found);

/* On stable storage when it returns. Programs that cannot replay a journal refuse a directory whose
 * file names one. */
enum error properties_store(struct storage *storage, const struct log_identity *identity,
                            const struct journal_mark *mark);

#endif
