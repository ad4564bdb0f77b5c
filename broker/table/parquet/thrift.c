/* SPDX-License-Identifier: Apache-2.0 */
/* Thrift's compact protocol, for writing only. */
#include "table/parquet/thrift.h"

#include "base/assertion.h"
#include "base/varint.h"

static void put_byte(struct thrift *thrift, unsigned value)
{
    text_add_bytes(thrift->out, &(uint8_t){(uint8_t)value}, 1);
}

static void put_size(struct thrift *thrift, uint64_t value)
{
    uint8_t bytes[VARLONG_BYTES_MAX];
    text_add_bytes(thrift->out, bytes, varlong_unsigned_write(bytes, value));
}

static void put_header(struct thrift *thrift, int field, enum thrift_type type)
{
    if (field == THRIFT_ELEMENT)
        return;
    ASSERT(field > thrift->last_field && field - thrift->last_field <= 15);
    put_byte(thrift, (unsigned)(field - thrift->last_field) << 4 | type);
    thrift->last_field = field;
}

void thrift_bool(struct thrift *thrift, int field, bool value)
{
    put_header(thrift, field, value ? THRIFT_TRUE : THRIFT_FALSE);
}

void thrift_i8(struct thrift *thrift, int field, int8_t value)
{
    put_header(thrift, field, THRIFT_I8);
    put_byte(thrift, (uint8_t)value);
}

void thrift_i32(struct thrift *thrift, int field, int32_t value)
{
    put_header(thrift, field, THRIFT_I32);
    thrift_i64(thrift, THRIFT_ELEMENT, value);
}

void thrift_i64(struct thrift *thrift, int field, int64_t value)
{
    uint8_t bytes[VARLONG_BYTES_MAX];
    put_header(thrift, field, THRIFT_I64);
    text_add_bytes(thrift->out, bytes, varlong_write(bytes, value));
}

void thrift_binary(struct thrift *thrift, int field, struct slice value)
{
    put_header(thrift, field, THRIFT_BINARY);
    put_size(thrift, value.size);
    text_add_bytes(thrift->out, value.data, value.size);
}

void thrift_list(struct thrift *thrift, int field, enum thrift_type type, uint32_t count)
{
    put_header(thrift, field, THRIFT_LIST);
    put_byte(thrift, (count < 15 ? count : 15) << 4 | type);
    if (count >= 15)
        put_size(thrift, count);
}

struct thrift thrift_begin(struct thrift *thrift, int field)
{
    put_header(thrift, field, THRIFT_STRUCT);
    return (struct thrift){.out = thrift->out};
}

void thrift_end(struct thrift *thrift)
{
    put_byte(thrift, 0);
}

void thrift_choice(struct thrift *thrift, int field, int choice)
{
    struct thrift outer = thrift_begin(thrift, field);
    struct thrift inner = thrift_begin(&outer, choice);
    thrift_end(&inner);
    thrift_end(&outer);
}
