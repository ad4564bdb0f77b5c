/* SPDX-License-Identifier: Apache-2.0 */
/* The translations of requests that change topics and settings. Brokers lag behind their
 * controller, so each is answered only when the catalog shows the change. Each request is about one
 * topic or one key. */
#include "base/assertion.h"
#include "base/backoff.h"
#include "foreign/cluster.h"
#include "wire/api_alter_configs.h"
#include "wire/api_create_partitions.h"
#include "wire/api_create_topics.h"
#include "wire/api_delete_topics.h"
#include "wire/api_describe_configs.h"
#include "wire/api_incremental_alter_configs.h"

enum {
    PAUSE_FIRST_MS = 5,
    PAUSE_MAX_MS = 250,
    /* The wait for signs that may never come: a leader, or a value as it was written. */
    SIGN_WAIT_MS = 3000,
    CREATE_WITH_DEFAULTS = 4,
    DELETE_WITH_IDS = 6,
    OPERATION_DELETE = 1,
};

struct change {
    struct exchange *exchange;
    struct slice name;
    struct call *answer; /* For the client. */
    int64_t signs_until_ms;
    struct timer timer;
    int64_t pause_ms;
    void (*look)(struct change *change);
    /* Topics. */
    struct foreign_refresh refresh;
    bool (*is_shown)(struct change *change);
    void (*repeat)(struct change *change); /* Runs in place of another look. May be NULL. */
    uint32_t partition_count;
    union {
        struct create_topics_request create;
        struct delete_topics_request delete;
        struct create_partitions_request grow;
        struct alter_configs_request alter;
    } body;
    struct create_topics_request_creatable_topic topic;
    /* Settings. */
    struct describe_configs_request describe;
    struct describe_configs_request_describe_configs_resource described;
    struct alter_configs_request_alter_configs_resource altered;
    uint64_t order;
};

static struct change *change_begin(struct exchange *exchange, struct slice name)
{
    struct change *change = arena_new(&exchange->arena, sizeof *change);
    change->exchange = exchange;
    change->name = name;
    change->pause_ms = PAUSE_FIRST_MS;
    exchange->state = change;
    return change;
}

static void change_ended(struct exchange *exchange)
{
    struct change *change = exchange->state;
    if (change == NULL)
        return;
    executor_timer_stop(exchange->broker->executor, &change->timer);
    refresh_stop(&exchange->cluster->broker, &change->refresh);
}

static void pause_over(struct timer *timer)
{
    struct change *change = container_of(timer, struct change, timer);
    change->look(change);
}

static void look_later(struct change *change, void (*look)(struct change *change))
{
    change->look = look;
    change->timer.fire = pause_over;
    executor_timer_start(change->exchange->broker->executor, &change->timer, change->pause_ms);
    change->pause_ms = backoff_next(change->pause_ms, PAUSE_FIRST_MS, PAUSE_MAX_MS);
}

static void answer_keep(struct change *change, struct call *answer)
{
    int64_t wait_ms = exchange_time_left_ms(change->exchange) / 2;
    change->answer = answer;
    change->signs_until_ms = cluster_now_ms(change->exchange->cluster) +
                             (wait_ms < SIGN_WAIT_MS ? wait_ms : SIGN_WAIT_MS);
}

static bool waits_for_signs(const struct change *change)
{
    return cluster_now_ms(change->exchange->cluster) < change->signs_until_ms;
}

/* ---- topics ---- */

static void topic_look(struct change *change);

static void topic_refreshed(struct foreign_refresh *refresh, enum error error)
{
    struct change *change = container_of(refresh, struct change, refresh);
    /* If the cluster refuses to describe the topic, the change is made all the same. */
    bool is_refused =
        error != ERROR_NONE && error != ERROR_OUT_OF_MEMORY && !error_is_retriable(error);
    if (is_refused || change->is_shown(change))
        exchange_pass(change->exchange, change->answer);
    else
        look_later(change, change->repeat != NULL ? change->repeat : topic_look);
}

static void topic_look(struct change *change)
{
    struct exchange *exchange = change->exchange;
    change->refresh = (struct foreign_refresh){.subject = FOREIGN_TOPIC,
                                               .name = change->name,
                                               .timeout_ms = SIGN_WAIT_MS,
                                               .done = topic_refreshed};
    if (refresh_start(&exchange->cluster->broker, &change->refresh) != ERROR_NONE)
        look_later(change, topic_look);
}

