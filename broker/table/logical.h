/* SPDX-License-Identifier: Apache-2.0 */
/* Types that a schema gives by a name: those of Kafka Connect and Debezium, and our keyword. Pure.
 */
#ifndef BROKER_TABLE_LOGICAL_H
#define BROKER_TABLE_LOGICAL_H

#include "schema/jvalue.h"
#include "table/shape.h"

#define LOGICAL_KEYWORD "x-topicfs-type"
/* A proposal repeats its type under this keyword. So a type that differs is the user's choice. */
#define INFERRED_KEYWORD "x-topicfs-inferred"
/* Beside LOGICAL_KEYWORD, the value "," says that "1,234" is 1234, and "." that "1.234,5" is
 * 1234.5. */
#define THOUSANDS_KEYWORD "x-topicfs-thousands"
/* Beside LOGICAL_KEYWORD, it has one of date_order_names. */
#define DATE_ORDER_KEYWORD "x-topicfs-date-order"

/* Each of the first two sets the shape's type and spelling, or returns false and changes nothing.
 */

/* `name` and `parameters` are those of a Connect schema. Both may be null. */
bool logical_of_connect(struct slice name, const struct jvalue *parameters, struct shape *shape);

/* Reads the keyword's value, such as "decimal(12,2)", in any case. It may be null. */
bool logical_of_keyword(struct slice text, struct shape *shape);

/* Whether a schema is a proposal of release 0.4.0 or earlier, which had only a comment as its mark.
 */
bool logical_is_old_proposal(const struct jvalue *root);

/* Whether a proposal has set the subschema's LOGICAL_KEYWORD. `root` is the whole schema. */
bool logical_is_inferred(const struct jvalue *root, const struct jvalue *subschema);

/* Connect's JsonConverter puts a schema beside each payload. Returns that schema, or NULL. */
const struct jvalue *logical_envelope_schema(const struct jvalue *record);

#endif
