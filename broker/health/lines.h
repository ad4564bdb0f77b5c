/* SPDX-License-Identifier: Apache-2.0 */
/* Health lines as data. Readers decide by the kind and the subject, and never by the words. Pure.
 *
 *   damaged: orders/0 on this node, from offset 7 on: it is copied from another replica ...
 *   kind     finding, with the subject "orders"       remedy */
#ifndef BROKER_HEALTH_LINES_H
#define BROKER_HEALTH_LINES_H

#include "base/text.h"

/* Which users may read a line without the right to describe the cluster. */
enum health_audience {
    HEALTH_FOR_OPERATORS, /* None: the line may name any topic. They get only its kind. */
    HEALTH_FOR_TOPIC,     /* The users who see the topic that is its subject. */
    HEALTH_FOR_ALL,
};

/* Columns: name, the words before the colon, audience. */
#define HEALTH_KIND_ROWS(X)                                                                        \
    X(BACKUP_AHEAD, "backup ahead", OPERATORS)                                                     \
    X(BACKUP_BEHIND, "backup behind", OPERATORS)                                                   \
    X(BACKUP_FAILS, "backup fails", OPERATORS)                                                     \
    X(BACKUP_WAITS, "backup waits", OPERATORS)                                                     \
    X(BAD_LINK, "bad link", ALL)                                                                   \
    X(CERTIFICATE_EXPIRED, "certificate expired", ALL)                                             \
    X(CERTIFICATE_EXPIRES, "certificate expires", ALL)                                             \
    X(CLOCK_JUMPED, "clock jumped", ALL)                                                           \
    X(CLOCK_UNCONFIRMED, "clock unconfirmed", ALL)                                                 \
    X(CLOCK_WRONG, "clock wrong", ALL)                                                             \
    X(CPU_THROTTLED, "cpu throttled", ALL)                                                         \
    X(DAMAGED, "damaged", TOPIC)                                                                   \
    X(DEAD_LETTERS, "dead letters", OPERATORS)                                                     \
    X(DEGRADED, "degraded", ALL)                                                                   \
    X(DIRECTORY_GONE, "directory gone", ALL)                                                       \
    X(DISK_ALMOST_FULL, "disk almost full", ALL)                                                   \
    X(DISK_FAILS, "disk fails", ALL)                                                               \
    X(DISK_FULL, "disk full", ALL)                                                                 \
    X(DISK_HANGS, "disk hangs", ALL)                                                               \
    X(DISK_LOST, "disk lost", ALL)                                                                 \
    X(DISK_SLOW, "disk slow", ALL)                                                                 \
    X(FENCED, "fenced", ALL)                                                                       \
    X(JOURNAL_FAILS, "journal fails", ALL)                                                         \
    X(LATE_WRITES, "late writes", OPERATORS)                                                       \
    X(MEMORY_ALMOST_FULL, "memory almost full", ALL)                                               \
    X(METADATA_MALFORMED, "metadata malformed", OPERATORS)                                         \
    X(MIRROR_BEHIND, "mirror behind", OPERATORS)                                                   \
    X(MIRROR_STOPPED, "mirror stopped", OPERATORS)                                                 \
    X(MIRROR_TROUBLE, "mirror trouble", OPERATORS)                                                 \
    X(NAME_TROUBLE, "name trouble", OPERATORS)                                                     \
    X(NO_CONTROLLER, "no controller", ALL)                                                         \
    X(NO_LEASE, "no lease", ALL)                                                                   \
    X(NO_MAJORITY, "no majority", ALL)                                                             \
    X(NO_TOKEN_KEYS, "no token keys", OPERATORS)                                                   \
    X(NODE_CLONED, "node cloned", OPERATORS)                                                       \
    X(NODE_DOWN, "node down", ALL)                                                                 \
    X(NOT_MOUNTED, "not mounted", OPERATORS)                                                       \
    X(NOT_REACHED, "not reached", ALL)                                                             \
    X(OFFLINE, "offline", TOPIC)                                                                   \
    X(OTHER_CLUSTER, "other cluster", ALL)                                                         \
    X(OUT_OF_DESCRIPTORS, "out of descriptors", ALL)                                               \
    X(OUT_OF_MEMORY, "out of memory", ALL)                                                         \
    X(OUT_OF_THREADS, "out of threads", ALL)                                                       \
    X(PERMISSION_DENIED, "permission denied", ALL)                                                 \
    X(PORT_FULL, "port full", ALL)                                                                 \
    X(RACK_NEEDED, "rack NAME cannot be lost yet", ALL)                                            \
    X(RECOVERED_APART, "recovered apart", ALL)                                                     \
    X(REPLICAS_DIFFER, "replicas differ", TOPIC)                                                   \
    X(REPLICAS_MISSING, "replicas missing", OPERATORS)                                             \
    X(RESTORING, "restoring", OPERATORS)                                                           \
    X(SCRUB_BEHIND, "scrub behind", OPERATORS)                                                     \
    X(SET_ASIDE, "set aside", ALL)                                                                 \
    X(SETTINGS_DIFFER, "settings differ", OPERATORS)                                               \
    X(STALE_METADATA, "stale metadata", ALL)                                                       \
    X(STOPPING, "stopping", ALL)                                                                   \
    X(TOKEN_CHANGE, "token change", OPERATORS)                                                     \
    X(TOO_MANY_PRODUCERS, "too many producers", TOPIC)                                             \
    X(TOPIC_DELETED, "topic deleted", OPERATORS)                                                   \
    X(TRANSACTION_HANGS, "transaction hangs", OPERATORS)                                           \
    X(UNDER_REPLICATED, "under-replicated", TOPIC)                                                 \
    X(WAITING, "waiting", OPERATORS)                                                               \
    X(WRITES_REFUSED, "writes refused", ALL)                                                       \
    X(WRONG_SETTING, "wrong setting", OPERATORS)

