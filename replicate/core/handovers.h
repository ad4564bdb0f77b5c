/* SPDX-License-Identifier: Apache-2.0 */
/* Stands before the controller's log, and delays each command that would replace a working leader
 * until the successor has all of that leader's records.
 *
 *   command --preview: no move--------------------------------------> the log
 *           '--> CATCH_UP --all ready--> SWITCH --all ready--> the log --> call off the rest
 *                    ^---the moves changed---'
 *
 * The steps are those of partition/handover.h. Nothing is stored: a step expires when its
 * controller is lost. Inside the monitor. */
#ifndef REPLICATE_CORE_HANDOVERS_H
#define REPLICATE_CORE_HANDOVERS_H

#include "catalog/catalog.h"
#include "replicate/core/quorum.h"
#include "wire/call.h"

enum { HANDOVERS_WAIT_MS = 4000 }; /* Then the command goes ahead, with a warning. */

struct broker;
struct handovers;

struct handovers_options {
    struct broker *broker;
    struct caller *caller;
    struct quorum *quorum;
    struct catalog_proposer *local; /* The engine's. */
};

struct handovers *handovers_new(const struct handovers_options *options);

/* Takes the place of `local`. */
struct catalog_proposer *handovers_proposer(struct handovers *handovers);

/* The next three accept NULL. After the stop, delayed commands end with CLOSING. */
void handovers_stop(struct handovers *handovers);
bool handovers_idle(const struct handovers *handovers);
void handovers_free(struct handovers *handovers);

#endif
