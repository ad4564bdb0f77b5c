/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the format of a text that was written to `new`. Pure.
 *
 *   begins with a word of Protobuf: syntax, package, message, ...   Protobuf
 *   an object with "schema" and no "type"                          the body of a REST request
 *   an object with a type or keyword that Avro lacks               JSON Schema
 *   other JSON                                                     Avro */
#ifndef FS_SCHEMAS_WRITTEN_H
#define FS_SCHEMAS_WRITTEN_H

#include "base/arena.h"
#include "registry/registry.h"

bool written_is_protobuf(struct slice text);

/* Sets the request's schema, id and version. They point into `text` and `arena`.
 * INVALID_RECORD with a problem. OUT_OF_MEMORY. */
enum error written_read(struct slice text, struct arena *arena, struct registry_request *request,
                        struct schema_problem *problem);

#endif