static void topic_wait(struct change *change, struct call *answer,
                       bool (*is_shown)(struct change *change))
{
    answer_keep(change, answer);
    change->is_shown = is_shown;
    topic_look(change);
}

/* The broker's own limit ends first, so that its answer says how far it has come. */
static int32_t broker_timeout_ms(const struct exchange *exchange, int32_t wanted_ms)
{
    int64_t most_ms = exchange_time_left_ms(exchange) * 3 / 4;
    return wanted_ms < most_ms ? wanted_ms : (int32_t)most_ms;
}

static void body_send(struct change *change,
                      void (*answered)(struct exchange *exchange, struct call *sent))
{
    const struct call *asked = change->exchange->asked;
    exchange_send(change->exchange, asked->api->key,
                  exchange_version(change->exchange, asked->api->key, asked->version),
                  &change->body, answered);
}

#define ERROR_OF_ONE(count, results)                                                               \
    ((count) == 1 ? error_from_kafka((results)->error_code) : ERROR_MALFORMED)

/* True: the exchange has ended so that the client sends the request again. */
static bool is_repeated(struct exchange *exchange, enum error error)
{
    if (error == ERROR_NOT_CONTROLLER) {
        exchange->cluster->needs_controller = true;
        error = ERROR_LEADER_NOT_AVAILABLE; /* It was not carried out. */
    }
    if (error != ERROR_MALFORMED && !error_is_retriable(error))
        return false;
    exchange_end(exchange, error);
    return true;
}

static bool has_partitions(struct change *change)
{
    const struct catalog *catalog = change->exchange->broker->catalog;
    const struct catalog_topic *topic = catalog_topic_find(catalog, change->name);
    struct catalog_partition partition;
    if (!topic_is_mirrored(change->exchange->cluster, change->name))
        return true;
    if (topic == NULL || topic->partition_count < change->partition_count)
        return false;
    for (int32_t i = 0; catalog_partition_find(catalog, topic, i, &partition); i++)
        if (partition.leader < 0)
            return !waits_for_signs(change);
    return true;
}

/* After a refusal, which may be the answer to a repeated request that was carried out before. */
static bool may_have_partitions(struct change *change)
{
    return has_partitions(change) || !waits_for_signs(change);
}

static void create_answered(struct exchange *exchange, struct call *sent);

static void create_send(struct change *change)
{
    body_send(change, create_answered);
}

/* With ZooKeeper a deleted topic also keeps its name for a while after it has left Metadata. So
 * the request is repeated while the name is taken and no topic is shown. */
static void name_wait(struct change *change, struct call *answer)
{
    if (change->repeat == NULL)
        change->signs_until_ms =
            cluster_now_ms(change->exchange->cluster) + exchange_time_left_ms(change->exchange) / 2;
    change->repeat = create_send;
    change->answer = answer;
    change->is_shown = may_have_partitions;
    topic_look(change);
}

static void create_answered(struct exchange *exchange, struct call *sent)
{
    const struct create_topics_response *response = sent->response;
    struct change *change = exchange->state;
    const struct create_topics_response_creatable_topic_result *result = response->topics;
    if (is_repeated(exchange, ERROR_OF_ONE(response->topics_count, result)))
        return;
    enum error error = error_from_kafka(result->error_code);
    if (error == ERROR_TOPIC_ALREADY_EXISTS && topic_may_linger(exchange->cluster, change->name)) {
        /* With ZooKeeper a topic is only marked at first, and keeps its name for a while. */
        metadata_want(exchange->cluster, topic_find(exchange->cluster, change->name));
        exchange_end(exchange, ERROR_LEADER_NOT_AVAILABLE);
    } else if (change->body.create.validate_only ||
               (error != ERROR_NONE && error != ERROR_TOPIC_ALREADY_EXISTS)) {
        exchange_pass(exchange, sent);
    } else if (error == ERROR_TOPIC_ALREADY_EXISTS) {
        topic_note_created(exchange->cluster, change->name, &result->topic_id);
        name_wait(change, sent);
    } else {
        topic_note_created(exchange->cluster, change->name, &result->topic_id);
        change->repeat = NULL;
        topic_wait(change, sent, has_partitions);
    }
}

