/* SPDX-License-Identifier: Apache-2.0 */
/* One listing of a table. Callers that come while it runs share the next one, if they have the same
 * user and directory.
 *
 *   the topic's partitions and settings --> a survey of each partition --> the edition --> names */
#include "base/memory.h"
#include "fs/kinds/records/reason.h"
#include "fs/kinds/tables/state.h"
#include "fs/kinds/tables/tables.h"
#include "fs/sources/appending.h"
#include "fs/tree/refresh.h"
#include "handle/broker.h"

enum { SURVEYS_AT_ONCE = 4 };

struct census {
    struct tree *tree;
    struct inode *directory;
    struct list waits, next_waits;
    enum { CENSUS_POSTED, CENSUS_REFRESHING, CENSUS_WAITING, CENSUS_SURVEYING } step;
    int64_t began_ms;
    bool may_compact;
    uint32_t begun, running; /* Surveys. */
    struct trouble trouble;
    struct task task;
    struct foreign_refresh refresh;
    struct settings_wait settings;
    struct edition_fetch fetch;
    struct survey surveys[SURVEYS_AT_ONCE];
};

static void census_begin(struct task *task);

static void census_post(struct census *census, void (*run)(struct task *))
{
    census->step = CENSUS_POSTED;
    census->task.run = run;
    executor_post(tree_executor(census->tree), &census->task);
}

static void end_tell(struct task *task)
{
    struct census *census = container_of(task, struct census, task);
    for (struct list *link; (link = list_take(&census->waits)) != NULL;) {
        struct table_wait *wait = container_of(link, struct table_wait, link);
        wait->done(wait, &census->trouble);
    }
    census_begin(task);
}

static void census_end(struct census *census, enum error error, const char *reason)
{
    trouble_set(&census->trouble, error, reason);
    census_post(census, end_tell);
}

/* ---- the edition and the names ---- */

struct edition *table_edition(const struct table *table, uint64_t digest)
{
    for (size_t i = 0; i < TABLE_EDITIONS_KEPT; i++)
        if (table->editions[i] != NULL && table->editions[i]->digest == digest)
            return table->editions[i];
    return NULL;
}

static void edition_keep(struct table *table, struct edition *edition)
{
    size_t at = 0;
    while (at < TABLE_EDITIONS_KEPT - 1 && table->editions[at] != NULL &&
           table->editions[at]->digest != edition->digest)
        at++;
    edition_release(table->editions[at]);
    for (; at > 0; at--)
        table->editions[at] = table->editions[at - 1];
    table->editions[0] = edition;
}

/* An empty topic has one file without rows, so that a query finds its columns. */
static enum error names_renew(struct table *table, uint64_t edition)
{
    size_t count = 0;
    for (uint32_t i = 0; i < table->partition_count; i++)
        count += table->partitions[i].ranges.count;
    struct table_name *names = memory_allocate_array(count + 1, sizeof *names);
    if (names == NULL)
        return ERROR_OUT_OF_MEMORY;
    memory_free(table->names);
    table->names = names;
    table->name_count = count > 0 ? count : 1;
    names[0] = (struct table_name){.edition = edition, .standing = TABLE_NEW};
    for (uint32_t i = 0; i < table->partition_count; i++)
        for (uint32_t at = 0; at < table->partitions[i].ranges.count; at++)
            *names++ = ranges_name(&table->partitions[i].ranges, at, (int32_t)i, edition);
    return ERROR_NONE;
}

static void edition_fetched(struct edition_fetch *fetch, struct edition *edition, enum error error,
                            const char *reason)
{
    struct census *census = container_of(fetch, struct census, fetch);
    if (error == ERROR_NONE) {
        edition_keep(table_of(census->directory), edition);
        error = names_renew(table_of(census->directory), edition->digest);
    }
    census_end(census, error, reason);
}

static void edition_ask(struct census *census)
{
    const struct table *table = table_of(census->directory);
    struct used_tags all[2] = {{0}};
    enum error error = ERROR_NONE;
    for (size_t is_key = 0; is_key < 2; is_key++) {
        for (uint32_t i = 0; i < table->partition_count; i++) {
            const struct used_tags *tags = &table->partitions[i].ranges.tags[is_key];
            for (uint32_t at = 0; at < tags->count && error == ERROR_NONE; at++)
                error = used_tags_add(&all[is_key], &tags->each[at].tag, 0);
        }
    }
    census->step = CENSUS_WAITING;
    census->fetch.done = edition_fetched;
    if (error != ERROR_NONE ||
        !edition_fetch_start(&census->fetch, census->tree, census->directory, all))
        census_end(census, ERROR_OUT_OF_MEMORY, NULL);
    memory_free(all[0].each);
    memory_free(all[1].each);
}

/* ---- the surveys ---- */

static void surveys_stop(struct census *census)
{
    for (size_t i = 0; i < SURVEYS_AT_ONCE; i++)
        survey_stop(&census->surveys[i]);
}

static void survey_done(struct survey *survey);

static void surveys_go_on(struct census *census)
{
    struct table *table = table_of(census->directory);
    bool has_failed = census->trouble.error != ERROR_NONE;
    for (size_t i = 0; i < SURVEYS_AT_ONCE && !has_failed; i++) {
        struct survey *survey = &census->surveys[i];
        if (survey->step != SURVEY_IDLE || census->begun == table->partition_count)
            continue;
        *survey = (struct survey){.census = census,
                                  .partition = &table->partitions[census->begun],
                                  .may_compact = census->may_compact,
                                  .since_ms = census->began_ms,
                                  .done = survey_done};
        census->running++;
        survey_start(survey, census->tree, census->directory, (int32_t)census->begun++);
    }
    if (census->running == 0 && has_failed)
        census_end(census, ERROR_NONE, NULL);
    else if (census->running == 0)
        edition_ask(census);
    else if (has_failed)
        surveys_stop(census);
}

