/* SPDX-License-Identifier: Apache-2.0 */
/* Windows begin at multiples of their hop, counted from 1970 in UTC. */
#include "pipe/state/windows.h"

#include "fs/formats/json.h"
#include "schema/json_print.h"
#include "schema/json_scan.h"

#include <stdlib.h>
#include <sys/param.h>

/* The key and then the value lie at `position` of the result_bytes. */
struct result {
    int64_t end;
    size_t position, key_size, value_size;
};

static int64_t floor_to(int64_t value, int64_t unit)
{
    int64_t rest = value % unit;
    return value - rest - (rest < 0 ? unit : 0);
}

/* As in Flink and Kafka Streams, a record at exactly the printed end still extends a session. */
struct span window_first(const struct pipe_options *options, int64_t time)
{
    if (options->window_ms == 0)
        return options->expire_ms == 0 ? SPAN_NONE
                                       : (struct span){time, time + options->expire_ms + 1};
    int64_t start = floor_to(time - options->window_ms, options->hop_ms) + options->hop_ms;
    return (struct span){start, start + options->window_ms};
}

bool window_next(const struct pipe_options *options, int64_t time, struct span *window)
{
    window->start += options->hop_ms;
    window->end += options->hop_ms;
    return options->window_ms > 0 && window->start <= time;
}

/* All times of one pipe have the same length, so they sort as text. */
static void time_add(const struct pipe_options *options, struct printed_time *printed, int64_t ms,
                     struct text *text)
{
    if (printed->size == 0 || printed->ms != ms) {
        bool has_ms =
            options->expire_ms > 0 || options->window_ms % 1000 != 0 || options->hop_ms % 1000 != 0;
        int64_t whole_ms = floor_to(ms, 1000);
        const struct calendar_time time = {whole_ms / 1000, (int32_t)(ms - whole_ms) * 1000000};
        printed->size = calendar_print(time, has_ms ? 3 : 0, printed->text);
        printed->ms = ms;
    }
    text_add_bytes(text, printed->text, printed->size);
}

struct slice window_key(struct windows *windows, struct slice key, struct span window)
{
    struct text *text = &windows->key;
    if (windows->options->window_ms == 0)
        return key;
    text->size = 0;
    text_add_bytes(text, key.data, key.size);
    json_print_word(text, "@");
    time_add(windows->options, &windows->start, window.start, text);
    return text->failed ? SLICE_NULL : slice_from(text->bytes, text->size);
}

/* ---- results ---- */

static void member_add(struct text *text, const char *name, struct slice bytes, bool may_be_json)
{
    struct schema_problem problem;
    json_print_word(text, name);
    size_t size = text->size;
    json_print_word(text, "\":");
    if (may_be_json && json_compact(bytes, text, &problem) == ERROR_NONE)
        return;
    text->size = size;
    json_field_write(bytes, text);
}

void window_close(struct windows *windows, const struct stored *closed)
{
    const struct pipe_options *options = windows->options;
    struct text *text = &windows->result_bytes;
    struct slice key = closed->key, value = closed->value;
    if (options->final == NULL || slice_is_null(value))
        return;
    const uint8_t *at = options->window_ms == 0 ? NULL : memrchr(key.data, '@', key.size);
    if (at != NULL)
        key.size = (size_t)(at - key.data);
    struct result result = {.end = closed->span.end, .position = text->size, .key_size = key.size};
    text_add_bytes(text, key.data, key.size);
    member_add(text, "{\"key", key, options->inputs[0].by_count > 1);
    json_print_word(text, ",\"start\":\"");
    time_add(options, &windows->start, closed->span.start, text);
    json_print_word(text, "\",\"end\":\"");
    time_add(options, &windows->end, closed->span.end - (options->expire_ms > 0), text);
    json_print_word(text, "\",");
    if (options->tallies && value.size > 0 && value.data[0] == '{') {
        text_add_bytes(text, value.data + 1, value.size - 1);
    } else {
        member_add(text, "\"value", value, true);
        json_print_word(text, "}");
    }
    result.value_size = text->size - result.position - key.size;
    text_add_bytes(&windows->results, &result, sizeof result);
}

static struct slice key_of(const struct result *result, const char *bytes)
{
    return slice_from(bytes + result->position, result->key_size);
}

static int results_compare(const void *one, const void *other, void *bytes)
{
    const struct result *a = one, *b = other;
    if (a->end != b->end)
        return a->end < b->end ? -1 : 1;
    return slice_compare(key_of(a, bytes), key_of(b, bytes));
}

/* A field's time may be so old that retention would remove the result at once. A broker may refuse
 * a time in the future. */
static int64_t timestamp_of(const struct pipe_options *options, int64_t end, int64_t now_ms)
{
    for (uint32_t i = 0; i < options->input_count; i++) {
        if (options->inputs[i].time != NULL)
            return now_ms;
    }
    return MIN(end - 1, now_ms);
}

enum error windows_finish(struct windows *windows, int64_t now_ms, struct outbox *finals,
                          struct text *printed)
{
    void *results = windows->results.bytes;
    size_t count = windows->results.size / sizeof(struct result);
    enum error error = ERROR_NONE;
    if (windows->results.failed || windows->result_bytes.failed)
        return ERROR_OUT_OF_MEMORY;
    if (count == 0)
        return ERROR_NONE;
    qsort_r(results, count, sizeof(struct result), results_compare, windows->result_bytes.bytes);
    for (const struct result *result = results; count > 0 && error == ERROR_NONE; count--) {
        struct slice key = key_of(result, windows->result_bytes.bytes);
        const struct record record = {.timestamp =
                                          timestamp_of(windows->options, result->end, now_ms),
                                      .key = key,
                                      .value = slice_from(key.data + key.size, result->value_size),
                                      .headers = SLICE_EMPTY};
        if (printed != NULL)
            text_add(printed, "%.*s\n", SLICE_PRINT(record.value));
        error = outbox_add(finals, record);
        result++;
    }
    return error == ERROR_NONE ? outbox_finish(finals) : error;
}

void windows_done(struct windows *windows)
{
    text_done(&windows->key);
    text_done(&windows->results);
    text_done(&windows->result_bytes);
}
