/* SPDX-License-Identifier: Apache-2.0 */
/* Follows the strings, comments and brackets of a schema's text, a byte at a time. So the end of a
 * text that arrives in pieces is found without reading the earlier pieces again. Pure. */
#ifndef FS_OUTLINE_H
#define FS_OUTLINE_H

#include <stdbool.h>
#include <stdint.h>

/* A zeroed one stands at the start. */
struct outline {
    enum {
        OUTLINE_CODE,
        OUTLINE_STRING,
        OUTLINE_ESCAPE,
        OUTLINE_SLASH,
        OUTLINE_LINE_COMMENT, /* From here on: within a comment. */
        OUTLINE_COMMENT,
        OUTLINE_COMMENT_STAR
    } place;
    int32_t depth;
    bool has_ended; /* The first string, array or object is closed. */
};

void outline_take(struct outline *outline, uint8_t byte);

#endif
