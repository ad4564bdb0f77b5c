/* SPDX-License-Identifier: Apache-2.0 */
/* expat's callbacks, and the document of an error. */
#include "s3/xml.h"

#include <limits.h>

struct reader {
    const struct libraries *libraries;
    XML_Parser parser;
    xml_visitor *visit;
    void *context;
    enum error error;
    char path[256];
    size_t text_size;
    char text[XML_TEXT_BYTES];
};

static void stop(struct reader *reader, enum error error)
{
    if (error == ERROR_NONE || reader->error != ERROR_NONE)
        return;
    reader->error = error;
    (void)reader->libraries->StopParser(reader->parser, XML_FALSE);
}

static void on_start(void *context, const char *name, const char **attributes)
{
    (void)attributes;
    struct reader *reader = context;
    size_t used = strlen(reader->path), room = sizeof reader->path - used;
    reader->text_size = 0;
    if ((size_t)snprintf(reader->path + used, room, "/%s", name) >= room)
        stop(reader, ERROR_MALFORMED);
}

static void on_text(void *context, const char *text, int size)
{
    struct reader *reader = context;
    if ((size_t)size >= sizeof reader->text - reader->text_size) {
        stop(reader, ERROR_MALFORMED);
        return;
    }
    memcpy(reader->text + reader->text_size, text, (size_t)size);
    reader->text_size += (size_t)size;
}

static void on_end(void *context, const char *name)
{
    struct reader *reader = context;
    if (reader->error != ERROR_NONE)
        return;
    reader->text[reader->text_size] = '\0';
    stop(reader, reader->visit(reader->context, reader->path, reader->text));
    reader->path[strlen(reader->path) - strlen(name) - 1] = '\0';
    reader->text_size = 0;
}

/* Entities could make a small document large. */
static void on_doctype(void *context, const char *name, const char *system, const char *public,
                       int has_subset)
{
    (void)name, (void)system, (void)public, (void)has_subset;
    stop(context, ERROR_MALFORMED);
}

enum error xml_read(const struct libraries *libraries, struct slice document, xml_visitor *visit,
                    void *context)
{
    struct reader reader = {.libraries = libraries, .visit = visit, .context = context};
    if (document.size > INT_MAX)
        return ERROR_MALFORMED;
    reader.parser = libraries->ParserCreate(NULL);
    if (reader.parser == NULL)
        return ERROR_OUT_OF_MEMORY;
    libraries->SetUserData(reader.parser, &reader);
    libraries->SetElementHandler(reader.parser, on_start, on_end);
    libraries->SetCharacterDataHandler(reader.parser, on_text);
    libraries->SetStartDoctypeDeclHandler(reader.parser, on_doctype);
    if (libraries->Parse(reader.parser, (const char *)document.data, (int)document.size,
                         XML_TRUE) != XML_STATUS_OK &&
        reader.error == ERROR_NONE)
        reader.error = libraries->GetErrorCode(reader.parser) == XML_ERROR_NO_MEMORY
                           ? ERROR_OUT_OF_MEMORY
                           : ERROR_MALFORMED;
    libraries->ParserFree(reader.parser);
    return reader.error;
}

void printable_copy(char *out, size_t size, const char *text)
{
    for (; size > 1 && *text != '\0'; size--, text++)
        *out++ = (char)(*text < ' ' || *text > '~' || *text == '"' || *text == '\\' ? '?' : *text);
    *out = '\0';
}

/* Other elements may repeat the request, with its session token. */
static enum error refusal_visit(void *context, const char *path, char *text)
{
    struct xml_refusal *refusal = context;
    if (strcmp(path, "/Error/Code") == 0 || strcmp(path, "/ErrorResponse/Error/Code") == 0)
        printable_copy(refusal->code, sizeof refusal->code, text);
    else if (strcmp(path, "/Error/Message") == 0 ||
             strcmp(path, "/ErrorResponse/Error/Message") == 0)
        printable_copy(refusal->message, sizeof refusal->message, text);
    else if (strcmp(path, "/Error/Region") == 0)
        printable_copy(refusal->region, sizeof refusal->region, text);
    return ERROR_NONE;
}

struct xml_refusal xml_refusal_of(const struct libraries *libraries, struct slice document)
{
    struct xml_refusal refusal = {0};
    /* The part before a flaw still tells the reason. */
    (void)xml_read(libraries, document, refusal_visit, &refusal);
    return refusal;
}