static void survey_done(struct survey *survey)
{
    trouble_set(&survey->census->trouble, survey->trouble.error, survey->trouble.reason);
    survey->census->running--;
    surveys_go_on(survey->census);
}

static bool partitions_add(struct table *table, uint32_t count)
{
    if (count <= table->partition_count)
        return true;
    struct table_partition *more = memory_resize(table->partitions, count * sizeof *more);
    if (more == NULL)
        return false;
    table->partitions = more;
    while (table->partition_count < count)
        more[table->partition_count++] = (struct table_partition){0};
    return true;
}

static void settings_known(struct settings_wait *wait)
{
    struct census *census = container_of(wait, struct census, settings);
    struct tree *tree = census->tree;
    const struct catalog_topic *topic = inode_topic(tree, census->directory);
    if (topic == NULL || !partitions_add(table_of(census->directory), topic->partition_count)) {
        census_end(census, topic == NULL ? ERROR_STALE : ERROR_OUT_OF_MEMORY, NULL);
        return;
    }
    census->may_compact = tree_can(tree)->may_compact(tree, &topic->id);
    census->step = CENSUS_SURVEYING;
    census->begun = 0;
    surveys_go_on(census);
}

/* ---- life ---- */

static void topic_known(struct foreign_refresh *refresh, enum error error)
{
    char out[REASON_BYTES];
    struct census *census = container_of(refresh, struct census, refresh);
    census->step = CENSUS_WAITING;
    census->settings.done = settings_known;
    if (error != ERROR_NONE)
        census_end(census, error, reason_of(census->tree, census->directory, error, out));
    else if (!topic_settings_wait(census->tree, &census->directory->topic_id, &census->settings))
        settings_known(&census->settings);
}

/* A round makes one edition, for the first caller and all that need the same. */
static void waits_admit(struct census *census)
{
    const struct table_wait *first = container_of(census->next_waits.next, struct table_wait, link);
    census->fetch.user = first->user;
    census->fetch.types = first->types;
    list_each_safe(struct table_wait, wait, &census->next_waits, link) {
        if (wait->user == first->user && wait->types == first->types) {
            list_remove(&wait->link);
            list_push(&census->waits, &wait->link);
        }
    }
}

static void census_begin(struct task *task)
{
    struct census *census = container_of(task, struct census, task);
    struct tree *tree = census->tree;
    if (list_empty(&census->next_waits)) {
        table_of(census->directory)->census = NULL;
        inode_unref(&tree->inodes, census->directory, 1);
        memory_free(census);
        atomic_fetch_sub_explicit(&tree->operations, 1, memory_order_release);
        return;
    }
    waits_admit(census);
    census->trouble.error = ERROR_NONE;
    census->began_ms = executor_monotonic_ms(tree_executor(tree));
    census->step = CENSUS_REFRESHING;
    census->refresh = (struct foreign_refresh){.subject = FOREIGN_TOPIC,
                                               .name = inode_name(topic_around(census->directory)),
                                               .timeout_ms = tree->options.answer_timeout_ms,
                                               .done = topic_known};
    if (client_is_fresh(tree->broker, FOREIGN_TOPIC, census->refresh.name, REFRESH_ALWAYS))
        topic_known(&census->refresh, ERROR_NONE);
    else if (client_backend(tree->broker)->refresh_start(tree->broker, &census->refresh) !=
             ERROR_NONE)
        census_end(census, ERROR_OUT_OF_MEMORY, NULL);
}

void census_wait(struct tree *tree, struct inode *directory, struct table_wait *wait)
{
    struct census *census = table_of(directory)->census;
    if (census == NULL) {
        census = table_of(directory)->census = memory_allocate(sizeof *census);
        if (census == NULL) {
            wait->done(wait, &(struct trouble){.error = ERROR_OUT_OF_MEMORY});
            return;
        }
        census->tree = tree;
        census->directory = inode_ref(directory);
        list_init(&census->waits);
        list_init(&census->next_waits);
        atomic_fetch_add_explicit(&tree->operations, 1, memory_order_relaxed);
        census_post(census, census_begin);
    }
    wait->types =
        directory->class == &portable_directory_class ? TABLE_TYPES_PORTABLE : TABLE_TYPES_EXACT;
    list_push(&census->next_waits, &wait->link);
}

void census_leave(struct inode *directory, struct table_wait *wait)
{
    struct census *census = table_of(directory)->census;
    struct broker *broker = census->tree->broker;
    list_remove(&wait->link);
    if (!list_empty(&census->waits) || census->step == CENSUS_POSTED)
        return;
    if (census->step == CENSUS_SURVEYING) {
        trouble_set(&census->trouble, ERROR_INTERRUPTED, NULL);
        surveys_stop(census);
        return;
    }
    if (census->step == CENSUS_REFRESHING)
        client_backend(broker)->refresh_stop(broker, &census->refresh);
    topic_settings_wait_stop(&census->settings);
    edition_fetch_stop(&census->fetch);
    census_end(census, ERROR_INTERRUPTED, NULL);
}
