/* SPDX-License-Identifier: Apache-2.0 */
/* The settings of a mirror: their checks, and their note, which has a line KEY=VALUE for each. */
#include "mirror/definition.h"

#include "base/report.h"
#include "base/typed_text.h"
#include "catalog/note_kinds.h"

#include <fnmatch.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define WORD_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
#define CLIENT_ENDING ".properties"

enum { LAG_DEFAULT_MS = 60000, LAG_MIN_MS = 1000, SHOWN_BYTES = 160 };

static bool has_only(struct slice text, const char *characters)
{
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] == 0 || strchr(characters, text.data[i]) == NULL)
            return false;
    return true;
}

static bool is_word(struct slice text, size_t room)
{
    return text.size > 0 && text.size < room && text.data[0] != '.' && text.data[0] != '-' &&
           has_only(text, WORD_CHARACTERS);
}

bool mirror_name_is_valid(struct slice name)
{
    return is_word(name, MIRROR_NAME_BYTES);
}

/* ---- patterns ---- */

bool mirror_pattern_is_name(struct slice pattern)
{
    for (size_t i = 0; i < pattern.size; i++)
        if (strchr("*?[\\", pattern.data[i]) != NULL)
            return false;
    return true;
}

bool mirror_pattern_matches(struct slice pattern, struct slice name)
{
    char wanted[MIRROR_PATTERNS_BYTES], found[INT16_MAX + 1];
    if (slice_equals_text(pattern, "*"))
        return true;
    if (mirror_pattern_is_name(pattern))
        return slice_equals(pattern, name);
    (void)snprintf(wanted, sizeof wanted, "%.*s", SLICE_PRINT(pattern));
    (void)snprintf(found, sizeof found, "%.*s", SLICE_PRINT(name));
    return fnmatch(wanted, found, 0) == 0;
}

bool mirror_patterns_match(const char *patterns, struct slice name)
{
    bool has_inclusion = false, is_included = false;
    for (struct slice pattern; config_list_next(&patterns, &pattern);) {
        if (pattern.data[0] != '!') {
            has_inclusion = true;
            is_included = is_included || mirror_pattern_matches(pattern, name);
        } else if (mirror_pattern_matches(
                       typed_trim(slice_from(pattern.data + 1, pattern.size - 1)), name)) {
            return false;
        }
    }
    return is_included || !has_inclusion;
}

bool mirror_patterns_loosen(const char *patterns, char ret_patterns[MIRROR_PATTERNS_BYTES])
{
    size_t size = 0;
    for (const char *at = patterns; *at != '\0' && size + 1 < MIRROR_PATTERNS_BYTES; at++)
        if (at[0] != '.' || at[1] != '*')
            ret_patterns[size++] = *at;
    ret_patterns[size] = '\0';
    return size < strlen(patterns);
}

const char *mirror_patterns_problem(struct slice patterns, bool is_for_topics)
{
    char text[MIRROR_PATTERNS_BYTES];
    const char *rest = text;
    if (patterns.size >= sizeof text)
        return "must be shorter than 4096 bytes";
    for (size_t i = 0; i < patterns.size; i++)
        if (patterns.data[i] < ' ' || patterns.data[i] == 0x7f)
            return "must be one line, with commas between the patterns";
    if (patterns.size > 0 && has_only(patterns, ", "))
        return "must have a pattern between its commas";
    (void)snprintf(text, sizeof text, "%.*s", SLICE_PRINT(patterns));
    for (struct slice pattern; config_list_next(&rest, &pattern);)
        if (slice_equals_text(pattern, ".*") ||
            (is_for_topics && !has_only(pattern, WORD_CHARACTERS "*?[]!")))
            return "must be a shell's patterns with commas between, such as orders-*,!orders-test, "
                   "and no regular expression";
    return NULL;
}

/* ---- settings: each function returns NULL or the problem ---- */

static const char *set_patterns(char *ret_patterns, struct slice value, bool is_for_topics)
{
    const char *problem = mirror_patterns_problem(value, is_for_topics);
    struct slice patterns = value.size > 0 ? value : slice_of("*");
    if (problem == NULL)
        (void)snprintf(ret_patterns, MIRROR_PATTERNS_BYTES, "%.*s", SLICE_PRINT(patterns));
    return problem;
}

static const char *set_flag(bool *ret_flag, struct slice value, bool preset)
{
    if (value.size > 0 && !slice_equals_text(value, "true") && !slice_equals_text(value, "false"))
        return "must be true or false";
    *ret_flag = value.size > 0 ? value.data[0] == 't' : preset;
    return NULL;
}

