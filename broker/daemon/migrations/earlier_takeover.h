/* SPDX-License-Identifier: Apache-2.0 */
/* A release before 0.4.0 took a directory over from Apache Kafka without its metadata, and left no
 * mark. config/node/data_origin.c recognises such a directory. */
#ifndef BROKER_DAEMON_MIGRATIONS_EARLIER_TAKEOVER_H
#define BROKER_DAEMON_MIGRATIONS_EARLIER_TAKEOVER_H

#include "base/storage.h"

/* Warns of what did not come along, and writes the mark of a finished takeover. Blocks. */
void earlier_takeover_mark(struct storage *storage);

#endif
