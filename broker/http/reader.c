/* SPDX-License-Identifier: Apache-2.0 */
/* Cuts a request into lines and data, joins its chunks, and unpacks its body. */
#include "http/reader.h"

#include "base/memory.h"
#include "http/server.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <zlib.h>

enum {
    CHUNK_LINE_BYTES_MAX = 1024,
    UNPACK_BYTES = 16 << 10,
    GZIP_OR_ZLIB = 32 + MAX_WBITS, /* zlib then tells the two formats apart by their headers. */
};

bool http_reader_refuse(struct http_reader *reader, int status, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(reader->reason, sizeof reader->reason, format, arguments);
    va_end(arguments);
    reader->status = status;
    return false;
}

static bool lacks_memory(struct http_reader *reader)
{
    return http_reader_refuse(reader, 503, "out of memory");
}

/* ---- the body ---- */

static bool size_refuse(struct http_reader *reader, const char *what)
{
    size_t most = reader->body_bytes_max;
    bool is_mib = most % (1 << 20) == 0;
    return http_reader_refuse(reader, 413, "the %s is above the limit of %zu %s; nothing is stored",
                              what, is_mib ? most >> 20 : most, is_mib ? "MiB" : "bytes");
}

bool http_reader_announce(struct http_reader *reader, const char *digits, int base,
                          const char **ret_end)
{
    char *end;
    unsigned long long size = strtoull(digits, &end, base);
    *ret_end = digits + strspn(digits, base == 16 ? "0123456789abcdefABCDEF" : "0123456789");
    if (end == digits || end != *ret_end)
        return http_reader_refuse(reader, 400, "the length of the body or a chunk is no number");
    if (size > reader->body_bytes_max - reader->announced_bytes)
        return size_refuse(reader, "body");
    reader->bytes_left = (size_t)size;
    reader->announced_bytes += reader->bytes_left;
    return true;
}

static bool body_add(struct http_reader *reader, struct slice bytes)
{
    if (bytes.size > reader->body_bytes_max - reader->body.size)
        return size_refuse(reader, "unpacked body");
    text_add_bytes(&reader->body, bytes.data, bytes.size);
    return !reader->body.failed || lacks_memory(reader);
}

/* The codecs of records need all their input at once, and ignore bytes behind the last member. */
static bool body_unpack(struct http_reader *reader, struct slice bytes)
{
    uint8_t piece[UNPACK_BYTES];
    if (reader->unpacker == NULL) {
        reader->unpacker = memory_new(sizeof *reader->unpacker);
        if (inflateInit2(reader->unpacker, GZIP_OR_ZLIB) != Z_OK)
            return lacks_memory(reader);
    }
    z_stream *stream = reader->unpacker;
    stream->next_in = (z_const Bytef *)bytes.data;
    stream->avail_in = (uInt)bytes.size;
    do {
        stream->next_out = piece;
        stream->avail_out = sizeof piece;
        int result = inflate(stream, Z_NO_FLUSH);
        stream->next_out = NULL;
        reader->is_within_member = result != Z_STREAM_END;
        if (result == Z_STREAM_END)
            result = inflateReset(stream);
        if (result == Z_MEM_ERROR)
            return lacks_memory(reader);
        if (!body_add(reader, slice_from(piece, sizeof piece - stream->avail_out)))
            return false;
        if (result != Z_OK && result != Z_BUF_ERROR)
            return http_reader_refuse(reader, 400,
                                      "the body is damaged, or not in its Content-Encoding");
    } while (stream->avail_in > 0 || (stream->avail_out == 0 && reader->is_within_member));
    return true;
}

static struct slice input_take(struct slice *input, size_t most)
{
    struct slice taken = slice_from(input->data, input->size < most ? input->size : most);
    *input = slice_from(input->data + taken.size, input->size - taken.size);
    return taken;
}

static bool data_read(struct http_reader *reader, struct slice *input)
{
    struct slice bytes = input_take(input, reader->bytes_left);
    reader->bytes_left -= bytes.size;
    if (reader->bytes_left == 0)
        reader->part = reader->is_chunked ? HTTP_AT_CHUNK_END : HTTP_AT_END;
    if (!http_digest_add(reader, bytes))
        return false;
    return reader->is_packed ? body_unpack(reader, bytes) : body_add(reader, bytes);
}

