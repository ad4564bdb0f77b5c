/* SPDX-License-Identifier: Apache-2.0 */
/* jansson 2.14 ignores a refused allocation while it collects a token: it drops a byte and goes on,
 * so it may return another string than the text has. Its parser therefore never sees a refusal. It
 * allocates from an arena, and a refusal jumps out of it. */
#include "base/json_document.h"

#include "base/json_walk.h"
#include "base/memory.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

struct parsing {
    struct arena *arena;
    jmp_buf exit;
};

enum { EXIT_NO_MEMORY = 1, EXIT_TOO_LARGE };

static _Thread_local struct parsing *parsing; /* NULL outside json_document_parse. */

static void *heap_allocate(size_t size)
{
    if (parsing == NULL)
        return memory_allocate_raw(size);
    struct arena *arena = parsing->arena;
    void *block = arena_allocate(arena, size);
    if (block == NULL)
        longjmp(parsing->exit,
                arena->used_bytes + size > arena->limit_bytes ? EXIT_TOO_LARGE : EXIT_NO_MEMORY);
    return block;
}

static void heap_free(void *block)
{
    if (parsing == NULL)
        memory_free(block);
}

/* Runs before any thread can use jansson. */
__attribute__((constructor)) static void heap_set(void)
{
    json_set_alloc_funcs(heap_allocate, heap_free);
}

/* jansson recurses, and its own limit is fixed at 2048. */
static bool is_deeper(struct slice text, uint32_t depth_max)
{
    int64_t depth = 0;
    while (text.size > 0 && depth <= depth_max) {
        struct slice token = json_token_take(&text);
        uint8_t byte = token.size == 1 ? token.data[0] : 0;
        depth += (byte == '[' || byte == '{') - (byte == ']' || byte == '}');
    }
    return depth > depth_max;
}

__attribute__((format(printf, 2, 3))) static enum error refuse(struct json_document *document,
                                                               const char *format, ...)
{
    va_list values;
    va_start(values, format);
    document->problem = (json_error_t){.line = 1, .column = 1};
    (void)vsnprintf(document->problem.text, sizeof document->problem.text, format, values);
    va_end(values);
    return ERROR_MALFORMED;
}

enum error json_document_parse(struct slice text, size_t flags, uint32_t depth_max,
                               struct arena *arena, struct json_document *ret_document)
{
    struct parsing here = {.arena = arena};
    ret_document->root = NULL;
    /* jansson skips a NUL behind a number or a word. */
    if (text.size > 0 && memchr(text.data, '\0', text.size) != NULL)
        return refuse(ret_document, "the text has a NUL byte");
    if (is_deeper(text, depth_max))
        return refuse(ret_document, "arrays and objects are nested too deeply; the limit is %d",
                      (int)depth_max);
    switch (setjmp(here.exit)) {
    case EXIT_NO_MEMORY:
        parsing = NULL;
        return ERROR_OUT_OF_MEMORY;
    case EXIT_TOO_LARGE:
        parsing = NULL;
        return refuse(ret_document,
                      "the document is too large: parsing may take %zu bytes of memory",
                      arena->limit_bytes);
    }
    parsing = &here;
    ret_document->root = json_loadb(text.size == 0 ? "" : (const char *)text.data, text.size, flags,
                                    &ret_document->problem);
    parsing = NULL;
    return ret_document->root == NULL ? ERROR_MALFORMED : ERROR_NONE;
}

bool json_equals(const json_t *value, struct slice text)
{
    return json_is_string(value) &&
           slice_equals(slice_from(json_string_value(value), json_string_length(value)), text);
}

bool json_text(const json_t *value, char *ret_text, size_t size)
{
    const char *text = json_string_value(value);
    size_t length = json_string_length(value);
    if (text == NULL || length >= size || strlen(text) != length)
        return false;
    memcpy(ret_text, text, length + 1);
    return true;
}
