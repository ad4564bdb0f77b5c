/* SPDX-License-Identifier: Apache-2.0 */
/* Sorting brings the entries of one client together, and then its uses of one topic. */
#include "fs/kinds/status/client_lines.h"

#include "base/escape.h"
#include "handle/clients/roster.h"
#include "handle/security/made_names.h"
#include "schema/json_print.h"
#include "secure/acl_line.h"

#include <stdlib.h>

typedef struct text_stat_response_client told_client;
typedef struct text_stat_response_use told_use;
typedef struct text_stat_response_finding told_finding;

enum { UTF8_BYTES_MAX = 4 };

static int client_compare(const told_client *a, const told_client *b)
{
    int order = slice_compare(a->user, b->user);
    order = order != 0 ? order : slice_compare(a->client_id, b->client_id);
    order = order != 0 ? order : slice_compare(a->address, b->address);
    order = order != 0 ? order : slice_compare(a->software, b->software);
    order = order != 0 ? order : slice_compare(a->software_version, b->software_version);
    return order != 0 ? order : a->via - b->via;
}

static int entry_compare(const void *left, const void *right)
{
    const struct client_entry *a = left, *b = right;
    int order = client_compare(a->told, b->told);
    return order != 0 ? order : a->node_id - b->node_id;
}

static int use_compare(const void *left, const void *right)
{
    const told_use *a = left, *b = right;
    return a->action != b->action ? a->action - b->action : slice_compare(a->name, b->name);
}

/* Returns 0 if the bytes do not begin with a character of UTF-8. */
static size_t character_size(const uint8_t *bytes, size_t left)
{
    for (size_t size = 1; size <= UTF8_BYTES_MAX && size <= left; size++)
        if (text_is_utf8(slice_from(bytes, size)))
            return size;
    return 0;
}

/* A client may send any bytes as its name. Those that are no UTF-8 become U+FFFD. */
static void string_add(struct text *text, const char *before, struct slice name)
{
    json_print_word(text, before);
    if (json_print_if_utf8(text, name))
        return;
    json_print_word(text, "\"");
    for (size_t at = 0; at < name.size;) {
        size_t size = character_size(name.data + at, name.size - at);
        if (size == 0)
            json_print_word(text, "\\ufffd");
        else
            escape_json(text, slice_from(name.data + at, size));
        at += size == 0 ? 1 : size;
    }
    json_print_word(text, "\"");
}

static void number_add(struct text *text, const char *before, int64_t number)
{
    json_print_word(text, before);
    json_print_integer(text, number);
}

static void time_add(struct client_lines *lines, const char *before, int64_t age_ms)
{
    char time[TIME_TEXT_BYTES];
    string_add(&lines->text, before, slice_of(text_time(lines->now_ms - age_ms, time)));
}

/* Leaves one use for each topic or group and action in lines->uses, and returns their number. */
static size_t uses_merge(struct client_lines *lines, const struct client_entry *entries,
                         size_t entry_count)
{
    told_use *uses = lines->uses;
    size_t count = 0, merged = 0;
    for (size_t i = 0; i < entry_count; i++)
        for (uint32_t j = 0; j < entries[i].told->uses_count; j++)
            uses[count++] = entries[i].told->uses[j];
    qsort(uses, count, sizeof *uses, use_compare);
    for (size_t i = 0; i < count; i++) {
        if (merged == 0 || use_compare(&uses[merged - 1], &uses[i]) != 0) {
            uses[merged++] = uses[i];
            continue;
        }
        told_use *sum = &uses[merged - 1];
        sum->rate += uses[i].rate;
        sum->total += uses[i].total;
        if (uses[i].age_ms < sum->age_ms)
            sum->age_ms = uses[i].age_ms;
    }
    return merged;
}

/* Returns the sum of their rates. */
static int64_t topics_add(struct client_lines *lines, const char *before, size_t use_count,
                          enum roster_action action)
{
    struct text *text = &lines->text;
    const char *between = "";
    int64_t rate = 0;
    json_print_word(text, before);
    json_print_word(text, "{");
    for (const told_use *use = lines->uses; use < lines->uses + use_count; use++) {
        if (use->action != (int8_t)action)
            continue;
        string_add(text, between, use->name);
        number_add(text, ":{\"rate\":", use->rate);
        number_add(text, ",\"bytes\":", use->total);
        time_add(lines, ",\"time\":", use->age_ms);
        json_print_word(text, "}");
        rate += use->rate;
        between = ",";
    }
    json_print_word(text, "}");
    return rate;
}

static void uses_add(struct client_lines *lines, size_t count)
{
    struct text *text = &lines->text;
    const char *between = "";
    number_add(text, ",\"write_rate\":", topics_add(lines, ",\"writes\":", count, ROSTER_WRITES));
    number_add(text, ",\"read_rate\":", topics_add(lines, ",\"reads\":", count, ROSTER_READS));
    json_print_word(text, ",\"groups\":[");
    for (size_t i = 0; i < count; i++) {
        if (lines->uses[i].action != ROSTER_JOINS)
            continue;
        string_add(text, between, lines->uses[i].name);
        between = ",";
    }
    json_print_word(text, "]");
}

static void throttle_add(struct client_lines *lines, const told_client *client)
{
    number_add(&lines->text, ",\"throttle\":{\"ms\":", client->throttle_ms);
    time_add(lines, ",\"time\":", client->throttle_age_ms);
    json_print_word(&lines->text, "}");
}

