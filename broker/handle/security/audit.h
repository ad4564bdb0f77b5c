/* SPDX-License-Identifier: Apache-2.0 */
/* What a node tells its audit: who was refused, and who changed something. Any handler and any file
 * operation may tell; without an audit it costs a comparison. Inside the monitor. */
#ifndef BROKER_HANDLE_AUDIT_H
#define BROKER_HANDLE_AUDIT_H

#include "handle/broker.h"

#define AUDIT_TOPIC "__audit"

static inline bool topic_is_audit(struct slice name)
{
    return slice_equals_text(name, AUDIT_TOPIC);
}

/* Everything is copied. */
struct audit_event {
    struct slice principal; /* "User:ann" */
    struct slice host;      /* Where it came from: "10.0.0.7"; of a file operation the program,
                               "uid 1000, pid 12 (rm)". */
    const char *operation;  /* An API of Kafka's, "DeleteTopics", or a file operation, "rmdir". */
    const char *resource_type; /* As in access rules: "TOPIC", "GROUP", "CLUSTER", "USER". */
    struct slice resource;     /* Its name; of a file the path in the mount. */
    struct slice change;       /* What it is now: "retention.ms=1000". Null: nothing to say. */
    enum error outcome;        /* NONE: it was done. */
};

struct audit {
    void (*add)(struct audit *audit, const struct audit_event *event);
};

static inline void audit_tell(const struct broker *broker, const struct audit_event *event)
{
    if (broker->audit != NULL)
        broker->audit->add(broker->audit, event);
}

#endif
