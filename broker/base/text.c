/* SPDX-License-Identifier: Apache-2.0 */
/* A growing text; its failure is sticky so that whoever writes twenty lines checks once. */
#include "base/text.h"

#include "base/memory.h"
#include "base/utf8.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

bool text_reserve(struct text *text, size_t size)
{
    if (text->failed)
        return false;
    size_t wanted = text->size + size + 1;
    if (wanted <= text->capacity)
        return true;
    size_t capacity = text->capacity == 0 ? 256 : text->capacity;
    while (capacity < wanted)
        capacity *= 2;
    char *bytes = memory_resize(text->bytes, capacity);
    if (bytes == NULL) {
        text->failed = true;
        return false;
    }
    text->bytes = bytes;
    text->capacity = capacity;
    return true;
}

char *text_room(struct text *text, size_t size)
{
    return text_reserve(text, size) ? text->bytes + text->size : NULL;
}

void text_add_bytes(struct text *text, const void *bytes, size_t size)
{
    if (!text_reserve(text, size))
        return;
    if (size > 0)
        memcpy(text->bytes + text->size, bytes, size);
    text->size += size;
    text->bytes[text->size] = '\0';
}

void text_add_number(struct text *text, int64_t value)
{
    char digits[20];
    size_t at = sizeof digits;
    uint64_t left = value < 0 ? 0 - (uint64_t)value : (uint64_t)value;
    do {
        digits[--at] = (char)('0' + left % 10);
        left /= 10;
    } while (left > 0);
    if (value < 0)
        digits[--at] = '-';
    text_add_bytes(text, digits + at, sizeof digits - at);
}

void text_add(struct text *text, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    int needed = vsnprintf(NULL, 0, format, arguments);
    va_end(arguments);
    if (needed < 0 || !text_reserve(text, (size_t)needed))
        return;
    va_start(arguments, format);
    (void)vsnprintf(text->bytes + text->size, (size_t)needed + 1, format, arguments);
    va_end(arguments);
    text->size += (size_t)needed;
}

void text_done(struct text *text)
{
    memory_free(text->bytes);
    *text = (struct text){0};
}

const char *text_time(int64_t wall_clock_ms, char out[TIME_TEXT_BYTES])
{
    time_t seconds = (time_t)(wall_clock_ms / 1000);
    struct tm parts;
    if (gmtime_r(&seconds, &parts) == NULL ||
        strftime(out, TIME_TEXT_BYTES, "%Y-%m-%dT%H:%M:%SZ", &parts) == 0)
        memcpy(out, "-", sizeof "-");
    return out;
}

bool text_is_utf8(struct slice bytes)
{
    static const uint64_t signs = UINT64_MAX / 255 * 128;
    uint64_t word;
    for (size_t at = 0; at < bytes.size;) {
        if (bytes.size - at >= sizeof word) {
            memcpy(&word, bytes.data + at, sizeof word);
            if ((word & signs) == 0) {
                at += sizeof word;
                continue;
            }
        }
        size_t size = utf8_size(bytes.data + at, bytes.size - at);
        if (size == 0)
            return false;
        at += size;
    }
    return true;
}
