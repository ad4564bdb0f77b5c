/* SPDX-License-Identifier: Apache-2.0 */
/* The operator's orders `scrub` and `copy-anew`. Inside the monitor. */
#ifndef BROKER_HANDLE_RECORDS_SCRUB_ORDERS_H
#define BROKER_HANDLE_RECORDS_SCRUB_ORDERS_H

struct request;

/* Handles a DeleteRecords with Scrubs or a CopiedTopic. */
void scrub_order_handle(struct request *request);

#endif