enum health_kind {
#define HEALTH_KIND_ROW(name, words, audience) HEALTH_##name,
    HEALTH_KIND_ROWS(HEALTH_KIND_ROW)
#undef HEALTH_KIND_ROW
        HEALTH_KINDS
};

struct health_line {
    struct health_line *next;
    enum health_kind kind;
    struct text finding, remedy; /* Each may be empty. */
    const char *joint;           /* The punctuation between them. */
    char subject[]; /* The topic, rack or mirror. Empty if the line is not about a single one. */
};

/* Zero-initialised it is empty, which means that all is well. */
struct health_lines {
    bool without_mount; /* The remedies use `topicfs files`. Set it before the first line. */
    struct health_line *first, *last;
    uint32_t count;
    uint32_t notice_count; /* So many of the lines are no fault yet: notices.h. */
    struct text refused;   /* Takes the words of a line that got no memory. */
};

/* These two add a line, and return its finding for text_add. Never NULL. */
struct text *health_add(struct health_lines *lines, enum health_kind kind);
struct text *health_add_about(struct health_lines *lines, enum health_kind kind,
                              const char *subject);

/* Returns the remedy of the last line for text_add. `joint` is a literal. Never NULL. */
struct text *health_remedy(struct health_lines *lines, const char *joint);

/* A remedy names the files of the tree through these, so that its reader can reach them. */
#define HEALTH_FILE(lines, verb, path)                                                             \
    ((lines)->without_mount ? path " (topicfs files " verb " " path ")" : path)
#define HEALTH_ERRORS_FILE(lines)                                                                  \
    ((lines)->without_mount ? ".errors (or the node's log)" : ".errors")
/* Adds the command that writes `value` into `path`. */
void health_command_add(const struct health_lines *lines, struct text *remedy, const char *value,
                        const char *path);

enum health_audience health_audience_of(enum health_kind kind);

/* False: memory was refused for a line or for some of its words. */
bool health_lines_are_whole(const struct health_lines *lines);

static inline bool health_lines_are_ok(const struct health_lines *lines)
{
    return lines->count == lines->notice_count;
}

/* These two add no newline. */
void health_kind_write(const struct health_line *line, struct text *out);
void health_line_write(const struct health_line *line, struct text *out);

/* Adds all lines, after "ok\n" if none is a fault. `out` fails unless they are whole. */
void health_lines_write(const struct health_lines *lines, struct text *out);

void health_lines_done(struct health_lines *lines);

#endif
