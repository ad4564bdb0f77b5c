/* SPDX-License-Identifier: Apache-2.0 */
/* Any line of `.decoded` is refused with a reason, or is a record whose own line is taken too.
 *
 *   input: the line. The id 1 is a record of Avro, and every subject's latest version. */
#include "base/assertion.h"
#include "fs/formats/decoded.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void fetch(struct line_encoder *encoder)
{
    static const char text[] = "[\"null\",\"bytes\",{\"type\":\"record\",\"name\":\"R\",\"fields\":"
                               "[{\"name\":\"a\",\"type\":[\"long\",\"R\"]}]}]";
    struct schema *schema;
    struct schema_problem problem;
    ASSERT(schema_parse(SCHEMA_AVRO, slice_of(text), NULL, 0, &schema, &problem) == ERROR_NONE);
    for (uint32_t i = 0; i < encoder->cursor.wanted_count; i++) {
        struct schema_answer answer = {.tag = encoder->cursor.wanted[i], .id = 1, .unknown_to = 1};
        answer.schema = answer.tag.id == 1 ? schema : NULL;
        ASSERT(schema_set_add(&encoder->set, &answer) == ERROR_NONE);
    }
    encoder->cursor.wanted_count = 0;
    schema_release(schema);
}

static enum error line_read(struct slice line, struct record_input *input)
{
    enum error error;
    while ((error = decoded_format.read(line, input)) == ERROR_PENDING)
        fetch(input->encoder);
    return error;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct record_place place = {.topic = "fuzz"};
    struct line_encoder encoder = {.latest = {1, 1}};
    struct record_input input = {.encoder = &encoder, .topic = place.topic};
    struct text line = {0};
    line_encoder_init(&encoder);
    enum error error = size == 0 ? ERROR_NOT_FOUND : line_read(slice_from(data, size), &input);
    ASSERT(error != ERROR_MALFORMED || input.reason[0] != '\0');
    if (error == ERROR_NONE) {
        while (decoded_write(&encoder.cursor, &place, &input.record, &line) == ERROR_PENDING)
            fetch(&encoder);
        ASSERT(text_is_utf8(slice_from(line.bytes, line.size)));
        ASSERT(memchr(line.bytes, '\n', line.size) == line.bytes + line.size - 1);
        encoder.latest[0] = encoder.latest[1] = SUBJECT_ABSENT;
        ASSERT(line_read(slice_from(line.bytes, line.size - 1), &input) == ERROR_NONE);
    }
    line_encoder_done(&encoder);
    record_input_done(&input);
    text_done(&line);
    return 0;
}