static void create_start(struct exchange *exchange)
{
    const struct create_topics_request *asked = exchange->asked->body;
    ASSERT(asked->topics_count == 1);
    struct change *change = change_begin(exchange, asked->topics->name);
    change->body.create = *asked;
    change->body.create.timeout_ms = broker_timeout_ms(exchange, asked->timeout_ms);
    change->body.create.topics = &change->topic;
    change->topic = *asked->topics;
    /* Before Kafka 2.4 a broker applies no defaults of its own. */
    if (exchange_version(exchange, API_CREATE_TOPICS, INT16_MAX) < CREATE_WITH_DEFAULTS &&
        change->topic.assignments_count == 0) {
        uint32_t brokers = catalog_node_count(exchange->broker->catalog);
        if (change->topic.num_partitions < 0)
            change->topic.num_partitions = 1;
        if (change->topic.replication_factor < 0)
            change->topic.replication_factor = (int16_t)(brokers < 3 ? brokers : 3);
    }
    create_send(change);
}

static bool is_gone(struct change *change)
{
    return !topic_may_linger(change->exchange->cluster, change->name) || !waits_for_signs(change);
}

/* The topic that the client means has left the catalog, so its name may be another's by now. */
static bool is_replaced(const struct change *change)
{
    const struct delete_topics_request *body = &change->body.delete;
    return body->topics_count == 1 && catalog_topic_find_id(change->exchange->broker->catalog,
                                                            &body->topics->topic_id) == NULL;
}

