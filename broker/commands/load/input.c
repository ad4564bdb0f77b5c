/* SPDX-License-Identifier: Apache-2.0 */
/* Decodes by itself, because iconv(3) loads modules that a container or an archive may lack. */
#include "commands/load/input.h"

#include "base/assertion.h"
#include "base/descriptor_write.h"
#include "base/memory.h"
#include "base/text.h"

#include <errno.h>
#include <fcntl.h>
#include <isa-l/crc64.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* A byte of the file becomes at most three. Only a long row touches more than the first pages. */
enum { RAW_BYTES = LOAD_READ_BYTES + 4, WINDOW_BYTES = LOAD_ROW_BYTES_MAX + 3 * RAW_BYTES + 1 };
enum { NO_CHARACTER = 0xff, HEAD_BYTES = 16 }; /* UTF-8 has no such byte. */

const char *const load_encoding_names[LOAD_ENCODINGS] = {"UTF-8", "UTF-16LE", "UTF-16BE",
                                                         "Windows-1252"};

bool input_refuse(struct load_input *input, int64_t line, const char *format, ...)
{
    char *out = input->problem;
    va_list values;
    if (input_has_failed(input))
        return false;
    int size = line > 0 ? snprintf(out, LOAD_PROBLEM_BYTES, "%.300s, line %lld: ", input->name,
                                   (long long)line)
                        : snprintf(out, LOAD_PROBLEM_BYTES, "%.300s: ", input->name);
    va_start(values, format);
    (void)vsnprintf(out + size, LOAD_PROBLEM_BYTES - (size_t)size, format, values);
    va_end(values);
    return false;
}

/* ---- encodings ---- */

static uint8_t *character_put(uint8_t *out, uint32_t code)
{
    static const uint8_t leads[] = {0, 0xc0, 0xe0, 0xf0};
    int more = (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);
    *out++ = (uint8_t)(leads[more] | code >> 6 * more);
    while (more-- > 0)
        *out++ = (uint8_t)(0x80 | (code >> 6 * more & 0x3f));
    return out;
}

static uint8_t *windows_1252_decode(struct load_input *input, uint8_t *out)
{
    /* The other bytes are those of Unicode. */
    static const uint16_t from_0x80[32] = {
        0x20ac, 0,      0x201a, 0x0192, 0x201e, 0x2026, 0x2020, 0x2021, 0x02c6, 0x2030, 0x0160,
        0x2039, 0x0152, 0,      0x017d, 0,      0,      0x2018, 0x2019, 0x201c, 0x201d, 0x2022,
        0x2013, 0x2014, 0x02dc, 0x2122, 0x0161, 0x203a, 0x0153, 0,      0x017e, 0x0178};
    for (size_t i = 0; i < input->raw_size; i++) {
        uint8_t byte = input->raw[i];
        uint32_t code = byte >= 0x80 && byte < 0xa0 ? from_0x80[byte - 0x80] : byte;
        if (code == 0)
            *out++ = NO_CHARACTER;
        else
            out = character_put(out, code);
    }
    input->raw_size = 0;
    return out;
}

static uint32_t unit_at(const struct load_input *input, size_t at)
{
    bool is_big = input->encoding == LOAD_UTF16_BE;
    return (uint32_t)input->raw[at + !is_big] << 8 | input->raw[at + is_big];
}

/* A lone surrogate becomes three bytes that are no UTF-8. */
static uint8_t *utf16_decode(struct load_input *input, uint8_t *out)
{
    size_t at = 0;
    for (; at + 2 <= input->raw_size; at += 2) {
        uint32_t code = unit_at(input, at);
        bool is_high = (code & 0xfc00) == 0xd800;
        if (is_high && at + 4 > input->raw_size)
            break;
        if (is_high && (unit_at(input, at + 2) & 0xfc00) == 0xdc00) {
            at += 2;
            code = 0x10000 + ((code & 0x3ff) << 10 | (unit_at(input, at) & 0x3ff));
        }
        out = character_put(out, code);
    }
    input->raw_size -= at;
    memmove(input->raw, input->raw + at, input->raw_size);
    if (input->is_whole && input->raw_size > 0)
        *out++ = NO_CHARACTER;
    return out;
}

bool input_check_text(struct load_input *input, int64_t line, struct slice row)
{
    if (memchr(row.data, '\0', row.size) != NULL)
        return input_refuse(input, line, "there is a NUL byte, so this is no text");
    if (text_is_utf8(row))
        return true;
    if (input->encoding != LOAD_UTF8 || input->mark_bytes > 0)
        return input_refuse(input, line, "the text is not %s",
                            load_encoding_names[input->encoding]);
    return input_refuse(input, line,
                        "the text is not UTF-8. For Latin-1, or Excel's CSV in Western languages, "
                        "add --encoding windows-1252. Convert other encodings with iconv");
}

