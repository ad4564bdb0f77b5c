/* SPDX-License-Identifier: Apache-2.0 */
/* Fetch 0 to 3 and ListOffsets 0, for brokers before Kafka 0.11. Kafka 4 has dropped them, so the
 * schemas lack them, and a node neither advertises nor accepts them. Any thread. */
#ifndef BROKER_FOREIGN_OLD_APIS_H
#define BROKER_FOREIGN_OLD_APIS_H

#include "wire/api.h"

/* The versions below those of api_find, with the same structs. They only encode requests and decode
 * responses. NULL: the key has none. */
const struct api *old_api_find(enum api_key key);

#endif
