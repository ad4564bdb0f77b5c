/* SPDX-License-Identifier: Apache-2.0 */
/* The format of `.decoded`: a line of `.json` whose key and payload are JSON values, by the schemas
 * that the record names.
 *
 *   {...,"ts":1797739831020,"key":"order-42","payload_schema_id":7,"payload":{"cents":1250}}
 *
 * Both halves are pure. They return PENDING and note in a cursor which schemas they lack, and the
 * caller fetches those and calls again. */
#ifndef FS_DECODED_H
#define FS_DECODED_H

#include "fs/formats/format.h"
#include "fs/formats/schema_set.h"

/* It has no `write`, and its `read` needs record_input.encoder. It is no row of RECORD_FORMATS,
 * because a mount may have no registry. */
extern const struct record_format decoded_format;

static inline bool format_is_decoded(const struct record_format *format)
{
    return format == &decoded_format;
}

/* Adds the record's line. While the cursor wants a schema, it adds nothing and only notes further
 * wants: PENDING. OUT_OF_MEMORY. */
enum error decoded_write(struct schema_cursor *cursor, const struct record_place *place,
                         const struct record *record, struct text *line);

enum { SUBJECT_NOT_ASKED = 0, SUBJECT_ABSENT = -1 };

/* The schemas of one writer. The arrays are for the value and for the key. */
struct line_encoder {
    struct schema_set set;
    struct schema_cursor cursor;
    int32_t latest[2]; /* The id of the latest version of TOPIC-value and TOPIC-key. */
    bool wants_latest[2];
    struct text bytes[2]; /* The last line's key and value. */
};

/* For a zeroed one, which must not move afterwards. */
void line_encoder_init(struct line_encoder *encoder);
void line_encoder_done(struct line_encoder *encoder);

/* After a refusal: the writer may register what was missing and write again. */
void line_encoder_retry(struct line_encoder *encoder);

#endif
