/* SPDX-License-Identifier: Apache-2.0 */
/* The attributes of a topic's directory. Inside the monitor. */
#ifndef FS_TOPIC_STAT_H
#define FS_TOPIC_STAT_H

#include "fs/kinds/records/inode_records.h"

extern const struct inode_ops topic_attributes;
extern const struct inode_ops deleted_topic_attributes;

struct topic_state {
    bool deleted_name_explained; /* .errors says it once. */
    /* Files of `.decoded` that got other positions. It is counted here, because the kernel forgets
     * a new inode at once and looks its name up again. */
    uint32_t renewals;
};

static inline struct topic_state *topic_state_of(const struct inode *topic)
{
    return topic->state;
}

#endif
