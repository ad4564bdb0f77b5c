/* SPDX-License-Identifier: Apache-2.0 */
/* The value behind its length, 32 bits, big-endian: what `kcat -f '%R%s'` prints. A null value is
 * the length ffffffff alone. */
#include "fs/formats/format.h"

#include "base/byteorder.h"

enum { LENGTH_BYTES = 4 };
#define LENGTH_NULL UINT32_MAX

static uint64_t bin_measure(struct slice bytes)
{
    if (bytes.size < LENGTH_BYTES)
        return 0;
    uint32_t length = load_be32(bytes.data);
    return LENGTH_BYTES + (length == LENGTH_NULL ? 0 : (uint64_t)length);
}

static void bin_write(const struct record_place *place, const struct record *record,
                      struct text *line)
{
    (void)place;
    struct slice value = record->value;
    char *out = text_room(line, LENGTH_BYTES + value.size);
    if (out == NULL)
        return;
    store_be32((uint8_t *)out, slice_is_null(value) ? LENGTH_NULL : (uint32_t)value.size);
    if (value.size > 0)
        memcpy(out + LENGTH_BYTES, value.data, value.size);
    line->size += LENGTH_BYTES + value.size;
}

static uint64_t bin_written_size(const struct record_place *place, const struct record *record)
{
    (void)place;
    return LENGTH_BYTES + record->value.size;
}

static enum error bin_read(struct slice line, struct record_input *input)
{
    enum error error = record_input_begin(input, 0);
    if (error != ERROR_NONE)
        return error;
    bool is_null = load_be32(line.data) == LENGTH_NULL;
    input->record.value =
        is_null ? SLICE_NULL : slice_from(line.data + LENGTH_BYTES, line.size - LENGTH_BYTES);
    return ERROR_NONE;
}

const struct record_format bin_format = {
    .expansion = 1,
    .extra_bytes = LENGTH_BYTES,
    .measure = bin_measure,
    .write = bin_write,
    .written_size = bin_written_size,
    .read = bin_read,
};
