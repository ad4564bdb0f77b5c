/* SPDX-License-Identifier: Apache-2.0 */
/* Brings the end of transactions to all their partitions: a marker each, written here or sent to
 * the leader (WriteTxnMarkers), again and again until it is there. Inside the monitor.
 *
 * These two are the coordinator's transaction_coordinator_options.deliver and cancel_delivery; the
 * context is the struct broker. */
#ifndef BROKER_HANDLE_MARKER_DELIVERY_H
#define BROKER_HANDLE_MARKER_DELIVERY_H

#include "handle/broker.h"
#include "transaction/transaction.h"

void marker_delivery_start(void *context, struct transaction_delivery *delivery);
void marker_delivery_cancel(void *context, struct transaction_delivery *delivery);

#endif