/* ---- reading ---- */

static bool bytes_read(struct load_input *input, uint8_t *out, size_t size, size_t *ret_size)
{
    int status, count = gzread(input->file, out, (unsigned)size), number = errno;
    (void)gzerror(input->file, &status);
    *ret_size = count < 0 ? 0 : (size_t)count;
    input->crc = crc64_ecma_refl(input->crc, out, *ret_size);
    if (status == Z_OK)
        return true;
    return input_refuse(input, 0, "%s",
                        status == Z_ERRNO       ? strerror(number)
                        : status == Z_MEM_ERROR ? "out of memory"
                        : status == Z_BUF_ERROR ? "the gzip file is cut off"
                                                : "the gzip file is damaged");
}

bool input_more(struct load_input *input)
{
    size_t held = input_held(input), size;
    ASSERT(held <= LOAD_ROW_BYTES_MAX && !input->is_whole);
    uint8_t *out = (uint8_t *)memmove(input->window, input->at, held) + held;
    /* The reader begins its row again, so the text doubles to keep that work linear. */
    const uint8_t *enough =
        input->window + (held < LOAD_ROW_BYTES_MAX / 2 ? 2 * held : LOAD_ROW_BYTES_MAX);
    bool is_plain = input->encoding == LOAD_UTF8, is_read = true;
    while (is_read && out <= enough && !input->is_whole) {
        is_read = bytes_read(input, is_plain ? out : input->raw + input->raw_size,
                             input->read_bytes, &size);
        input->is_whole = is_read && size == 0;
        input->raw_size += is_plain ? 0 : size;
        out = is_plain                               ? out + size
              : input->encoding == LOAD_WINDOWS_1252 ? windows_1252_decode(input, out)
                                                     : utf16_decode(input, out);
    }
    *out = '\0';
    input->at = input->window;
    input->end = out;
    return is_read;
}

int input_peek(struct load_input *input)
{
    if (input->at == input->end && !input->is_whole && !input_more(input))
        return -1;
    return input->at < input->end ? *input->at : -1;
}

void input_drop_end_marks(struct load_input *input)
{
    while (input->is_whole && input->end > input->at && input->end[-1] == LOAD_CTRL_Z)
        input->window[--input->end - input->window] = '\0';
}

bool input_skip_lines(struct load_input *input, int64_t count)
{
    for (int byte; count > 0 && (byte = input_peek(input)) >= 0;) {
        input->at++;
        if (byte == '\n' || (byte == '\r' && input_peek(input) != '\n')) {
            input->line++;
            count--;
        }
    }
    return !input_has_failed(input);
}

bool input_rewind(struct load_input *input)
{
    size_t size;
    input->at = input->end = input->window;
    input->window[0] = '\0';
    input->raw_size = 0;
    input->crc = 0;
    input->line = 1;
    input->is_whole = false;
    if (gzrewind(input->file) != 0)
        return input_refuse(input, 0, "it cannot be read again");
    return bytes_read(input, input->raw, input->mark_bytes, &size);
}

int64_t input_position(const struct load_input *input)
{
    return gzoffset(input->file);
}

bool input_check_unchanged(struct load_input *input)
{
    struct stat now;
    if (fstat(input->descriptor, &now) != 0)
        return input_refuse(input, 0, "%s", strerror(errno));
    return (now.st_size == input->opened.st_size &&
            now.st_mtim.tv_sec == input->opened.st_mtim.tv_sec &&
            now.st_mtim.tv_nsec == input->opened.st_mtim.tv_nsec) ||
           input_refuse(input, 0, "the file has changed while it was read");
}

/* ---- opening ---- */

static bool begins_with(struct slice head, const char *start, size_t size)
{
    return head.size >= size && memcmp(head.data, start, size) == 0;
}

#define BEGINS_WITH(head, start) begins_with(head, start, sizeof(start) - 1)
#define KIND(start, words)                                                                         \
    {                                                                                              \
        start, sizeof(start) - 1, words                                                            \
    }