static void refusal_add(struct client_lines *lines, const told_client *client)
{
    struct text *text = &lines->text;
    string_add(text, ",\"refusal\":{\"error\":",
               slice_of(error_name(error_from_kafka(client->refusal_code))));
    number_add(text, ",\"code\":", client->refusal_code);
    string_add(text, ",\"operation\":", client->refused_operation);
    if (client->refused_kind != SUBJECT_NONE)
        string_add(text, client->refused_kind == SUBJECT_GROUP ? ",\"group\":" : ",\"topic\":",
                   client->refused_name);
    time_add(lines, ",\"time\":", client->refusal_age_ms);
    json_print_word(text, "}");
}

static int question_compare(const told_finding *a, const told_finding *b)
{
    int order =
        a->resource != b->resource ? a->resource - b->resource : slice_compare(a->name, b->name);
    return order != 0 ? order : a->operation - b->operation;
}

/* The latest of equal questions comes first. */
static int finding_compare(const void *left, const void *right)
{
    const told_finding *a = left, *b = right;
    int order = question_compare(a, b);
    return order != 0 ? order : (a->age_ms > b->age_ms) - (a->age_ms < b->age_ms);
}

static struct acl_pattern pattern_of(const told_client *client, const told_finding *finding)
{
    return made_name_pattern((enum acl_resource)finding->resource, finding->name,
                             client->client_id);
}

static void findings_add(struct client_lines *lines, const struct client_entry *entries,
                         size_t entry_count)
{
    struct text *text = &lines->text;
    told_finding *all = lines->findings;
    size_t count = 0;
    for (size_t i = 0; i < entry_count; i++) {
        for (uint32_t j = 0; j < entries[i].told->findings_count; j++, count++) {
            all[count] = entries[i].told->findings[j];
            all[count].name = pattern_of(entries->told, &all[count]).name;
        }
    }
    if (count == 0)
        return;
    qsort(all, count, sizeof *all, finding_compare);
    for (size_t i = 0; i < count; i++) {
        if (i > 0 && question_compare(&all[i - 1], &all[i]) == 0)
            continue;
        json_print_word(text, i == 0 ? ",\"would_refuse\":[" : ",");
        string_add(
            text, "{\"operation\":", slice_of(acl_word_name(ACL_WORD_OPERATION, all[i].operation)));
        string_add(text,
                   ",\"resource\":", slice_of(acl_word_name(ACL_WORD_RESOURCE, all[i].resource)));
        bool is_prefix = pattern_of(entries->told, &all[i]).type == ACL_PREFIXED;
        string_add(text, ",\"pattern\":", slice_of(is_prefix ? "PREFIXED" : "LITERAL"));
        string_add(text, ",\"name\":", all[i].name);
        time_add(lines, ",\"time\":", all[i].age_ms);
        json_print_word(text, "}");
    }
    json_print_word(text, "]");
}

static void names_add(struct text *text, const told_client *client)
{
    static const char *const vias[VIA_COUNT] = {"kafka", "mount", "files", "http"};
    uint8_t via = (uint8_t)client->via; /* A newer node may know more of them. */
    string_add(text, "{\"user\":", client->user);
    string_add(text, ",\"address\":", client->address);
    string_add(text, ",\"client_id\":", client->client_id);
    string_add(text, ",\"via\":", slice_of(via < VIA_COUNT ? vias[via] : "other"));
    string_add(text, ",\"software\":", client->software);
    string_add(text, ",\"version\":", client->software_version);
    if (client->pid != 0)
        number_add(text, ",\"pid\":", client->pid);
}

static void line_add(struct client_lines *lines, const struct client_entry *entries, size_t count)
{
    struct text *text = &lines->text;
    const told_client *seen = entries->told, *throttled = seen, *refused = seen;
    int64_t connections = 0, request_rate = 0;
    names_add(text, entries->told);
    for (size_t i = 0; i < count; i++) {
        const told_client *told = entries[i].told;
        number_add(text, i == 0 ? ",\"nodes\":[" : ",", entries[i].node_id);
        connections += told->connections;
        request_rate += told->request_rate;
        seen = told->age_ms < seen->age_ms ? told : seen;
        throttled = told->throttle_age_ms < throttled->throttle_age_ms ? told : throttled;
        refused = told->refusal_age_ms < refused->refusal_age_ms ? told : refused;
    }
    number_add(text, "],\"connections\":", connections);
    time_add(lines, ",\"last_seen\":", seen->age_ms);
    uses_add(lines, uses_merge(lines, entries, count));
    if (request_rate > 0)
        number_add(text, ",\"request_rate\":", request_rate);
    if (entries->write_limit > 0)
        text_add(text, ",\"write_limit\":%.0f", entries->write_limit);
    if (entries->read_limit > 0)
        text_add(text, ",\"read_limit\":%.0f", entries->read_limit);
    if (throttled->throttle_ms > 0)
        throttle_add(lines, throttled);
    if (refused->refusal_code != 0)
        refusal_add(lines, refused);
    findings_add(lines, entries, count);
    json_print_word(text, "}\n");
}

void client_lines_write(void *context)
{
    struct client_lines *lines = context;
    struct client_entry *entries = lines->entries;
    qsort(entries, lines->entry_count, sizeof *entries, entry_compare);
    for (size_t first = 0, end = 0; first < lines->entry_count; first = end) {
        while (end < lines->entry_count &&
               client_compare(entries[first].told, entries[end].told) == 0)
            end++;
        line_add(lines, entries + first, end - first);
    }
}
