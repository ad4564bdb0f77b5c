/* SPDX-License-Identifier: Apache-2.0 */
/* Decides from a topic's configuration which checks its records get. */
#include "handle/records/write_checks.h"

#include "base/arena.h"
#include "handle/handlers.h"

static enum subject_strategy strategy_of(const char *class_name)
{
    if (strcmp(class_name, CONFIG_STRATEGY_RECORD) == 0)
        return SUBJECT_BY_RECORD;
    return strcmp(class_name, CONFIG_STRATEGY_TOPIC_RECORD) == 0 ? SUBJECT_BY_TOPIC_AND_RECORD
                                                                 : SUBJECT_BY_TOPIC;
}

struct schema_rules schema_rules_of(const struct config_set *node, const struct config_set *topic)
{
    struct schema_rules rules = {0};
    struct slice side;
    const char *sides = config_topic_value(node, topic, "topicfs.schema.payload.validation", NULL);
    while (config_list_next(&sides, &side))
        (slice_equals_text(side, "key") ? &rules.key : &rules.value)->checks_payload = true;
    rules.key.checks_id = rules.key.checks_payload ||
                          config_topic_boolean(node, topic, "confluent.key.schema.validation");
    rules.value.checks_id = rules.value.checks_payload ||
                            config_topic_boolean(node, topic, "confluent.value.schema.validation");
    if (!schema_rules_are_on(&rules))
        return rules;
    rules.key.strategy = (uint8_t)strategy_of(
        config_topic_value(node, topic, "confluent.key.subject.name.strategy", NULL));
    rules.value.strategy = (uint8_t)strategy_of(
        config_topic_value(node, topic, "confluent.value.subject.name.strategy", NULL));
    return rules;
}

bool write_checks_cover(const struct broker *broker, const char *topic,
                        const struct schema_rules *rules)
{
    if (!schema_rules_are_on(rules) || broker->write_checks == NULL)
        return false;
    /* A check on the registry's own topic would keep every schema from being registered. */
    return !topic_is_internal(slice_of(topic)) && strcmp(topic, "_schemas") != 0;
}

bool write_checks_apply(const struct broker *broker, const struct partition *partition)
{
    return write_checks_cover(broker, partition_topic(partition),
                              &partition_config(partition)->schemas);
}

static bool text_move(const char **text, struct arena *arena)
{
    *text = (const char *)arena_copy(arena, slice_of(*text)).data;
    return *text != NULL;
}

struct batch_refusal *batch_refusal_copy(const struct batch_refusal *refusal, struct arena *arena)
{
    struct batch_refusal *copy = arena_new(arena, sizeof *copy);
    *copy = *refusal;
    bool is_whole = text_move(&copy->text, arena);
    for (uint32_t i = 0; is_whole && i < copy->records_count; i++)
        is_whole = text_move(&copy->records[i].text, arena);
    return is_whole ? copy : NULL;
}
