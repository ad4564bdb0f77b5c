/* SPDX-License-Identifier: Apache-2.0 */
/* A record names its message by the positions of the messages that the schema's text declares.
 * Releases up to data format 4 also counted each map<> and group, where it stood:
 *
 *   message Order { map<string, string> labels = 1;  message Placed {}  message Refunded {} }
 *   position                                         0                  1
 *   former          0                                1                  2
 *
 * Nothing in a record tells which numbering its writer had. Pure. */
#ifndef BROKER_SCHEMA_PROTOBUF_NUMBERING_H
#define BROKER_SCHEMA_PROTOBUF_NUMBERING_H

#include "schema/schema.h"

enum protobuf_numbering {
    PROTOBUF_SAME_MESSAGE,
    PROTOBUF_ONLY_CURRENT,
    PROTOBUF_ONLY_FORMER, /* The datum is read by the former numbering. */
    PROTOBUF_TWO_MESSAGES,
};

/* The schema's format is Protobuf. `ret_former` is the full name of the message by the former
 * numbering, for the last two results. */
enum protobuf_numbering protobuf_numbering_compare(const struct schema *schema,
                                                   struct schema_datum datum,
                                                   const char **ret_former);

#endif
