/* SPDX-License-Identifier: Apache-2.0 */
/* The node's only logger (KIP-412). Its level decides which reports are written, until a restart.
 */
#ifndef BROKER_HANDLE_LOGGER_H
#define BROKER_HANDLE_LOGGER_H

#include "handle/topics/config_alteration.h"

#define LOGGER_NAME "root"

enum { LOGGER_CONFIG_SOURCE = 6 }; /* Kafka's DYNAMIC_BROKER_LOGGER_CONFIG. */

const char *logger_level(void);

/* INVALID_REQUEST or INVALID_CONFIG, with a reason: nothing has changed. */
enum error logger_alter(struct request *request, struct slice node,
                        const struct config_key_change *changes, uint32_t count, bool validate_only,
                        struct slice *ret_reason);

#endif
