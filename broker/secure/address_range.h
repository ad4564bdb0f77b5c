/* SPDX-License-Identifier: Apache-2.0 */
/* A range of addresses as the host of an access rule (KIP-1276): "10.0.0.0/8", "fd00::/8". Pure. */
#ifndef BROKER_SECURE_ADDRESS_RANGE_H
#define BROKER_SECURE_ADDRESS_RANGE_H

#include "base/slice.h"

/* Apache Kafka has ranges from this metadata.version on. */
enum { ADDRESS_RANGE_METADATA_VERSION = 32 };

struct address_range {
    uint8_t size; /* 4 or 16 bytes; 0: the range is empty. */
    uint8_t bits;
    uint8_t bytes[16];
};

/* Whether a host is written as a range, be it a wrong one. */
bool address_range_is_meant(struct slice host);

/* Returns NULL, or what is wrong with the text. The range is then empty. */
const char *address_range_parse(struct slice text, struct address_range *ret_range);

/* An IPv6 range contains no IPv4 address. */
bool address_range_contains(const struct address_range *range, struct slice address);

#endif
