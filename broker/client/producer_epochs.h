/* SPDX-License-Identifier: Apache-2.0 */
/* The producer's id and its epochs, for producer.c only. A node takes the id from its own block,
 * and a client of a foreign cluster asks a broker. Inside the monitor. */
#ifndef BROKER_CLIENT_PRODUCER_EPOCHS_H
#define BROKER_CLIENT_PRODUCER_EPOCHS_H

#include "client/producer.h"

struct producer_epochs;

/* `given` comes with NONE when there is a new id, and with an error and its reason when the cluster
 * refuses one. After any other failure nothing comes, and the owner asks again. */
struct producer_epochs *producer_epochs_new(struct broker *broker,
                                            void (*given)(void *context, enum error error,
                                                          const char *reason),
                                            void *context);

/* Afterwards `given` does not come. */
void producer_epochs_free(struct producer_epochs *epochs);

bool producer_epochs_are_left(const struct producer_epochs *epochs);

/* Asks for an id, unless epochs are left or it is being asked for. */
void producer_epochs_prepare(struct producer_epochs *epochs);

/* The first sequence number of an unused epoch. False: an id is being asked for, and
 * `reason` is replaced by the broker's last answer, if there is one. */
bool producer_epochs_take(struct producer_epochs *epochs, struct client_sequence *ret_first,
                          struct text *reason);

/* From now on a request for an id is not retried. */
void producer_epochs_stop(struct producer_epochs *epochs);

#endif
