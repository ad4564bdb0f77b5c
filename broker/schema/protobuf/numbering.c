/* SPDX-License-Identifier: Apache-2.0 */
/* Follows the indexes of a record to its message. */
#include "schema/protobuf/numbering.h"

#include "base/varint.h"
#include "schema/protobuf/protobuf.h"

static bool index_take(struct slice *bytes, int32_t *ret_index)
{
    size_t used = varint_read(bytes->data, bytes->size, ret_index);
    if (used > 0)
        *bytes = slice_from(bytes->data + used, bytes->size - used);
    return used > 0 && *ret_index >= 0;
}

/* Takes the indexes from the front, unless they name no message. */
static inline const struct protobuf_message *follow(const struct protobuf_file *file,
                                                    struct schema_datum *datum, bool is_former)
{
    const struct protobuf_message *message = &file->root;
    struct slice *path = slice_is_null(datum->header_rest) ? &datum->bytes : &datum->header_rest;
    struct slice rest = *path;
    int32_t count = 0;
    if (!index_take(&rest, &count))
        return NULL;
    for (int32_t i = 0, index = 0; i == 0 || i < count; i++) {
        if ((count > 0 && !index_take(&rest, &index)) || (uint32_t)index >= message->nested_count)
            return NULL;
        message = (is_former ? message->former_nested : message->nested)[index];
    }
    if (message->is_map_entry)
        return NULL;
    *path = rest;
    return message;
}

const struct protobuf_message *protobuf_message_take(const struct protobuf_file *file,
                                                     struct schema_datum *datum)
{
    const struct protobuf_message *message = follow(file, datum, false);
    return message != NULL ? message : follow(file, datum, true);
}

enum protobuf_numbering protobuf_numbering_compare(const struct schema *schema,
                                                   struct schema_datum datum,
                                                   const char **ret_former)
{
    const struct protobuf_file *file = protobuf_of(schema);
    if (!file->has_two_numberings)
        return PROTOBUF_SAME_MESSAGE;
    struct schema_datum again = datum;
    const struct protobuf_message *current = follow(file, &datum, false);
    const struct protobuf_message *former = follow(file, &again, true);
    if (current == former)
        return PROTOBUF_SAME_MESSAGE;
    if (former == NULL)
        return PROTOBUF_ONLY_CURRENT;
    *ret_former = former->name;
    return current == NULL ? PROTOBUF_ONLY_FORMER : PROTOBUF_TWO_MESSAGES;
}