/* The ending of the row's key chooses the units. */
static bool set_number(int64_t *ret_number, struct slice value, const struct config_row *row)
{
    char typed[CONFIG_HUMAN_BYTES], plain[CONFIG_HUMAN_BYTES], reason[CONFIG_REASON_BYTES];
    if (value.size >= sizeof typed || !has_only(value, WORD_CHARACTERS " "))
        return false;
    (void)snprintf(typed, sizeof typed, "%.*s", SLICE_PRINT(value));
    const char *digits = value.size > 0 ? config_from_human(row, typed, plain) : row->default_text;
    if (config_check(row, digits, reason) != ERROR_NONE)
        return false;
    *ret_number = strtoll(digits, NULL, 10);
    return true;
}

static struct slice without_directory(struct slice path, const char *directory)
{
    size_t size = strlen(directory);
    while (size > 0 && directory[size - 1] == '/')
        size--;
    if (path.size <= size || memcmp(path.data, directory, size) != 0 || path.data[size] != '/')
        return path;
    while (size < path.size && path.data[size] == '/')
        size++;
    return slice_from(path.data + size, path.size - size);
}

static const char *set_client(struct mirror_definition *definition, struct slice value,
                              const char *directory)
{
    struct slice name = without_directory(value, directory);
    if (value.size == 0)
        (void)snprintf(definition->client, MIRROR_CLIENT_BYTES, "%s" CLIENT_ENDING,
                       definition->name);
    else if (is_word(name, MIRROR_CLIENT_BYTES) && slice_ends_with(name, CLIENT_ENDING))
        (void)snprintf(definition->client, MIRROR_CLIENT_BYTES, "%.*s", SLICE_PRINT(name));
    else
        return "must be a file NAME" CLIENT_ENDING " in each node's topicfs.mirror.dir";
    return NULL;
}

static const char *set(struct mirror_definition *definition, struct slice key, struct slice value,
                       const char *directory)
{
    static const struct config_row rate = {
        .key = "rate.bytes", .type = CONFIG_LONG, .default_text = "0", .maximum = MIRROR_RATE_MAX};
    static const struct config_row lag = {.key = "lag.max.ms",
                                          .type = CONFIG_LONG,
                                          .default_text = "60000",
                                          .minimum = LAG_MIN_MS,
                                          .maximum = INT64_MAX};
    if (slice_equals_text(key, "client"))
        return set_client(definition, value, directory);
    if (slice_equals_text(key, "topics"))
        return set_patterns(definition->topics, value, true);
    if (slice_equals_text(key, "groups"))
        return set_patterns(definition->groups, value, false);
    if (slice_equals_text(key, "schemas"))
        return set_flag(&definition->copies_schemas, value, true);
    if (slice_equals_text(key, "acls"))
        return set_flag(&definition->copies_acls, value, false);
    if (slice_equals_text(key, "quotas"))
        return set_flag(&definition->copies_quotas, value, false);
    if (slice_equals_text(key, "rate"))
        return set_number(&definition->bytes_per_second, value, &rate)
                   ? NULL
                   : "must be bytes a second, such as 20M and at most 1T, or 0 for no limit";
    if (slice_equals_text(key, "lag.max.ms"))
        return set_number(&definition->lag_max_ms, value, &lag)
                   ? NULL
                   : "must be at least 1000 milliseconds, or a time such as 5m";
    return "is unknown: a mirror has client, topics, groups, schemas, acls, quotas, rate and "
           "lag.max.ms";
}

bool mirror_definition_set(struct mirror_definition *definition, struct slice key,
                           struct slice value, const char *directory, struct text *reason)
{
    char shown_key[SHOWN_BYTES], shown_value[SHOWN_BYTES];
    value = typed_trim(typed_without_mark(value));
    const char *problem = set(definition, key, value, directory);
    if (problem == NULL)
        return true;
    text_add(reason, "%s=%s: the setting %s",
             report_escape(key.data, key.size, shown_key, SHOWN_BYTES),
             report_escape(value.data, value.size, shown_value, SHOWN_BYTES), problem);
    if (slice_equals_text(key, "client"))
        text_add(reason, ", which is %s", directory);
    text_add(reason, "\n");
    return false;
}

void mirror_definition_init(struct mirror_definition *definition, struct slice name)
{
    *definition = (struct mirror_definition){.topics = "*",
                                             .groups = "*",
                                             .copies_schemas = true,
                                             .lag_max_ms = LAG_DEFAULT_MS,
                                             .is_paused = true};
    (void)snprintf(definition->name, sizeof definition->name, "%.*s", SLICE_PRINT(name));
    (void)set_client(definition, SLICE_EMPTY, "");
}

/* ---- the note ---- */

