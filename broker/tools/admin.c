/* SPDX-License-Identifier: Apache-2.0 */
/* Sends one request at a time through the transport, and waits for its response. */
#include "tools/admin.h"

#include "base/clock.h"
#include "login/conversation.h"
#include "wire/api_list_offsets.h"

#include <errno.h>
#include <poll.h>

enum {
    RETRY_PAUSE_MS = 100,
    GRACE_MS = 100 /* A call outlasts its greeting, which knows better what it has waited for. */
};

/* It is kept until admin_close, because the response points into its frame. Only `reused` is not.
 */
struct admin_exchange {
    struct admin_exchange *next;
    struct admin *admin;
    struct call call;
};

/* ---- on the transport's threads ---- */

static bool is_last(const struct admin *admin, const char *host, uint16_t port)
{
    return admin->last->port == port && strcmp(admin->last->host, host) == 0;
}

static enum error greet(void *context, struct greeting *greeting)
{
    struct admin *admin = context;
    /* The transport also renews a login between two attempts. */
    if (!greeting->is_again)
        greeting->timeout_ms = admin->deadline_ms - clock_now_ms();
    enum error error = login_greet(admin->login, greeting);
    monitor_enter(admin->monitor);
    if (error != ERROR_NONE && !error_is_retriable(error) && !greeting->is_again &&
        is_last(admin, greeting->host, greeting->port))
        admin->refusal = greeting->failure;
    monitor_leave(admin->monitor);
    return error;
}

static void reported(void *context, int32_t node_id, const char *host, uint16_t port,
                     const char *reason)
{
    struct admin *admin = context;
    (void)node_id;
    if (is_last(admin, host, port))
        (void)snprintf(admin->reason, sizeof admin->reason, "%s", reason == NULL ? "" : reason);
}

static void throttled(void *context, int32_t node_id, const char *host, uint16_t port,
                      const struct api *api, int64_t ms)
{
    struct admin *admin = context;
    char notice[THROTTLE_NOTICE_BYTES];
    (void)node_id;
    throttle_add(&admin->throttle, clock_now_ms(), ms);
    if (throttle_notice(&admin->throttle, clock_now_ms(), api, ms, notice))
        tool_warn(admin->tool, "%s:%u: %s", host, port, notice);
}

int64_t admin_now_ms(struct admin *admin)
{
    monitor_enter(admin->monitor);
    int64_t now_ms = throttle_clock_ms(&admin->throttle, clock_now_ms());
    monitor_leave(admin->monitor);
    return now_ms;
}

static void wake(void *context)
{
    (void)sem_post(&((struct admin *)context)->woken);
}

static void exchange_ended(struct call *call)
{
    wake(container_of(call, struct admin_exchange, call)->admin);
}

/* ---- one attempt ---- */

static void wake_wait(struct admin *admin)
{
    while (sem_wait(&admin->woken) != 0 && errno == EINTR)
        continue;
}

static void transport_open(struct admin *admin, const char *client_id, int64_t idle_ms)
{
    if (sem_init(&admin->woken, 0, 0) != 0 ||
        monitor_new(1, NULL, NULL, &admin->monitor) != ERROR_NONE)
        tool_fail(admin->tool, "out of memory or threads");
    const struct peers_options options = {.monitor = admin->monitor,
                                          .context = admin,
                                          .client = {.greet = greet,
                                                     .reported = reported,
                                                     .throttled = throttled,
                                                     .id = client_id,
                                                     .lane_idle_ms = idle_ms}};
    struct failure failure = {0};
    if (peers_open(&options, &admin->peers, &failure) != ERROR_NONE)
        tool_fail(admin->tool, "%s: %s", failure.where, error_text(failure.code));
}

void admin_open(struct admin *admin, struct tool *tool)
{
    struct properties properties = properties_load(tool, "command-config", NULL);
    admin_open_with(admin, &properties, NULL);
}

void admin_open_with(struct admin *admin, struct properties *properties, struct login *login)
{
    struct tool *tool = properties->tool;
    *admin = (struct admin){.tool = tool};
    admin->brokers = properties_brokers(properties, &admin->broker_count);
    admin->login = login != NULL ? login : properties_login(properties);
    admin->timeout_ms = properties_take_ms(properties, "default.api.timeout.ms", 60000);
    admin->request_timeout_ms = properties_take_ms(properties, "request.timeout.ms", 30000);
    transport_open(admin, properties_take(properties, "client.id", tool->name), PEER_LANE_IDLE_MS);
}

