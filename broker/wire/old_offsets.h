/* SPDX-License-Identifier: Apache-2.0 */
/* Before version 8, the answer to OffsetFetch is about one group, and has other structs. */
#ifndef BROKER_WIRE_OLD_OFFSETS_H
#define BROKER_WIRE_OLD_OFFSETS_H

#include "wire/api_offset_fetch.h"

enum { OFFSET_FETCH_GROUPS_VERSION = 8 };

/* Gives such an answer the `groups` of the later versions. False: out of memory. */
bool old_offsets_convert(struct offset_fetch_response *response, struct slice group_id,
                         struct arena *arena);

#endif
