/* SPDX-License-Identifier: Apache-2.0 */
/* Writes Thrift's compact protocol, in which Parquet has its page headers and its footer. The
 * fields of a struct must come in rising order, at most 15 numbers apart. */
#ifndef BROKER_TABLE_PARQUET_THRIFT_H
#define BROKER_TABLE_PARQUET_THRIFT_H

#include "base/text.h"

enum { THRIFT_ELEMENT = 0 /* In place of a field's number: the value has no header. */ };

enum thrift_type {
    THRIFT_TRUE = 1,
    THRIFT_FALSE = 2,
    THRIFT_I8 = 3,
    THRIFT_I32 = 5,
    THRIFT_I64 = 6,
    THRIFT_BINARY = 8,
    THRIFT_LIST = 9,
    THRIFT_STRUCT = 12,
};

/* An open struct. */
struct thrift {
    struct text *out;
    int last_field;
};

void thrift_bool(struct thrift *thrift, int field, bool value);
void thrift_i8(struct thrift *thrift, int field, int8_t value);
void thrift_i32(struct thrift *thrift, int field, int32_t value);
void thrift_i64(struct thrift *thrift, int field, int64_t value);
void thrift_binary(struct thrift *thrift, int field, struct slice value);
/* The elements follow. */
void thrift_list(struct thrift *thrift, int field, enum thrift_type type, uint32_t count);
struct thrift thrift_begin(struct thrift *thrift, int field);
void thrift_end(struct thrift *thrift);
/* A union whose member `choice` is an empty struct. */
void thrift_choice(struct thrift *thrift, int field, int choice);

#endif
