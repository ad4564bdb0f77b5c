/* SPDX-License-Identifier: Apache-2.0 */
/* Percent escapes (RFC 3986), and ranges in headers (RFC 9110). */
#include "fs/web/syntax.h"

#include "base/hex.h"

#include <ctype.h>
#include <stdlib.h>

bool prefix_take(struct slice *rest, const char *prefix)
{
    size_t size = strlen(prefix);
    if (rest->size < size || memcmp(rest->data, prefix, size) != 0)
        return false;
    *rest = slice_from(rest->data + size, rest->size - size);
    return true;
}

bool decimal_take(struct slice *rest, int64_t *ret_number)
{
    int64_t number = 0;
    size_t size = 0;
    for (; size < rest->size && isdigit(rest->data[size]); size++) {
        if (__builtin_mul_overflow(number, 10, &number) ||
            __builtin_add_overflow(number, rest->data[size] - '0', &number))
            return false;
    }
    if (size == 0)
        return false;
    *rest = slice_from(rest->data + size, rest->size - size);
    *ret_number = number;
    return true;
}

const char *url_path_decode(struct slice raw, char ret_path[FILES_PATH_BYTES_MAX + 1])
{
    size_t size = 0;
    for (size_t at = 0; at < raw.size; at++) {
        uint8_t byte = raw.data[at];
        bool is_escape = byte == '%';
        if (is_escape) {
            int escaped = raw.size - at < 3 ? -1 : hex_pair(raw.data + at + 1);
            if (escaped < 0)
                return "a % in a file's name is %25 in a URL";
            byte = (uint8_t)escaped;
            at += 2;
        }
        if (byte < ' ' || (is_escape && byte == '/'))
            return "a name has no slash or control character: the file a%2Fb is a%252Fb in a URL";
        if (size == FILES_PATH_BYTES_MAX)
            return "a path has at most 2047 bytes";
        ret_path[size++] = (char)byte;
    }
    ret_path[size] = '\0';
    return NULL;
}

int byte_range_parse(struct slice header, int64_t size, int64_t *ret_from, int64_t *ret_to)
{
    int64_t first = 0, last = INT64_MAX;
    *ret_from = 0;
    *ret_to = size;
    if (!prefix_take(&header, "bytes="))
        return 200;
    bool has_first = decimal_take(&header, &first);
    if (!prefix_take(&header, "-"))
        return 200;
    bool has_last = decimal_take(&header, &last);
    if (header.size > 0 || (!has_first && !has_last) || last < first)
        return 200;
    *ret_from = has_first ? first : last < size ? size - last : 0;
    if (has_first && last < size)
        *ret_to = last + 1;
    return *ret_from < size ? 206 : 416;
}
