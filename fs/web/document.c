/* SPDX-License-Identifier: Apache-2.0 */
/* What the path, the query and the Content-Type say about a body. */
#include "fs/web/document.h"

#include "base/typed_text.h"
#include "fs/web/syntax.h"
#include "schema/json_print.h"
#include "schema/json_scan.h"

#include <fnmatch.h>
#include <stdio.h>

/* ---- the file ---- */

struct place {
    /* Other files take a whole value, or check their own format. */
    enum { PLACE_OTHER, PLACE_VALUES, PLACE_JSON_VIEW, PLACE_KV_VIEW } kind;
    struct slice topic, file;
};

static bool is_number(struct slice name)
{
    int64_t number;
    return decimal_take(&name, &number) && name.size == 0;
}

static struct place place_of(const char *path)
{
    struct slice names[4];
    size_t count = 0;
    while (*path != '\0' && count < 4) {
        struct slice name = slice_from(path, strcspn(path, "/"));
        path += name.size + (path[name.size] == '/');
        if (name.size > 0 && !slice_equals_text(name, "."))
            names[count++] = name;
    }
    if (count < 2 || count > 3 || names[0].data[0] == '.')
        return (struct place){.kind = PLACE_OTHER};
    struct place place = {PLACE_OTHER, names[0], names[count - 1]};
    if (count == 2 && (is_number(place.file) || slice_equals_text(place.file, ".all")))
        place.kind = PLACE_VALUES;
    else if (slice_equals_text(names[1], ".kv"))
        place.kind = PLACE_KV_VIEW;
    else if (slice_equals_text(names[1], ".json") || slice_equals_text(names[1], ".parsed") ||
             slice_equals_text(names[1], ".decoded"))
        place.kind = PLACE_JSON_VIEW;
    return place;
}

/* ---- the type ---- */

enum declared {
    DECLARED_NOTHING,
    DECLARED_LINES,
    DECLARED_BYTES,
    DECLARED_JSON,
    DECLARED_DOCUMENT
};

static const char *type_of(const struct http_request *http)
{
    struct slice type = http_request_header(http, "Content-Type");
    return slice_is_null(type) ? "" : (const char *)type.data;
}

static enum declared declared_by(const struct http_request *http)
{
    /* The first match counts. */
    static const struct {
        const char *pattern;
        enum declared declared;
    } rows[] = {
        {"application/x-www-form-urlencoded", DECLARED_NOTHING}, /* This is curl's default. */
        {"*[/+-]@(ndjson|ldjson|jsonl|jsonlines|json-lines|json-seq)", DECLARED_LINES},
        {"application/@(csv|text|logplex-1)", DECLARED_LINES},
        {"*[/+-]json", DECLARED_JSON},
        {"*[/+.-]@(html|xml|yaml|toml|markdown|calendar|vcard|css|javascript|rtf|pdf)",
         DECLARED_DOCUMENT},
        {"*[/+.-]@(protobuf|proto|avro|cbor|msgpack|bson|zip|gzip)", DECLARED_DOCUMENT},
        {"@(image|audio|video|font|model|message|multipart|avro)/*", DECLARED_DOCUMENT},
        {"text/*", DECLARED_LINES},
        {"[a-z]*/*", DECLARED_BYTES}, /* Like octet-stream, an unknown type declares nothing. */
    };
    char name[128];
    (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(type_of(http), "; \t"), type_of(http));
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        if (fnmatch(rows[i].pattern, name, FNM_CASEFOLD | FNM_EXTMATCH) == 0)
            return rows[i].declared;
    }
    return DECLARED_NOTHING;
}

/* In these charsets the byte of a newline is only a part of a character. */
static bool has_wide_charset(const struct http_request *http)
{
    const char *charset = strcasestr(type_of(http), "charset=");
    return charset != NULL &&
           (strcasestr(charset, "utf-16") != NULL || strcasestr(charset, "utf-32") != NULL ||
            strcasestr(charset, "ucs-") != NULL);
}

/* ---- the bytes ---- */

static bool is_one_line(struct slice body)
{
    return body.size == 0 || memchr(body.data, '\n', body.size - 1) == NULL;
}

/* Logs have tabs, colours and old charsets, but no other control characters. */
static bool is_text(struct slice body)
{
    for (size_t i = 0; i < body.size; i++) {
        uint8_t byte = body.data[i];
        if (byte < ' ' && byte != '\t' && byte != '\n' && byte != '\r' && byte != '\033')
            return false;
    }
    return true;
}

/* FIX and Hive separate fields by control characters. Protobuf and Avro can be UTF-8 too, but they
 * mostly begin with such a character. */
static bool is_delimited_text(struct slice body)
{
    return body.size > 0 && body.data[0] >= ' ' && memchr(body.data, '\0', body.size) == NULL &&
           text_is_utf8(body);
}

