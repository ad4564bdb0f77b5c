/* SPDX-License-Identifier: Apache-2.0 */
/* Whether a node is sick, and why. Each node judges itself (daemon/diagnosis.h). Heartbeats carry
 * the verdict to the controller, and its answers carry it to all nodes. Inside the monitor. */
#ifndef BROKER_HANDLE_CLUSTER_VERDICT_H
#define BROKER_HANDLE_CLUSTER_VERDICT_H

#include <stdbool.h>
#include <stdint.h>

struct cluster_view;

/* The numbers are sent between nodes. A later release may send others. */
enum verdict_cause {
    VERDICT_WELL = 0,
    VERDICT_FILE_DENIED = 1, /* One file has the wrong owner or mode. */
    VERDICT_DISK_SLOW = 2,   /* The detail is the time of a sync, in ms. */
    VERDICT_CLOCK = 3,       /* The detail is how far it is ahead, in ms. */
    VERDICT_NO_INODES = 4,
    VERDICT_DIRECTORY_DENIED = 5,
    VERDICT_DISK_FAILS = 6, /* The detail is the errno. */
    VERDICT_DIRECTORY_GONE = 7,
    VERDICT_NETWORK = 8, /* The detail is the node at the other end of the bad link. */
    VERDICT_CPU = 9,     /* The detail is its quota, in thousandths of a core. */
    VERDICT_CAUSES
};

enum { VERDICT_TEXT_BYTES = 160 };

/* Zero-initialised it says that the node is well. */
struct verdict {
    enum verdict_cause cause;
    bool steps_back; /* Other nodes take its leaderships and its places in the ISRs. */
    int32_t sync_ms; /* The time of its test syncs; 0: it makes none now. */
    int64_t detail;
    int64_t since_ms; /* This node's wall clock when it learned of the cause. */
};

/* One denied file is a matter of one replica. All other causes concern the whole node. */
static inline bool verdict_is_grave(enum verdict_cause cause)
{
    return cause != VERDICT_WELL && cause != VERDICT_FILE_DENIED;
}

/* An unknown node, and one that has been silent for some sessions, counts as well. `view` may be
 * NULL. */
struct verdict verdict_of(const struct cluster_view *view, int32_t node_id);

/* Other nodes' verdicts expire after `lifetime_ms` from now on. */
void verdict_set_own(struct cluster_view *view, int32_t node_id, struct verdict verdict,
                     int64_t lifetime_ms);
/* From a heartbeat or its answer. It never changes this node's own verdict. */
void verdict_set_heard(struct cluster_view *view, int32_t node_id, struct verdict verdict);

/* Says whether this node's clock is far from the majority's. It holds until the next call. */
void verdict_note_clock(struct cluster_view *view, bool is_wrong, int64_t ahead_ms);
bool verdict_clock_is_wrong(const struct cluster_view *view, int64_t *ret_ahead_ms);

/* For labels and reports: "disk_fails". */
const char *verdict_cause_name(enum verdict_cause cause);
/* Returns `out`: "its disk has no free inodes". */
const char *verdict_finding(const struct verdict *verdict, char out[VERDICT_TEXT_BYTES]);
const char *verdict_remedy(enum verdict_cause cause);

#endif