void admin_open_stateful(struct admin *admin, struct tool *tool, struct login *login,
                         const char *client_id)
{
    *admin = (struct admin){.tool = tool, .login = login};
    admin->reused = tool_allocate(tool, 1, sizeof *admin->reused);
    transport_open(admin, client_id, INT32_MAX);
}

void admin_close(struct admin *admin)
{
    peers_close(admin->peers, wake, admin);
    wake_wait(admin);
    peers_free(admin->peers);
    monitor_free(admin->monitor);
    (void)sem_destroy(&admin->woken);
    for (struct admin_exchange *each = admin->exchanges; each != NULL; each = each->next)
        buffer_unref(each->call.frame);
    if (admin->reused != NULL)
        call_done(&admin->reused->call);
    login_free(admin->login);
}

void admin_release_last(struct admin *admin)
{
    buffer_unref(admin->exchanges->call.frame);
    admin->exchanges->call.frame = NULL;
}

void admin_pause(void)
{
    (void)poll(NULL, 0, RETRY_PAUSE_MS);
}

static struct admin_broker *broker_at(struct admin *admin, const char *address)
{
    for (struct admin_broker *each = admin->asked; each != NULL; each = each->next) {
        if (strcmp(each->address, address) == 0)
            return each;
    }
    const char *colon = strrchr(address, ':');
    int brackets = address[0] == '[' && colon - address >= 2;
    int size = (int)(colon - address) - 2 * brackets;
    struct admin_broker *broker = tool_allocate(admin->tool, 1, sizeof *broker);
    *broker = (struct admin_broker){
        .next = admin->asked,
        .address = address,
        .host =
            size == 0 ? "localhost" : tool_format(admin->tool, "%.*s", size, address + brackets),
        .port = (uint16_t)tool_parse_number(admin->tool, "the port of a broker", colon + 1,
                                            UINT16_MAX)};
    admin->asked = broker;
    return broker;
}

static const char *problem_of(struct admin *admin, const struct call *call)
{
    const char *reason =
        error_is_retriable(call->error) ? "it does not answer" : error_text(call->error);
    monitor_enter(admin->monitor);
    admin->error = call->error;
    admin->is_refused = !error_is_retriable(call->error) || admin->refusal.code != ERROR_NONE;
    if (call->error == ERROR_MALFORMED)
        reason = tool_format(admin->tool, "its answer to %s cannot be read", call->api->name);
    else if (admin->refusal.code != ERROR_NONE)
        reason = admin->refusal.where;
    else if (admin->reason[0] != '\0')
        reason = admin->reason;
    const char *problem = tool_format(admin->tool, "%s: %s", admin->last->address, reason);
    monitor_leave(admin->monitor);
    return problem;
}

static struct admin_exchange *exchange_new(struct admin *admin)
{
    struct admin_exchange *exchange = tool_allocate(admin->tool, 1, sizeof *exchange);
    exchange->next = admin->exchanges;
    admin->exchanges = exchange;
    return exchange;
}

/* NULL: it has failed. */
static void *exchange_run(struct admin *admin, struct admin_exchange *exchange, enum api_key key,
                          int16_t version, const void *request, const char **ret_problem)
{
    struct call *call = &exchange->call;
    bool is_kept = exchange != admin->reused;
    exchange->admin = admin;
    call_done(call);
    call_init(call, peers_caller(admin->peers), api_find((int16_t)key), -1, CALL_CONTROL,
              admin->deadline_ms - clock_now_ms() + GRACE_MS);
    if (version < 0)
        tool_fail(admin->tool, "%s does not support %s", admin->last->address, call->api->name);
    call->host = admin->last->host;
    call->port = admin->last->port;
    call->lane = admin->last->lane;
    call->version = version;
    call->body = request;
    call->done = exchange_ended;
    if (is_kept)
        call->arena = admin->tool->arena; /* It is lent to the call while this thread waits. */
    monitor_enter(admin->monitor);
    admin->reason[0] = '\0';
    admin->refusal.code = ERROR_NONE;
    call_start(monitor_executor(admin->monitor), call);
    monitor_leave(admin->monitor);
    wake_wait(admin);
    if (is_kept)
        admin->tool->arena = call->arena;
    if (call->error != ERROR_NONE)
        *ret_problem = problem_of(admin, call);
    return call->response;
}

