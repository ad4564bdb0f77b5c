/* SPDX-License-Identifier: Apache-2.0 */
/* Copies records that a group has given up to its dead letter topic (KIP-1191).
 *
 *   ARCHIVING is stored --> read the records --> Produce, acks=all --> ARCHIVED
 *              ^---------------- after a pause <-- refused: reported
 *
 * A leader that crashes in between leaves the stored state to the next one, so a letter is written
 * at least once. Inside the monitor. */
#ifndef BROKER_SHARE_DEAD_LETTERS_H
#define BROKER_SHARE_DEAD_LETTERS_H

#include "share/share_partition.h"

/* Starts on the letters that are due, unless that is under way. */
void dead_letters_consider(struct share_partition *share);

/* The window is given up. A job that is under way ends soon and leaves the window alone. */
void dead_letters_cancel(struct share_partition *share);

#endif
