/* SPDX-License-Identifier: Apache-2.0 */
/* Compiling and matching with PCRE2, within limits. */
#include "base/regex.h"

#include "base/memory.h"

enum { HEAP_KIB_MAX = 16 << 10 };

/* PCRE2 keeps two lists of states with three numbers each, behind a header of two numbers. */
enum { WORKSPACE_PER_STATE = 6, WORKSPACE_HEADER = 2 };

static void *heap_allocate(size_t size, void *context)
{
    (void)context;
    return memory_allocate_raw(size);
}

static void heap_free(void *block, void *context)
{
    (void)context;
    memory_free(block);
}

static pcre2_general_context *heap_new(void)
{
    return pcre2_general_context_create(heap_allocate, heap_free, NULL);
}

enum error regex_compile(struct slice text, uint32_t options, pcre2_code **ret_code,
                         char ret_why[REGEX_WHY_BYTES])
{
    int code = PCRE2_ERROR_HEAP_FAILED;
    PCRE2_SIZE at = 0;
    pcre2_general_context *heap = heap_new();
    pcre2_compile_context *context = heap == NULL ? NULL : pcre2_compile_context_create(heap);
    options |= PCRE2_UTF | PCRE2_NEVER_BACKSLASH_C;
    *ret_code =
        context == NULL ? NULL : pcre2_compile(text.data, text.size, options, &code, &at, context);
    pcre2_compile_context_free(context);
    pcre2_general_context_free(heap);
    if (*ret_code != NULL)
        return ERROR_NONE;
    (void)pcre2_get_error_message(code, (PCRE2_UCHAR *)ret_why, REGEX_WHY_BYTES);
    return code == PCRE2_ERROR_HEAP_FAILED ? ERROR_OUT_OF_MEMORY : ERROR_INVALID_REGULAR_EXPRESSION;
}

pcre2_match_context *regex_limits_new(uint32_t steps_max)
{
    pcre2_general_context *heap = heap_new();
    pcre2_match_context *limits = heap == NULL ? NULL : pcre2_match_context_create(heap);
    pcre2_general_context_free(heap);
    if (limits != NULL) {
        (void)pcre2_set_match_limit(limits, steps_max);
        (void)pcre2_set_heap_limit(limits, HEAP_KIB_MAX);
    }
    return limits;
}

/* A result of 0 is a match too: it only says that the match data had no place for all of it. */
static enum error verdict(int result, bool *ret_matches)
{
    *ret_matches = result >= 0;
    if (result >= 0 || result == PCRE2_ERROR_NOMATCH)
        return ERROR_NONE;
    return result == PCRE2_ERROR_NOMEMORY ? ERROR_OUT_OF_MEMORY : ERROR_TOO_LARGE;
}

static const uint8_t *subject_bytes(struct slice subject)
{
    return subject.size == 0 ? (const uint8_t *)"" : subject.data;
}

enum error regex_match(const pcre2_code *code, pcre2_match_context *limits, struct slice subject,
                       bool *ret_matches)
{
    int result = PCRE2_ERROR_NOMEMORY;
    pcre2_match_data *data = pcre2_match_data_create_from_pattern(code, NULL);
    if (data != NULL)
        result = pcre2_match(code, subject_bytes(subject), subject.size, 0,
                             PCRE2_ANCHORED | PCRE2_ENDANCHORED, data, limits);
    pcre2_match_data_free(data);
    return verdict(result, ret_matches);
}

enum error regex_match_dfa(const pcre2_code *code, pcre2_match_context *limits, uint32_t states_max,
                           struct slice subject, bool *ret_matches)
{
    int result = PCRE2_ERROR_NOMEMORY;
    size_t count = WORKSPACE_HEADER + (size_t)states_max * WORKSPACE_PER_STATE;
    int *workspace = memory_allocate_array(count, sizeof *workspace);
    pcre2_match_data *data = pcre2_match_data_create_from_pattern(code, NULL);
    if (data != NULL && workspace != NULL)
        result = pcre2_dfa_match(code, subject_bytes(subject), subject.size, 0, PCRE2_ANCHORED,
                                 data, limits, workspace, count);
    pcre2_match_data_free(data);
    memory_free(workspace);
    return verdict(result, ret_matches);
}
