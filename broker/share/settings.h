/* SPDX-License-Identifier: Apache-2.0 */
/* The settings in force for one share group: its own keys over the node's, within the node's
 * bounds. They are looked up for each request, so a change takes effect at once. */
#ifndef BROKER_SHARE_SETTINGS_H
#define BROKER_SHARE_SETTINGS_H

#include "base/slice.h"

/* share.auto.offset.reset */
enum share_reset_kind { SHARE_RESET_LATEST, SHARE_RESET_EARLIEST, SHARE_RESET_BY_DURATION };

struct share_reset {
    enum share_reset_kind kind;
    int64_t duration_ms; /* Only for SHARE_RESET_BY_DURATION. */
};

/* The slices are valid until the monitor is left. */
struct share_settings {
    int32_t lock_duration_ms;
    int32_t delivery_count_limit;
    int32_t max_record_locks;
    int32_t retry_delay_ms;
    struct share_reset reset;
    bool read_committed;
    bool renew_enabled;
    /* Dead letters (KIP-1191). The topic must also have errors.deadletterqueue.group.enable. */
    struct slice dead_letter_topic;  /* Empty: the group has none, and the other three are 0. */
    struct slice dead_letter_prefix; /* The topic's name must begin with it. */
    bool dead_letter_copies;         /* A dead letter has the record's key and value. */
    bool dead_letter_creates;        /* A missing topic is made. */
};

#endif
