/* SPDX-License-Identifier: Apache-2.0 */
/* Who asked, and what a command changes, in words. */
#include "handle/security/audit_request.h"

#include "base/memory.h"
#include "base/report.h"
#include "base/text.h"
#include "config/config.h"
#include "handle/clients/requests.h"

#include <stdio.h>

/* Owns what its event points to: the request may be over before the outcome is known. */
struct audit_change {
    struct audit_event event;
    char principal[300];
    char host[300];
    char resource[600];
    struct text change;
};

/* A file operation's is the program, where it is known. */
static struct slice host_of(const struct requester *by)
{
    if (!slice_is_null(by->program))
        return by->program;
    if (by->listener_name == NULL && !by->user_is_client)
        return slice_of("mount");
    struct slice host = by->client_host; /* "/10.0.0.7" */
    return host.size > 0 && host.data[0] == '/' ? slice_from(host.data + 1, host.size - 1) : host;
}

/* Whoever may do everything by files asks as nobody in particular. */
static struct slice principal_of(const struct requester *by)
{
    return by->listener_name == NULL && !by->asks_for_user ? by->file_user : by->principal;
}

const char *audit_requester_text(const struct requester *by, char ret_text[AUDIT_REQUESTER_BYTES])
{
    char user[120], host[72];
    struct slice name = principal_of(by), origin = host_of(by);
    if (name.size == 0)
        name = slice_of("an unknown user");
    (void)snprintf(ret_text, AUDIT_REQUESTER_BYTES, "%s (%s)",
                   report_escape(name.data, name.size, user, sizeof user),
                   report_escape(origin.data, origin.size, host, sizeof host));
    return ret_text;
}

static void tell(const struct request *request, const char *resource_type, struct slice resource,
                 struct slice change, enum error outcome)
{
    if (request->broker->audit == NULL)
        return;
    struct audit_event event = {
        .principal = principal_of(&request->requester),
        .host = host_of(&request->requester),
        .operation = request->api->name,
        .resource_type = resource_type,
        .resource = resource,
        .change = change,
        .outcome = outcome,
    };
    audit_tell(request->broker, &event);
}

void audit_refusal(const struct request *request, const char *resource_type, struct slice resource,
                   enum error outcome)
{
    roster_request_denied(request, resource_type, resource, outcome);
    tell(request, resource_type, resource, SLICE_NULL, outcome);
}

void audit_done(const struct request *request, const char *resource_type, struct slice resource,
                struct slice change)
{
    tell(request, resource_type, resource, change, ERROR_NONE);
}

/* ---- changes ---- */

static struct slice keep(char *to, size_t room, struct slice text)
{
    size_t size = text.size < room ? text.size : room;
    if (size > 0)
        memcpy(to, text.data, size);
    return slice_from(to, size);
}

/* Passwords and such are never told. */
static bool is_secret(const struct catalog_command *command, struct slice key)
{
    char text[128];
    if (command->resource == CATALOG_RESOURCE_USER)
        return true;
    if (command->resource != CATALOG_RESOURCE_NODE)
        return false;
    (void)snprintf(text, sizeof text, "%.*s", SLICE_PRINT(key));
    const struct config_row *row = config_find(CONFIG_NODE, text);
    return row == NULL || row->sensitive;
}

/* "retention.ms=1000,-cleanup.policy" */
static void add_pairs(struct text *text, const struct catalog_command *command)
{
    for (uint32_t i = 0; i < command->pair_count && text->size < 500; i++) {
        const struct catalog_pair *pair = &command->pairs[i];
        const char *between = i == 0 ? "" : ",";
        if (slice_is_null(pair->value))
            text_add(text, "%s-%.*s", between, SLICE_PRINT(pair->key));
        else if (is_secret(command, pair->key) || pair->value.size == 0 ||
                 command->resource == CATALOG_RESOURCE_ACL)
            text_add(text, "%s%.*s", between, SLICE_PRINT(pair->key));
        else
            text_add(text, "%s%.*s=%.*s", between, SLICE_PRINT(pair->key),
                     SLICE_PRINT(pair->value));
    }
}