static void delete_refuse(struct change *change)
{
    struct exchange *exchange = change->exchange;
    struct delete_topics_response *response = exchange_response(exchange, NULL);
    response->responses = arena_new(&exchange->asked->arena, sizeof *response->responses);
    response->responses_count = 1;
    response->responses->name = change->name;
    response->responses->error_code = error_to_kafka(ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    exchange_end(exchange, ERROR_NONE);
}

static void delete_answered(struct exchange *exchange, struct call *sent)
{
    const struct delete_topics_response *response = sent->response;
    struct change *change = exchange->state;
    struct delete_topics_response_deletable_topic_result *result = response->responses;
    if (is_repeated(exchange, ERROR_OF_ONE(response->responses_count, result)))
        return;
    if (error_from_kafka(result->error_code) == ERROR_UNKNOWN_TOPIC_ID)
        result->error_code = error_to_kafka(ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    enum error error = error_from_kafka(result->error_code);
    if (error != ERROR_NONE && error != ERROR_UNKNOWN_TOPIC_OR_PARTITION) {
        exchange_pass(exchange, sent);
        return;
    }
    if (!is_replaced(change))
        topic_note_deleted(exchange->cluster, change->name);
    topic_wait(change, sent, is_gone);
}

/* The client names the topic, and may add its id in `topics`. The id is preferred, because a
 * request that is late or repeated must not delete a new topic of that name. */
static void delete_start(struct exchange *exchange)
{
    const struct delete_topics_request *asked = exchange->asked->body;
    ASSERT(asked->topic_names_count == 1);
    struct change *change = change_begin(exchange, asked->topic_names[0]);
    change->body.delete = *asked;
    change->body.delete.timeout_ms = broker_timeout_ms(exchange, asked->timeout_ms);
    if (is_replaced(change))
        delete_refuse(change);
    else if (asked->topics_count == 1 && exchange_has_topic_ids(exchange) &&
             exchange_version(exchange, API_DELETE_TOPICS, DELETE_WITH_IDS) == DELETE_WITH_IDS)
        exchange_send(exchange, API_DELETE_TOPICS, DELETE_WITH_IDS, &change->body, delete_answered);
    else
        body_send(change, delete_answered);
}

static bool is_answered(struct change *change)
{
    (void)change;
    return true;
}

static void grow_answered(struct exchange *exchange, struct call *sent)
{
    const struct create_partitions_response *response = sent->response;
    struct change *change = exchange->state;
    const struct create_partitions_response_create_partitions_topic_result *result =
        response->results;
    if (is_repeated(exchange, ERROR_OF_ONE(response->results_count, result)))
        return;
    enum error error = error_from_kafka(result->error_code);
    if (error == ERROR_NONE && !change->body.grow.validate_only)
        topic_wait(change, sent, has_partitions);
    else if (error == ERROR_INVALID_PARTITIONS) /* The topic may have that many already. */
        topic_wait(change, sent,
                   change->body.grow.validate_only ? is_answered : may_have_partitions);
    else
        exchange_pass(exchange, sent);
}

static void grow_start(struct exchange *exchange)
{
    const struct create_partitions_request *asked = exchange->asked->body;
    ASSERT(asked->topics_count == 1);
    struct change *change = change_begin(exchange, asked->topics->name);
    change->body.grow = *asked;
    change->body.grow.timeout_ms = broker_timeout_ms(exchange, asked->timeout_ms);
    change->partition_count = (uint32_t)asked->topics->count;
    body_send(change, grow_answered);
}

/* ---- settings ---- */

typedef struct describe_configs_response_describe_configs_result described_resource;
typedef struct describe_configs_response_describe_configs_resource_result described_key;

static const struct incremental_alter_configs_request_alterable_config *
key_asked(const struct change *change)
{
    const struct incremental_alter_configs_request *asked = change->exchange->asked->body;
    return asked->resources->configs;
}

static bool is_own(const described_key *key)
{
    return key->config_source == CONFIG_SOURCE_TOPIC || key->config_source == CONFIG_SOURCE_GROUP;
}

/* Brokers show a value as they have parsed it: " TRUE" as "true", "1" of a ratio as "1.0". */
static bool value_reads_as(struct slice written, struct slice shown)
{
    size_t at = 0;
    for (size_t i = 0; i < written.size; i++) {
        if (at < shown.size && (shown.data[at] | 0x20) == (written.data[i] | 0x20))
            at++;
        else if (written.data[i] != ' ' && written.data[i] != '+' &&
                 !(written.data[i] == '0' && at == shown.size && memchr(written.data, '.', i)))
            return false;
    }
    return at == shown.size ||
           slice_equals_text(slice_from(shown.data + at, shown.size - at), ".0");
}

static bool shows_key(const struct change *change, const described_resource *result)
{
    bool resets = key_asked(change)->config_operation == OPERATION_DELETE;
    for (uint32_t i = 0; i < result->configs_count; i++) {
        const described_key *key = &result->configs[i];
        if (!slice_equals(key->name, key_asked(change)->name))
            continue;
        if (resets || !is_own(key))
            return resets && !is_own(key);
        return key->is_sensitive || value_reads_as(key_asked(change)->value, key->value);
    }
    return resets;
}

static void describe_send(struct change *change,
                          void (*answered)(struct exchange *exchange, struct call *sent))
{
    struct exchange *exchange = change->exchange;
    change->order = ++exchange->cluster->settings_order;
    exchange_send(exchange, API_DESCRIBE_CONFIGS,
                  exchange_version(exchange, API_DESCRIBE_CONFIGS, INT16_MAX), &change->describe,
                  answered);
}

/* AlterConfigs has the same response under another name. */
static void alter_answer(struct change *change, struct call *sent, int16_t code,
                         struct slice message)
{
    struct exchange *exchange = change->exchange;
    struct incremental_alter_configs_response *response = exchange_response(exchange, sent);
    response->responses = arena_new(&exchange->asked->arena, sizeof *response->responses);
    response->responses_count = 1;
    response->responses->error_code = code;
    response->responses->error_message = message;
    response->responses->resource_type = change->described.resource_type;
    response->responses->resource_name = change->name;
    exchange_end(exchange, ERROR_NONE);
}

static void key_look(struct change *change);

static void key_described(struct exchange *exchange, struct call *sent)
{
    const struct describe_configs_response *response = sent->response;
    struct change *change = exchange->state;
    enum error error = response->results_count == 1
                           ? error_from_kafka(response->results->error_code)
                           : ERROR_MALFORMED;
    bool lags = error == ERROR_NONE ? !shows_key(change, response->results)
                                    : error == ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    if (lags && waits_for_signs(change)) {
        look_later(change, key_look);
        return;
    }
    if (error == ERROR_NONE &&
        settings_take(exchange->cluster, (enum catalog_resource)change->described.resource_type,
                      change->name, response->results, change->order) == ERROR_OUT_OF_MEMORY)
        look_later(change, key_look);
    else
        alter_answer(change, NULL, 0, SLICE_NULL);
}

static void key_look(struct change *change)
{
    describe_send(change, key_described);
}

static void key_altered(struct change *change, struct call *sent, int16_t code,
                        struct slice message)
{
    const struct incremental_alter_configs_request *asked = change->exchange->asked->body;
    if (code != 0 || asked->validate_only) {
        alter_answer(change, sent, code, message);
        return;
    }
    answer_keep(change, sent);
    key_look(change);
}

static void incremental_answered(struct exchange *exchange, struct call *sent)
{
    const struct incremental_alter_configs_response *response = sent->response;
    const struct incremental_alter_configs_response_alter_configs_resource_response *result =
        response->responses;
    if (!is_repeated(exchange, ERROR_OF_ONE(response->responses_count, result)))
        key_altered(exchange->state, sent, result->error_code, result->error_message);
}

static void whole_answered(struct exchange *exchange, struct call *sent)
{
    const struct alter_configs_response *response = sent->response;
    const struct alter_configs_response_alter_configs_resource_response *result =
        response->responses;
    if (!is_repeated(exchange, ERROR_OF_ONE(response->responses_count, result)))
        key_altered(exchange->state, sent, result->error_code, result->error_message);
}

/* Before Kafka 2.3 a request replaces all settings, so the others are sent along. */
static void whole_send(struct exchange *exchange, struct call *sent)
{
    const struct incremental_alter_configs_request *asked = exchange->asked->body;
    const struct describe_configs_response *response = sent->response;
    const described_resource *result = response->results;
    struct change *change = exchange->state;
    struct alter_configs_request_alter_configs_resource *altered = &change->altered;
    if (is_repeated(exchange, ERROR_OF_ONE(response->results_count, result)))
        return;
    if (result->error_code != 0) {
        alter_answer(change, sent, result->error_code, result->error_message);
        return;
    }
    altered->resource_type = change->described.resource_type;
    altered->resource_name = change->name;
    altered->configs =
        arena_allocate_array(&exchange->arena, result->configs_count + 1, sizeof *altered->configs);
    if (altered->configs == NULL) {
        exchange_end(exchange, ERROR_OUT_OF_MEMORY);
        return;
    }
    for (uint32_t i = 0; i < result->configs_count; i++) {
        const described_key *key = &result->configs[i];
        if (!is_own(key) || slice_equals(key->name, key_asked(change)->name))
            continue;
        if (key->is_sensitive) {
            alter_answer(
                change, NULL, error_to_kafka(ERROR_UNSUPPORTED_VERSION),
                slice_of("a broker before Kafka 2.3 would lose the topic's secret settings"));
            return;
        }
        altered->configs[altered->configs_count++] =
            (struct alter_configs_request_alterable_config){.name = key->name, .value = key->value};
    }
    if (key_asked(change)->config_operation != OPERATION_DELETE)
        altered->configs[altered->configs_count++] =
            (struct alter_configs_request_alterable_config){.name = key_asked(change)->name,
                                                            .value = key_asked(change)->value};
    change->body.alter = (struct alter_configs_request){
        .resources = altered, .resources_count = 1, .validate_only = asked->validate_only};
    exchange_send(exchange, API_ALTER_CONFIGS,
                  exchange_version(exchange, API_ALTER_CONFIGS, INT16_MAX), &change->body,
                  whole_answered);
}

static void alter_start(struct exchange *exchange)
{
    const struct incremental_alter_configs_request *asked = exchange->asked->body;
    ASSERT(asked->resources_count == 1 && asked->resources->configs_count > 0);
    struct change *change = change_begin(exchange, asked->resources->resource_name);
    change->described.resource_type = asked->resources->resource_type;
    change->described.resource_name = change->name;
    change->describe.resources = &change->described;
    change->describe.resources_count = 1;
    int16_t version = exchange_version(exchange, API_INCREMENTAL_ALTER_CONFIGS, INT16_MAX);
    if (version < 0 && asked->resources->configs_count == 1)
        describe_send(change, whole_send);
    else
        exchange_send(exchange, API_INCREMENTAL_ALTER_CONFIGS, version, asked,
                      incremental_answered);
}

const struct translation admin_translations[] = {
    {.key = API_METADATA, .start = metadata_translate},
    {.key = API_FIND_COORDINATOR, .version_min = 1},
    {.key = API_DESCRIBE_CONFIGS, .version_min = 1},
    {.key = API_DESCRIBE_ACLS, .version_min = 1},
    {.key = API_DESCRIBE_CLIENT_QUOTAS},
    {.key = API_DESCRIBE_USER_SCRAM_CREDENTIALS},
    {.key = API_CREATE_TOPICS,
     .start = create_start,
     .ended = change_ended,
     .goes_to_controller = true},
    {.key = API_DELETE_TOPICS,
     .start = delete_start,
     .ended = change_ended,
     .goes_to_controller = true},
    {.key = API_CREATE_PARTITIONS,
     .start = grow_start,
     .ended = change_ended,
     .goes_to_controller = true},
    {.key = API_INCREMENTAL_ALTER_CONFIGS, .start = alter_start, .ended = change_ended},
    {.key = API_MIRROR},
    TRANSLATIONS_END,
};
