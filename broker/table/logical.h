/* SPDX-License-Identifier: Apache-2.0 */
/* Types that a schema gives by a name: those of Kafka Connect and Debezium, and our keyword. Pure.
 */
#ifndef BROKER_TABLE_LOGICAL_H
#define BROKER_TABLE_LOGICAL_H

#include "schema/jvalue.h"
#include "table/shape.h"

#define LOGICAL_KEYWORD "x-topicfs-type"

/* Each of the first two sets the shape's type and spelling, or returns false and changes nothing.
 */

/* `name` and `parameters` are those of a Connect schema. Both may be null. */
bool logical_of_connect(struct slice name, const struct jvalue *parameters, struct shape *shape);

/* Reads the keyword's value, such as "decimal(12,2)", in any case. It may be null. */
bool logical_of_keyword(struct slice text, struct shape *shape);

/* Connect's JsonConverter puts a schema beside each payload. Returns that schema, or NULL. */
const struct jvalue *logical_envelope_schema(const struct jvalue *record);

#endif