static const char *type_of(enum catalog_resource resource)
{
    switch (resource) {
    case CATALOG_RESOURCE_TOPIC:
        return "TOPIC";
    case CATALOG_RESOURCE_NODE:
        return "BROKER";
    case CATALOG_RESOURCE_GROUP:
        return "GROUP";
    case CATALOG_RESOURCE_ACL:
        return "ACL";
    case CATALOG_RESOURCE_USER:
        return "USER";
    case CATALOG_RESOURCE_QUOTA:
        return "QUOTA";
    case CATALOG_RESOURCE_NOTE:
        break;
    }
    return "CLUSTER";
}

/* False: it is no operator's change. */
static bool describe(const struct broker *broker, const struct catalog_command *command,
                     struct audit_change *change)
{
    struct slice name = command->resource_name;
    const struct catalog_topic *topic = catalog_held_find_id(broker->catalog, &command->topic_id);
    char node_id[16];
    change->event.resource_type = "TOPIC";
    switch ((int)command->kind) {
    case CATALOG_TOPIC_CREATE:
        name = command->topic_name;
        text_add(&change->change, "partitions=%u", command->assignment_count);
        break;
    case CATALOG_PARTITIONS_ADD:
        text_add(&change->change, "partitions=%u",
                 command->expected_count + command->assignment_count);
        break;
    case CATALOG_REASSIGN:
        text_add(&change->change, "partition=%d", (int)command->partition.index);
        break;
    case CATALOG_TOPIC_DELETE:
    case CATALOG_TOPIC_TRASH:
        break;
    case CATALOG_TOPIC_RESTORE:
        name = command->topic_name;
        break;
    case CATALOG_CONFIG_SET:
        change->event.resource_type = type_of(command->resource);
        add_pairs(&change->change, command);
        break;
    case CATALOG_FEATURE_SET:
        change->event.resource_type = "CLUSTER";
        name = command->feature;
        text_add(&change->change, "level=%d", (int)command->feature_level);
        break;
    case CATALOG_ELECT_LEADERS:
        change->event.resource_type = "CLUSTER";
        break;
    case CATALOG_NODE_UNREGISTER:
    case CATALOG_NODE_DRAIN:
        change->event.resource_type = "BROKER";
        (void)snprintf(node_id, sizeof node_id, "%d", (int)command->node_id);
        name = slice_of(node_id);
        break;
    default:
        return false;
    }
    if (name.size == 0 && topic != NULL)
        name = slice_of(topic->name);
    change->event.resource = keep(change->resource, sizeof change->resource, name);
    return true;
}

struct audit_change *audit_change_new(const struct broker *broker,
                                      const struct catalog_command *command)
{
    const struct request *request = broker->handling;
    if (broker->audit == NULL || request == NULL)
        return NULL;
    /* What another node proposes was somebody's request there. */
    if (request->requester.peer_node_id != PEER_CLIENT && request->requester.listener_name != NULL)
        return NULL;
    struct audit_change *change = memory_new(sizeof *change);
    if (!describe(broker, command, change)) {
        audit_change_end(broker, change, ERROR_NONE);
        return NULL;
    }
    const struct requester *by = &request->requester;
    change->event.operation = request->api->name;
    change->event.principal = keep(change->principal, sizeof change->principal, principal_of(by));
    change->event.host = keep(change->host, sizeof change->host, host_of(by));
    return change;
}

void audit_change_end(const struct broker *broker, struct audit_change *change, enum error outcome)
{
    if (change == NULL)
        return;
    change->event.outcome = outcome;
    if (change->event.operation != NULL && !change->change.failed) {
        change->event.change = slice_from(change->change.bytes, change->change.size);
        audit_tell(broker, &change->event);
    }
    text_done(&change->change);
    memory_free(change);
}
