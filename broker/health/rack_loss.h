/* SPDX-License-Identifier: Apache-2.0 */
/* What the loss of each rack would do to the cluster as it is placed now. Inside the monitor. */
#ifndef BROKER_HEALTH_RACK_LOSS_H
#define BROKER_HEALTH_RACK_LOSS_H

#include "health/lines.h"

struct broker;

/* For `.health`: a line for each rack whose loss does harm that the controller's moves will end.
 * What cannot be improved, or is as an operator wants it, is left out: scripts wait for "ok". */
void rack_loss_write_health(struct health_lines *lines, const struct broker *broker);

/* For `.cluster/racks`: a row for each rack, with all the harm that its loss does. */
void rack_loss_write_table(struct text *text, const struct broker *broker);

#endif
