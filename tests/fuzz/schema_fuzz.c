/* SPDX-License-Identifier: Apache-2.0 */
/* libFuzzer target: Avro schemas that anybody writes. One that is taken reads what it writes
 * itself, and its text is a schema again. */
#include "base/assertion.h"
#include "base/memory.h"
#include "fs/kinds/schemas/avro.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct avro *schema, *again;
    bool is_cut_off;
    char reason[AVRO_REASON_BYTES];
    if (avro_parse(slice_from(data, size), &schema, &is_cut_off, reason) != ERROR_NONE)
        return 0;
    char *text = avro_text(schema);
    ASSERT(text != NULL);
    ASSERT(avro_parse(slice_of(text), &again, &is_cut_off, reason) == ERROR_NONE);
    enum error error = avro_reads(again, schema, reason);
    ASSERT(error == ERROR_NONE || error == ERROR_TOO_LARGE);
    memory_free(text);
    avro_free(again);
    avro_free(schema);
    return 0;
}
