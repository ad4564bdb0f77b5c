/* SPDX-License-Identifier: Apache-2.0 */
/* A list of brokers as Kafka's clients take it: [SCHEME://]HOST[:PORT], with commas or blanks
 * between. An IPv6 address with a port stands in brackets. Pure. */
#ifndef BROKER_FOREIGN_BROKERS_H
#define BROKER_FOREIGN_BROKERS_H

#include "foreign/foreign.h"

enum { BROKERS_MAX = 256, BROKERS_DEFAULT_PORT = 9092 };

struct brokers {
    struct foreign_address each[BROKERS_MAX];
    uint32_t count;
};

/* A scheme has to be `protocol`, the value of security.protocol, unless that is NULL.
 * INVALID_CONFIG: the list is empty or too long, or `failure` names the entry that is wrong. */
enum error brokers_parse(const char *list, const char *protocol, struct brokers *ret_brokers,
                         struct failure *failure);

#endif
