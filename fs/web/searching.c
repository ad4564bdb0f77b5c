/* SPDX-License-Identifier: Apache-2.0 */
/* Turns a query into a search, and tells the client how far that has come. */
#include "fs/web/searching.h"

#include "fs/formats/decoded.h"
#include "fs/formats/search.h"
#include "fs/formats/selector.h"
#include "fs/kinds/kinds.h"
#include "fs/tree/time_range.h"
#include "fs/web/download.h"
#include "fs/web/events.h"

#include <inttypes.h>
#include <stdio.h>

enum { LINES_APART_MS = 200, EVENTS_APART_MS = 1000, SILENCE_MS_MAX = 10000 };

/* Returns SEARCH_KINDS for any other parameter. */
static enum search_kind kind_of(struct slice name)
{
    static const char *const names[SEARCH_KINDS] = {[SEARCH_TEXT] = "text",
                                                    [SEARCH_KEY] = "key",
                                                    [SEARCH_HEADER] = "header",
                                                    [SEARCH_FIELD] = "field"};
    enum search_kind kind = SEARCH_TEXT;
    while (kind < SEARCH_KINDS && !slice_equals_text(name, names[kind]))
        kind++;
    return kind;
}

static const char *request_problem(const struct transfer *transfer)
{
    const struct inode_class *class = transfer->session.found->class;
    const struct record_format *format = class->format;
    if (!search_file_takes(class))
        return "this file cannot be searched: search a partition or all, such as "
               "TOPIC/.decoded/all";
    if (transfer->searching.tells_progress && format != &json_format && format != &parsed_format &&
        !format_is_decoded(format))
        return "progress needs a view in JSON: search .json, .parsed or .decoded";
    return NULL;
}

static bool times_limit(struct transfer *transfer, struct slice between)
{
    char text[128];
    struct selector from, to;
    bool has_end = false;
    (void)snprintf(text, sizeof text, "%.*s", SLICE_PRINT(between));
    if (strlen(text) != between.size ||
        !time_range_parse(transfer->session.tree, text, &from, &to, &has_end) || !has_end ||
        from.kind != SELECTOR_TIME || to.kind != SELECTOR_TIME || to.value <= from.value)
        return transfer_reject(transfer, 400,
                               "between takes a time and a later one, such as -2h:-1h");
    int64_t meant_ms;
    if (from.has_leading_zero || selector_other_unit(&from, &meant_ms) != NULL ||
        to.has_leading_zero || selector_other_unit(&to, &meant_ms) != NULL)
        return transfer_reject(transfer, 400,
                               "a number in between does not look like milliseconds since 1970: "
                               "write the time as in 2026-08-23T09:30Z");
    search_limit_times(transfer->session.search, from.value, to.value);
    return true;
}

bool searching_prepare(struct transfer *transfer)
{
    const struct http_request *http = transfer->call->http;
    transfer->searching.tells_progress = !slice_is_null(http_request_parameter(http, "progress"));
    struct slice between = http_request_parameter(http, "between");
    bool is_search = transfer->searching.tells_progress || !slice_is_null(between);
    for (size_t i = 0; i < http->parameter_count; i++)
        is_search = is_search || kind_of(http->parameters[i].name) != SEARCH_KINDS;
    if (!is_search)
        return true;
    const char *reason = request_problem(transfer);
    if (reason != NULL)
        return transfer_reject(transfer, 400, reason);
    struct search *search = transfer->session.search = search_new();
    enum error error = ERROR_NONE;
    for (size_t i = 0; i < http->parameter_count && error == ERROR_NONE; i++) {
        enum search_kind kind = kind_of(http->parameters[i].name);
        if (kind != SEARCH_KINDS)
            error = search_add(search, kind, http->parameters[i].value, &reason);
    }
    if (error == ERROR_OUT_OF_MEMORY)
        return transfer_reject(transfer, 503, error_text(error));
    if (error != ERROR_NONE)
        return transfer_reject(transfer, 400, reason);
    return slice_is_null(between) || times_limit(transfer, between);
}

static struct search_progress progress_of(const struct transfer *transfer)
{
    return search_file_progress(transfer->session.file);
}

size_t searching_count(struct transfer *transfer, struct slice data)
{
    struct searching *searching = &transfer->searching;
    if (transfer->session.search == NULL)
        return 0;
    if (data.size > 0)
        searching->is_within_line = !slice_ends_with(data, "\n");
    uint64_t before = searching->charged_bytes;
    searching->charged_bytes = progress_of(transfer).bytes;
    return (size_t)(searching->charged_bytes - before);
}

bool searching_goes_on(const struct transfer *transfer)
{
    return transfer->session.search != NULL && !progress_of(transfer).is_over;
}

/* Without it, a client would resume at its last match, which retention may have removed. */
static void event_write(struct transfer *transfer, struct text *out)
{
    struct next_offsets reached;
    struct open_file *file = transfer->session.file;
    /* With `lines`, the file may be ahead of the last event. */
    if (!transfer->download.is_streaming || transfer->download.lines_left == 0 ||
        file->ops->first_offsets(file, &reached) != ERROR_NONE)
        return;
    events_write_progress(transfer->events, &reached, true, out);
}

static void line_write(const struct transfer *transfer, struct text *out)
{
    struct search_progress progress = progress_of(transfer);
    text_add(out,
             "{\"progress\":{\"records\":%" PRIu64 ",\"offsets\":%" PRIu64 ",\"earlier\":%" PRIu64,
             progress.records, progress.offsets, progress.earlier_offsets);
    if (progress.hidden_offsets > 0)
        text_add(out, ",\"hidden\":%" PRIu64, progress.hidden_offsets);
    if (progress.unclear_records > 0)
        text_add(out, ",\"unclear\":%" PRIu64, progress.unclear_records);
    text_add(out, ",\"done\":%s}}\n", progress.is_over ? "true" : "false");
}

bool searching_tell(struct transfer *transfer, bool is_last)
{
    struct searching *searching = &transfer->searching;
    struct text news = {0};
    if (transfer->session.search == NULL)
        return true;
    int64_t now_ms = executor_monotonic_ms(tree_executor(transfer->session.tree));
    if (searching->tell_at_ms == 0 && transfer->events == NULL)
        searching->tell_at_ms = now_ms + LINES_APART_MS; /* An early failure keeps its status. */
    if (!is_last && now_ms < searching->tell_at_ms)
        return true;
    if (transfer->events != NULL)
        event_write(transfer, &news);
    else if (searching->tells_progress && !searching->is_within_line)
        line_write(transfer, &news);
    if (news.size > 0)
        searching->tell_at_ms =
            now_ms + (transfer->events != NULL ? EVENTS_APART_MS : LINES_APART_MS);
    /* Matches do not wait for the end of a long search, and the server drops a silent request. */
    if (!is_last && !transfer->download.is_streaming && transfer->events == NULL &&
        (news.size + transfer->call->response->body.size > 0 ||
         now_ms - searching->tell_at_ms > SILENCE_MS_MAX))
        download_stream_begin(transfer, HTTP_LENGTH_UNKNOWN);
    return download_send_text(transfer, &news);
}
