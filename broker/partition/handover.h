/* SPDX-License-Identifier: Apache-2.0 */
/* A replica's part in a planned change of its leader. The controller gives the steps
 * (replicate/core/handovers.h). The next leader epoch ends them. Inside the monitor. */
#ifndef BROKER_PARTITION_HANDOVER_H
#define BROKER_PARTITION_HANDOVER_H

#include "base/error.h"
#include "base/executor.h"

struct partition;
struct partition_table;

/* The numbers are sent between nodes. */
enum handover_step {
    HANDOVER_NONE,     /* The move is called off. */
    HANDOVER_CATCH_UP, /* The leader holds new appends, so that its log stops growing. */
    /* The leader refuses appends, and the successor holds them. So a producer mostly has its
     * refusals before it learns of the successor, and the successor refuses none of its batches. */
    HANDOVER_SWITCH
};

enum {
    HANDOVER_STALL_MS = 1000,  /* A successor that copies nothing for so long leaves the ISR, */
    HANDOVER_WAIT_MS = 2500,   /* and so does one that still lacks records after this time. */
    HANDOVER_EXPIRY_MS = 2500, /* A step ends unless the controller repeats it. */
};

struct handover {
    struct timer expiry;
    enum handover_step step;
    int32_t leader_epoch;
    int32_t successor;
    int64_t begun_ms;
    int64_t copied_offset;       /* The successor's log end, */
    int64_t copied_ms;           /* and when that last moved. */
    int64_t acknowledged_offset; /* The end of this epoch's last batch that needed no commit. */
};

/* True when the epoch can end: the successor has every record that this replica took as leader. */
bool partition_hand_over(struct partition *partition, enum handover_step step, int32_t leader_epoch,
                         int32_t successor);

/* Whether this leader has let go of its epoch. Its successor may commit records before the catalog
 * here tells of that, so this replica does not know the end. */
bool partition_may_be_succeeded(const struct partition *partition);

/* append.c: every append that waits for its commit ends now, as it would at its timeout. */
void partition_table_time_out_appends(struct partition_table *table);

/* ---- for the files of this folder ---- */

/* `error` is the verdict on an append without a handover. PENDING: hold the append. */
enum error handover_admit(const struct partition *partition, enum error error);
/* The same steps for a leader that yields by itself. Repeat it until it is true: all records are
 * committed then, or with the members that it reaches, or HANDOVER_WAIT_MS have passed. Appends are
 * refused from then on. */
bool handover_prepare_yield(struct partition *partition);
/* The caller sees to the held appends. */
void handover_end(struct partition *partition);
/* append.c: checks and queues appends that queue_take_held gave. */
void appends_admit(struct partition *partition, struct list *held);

#endif
