/* SPDX-License-Identifier: Apache-2.0 */
/* Maps a subject to the topic or the cluster, and asks the node's authorizer. */
#include "registry/rights.h"

#include "handle/security/access.h"

/* Null: the subject belongs to no topic. */
static struct slice topic_of(struct slice subject)
{
    static const char *const endings[] = {"-key", "-value"};
    for (size_t i = 0; i < sizeof endings / sizeof *endings; i++) {
        size_t size = strlen(endings[i]);
        if (subject.size > size && subject.size - size <= TOPIC_NAME_BYTES_MAX &&
            memcmp(subject.data + subject.size - size, endings[i], size) == 0)
            return slice_from(subject.data, subject.size - size);
    }
    return SLICE_NULL;
}

struct registry_demand registry_demand_of(enum registry_right right, struct slice subject)
{
    static const enum acl_operation on_topic[] = {[RIGHT_READ] = ACL_DESCRIBE,
                                                  [RIGHT_REGISTER] = ACL_WRITE,
                                                  [RIGHT_DELETE] = ACL_DELETE,
                                                  [RIGHT_CONFIGURE] = ACL_ALTER_CONFIGS};
    struct slice topic = topic_of(without_context(subject));
    if (right != RIGHT_SET_MODE && !slice_is_null(topic))
        return (struct registry_demand){on_topic[right], ACL_TOPIC, topic};
    return (struct registry_demand){right == RIGHT_READ ? ACL_DESCRIBE : ACL_ALTER, ACL_CLUSTER,
                                    slice_of(ACL_CLUSTER_NAME)};
}

struct rehearsal_question registry_question_of(enum registry_right right, struct slice subject)
{
    struct registry_demand demand = registry_demand_of(right, subject);
    return (struct rehearsal_question){demand.operation, demand.resource, demand.name,
                                       registry_demand_of(right, SLICE_NULL).operation};
}

static bool meets(const struct registry_user *user, struct registry_demand demand)
{
    if (user->client == NULL)
        return access_allows_user(user->broker, user->principal, demand.operation, demand.resource,
                                  demand.name);
    const struct request request = {.broker = (struct broker *)(uintptr_t)user->broker,
                                    .requester = *user->client};
    return access_allows(&request, demand.operation, demand.resource, demand.name);
}

bool registry_allows(const struct registry_user *user, enum registry_right right,
                     struct slice subject)
{
    if (user->is_rehearsed)
        return !rehearsal_refuses(user->broker, user->client, registry_question_of(right, subject));
    if (user->broker->access == NULL)
        return true;
    struct registry_demand demand = registry_demand_of(right, subject);
    return meets(user, demand) ||
           (demand.resource != ACL_CLUSTER && meets(user, registry_demand_of(right, SLICE_NULL)));
}

/* References may form a cycle in a topic that another registry wrote, so the search has bounds. */
enum { SEARCH_STEPS_MAX = 20000 };

struct search {
    const struct registry *registry;
    const struct registry_user *user;
    uint32_t steps, depth;
    bool is_found;
};

static void search_from(void *context, const struct registry_version *version)
{
    struct search *search = context;
    if (search->is_found || search->steps == SEARCH_STEPS_MAX || search->depth == SCHEMA_DEPTH_MAX)
        return;
    search->steps++;
    search->is_found = registry_allows(search->user, RIGHT_READ, version->subject->name);
    search->depth++;
    if (!search->is_found)
        registry_referrer_each(search->registry, version, false, search_from, search);
    search->depth--;
}

bool registry_shows_version(const struct registry *registry, const struct registry_user *user,
                            const struct registry_version *version)
{
    struct search search = {.registry = registry, .user = user};
    search_from(&search, version);
    return search.is_found;
}

bool registry_shows_schema(const struct registry *registry, const struct registry_user *user,
                           const struct registry_schema *schema)
{
    struct search search = {.registry = registry, .user = user};
    if (registry_allows(user, RIGHT_READ, SLICE_NULL))
        return true;
    list_each(const struct registry_version, version, &schema->versions, of_schema) {
        if (registry_allows(user, RIGHT_READ, version->subject->name))
            return true;
        search_from(&search, version);
    }
    return search.is_found;
}

const struct registry_reference *registry_denied_reference(const struct registry *registry,
                                                           const struct registry_user *user,
                                                           const struct registry_request *request)
{
    for (uint32_t i = 0; i < request->reference_count; i++) {
        const struct registry_reference *reference = &request->references[i];
        if (registry_allows(user, RIGHT_READ, reference->subject))
            continue;
        const struct registry_subject *subject =
            registry_subject_from(registry, request->subject, reference->subject);
        const struct registry_version *version =
            reference->version < 0 ? NULL
                                   : registry_version_find(subject, reference->version, true);
        if (version == NULL || !registry_shows_version(registry, user, version))
            return reference;
    }
    return NULL;
}