/* A new lane is dialled without the transport's back-off, so a command sees a started broker soon.
 */
static bool versions_learn(struct admin *admin, const char **ret_problem)
{
    struct admin_broker *broker = admin->last;
    const struct api_versions_request request = {0};
    broker->lane = ++admin->last_lane;
    broker->versions =
        exchange_run(admin, exchange_new(admin), API_API_VERSIONS, 0, &request, ret_problem);
    if (broker->versions == NULL || broker->versions->error_code == 0)
        return broker->versions != NULL;
    *ret_problem = tool_format(admin->tool, "%s: it refuses ApiVersions: %s", broker->address,
                               error_text(error_from_kafka(broker->versions->error_code)));
    return false;
}

int16_t admin_version(const struct admin *admin, enum api_key key)
{
    if ((int)key >= API_KEY_OWN_MIN) /* A node does not advertise the requests of topicfs. */
        return api_find((int16_t)key)->version_max;
    /* Version 10 of OffsetFetch and OffsetCommit has ids in place of the names of topics. */
    return conversation_version(admin->last->versions, key,
                                key == API_OFFSET_FETCH || key == API_OFFSET_COMMIT ? 9
                                                                                    : INT16_MAX);
}

void *admin_try(struct admin *admin, const char *address, enum api_key key, const void *request,
                const char **ret_problem)
{
    if (address == NULL && admin->bootstrap == NULL)
        admin->bootstrap = broker_at(admin, admin->brokers[admin->attempt++ % admin->broker_count]);
    struct admin_broker *broker = address == NULL ? admin->bootstrap : broker_at(admin, address);
    monitor_enter(admin->monitor);
    admin->last = broker;
    monitor_leave(admin->monitor);
    admin->deadline_ms =
        clock_now_ms() + (admin->request_timeout_ms < admin->timeout_ms ? admin->request_timeout_ms
                                                                        : admin->timeout_ms);
    admin->error = ERROR_NONE;
    admin->is_refused = false;
    void *response = NULL;
    if (broker->versions != NULL || versions_learn(admin, ret_problem))
        response = exchange_run(admin, admin->reused != NULL ? admin->reused : exchange_new(admin),
                                key, admin_version(admin, key), request, ret_problem);
    if (response != NULL)
        return response;
    if (admin->is_refused && admin->reused == NULL)
        tool_fail(admin->tool, "%s", *ret_problem);
    broker->versions = NULL;
    if (admin->bootstrap == broker)
        admin->bootstrap = NULL;
    return NULL;
}

/* ---- retries, and requests that several commands need ---- */

void *admin_call(struct admin *admin, const char *address, enum api_key key, const void *request)
{
    int64_t deadline_ms = admin_now_ms(admin) + admin->timeout_ms;
    for (bool has_warned = false;; has_warned = true) {
        const char *problem = NULL;
        void *response = admin_try(admin, address, key, request, &problem);
        if (response != NULL)
            return response;
        if (admin_now_ms(admin) >= deadline_ms)
            tool_fail(admin->tool, "Timed out waiting for a node assignment. %s", problem);
        if (!has_warned)
            tool_warn(admin->tool, "waiting for %s", problem);
        admin_pause();
    }
}

bool admin_retries(struct admin *admin, int16_t code)
{
    enum error error = error_from_kafka(code);
    if (admin->retry_deadline_ms == 0)
        admin->retry_deadline_ms = admin_now_ms(admin) + admin->timeout_ms;
    if ((error_is_retriable(error) || error == ERROR_THROTTLING_QUOTA_EXCEEDED) &&
        admin_now_ms(admin) < admin->retry_deadline_ms) {
        admin_pause();
        return true;
    }
    admin->retry_deadline_ms = 0;
    return false;
}

static int broker_compare(const void *a, const void *b)
{
    const struct metadata_response_broker *first = a, *second = b;
    return (first->node_id > second->node_id) - (first->node_id < second->node_id);
}

static int topic_compare(const void *a, const void *b)
{
    const struct metadata_response_topic *first = a, *second = b;
    return slice_compare(first->name, second->name);
}