#define AS_ONE_RECORD "post it to a partition with ?record to keep it as one record"

/* Returns why a body that begins as a well-known binary file does is not lines, or NULL. */
static const char *signature_reason(struct slice body)
{
    static const struct {
        const char *signature, *reason;
    } rows[] = {
        {"\x89PNG\r\n", "the body is a PNG image: " AS_ONE_RECORD},
        {"\xff\xd8\xff", "the body is a JPEG image: " AS_ONE_RECORD},
        {"GIF89a", "the body is a GIF image: " AS_ONE_RECORD},
        {"%PDF-", "the body is a PDF file: " AS_ONE_RECORD},
        {"PK\x03\x04", "the body is a zip archive: " AS_ONE_RECORD},
        {"PAR1\x15", "the body is a Parquet file: " AS_ONE_RECORD},
        {"Obj\x01\x04", "the body is an Avro file: " AS_ONE_RECORD},
        {"\x28\xb5\x2f\xfd", "the body is zstd: unpack it, or " AS_ONE_RECORD},
        {"\3757zXZ", "the body is xz: unpack it, or " AS_ONE_RECORD},
        {"\xff\xfe", "the body is UTF-16: send UTF-8, or " AS_ONE_RECORD},
        {"\xfe\xff", "the body is UTF-16: send UTF-8, or " AS_ONE_RECORD},
    };
    struct slice rest = body;
    if (prefix_take(&rest, "\x1f\x8b"))
        return "the body is gzip: send Content-Encoding: gzip to have it unpacked, "
               "or " AS_ONE_RECORD;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        /* Text may begin with the same bytes, and a single line is not cut. */
        if (prefix_take(&rest, rows[i].signature))
            return is_text(body) || is_one_line(body) ? NULL : rows[i].reason;
    }
    return NULL;
}

/* Returns the number of the first line that is neither blank nor JSON, or 0. */
static size_t first_line_without_json(struct slice rest)
{
    struct json_counts counts;
    struct schema_problem problem;
    rest = typed_without_mark(rest);
    for (size_t number = 1; rest.size > 0; number++) {
        const uint8_t *end = memchr(rest.data, '\n', rest.size);
        size_t size = end == NULL ? rest.size : (size_t)(end - rest.data) + 1;
        struct slice line = typed_trim(slice_from(rest.data, size));
        if (line.size > 0 && json_scan(line, SCHEMA_DEPTH_MAX, &counts, &problem) != ERROR_NONE)
            return number;
        rest = slice_from(rest.data + size, rest.size - size);
    }
    return 0;
}

/* ---- indented JSON without a type ---- */

static bool begins_with_bracket(struct slice body)
{
    body = typed_trim(typed_without_mark(body));
    return body.size > 0 && (body.data[0] == '{' || body.data[0] == '[');
}

/* Takes the lines of one document off a trimmed text. Within a document, an opening bracket never
 * follows a closing one. */
static struct slice document_take(struct slice *rest)
{
    const uint8_t *first = rest->data, *end = first + rest->size;
    for (const uint8_t *newline; (newline = memchr(rest->data, '\n', rest->size)) != NULL;) {
        struct slice document = typed_trim(slice_from(first, (size_t)(newline - first)));
        *rest = typed_trim(slice_from(newline + 1, (size_t)(end - newline - 1)));
        if ((slice_ends_with(document, "}") || slice_ends_with(document, "]")) &&
            begins_with_bracket(*rest))
            return document;
    }
    *rest = SLICE_EMPTY;
    return slice_from(first, (size_t)(end - first));
}

/* Gives a line for each document, if the body has only JSON objects and arrays, and one of them
 * spans several lines. Otherwise `lines` stays empty. */