static bool chunk_begin(struct http_reader *reader, const char *line)
{
    const char *rest;
    if (!http_reader_announce(reader, line, 16, &rest))
        return false;
    rest += strspn(rest, " \t");
    reader->part = reader->bytes_left > 0 ? HTTP_AT_DATA : HTTP_AT_TRAILER;
    return *rest == '\0' || *rest == ';' ||
           http_reader_refuse(reader, 400, "the length of a chunk is no number");
}

/* ---- lines ---- */

static bool line_use(struct http_reader *reader, char *line)
{
    bool is_empty = *line == '\0';
    if (reader->part == HTTP_AT_REQUEST_LINE)
        return is_empty || http_head_begin(reader, line);
    if (reader->part == HTTP_AT_HEADER)
        return is_empty ? http_head_end(reader) : http_head_add(reader, line);
    if (reader->part == HTTP_AT_CHUNK_SIZE)
        return chunk_begin(reader, line);
    if (reader->part == HTTP_AT_CHUNK_END) {
        reader->part = HTTP_AT_CHUNK_SIZE;
        return is_empty || http_reader_refuse(reader, 400, "a chunk is longer than it says");
    }
    /* Trailers are dropped, because the request was judged without them. */
    if (is_empty)
        reader->part = HTTP_AT_END;
    return http_digest_trailer_check(reader, line);
}

static bool line_has_room(struct http_reader *reader, size_t size)
{
    if (reader->part == HTTP_AT_CHUNK_SIZE || reader->part == HTTP_AT_CHUNK_END)
        return reader->line.size + size <= CHUNK_LINE_BYTES_MAX ||
               http_reader_refuse(reader, 400, "the line between two chunks is too long");
    reader->head_bytes += size;
    return reader->head_bytes <= HTTP_HEAD_BYTES_MAX ||
           http_reader_refuse(reader, reader->part == HTTP_AT_REQUEST_LINE ? 414 : 431,
                              "the URL and the headers are above the limit of %d KiB",
                              HTTP_HEAD_BYTES_MAX >> 10);
}

static bool line_read(struct http_reader *reader, struct slice *input)
{
    enum { TLS_HANDSHAKE = 0x16 };
    struct text *line = &reader->line;
    if (reader->head_bytes == 0 && input->data[0] == TLS_HANDSHAKE)
        return http_reader_refuse(reader, 400, "this port has no TLS: use http://");
    const uint8_t *end = memchr(input->data, '\n', input->size);
    struct slice bytes =
        input_take(input, end == NULL ? SIZE_MAX : (size_t)(end - input->data) + 1);
    if (!line_has_room(reader, bytes.size))
        return false;
    text_add_bytes(line, bytes.data, bytes.size);
    if (line->failed)
        return lacks_memory(reader);
    if (end == NULL)
        return true;
    bool has_return = line->size > 1 && line->bytes[line->size - 2] == '\r';
    size_t size = line->size - 1 - has_return;
    line->bytes[size] = '\0';
    line->size = 0;
    /* A proxy that ends these lines elsewhere would see another request than we do. */
    if (strcspn(line->bytes, "\r") != size || (!has_return && reader->part > HTTP_AT_HEADER))
        return http_reader_refuse(reader, 400, "a line of the request has a stray CR, LF or NUL");
    return line_use(reader, line->bytes);
}

enum http_progress http_reader_feed(struct http_reader *reader, struct slice *input)
{
    while (reader->part != HTTP_AT_END) {
        enum http_part part = reader->part;
        if (input->size == 0)
            return HTTP_NEEDS_MORE;
        if (!(part == HTTP_AT_DATA ? data_read(reader, input) : line_read(reader, input)))
            return HTTP_IS_REFUSED;
        if (part == HTTP_AT_HEADER && reader->part != HTTP_AT_HEADER)
            return HTTP_HAS_HEAD;
    }
    if (reader->is_within_member) {
        (void)http_reader_refuse(reader, 400, "the packed body is cut short");
        return HTTP_IS_REFUSED;
    }
    if (!http_digest_end(reader))
        return HTTP_IS_REFUSED;
    text_done(&reader->line);
    if (reader->body.size > 0)
        reader->request->body = slice_from(reader->body.bytes, reader->body.size);
    return HTTP_IS_WHOLE;
}

void http_reader_done(struct http_reader *reader)
{
    if (reader->unpacker != NULL)
        (void)inflateEnd(reader->unpacker);
    memory_free(reader->unpacker);
    http_digest_free(reader);
    text_done(&reader->line);
    text_done(&reader->target);
    text_done(&reader->authority);
    text_done(&reader->headers);
    text_done(&reader->body);
}