struct metadata_response *admin_metadata(struct admin *admin, bool with_topics)
{
    const struct metadata_request request = {.topics = with_topics ? NULL : WIRE_EMPTY};
    struct metadata_response *metadata = admin_call(admin, NULL, API_METADATA, &request);
    for (int64_t deadline_ms = admin_now_ms(admin) + admin->timeout_ms;
         metadata->brokers_count == 0;) {
        if (admin_now_ms(admin) >= deadline_ms)
            tool_fail(admin->tool, "Timed out waiting for a node assignment. No broker is up.");
        admin_pause();
        metadata = admin_call(admin, NULL, API_METADATA, &request);
    }
    qsort(metadata->brokers, metadata->brokers_count, sizeof *metadata->brokers, broker_compare);
    if (metadata->topics_count > 0)
        qsort(metadata->topics, metadata->topics_count, sizeof *metadata->topics, topic_compare);
    return metadata;
}

const char *admin_join_address(struct admin *admin, struct slice host, int32_t port)
{
    return tool_format(admin->tool, "%.*s:%d", SLICE_PRINT(host), port);
}

const char *admin_address(struct admin *admin, const struct metadata_response *metadata, int32_t id)
{
    for (uint32_t i = 0; i < metadata->brokers_count; i++) {
        if (metadata->brokers[i].node_id == id)
            return admin_join_address(admin, metadata->brokers[i].host, metadata->brokers[i].port);
    }
    return NULL;
}

static int config_compare(const void *a, const void *b)
{
    const struct describe_configs_response_describe_configs_resource_result *first = a, *second = b;
    return slice_compare(first->name, second->name);
}

const struct describe_configs_response_describe_configs_result *
admin_configs(struct admin *admin, const char *address, int8_t type, struct slice name)
{
    struct describe_configs_request_describe_configs_resource resource = {.resource_type = type,
                                                                          .resource_name = name};
    const struct describe_configs_request request = {
        .resources = &resource, .resources_count = 1, .include_synonyms = true};
    struct describe_configs_response *response =
        admin_call(admin, address, API_DESCRIBE_CONFIGS, &request);
    struct describe_configs_response_describe_configs_result *result =
        ADMIN_ONLY(admin, response->results);
    if (result->configs_count > 0)
        qsort(result->configs, result->configs_count, sizeof *result->configs, config_compare);
    return result;
}

const struct metadata_response_topic *admin_topic(const struct metadata_response *metadata,
                                                  struct slice name)
{
    const struct metadata_response_topic wanted = {.name = name};
    return bsearch(&wanted, metadata->topics, metadata->topics_count, sizeof wanted, topic_compare);
}

const char *admin_leader(struct admin *admin, const struct metadata_response *metadata,
                         struct slice name, int32_t partition)
{
    const struct metadata_response_topic *topic = admin_topic(metadata, name);
    for (uint32_t i = 0; topic != NULL && i < topic->partitions_count; i++) {
        if (topic->partitions[i].partition_index == partition)
            return admin_address(admin, metadata, topic->partitions[i].leader_id);
    }
    return NULL;
}

int64_t admin_offset(struct admin *admin, const struct metadata_response *metadata,
                     struct slice topic, int32_t partition, int64_t time)
{
    struct list_offsets_request_list_offsets_partition asked = {
        .partition_index = partition, .current_leader_epoch = -1, .timestamp = time};
    struct list_offsets_request_list_offsets_topic asked_topic = {
        .name = topic, .partitions = &asked, .partitions_count = 1};
    const struct list_offsets_request request = {.replica_id = -1,
                                                 .topics = &asked_topic,
                                                 .topics_count = 1,
                                                 .timeout_ms = (int32_t)admin->request_timeout_ms};
    for (;; metadata = admin_metadata(admin, true)) {
        const char *address = admin_leader(admin, metadata, topic, partition);
        if (address == NULL)
            return ADMIN_NO_LEADER;
        const struct list_offsets_response *response =
            admin_call(admin, address, API_LIST_OFFSETS, &request);
        const struct list_offsets_response_list_offsets_topic_response *answer =
            ADMIN_ONLY(admin, response->topics);
        const struct list_offsets_response_list_offsets_partition_response *found =
            ADMIN_ONLY(admin, answer->partitions);
        if (admin_retries(admin, found->error_code))
            continue;
        tool_check(admin->tool, found->error_code, SLICE_NULL);
        return found->offset;
    }
}

void *admin_only(const struct admin *admin, void *array, uint32_t count)
{
    if (count != 1)
        tool_fail(admin->tool, "the broker gave %u results for one item", count);
    return array;
}
