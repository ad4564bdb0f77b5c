/* SPDX-License-Identifier: Apache-2.0 */
/* The states of an outline. */
#include "fs/formats/outline.h"

static void code_take(struct outline *outline, uint8_t byte)
{
    outline->place = byte == '"' ? OUTLINE_STRING : byte == '/' ? OUTLINE_SLASH : OUTLINE_CODE;
    if (byte == '{' || byte == '[')
        outline->depth++;
    else if (byte == '}' || byte == ']')
        outline->has_ended |= --outline->depth <= 0;
}

void outline_take(struct outline *outline, uint8_t byte)
{
    switch (outline->place) {
    case OUTLINE_CODE:
        code_take(outline, byte);
        break;
    case OUTLINE_STRING: /* One that a line break cuts off is wrong, and can be judged now. */
        outline->place = byte == '"'    ? OUTLINE_CODE
                         : byte == '\\' ? OUTLINE_ESCAPE
                                        : OUTLINE_STRING;
        outline->has_ended |= byte == '\n' || (byte == '"' && outline->depth == 0);
        break;
    case OUTLINE_ESCAPE:
        outline->place = OUTLINE_STRING;
        break;
    case OUTLINE_SLASH:
        if (byte == '/' || byte == '*')
            outline->place = byte == '/' ? OUTLINE_LINE_COMMENT : OUTLINE_COMMENT;
        else
            code_take(outline, byte);
        break;
    case OUTLINE_LINE_COMMENT:
        if (byte == '\n' || byte == '\r')
            outline->place = OUTLINE_CODE;
        break;
    case OUTLINE_COMMENT:
    case OUTLINE_COMMENT_STAR:
        if (byte == '/' && outline->place == OUTLINE_COMMENT_STAR)
            outline->place = OUTLINE_CODE;
        else
            outline->place = byte == '*' ? OUTLINE_COMMENT_STAR : OUTLINE_COMMENT;
        break;
    }
}
