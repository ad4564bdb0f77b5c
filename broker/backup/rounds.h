/* SPDX-License-Identifier: Apache-2.0 */
/* Rounds: the controller has every node mark its partitions and upload its tail, and then writes a
 * checkpoint. This part also checks the node's access to the bucket, and sets backup->generation.
 * Inside the monitor. */
#ifndef BROKER_BACKUP_ROUNDS_H
#define BROKER_BACKUP_ROUNDS_H

#include "backup/backup.h"
#include "backup/checkpoint.h"

extern const struct backup_part rounds_part;

/* Asks the controller for a whole checkpoint with everything that is committed now. Torn rounds are
 * repeated. It gives up after half a minute without progress, and at once when the bucket refuses.
 * The contract of executor.h holds. Zero-initialised, then `done` is set. */
struct rounds_save {
    /* Every object is read first, to find damage. A generation that is missing is left, though
     * tiered topics had records there. */
    bool repairs;
    void (*done)(struct rounds_save *save);
    /* NOT_CONTROLLER, READ_ONLY, CLOSING, INTERRUPTED, or the error of the last round or check.
     * NOT_FOUND: the bucket lacks records that no disk has. */
    enum error error;
    struct failure failure;
    struct checkpoint_name name; /* An older one, if nothing has changed since. */
    /* Progress, renewed about twice a second: uploaded since the start, and still to upload. */
    int64_t saved_bytes, left_bytes;
    /* The implementation's own. */
    struct task task;
    bool is_waiting;
    uint64_t first_round, first_check;
    int64_t progress_ms;
};
void rounds_save_start(struct backup *backup, struct rounds_save *save);
/* Accepts one that does not run. */
void rounds_save_cancel(struct backup *backup, struct rounds_save *save);

/* While paused the controller begins no round, and gives up the one that runs. True: none runs. */
bool rounds_pause(struct backup *backup, bool is_paused);

/* The newest checkpoint of backup->generation, which the next round builds upon. NULL: this node is
 * not the controller, or has not read or written one yet. Its image may be left out. Valid until
 * the monitor is left. */
const struct checkpoint *rounds_newest(const struct backup *backup);

#endif
