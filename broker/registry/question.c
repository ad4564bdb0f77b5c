/* SPDX-License-Identifier: Apache-2.0 */
/* Answers a mount's questions from the node's state, or passes them to the remote back end. */
#include "registry/question.h"

#include "catalog/catalog.h"
#include "handle/broker.h"
#include "registry/state.h"

#include <stdio.h>

static void word_give(struct registry_question *question, struct slice word)
{
    question->each(question, &(struct registry_item){.word = word});
}

static void subject_give(void *question, const struct registry_subject *subject)
{
    if (registry_version_find(subject, -1, false) != NULL)
        word_give(question, subject->name);
}

static void version_give(struct registry_question *question, const struct registry_version *version)
{
    if (version != NULL && !version->is_deleted)
        question->each(question, &(struct registry_item){.number = version->number,
                                                         .schema = version->schema});
}

static void holders_give(struct registry_question *question)
{
    char own[TOPIC_NAME_BYTES_MAX + sizeof "-value"];
    const struct registry_schema *schema = registry_schema_of_stored(
        question->registry, &question->tag, question->subject, question->is_key);
    if (schema == NULL)
        return;
    (void)snprintf(own, sizeof own, "%.*s-%s", SLICE_PRINT(question->subject),
                   question->is_key ? "key" : "value");
    if (registry_version_with(question->registry, schema, slice_of(own)) != NULL)
        word_give(question, slice_of(own)); /* It may be an alias. */
    list_each(struct registry_version, version, &schema->versions, of_schema)
        word_give(question, version->subject->name);
}

static void items_give(struct registry_question *question)
{
    struct registry *registry = question->registry;
    const struct registry_subject *subject = registry_subject_find(registry, question->subject);
    struct registry_settings settings = registry_settings_in_force(registry, question->subject);
    switch (question->kind) {
    case QUESTION_SUBJECTS:
        registry_subject_each(registry, subject_give, question);
        break;
    case QUESTION_NUMBERS:
    case QUESTION_VERSIONS:
        for (uint32_t i = 0; subject != NULL && i < subject->version_count; i++)
            version_give(question, subject->versions[i]);
        break;
    case QUESTION_VERSION:
        version_give(question, registry_version_find(subject, question->number, false));
        break;
    case QUESTION_LEVEL:
        word_give(question, settings.compatibility);
        break;
    case QUESTION_MODE:
        word_give(question, slice_of(registry_mode_name(settings.mode)));
        break;
    case QUESTION_HOLDERS:
        holders_give(question);
        break;
    case QUESTION_TAGS:
        break;
    }
}

static void refreshed(struct registry_wait *wait, enum error error)
{
    struct registry_question *question = container_of(wait, struct registry_question, wait);
    if (error == ERROR_NONE)
        items_give(question);
    question->done(question, error, "");
}

static void answer_from_memory(struct task *task)
{
    struct registry_question *question = container_of(task, struct registry_question, task);
    question->registry->under_way--;
    refreshed(&question->wait, ERROR_NONE);
}

void registry_ask(struct registry *registry, struct registry_question *question)
{
    question->registry = registry;
    question->wait.done = refreshed;
    if (registry->remote != NULL) {
        registry->remote->ask(registry, question);
    } else if (question->kind == QUESTION_HOLDERS && registry->is_whole) {
        registry->under_way++;
        question->task.run = answer_from_memory;
        executor_post(registry->broker->executor, &question->task);
    } else {
        registry_refresh(registry, &question->wait);
    }
}

bool registry_has_schema(const struct registry *registry, const struct schema_tag *tag,
                         struct slice topic)
{
    if (registry->remote != NULL)
        return registry->remote->has_schema(registry, tag, topic);
    return registry_schema_of_stored(registry, tag, topic, false) != NULL ||
           registry_schema_of_stored(registry, tag, topic, true) != NULL;
}

const char *registry_silence(const struct registry *registry)
{
    return registry->remote != NULL ? registry->remote->silence(registry)
                                    : "the schemas cannot be read from the topic " REGISTRY_TOPIC
                                      ": see .health";
}