const char *mirror_definition_state(const struct mirror_definition *definition)
{
    return definition->is_switched ? "switched" : definition->is_paused ? "paused" : "copying";
}

static const char *flag_text(bool flag)
{
    return flag ? "true" : "false";
}

void mirror_definition_show(const struct mirror_definition *definition, struct text *text)
{
    text_add(text,
             "client=%s\ntopics=%s\ngroups=%s\nschemas=%s\nacls=%s\nquotas=%s\nrate=%" PRId64
             "\nlag.max.ms=%" PRId64 "\nstate=%s\n",
             definition->client, definition->topics, definition->groups,
             flag_text(definition->copies_schemas), flag_text(definition->copies_acls),
             flag_text(definition->copies_quotas), definition->bytes_per_second,
             definition->lag_max_ms, mirror_definition_state(definition));
}

void mirror_definition_write(const struct mirror_definition *definition, struct text *text)
{
    enum { NOTE_BYTES = sizeof *definition + 256 }; /* The keys and the digits need the rest. */
    struct definition_note note = {.client = slice_of(definition->client),
                                   .topics = slice_of(definition->topics),
                                   .groups = slice_of(definition->groups),
                                   .copies_schemas = definition->copies_schemas,
                                   .copies_acls = definition->copies_acls,
                                   .copies_quotas = definition->copies_quotas,
                                   .bytes_per_second = definition->bytes_per_second,
                                   .lag_max_ms = definition->lag_max_ms,
                                   .state = slice_of(mirror_definition_state(definition)),
                                   .cluster_id = slice_of(definition->cluster_id),
                                   .had_open_source = definition->had_open_source,
                                   .is_paused_for_rules = definition->is_paused_for_rules};
    char *room = text_room(text, NOTE_BYTES);
    if (room != NULL)
        text->size += strlen(note_write(&note, room, NOTE_BYTES));
}

struct catalog_note mirror_note(const char *prefix, const char *name,
                                char ret_kind[MIRROR_KIND_BYTES])
{
    (void)snprintf(ret_kind, MIRROR_KIND_BYTES, "%s%s", prefix, name);
    return catalog_cluster_note(ret_kind);
}

/* The mirror is paused if this release does not know its state, or refuses one of its settings. */
static void note_take(struct mirror_definition *definition, const struct definition_note *note)
{
    bool is_valid = set_client(definition, note->client, "") == NULL;
    is_valid &= set_patterns(definition->topics, note->topics, true) == NULL;
    is_valid &= set_patterns(definition->groups, note->groups, false) == NULL;
    definition->copies_schemas = note->copies_schemas;
    definition->copies_acls = note->copies_acls;
    definition->copies_quotas = note->copies_quotas;
    definition->bytes_per_second = note->bytes_per_second;
    definition->lag_max_ms = note->lag_max_ms;
    definition->had_open_source = note->had_open_source;
    definition->is_paused_for_rules = note->is_paused_for_rules;
    definition->is_switched = slice_equals_text(note->state, "switched");
    definition->is_paused =
        !definition->is_switched && !(is_valid && slice_equals_text(note->state, "copying"));
    (void)snprintf(definition->cluster_id, MIRROR_CLUSTER_ID_BYTES, "%.*s",
                   SLICE_PRINT(note->cluster_id));
}

bool mirror_definition_find(const struct catalog *catalog, const char *name,
                            struct mirror_definition *ret_definition)
{
    char kind[MIRROR_KIND_BYTES];
    struct definition_note note;
    enum note_status status = note_find(catalog, mirror_note(NOTE_MIRROR, name, kind), &note);
    if (status == NOTE_ABSENT)
        return false;
    /* `name` may lie in the result. */
    mirror_definition_init(ret_definition, slice_of(kind + strlen(NOTE_MIRROR)));
    if (status == NOTE_FOUND)
        note_take(ret_definition, &note);
    return true;
}

struct search {
    const char *after, *found;
};

static void note_consider(void *context, const char *kind, const char *value)
{
    struct search *search = context;
    (void)value;
    if (search->found == NULL && strncmp(kind, NOTE_MIRROR, strlen(NOTE_MIRROR)) == 0 &&
        strcmp(kind + strlen(NOTE_MIRROR), search->after) > 0)
        search->found = kind + strlen(NOTE_MIRROR);
}

bool mirror_definition_next(const struct catalog *catalog, const char *name,
                            struct mirror_definition *ret_definition)
{
    struct search search = {.after = name};
    config_set_each(catalog_cluster_notes(catalog), note_consider, &search);
    return search.found != NULL && mirror_definition_find(catalog, search.found, ret_definition);
}
