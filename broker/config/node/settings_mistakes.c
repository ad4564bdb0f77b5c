/* SPDX-License-Identifier: Apache-2.0 */
/* `topicfs.ignored` has a heading, and then one key in each line. It lists every key without
 * effect, so a later release that finds more mistakes also knows which of them are old. Releases
 * up to 0.6.0 wrote no such file: there every mistake counts as old. Release 0.7.0 had another
 * heading and doubted fewer values, so there every doubtful value counts as old. */
#include "config/node/settings_mistakes.h"

#include "base/memory.h"
#include "base/report.h"
#include "base/text.h"
#include "base/watched_file.h"
#include "config/config_mistakes.h"
#include "config/node/listener_keys.h"
#include "config/node/unknown_keys.h"

#include <limits.h>
#include <stdio.h>

#define HEADING "# The node has run with these keys, which have no effect or no clear unit.\n"
#define ENDING "# End.\n"

enum { FILE_BYTES_MAX = 4 << 20, SHOWN_BYTES = 120, FINDING_BYTES = 400 };

static const char *shown(const char *key, char ret_text[SHOWN_BYTES])
{
    return report_escape(key, strlen(key), ret_text, SHOWN_BYTES);
}

/* ---- finding them ---- */

enum error settings_mistakes_note_value(struct config_set *config, const struct config_row *row,
                                        const char *value)
{
    char finding[FINDING_BYTES], problem[CONFIG_DOUBT_BYTES];
    enum config_doubt doubt = config_retention_doubt(row, value, problem);
    config_mistake_remove(config, row->key);
    /* Bare numbers are Kafka's notation, so only those count that would empty all topics. */
    if (doubt == CONFIG_DOUBT_NONE ||
        (doubt == CONFIG_DOUBT_BARE && strstr(row->key, "log.retention.") != row->key))
        return ERROR_NONE;
    (void)snprintf(finding, sizeof finding, "%s=%s", row->key, problem);
    return config_mistake_put(config, row->key, finding);
}

struct search {
    const struct settings *settings;
    struct config_set *found;
    enum error error;
};

static void key_judge(void *context, const char *key)
{
    struct search *search = context;
    char right[LISTENER_KEY_BYTES], finding[FINDING_BYTES], text[SHOWN_BYTES];
    /* A variable that is listed under its own name was judged as a key before. */
    if (search->error != ERROR_NONE || (search->settings->container && strchr(key, '.') == NULL &&
                                        strncmp(key, "KAFKA_", strlen("KAFKA_")) == 0))
        return;
    const struct config_row *row = key_meant(key);
    if (row == NULL && !(listener_key_is(key) && listener_key_meant(search->settings, key, right)))
        return;
    (void)snprintf(finding, sizeof finding, "%s has no effect: write %s, or take it out",
                   shown(key, text), row != NULL ? row->key : right);
    search->error = config_mistake_put(search->found, key, finding);
}

static enum error keys_judge(struct settings *settings)
{
    struct search search = {.settings = settings, .found = config_set_new()};
    settings_without_effect(settings, key_judge, &search);
    if (search.error == ERROR_NONE)
        search.error = config_set_merge(settings->config, search.found);
    config_set_free(search.found);
    return search.error;
}

/* ---- old and new ones ---- */

/* NULL: there is no whole file. Then the node rather starts, because health names the mistakes. */
static char *list_read(const struct settings *settings)
{
    char path[PATH_MAX], *text = NULL;
    size_t size = 0;
    int length = snprintf(path, sizeof path, "%s/" SETTINGS_IGNORED_FILE, settings->data_directory);
    if (length < 0 || (size_t)length >= sizeof path ||
        watched_file_read(path, FILE_BYTES_MAX, &text, &size, NULL) != ERROR_NONE)
        return NULL;
    char *list = memory_copy_text(text, size);
    memory_free(text);
    if (list != NULL && strstr(list, "\n" ENDING) != NULL)
        return list;
    memory_free(list);
    return NULL;
}

struct check {
    const struct settings *settings;
    struct failure *failure;
    enum error error;
};

static bool is_tolerated(const struct settings *settings, const char *key, const char *finding)
{
    bool is_value = config_find(CONFIG_NODE, key) != NULL;
    /* A new node has nothing to lose, and must take a file that was written for Apache Kafka. */
    if (is_value && !settings->data_origin.has_run)
        return strstr(finding, CONFIG_NOT_MONTHS) == NULL;
    char line[SHOWN_BYTES + 2], text[SHOWN_BYTES], *list = list_read(settings);
    (void)snprintf(line, sizeof line, "\n%s\n", shown(key, text));
    bool is_old = list == NULL || (is_value && strstr(list, HEADING) == NULL)
                      ? settings->data_origin.has_run
                      : strstr(list, line) != NULL;
    memory_free(list);
    return is_old;
}

static void mistake_check(void *context, const char *key, const char *finding)
{
    struct check *check = context;
    if (check->error == ERROR_NONE && !is_tolerated(check->settings, key, finding))
        check->error = failure_because(check->failure, ERROR_INVALID_CONFIG, "%s", finding);
}

enum error settings_mistakes_check(struct settings *settings, struct failure *failure)
{
    struct check check = {.settings = settings, .failure = failure, .error = keys_judge(settings)};
    /* On a failing disk no node looks old, and the start names the disk. */
    if (settings->data_origin.failed_errno == 0)
        config_mistake_each(settings->config, mistake_check, &check);
    return check.error;
}

static void key_list(void *context, const char *key)
{
    char text[SHOWN_BYTES];
    text_add(context, "%s\n", shown(key, text));
}

static void ambiguity_list(void *context, const char *key, const char *finding)
{
    (void)finding;
    if (config_find(CONFIG_NODE, key) != NULL)
        key_list(context, key);
}

enum error settings_mistakes_store(const struct settings *settings, struct storage *storage)
{
    struct text list = {0};
    text_add(&list, HEADING);
    settings_without_effect(settings, key_list, &list);
    config_mistake_each(settings->config, ambiguity_list, &list);
    text_add(&list, ENDING);
    char *stored = list_read(settings);
    enum error error = list.failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    if (error == ERROR_NONE && (stored == NULL || strcmp(stored, list.bytes) != 0))
        error = storage_write_whole(storage, SETTINGS_IGNORED_FILE, list.bytes, list.size);
    memory_free(stored);
    text_done(&list);
    return error;
}

static void mistake_report(void *context, const char *key, const char *finding)
{
    char subject[SHOWN_BYTES + 8], text[SHOWN_BYTES];
    (void)context;
    (void)snprintf(subject, sizeof subject, "key=\"%s\"", shown(key, text));
    report(REPORT_WARNING, "setting_mistaken", subject, "reason=\"%s\"", finding);
}

void settings_mistakes_report(const struct settings *settings)
{
    config_mistake_each(settings->config, mistake_report, NULL);
}