static enum error indented_join(struct slice body, struct text *lines)
{
    struct schema_problem problem;
    bool is_indented = false;
    if (!begins_with_bracket(body))
        return ERROR_NONE;
    body = typed_trim(typed_without_mark(body));
    for (struct slice rest = body; rest.size > 0 && !is_indented;)
        is_indented = !is_one_line(document_take(&rest));
    while (is_indented && body.size > 0) {
        enum error error = json_compact(document_take(&body), lines, &problem);
        if (error != ERROR_NONE) {
            text_done(lines);
            return error;
        }
        json_print_word(lines, "\n");
    }
    return lines->failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

/* ---- converting ---- */

static int refuse(char ret_reason[DOCUMENT_REASON_BYTES], int status, const char *reason)
{
    (void)snprintf(ret_reason, DOCUMENT_REASON_BYTES, "%s; nothing is stored", reason);
    return status;
}

static int record_write(const struct http_request *http, char path[FILES_PATH_BYTES_MAX + 1],
                        struct text *line, char ret_reason[DOCUMENT_REASON_BYTES])
{
    char view[FILES_PATH_BYTES_MAX + 1];
    struct place place = place_of(path);
    struct slice key = http_request_parameter(http, "key");
    if (place.kind != PLACE_VALUES)
        return refuse(ret_reason, 400, "a body that is one record goes to TOPIC/N or TOPIC/.all");
    (void)prefix_take(&place.file, ".");
    if (snprintf(view, sizeof view, "%.*s/.json/%.*s", SLICE_PRINT(place.topic),
                 SLICE_PRINT(place.file)) > FILES_PATH_BYTES_MAX)
        return refuse(ret_reason, 400, "the topic's name is too long");
    memcpy(path, view, strlen(view) + 1);
    json_print_word(line, "{\"payload_b64\":");
    json_print_base64(line, http->body);
    if (!slice_is_null(key)) {
        json_print_word(line, ",\"key_b64\":");
        json_print_base64(line, key);
    }
    json_print_word(line, "}\n");
    return line->failed ? refuse(ret_reason, 503, "the node is out of memory") : 0;
}

/* A document loses its blanks, so that it is also one line for those who read the file. */
static int json_convert(struct slice body, const struct place *place, struct text *line,
                        char ret_reason[DOCUMENT_REASON_BYTES])
{
    struct schema_problem problem;
    enum error error = json_compact(typed_without_mark(body), line, &problem);
    if (error == ERROR_OUT_OF_MEMORY)
        return refuse(ret_reason, 503, "the node is out of memory");
    if (error == ERROR_NONE || place->kind != PLACE_VALUES)
        return 0; /* A view checks its lines itself. */
    size_t wrong_line = first_line_without_json(body);
    if (wrong_line == 0)
        return 0;
    (void)snprintf(ret_reason, DOCUMENT_REASON_BYTES,
                   "the body is neither one JSON document (%.150s) nor JSON lines (line %zu); "
                   "nothing is stored. Send other lines as text/plain, or one record with ?record",
                   problem.reason, wrong_line);
    return 400;
}

static bool asks_for_record(const struct http_request *http)
{
    return !slice_is_null(http_request_parameter(http, "record"));
}

/* Returns the reason for refusing a file that would be cut into fragments, or NULL. */
static const char *undeclared_format(const struct http_request *http, const char *path)
{
    const char *reason = signature_reason(http->body);
    if (reason == NULL || asks_for_record(http))
        return NULL;
    struct place place = place_of(path);
    enum declared declared = declared_by(http);
    if (place.kind == PLACE_VALUES)
        return declared == DECLARED_BYTES || declared == DECLARED_DOCUMENT ? NULL : reason;
    return place.kind != PLACE_OTHER ? reason : NULL;
}

bool document_is_possible(const struct http_request *http, const char *path)
{
    enum { SHORT_BYTES = 4096 };
    struct slice body = http->body;
    if (asks_for_record(http) || undeclared_format(http, path) != NULL)
        return true;
    if (body.size == 0 || place_of(path).kind == PLACE_OTHER)
        return false;
    if (body.size <= SHORT_BYTES && is_one_line(body) && is_text(body))
        return has_wide_charset(http);
    enum declared declared = declared_by(http);
    return has_wide_charset(http) ||
           (declared == DECLARED_NOTHING ? begins_with_bracket(body) : declared != DECLARED_LINES);
}

int document_convert(const struct http_request *http, char path[FILES_PATH_BYTES_MAX + 1],
                     struct text *line, char ret_reason[DOCUMENT_REASON_BYTES])
{
    struct slice body = http->body;
    struct place place = place_of(path);
    enum declared declared = declared_by(http);
    const char *reason = undeclared_format(http, path);
    if (reason != NULL)
        return refuse(ret_reason, 415, reason);
    if (asks_for_record(http) || (has_wide_charset(http) && declared == DECLARED_DOCUMENT))
        return record_write(http, path, line, ret_reason);
    if (has_wide_charset(http))
        return refuse(ret_reason, 415,
                      "this charset cannot be cut into lines: send UTF-8, or add ?record");
    if (declared == DECLARED_JSON)
        return is_one_line(body) ? 0 : json_convert(body, &place, line, ret_reason);
    if (place.kind == PLACE_VALUES && declared == DECLARED_NOTHING &&
        indented_join(body, line) == ERROR_OUT_OF_MEMORY)
        return refuse(ret_reason, 503, "the node is out of memory");
    if (line->size > 0 || declared == DECLARED_NOTHING)
        return 0;
    bool is_lines =
        declared == DECLARED_BYTES
            ? place.kind != PLACE_VALUES || is_text(body) || is_delimited_text(body)
            : (is_one_line(body) && is_text(body)) || first_line_without_json(body) == 0;
    return is_lines ? 0 : record_write(http, path, line, ret_reason);
}
