/* SPDX-License-Identifier: Apache-2.0 */
/* The three formats, for the table in schema.c. Each lies in a folder of its own. */
#ifndef BROKER_SCHEMA_FORMATS_H
#define BROKER_SCHEMA_FORMATS_H

#include "schema/schema.h"

extern const struct schema_ops avro_ops;
extern const struct schema_ops protobuf_ops;
extern const struct schema_ops json_schema_ops;

#endif