static bool kind_check(struct load_input *input, struct slice head)
{
    static const struct {
        const char *start;
        size_t size;
        const char *words;
    } others[] = {
        KIND("PK\3\4", "a workbook or a ZIP archive. Save the sheet as CSV, or unpack the file"),
        KIND("\xd0\xcf\x11\xe0", "a workbook of Excel. Save the sheet as CSV"),
        KIND("PAR1\x15", "a Parquet file. Export it as CSV or JSON"),
        KIND("SQLite format 3", "a database of SQLite. Export a table as CSV or JSON"),
        KIND("%PDF-", "a PDF file. Export the data as CSV or JSON"),
        KIND("\x28\xb5\x2f\xfd", "compressed with zstd. Unpack it first"),
        KIND("\3757zXZ", "compressed with xz. Unpack it first"),
        KIND("BZh91AY", "compressed with bzip2. Unpack it first"),
        KIND("\xff\xfe\0\0", "UTF-32. Convert it with iconv -f utf-32 -t utf-8"),
        KIND("\0\0\xfe\xff", "UTF-32. Convert it with iconv -f utf-32 -t utf-8"),
    };
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        if (begins_with(head, others[i].start, others[i].size))
            return input_refuse(input, 0, "this is %s", others[i].words);
    }
    return true;
}

static void encoding_find(struct load_input *input, struct slice head)
{
    const uint8_t *bytes = head.data;
    if (BEGINS_WITH(head, "\xef\xbb\xbf")) {
        input->encoding = LOAD_UTF8;
        input->mark_bytes = 3;
    } else if (BEGINS_WITH(head, "\xff\xfe") || BEGINS_WITH(head, "\xfe\xff")) {
        input->encoding = bytes[0] == 0xff ? LOAD_UTF16_LE : LOAD_UTF16_BE;
        input->mark_bytes = 2;
    } else if (head.size >= 4 && (bytes[0] == 0) != (bytes[1] == 0) &&
               (bytes[0] == 0) == (bytes[2] == 0) && (bytes[1] == 0) == (bytes[3] == 0)) {
        input->encoding = bytes[0] == 0 ? LOAD_UTF16_BE : LOAD_UTF16_LE;
    }
}

/* The file is read twice. /tmp may lie in memory. */
static bool pipe_copy(struct load_input *input)
{
    const char *directory = getenv("TMPDIR");
    char path[PATH_MAX];
    if (directory == NULL || directory[0] == '\0')
        directory = "/var/tmp";
    (void)snprintf(path, sizeof path, "%s/topicfs-load-XXXXXX", directory);
    int copy = mkostemp(path, O_CLOEXEC), source = input->descriptor;
    bool is_copied = copy >= 0 && unlink(path) == 0;
    bool is_uncached = false;
    ssize_t size = 0;
    for (uint64_t at = 0; is_copied && (size = read(source, input->raw, LOAD_READ_BYTES)) > 0;
         at += (uint64_t)size) {
        const struct slice part = slice_from(input->raw, (size_t)size);
        is_copied = descriptor_write(copy, &is_uncached, at, &part, 1) == size;
    }
    if (size < 0)
        (void)input_refuse(input, 0, "%s", strerror(errno));
    else if (!is_copied || fstat(copy, &input->opened) != 0)
        (void)input_refuse(input, 0, "cannot keep a copy in %s: %s. Name another place in TMPDIR",
                           directory, strerror(errno));
    (void)close(source);
    input->descriptor = copy;
    return !input_has_failed(input);
}

bool input_open(struct load_input *input, int descriptor)
{
    uint8_t head[HEAD_BYTES];
    size_t size;
    ASSERT(input->read_bytes > 0 && input->read_bytes <= LOAD_READ_BYTES);
    input->descriptor = descriptor;
    if (descriptor < 0 || fstat(descriptor, &input->opened) != 0)
        return input_refuse(input, 0, "%s", strerror(errno));
    input->window = memory_allocate_raw(WINDOW_BYTES);
    input->raw = memory_allocate_raw(RAW_BYTES);
    if (input->window == NULL || input->raw == NULL)
        return input_refuse(input, 0, "out of memory");
    if (!S_ISREG(input->opened.st_mode) && !pipe_copy(input))
        return false;
    input->file = gzdopen(input->descriptor, "rb");
    if (input->file == NULL)
        return input_refuse(input, 0, "out of memory");
    if (!bytes_read(input, head, sizeof head, &size))
        return false;
    input->is_gzip = !gzdirect(input->file);
    encoding_find(input, slice_from(head, size));
    return kind_check(input, slice_from(head, size)) && input_rewind(input);
}

void input_close(struct load_input *input)
{
    if (input->file != NULL)
        (void)gzclose_r(input->file);
    else if (input->descriptor >= 0)
        (void)close(input->descriptor);
    memory_free(input->window);
    memory_free(input->raw);
}
