/* SPDX-License-Identifier: Apache-2.0 */
/* What each internal topic needs so that its records stay and are found. */
#include "handle/topics/internal_topics.h"

#include "catalog/deletions.h"
#include "handle/security/audit.h"
#include "handle/topics/trash.h"

static bool is_schemas(struct slice name)
{
    return slice_equals_text(name, "_schemas");
}

/* A coordinator finds a group or a transactional id by its hash and the number of partitions. */
static bool is_of_coordinator(struct slice name)
{
    return topic_name_internal(name) && !topic_is_audit(name);
}

static bool is_share_state(struct slice name)
{
    return slice_equals_text(name, "__share_group_state");
}

/* The last record of each key is current, however old it is. */
static bool needs_compaction(struct slice name)
{
    return is_of_coordinator(name) && !is_share_state(name);
}

const char *internal_growth_refusal(const struct broker *broker, const struct catalog_topic *topic)
{
    struct slice name = slice_of(topic->name);
    if (!is_of_coordinator(name) || topic_was_never_written(broker, topic))
        return NULL;
    return "This internal topic cannot get more partitions: their number decides where each group "
           "or transactional id is stored, so the stored ones would not be found again.";
}

const char *internal_deletion_refusal(const struct broker *broker,
                                      const struct catalog_topic *topic)
{
    struct slice name = slice_of(topic->name);
    if (topic_is_audit(name))
        return "Records of the audit go by their retention only.";
    /* Without a trash the operator has chosen that every deletion is final. */
    if (!is_of_coordinator(name) || trash_retention_ms(broker) == 0 ||
        config_node_number(broker->config, DELETIONS_ACCEPTED_KEY) >=
            executor_wall_clock_ms(broker->executor) ||
        topic_was_never_written(broker, topic))
        return NULL;
    return "This internal topic holds the state of all groups or transactions, and the trash "
           "cannot keep it. To delete it for good, first set " DELETIONS_ACCEPTED_KEY
           " to a time in the near future.";
}

static bool policy_has(const struct config_set *own, const char *word)
{
    const char *policy = config_set_get(own, "cleanup.policy");
    for (struct slice element; policy != NULL && config_list_next(&policy, &element);)
        if (slice_equals_text(element, word))
            return true;
    return false;
}

const char *internal_config_refusal(struct slice name, const struct config_set *before,
                                    const struct config_set *after)
{
    if (needs_compaction(name) && policy_has(after, "delete") && !policy_has(before, "delete"))
        return "The cleanup.policy of this internal topic must be compact: retention would delete "
               "offsets or transactions that are still in use.";
    if ((is_share_state(name) || topic_is_audit(name)) && policy_has(after, "compact") &&
        !policy_has(before, "compact"))
        return "The cleanup.policy of this internal topic must be delete: compaction would remove "
               "records that are still needed.";
    return NULL;
}

void internal_config_apply(const struct catalog_topic *topic, struct partition_config *config)
{
    struct slice name = slice_of(topic->name);
    if (topic_name_internal(name)) {
        config->compacted = config->log.compact_enabled = needs_compaction(name);
        config->log.delete_enabled = !needs_compaction(name);
    }
    /* Only the share coordinator knows which of its records are outdated, and records of any age
     * name the ids of schemas. The audit is bounded only by settings of its own. */
    bool keeps_all = is_share_state(name) || is_schemas(name), is_audit = topic_is_audit(name);
    if (keeps_all || (is_audit && config_set_get(topic->config, "retention.ms") == NULL))
        config->log.retention_ms = -1;
    if (keeps_all || (is_audit && config_set_get(topic->config, "retention.bytes") == NULL))
        config->log.retention_bytes = -1;
}
