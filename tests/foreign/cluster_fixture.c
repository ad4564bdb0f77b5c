/* SPDX-License-Identifier: Apache-2.0 */
/* The scripted brokers, and the link to them. */
#include "cluster_fixture.h"

#include "base/memory.h"
#include "wire/api_alter_configs.h"
#include "wire/api_api_versions.h"
#include "wire/api_create_partitions.h"
#include "wire/api_create_topics.h"
#include "wire/api_delete_topics.h"
#include "wire/api_describe_configs.h"
#include "wire/api_find_coordinator.h"
#include "wire/api_incremental_alter_configs.h"
#include "wire/api_metadata.h"

#include <cmocka.h>
#include <stdio.h>

enum { WORK_MS = 10000, BOOTSTRAP_PORT = 9001 };

static const struct foreign_address bootstrap = {"localhost", BOOTSTRAP_PORT};

/* The newest versions of Kafka 0.11, 2.1 and 2.8. An API without a row is in none of them. */
static const int16_t releases[][4] = {
    {API_PRODUCE, 3, 7, 9},
    {API_FETCH, 5, 10, 12},
    {API_LIST_OFFSETS, 2, 4, 6},
    {API_METADATA, 4, 7, 11},
    {API_OFFSET_COMMIT, 3, 6, 8},
    {API_OFFSET_FETCH, 3, 5, 7},
    {API_FIND_COORDINATOR, 1, 2, 3},
    {API_JOIN_GROUP, 2, 3, 7},
    {API_HEARTBEAT, 1, 2, 4},
    {API_LEAVE_GROUP, 1, 2, 4},
    {API_SYNC_GROUP, 1, 2, 5},
    {API_DESCRIBE_GROUPS, 1, 2, 5},
    {API_LIST_GROUPS, 1, 2, 4},
    {API_API_VERSIONS, 1, 2, 3},
    {API_CREATE_TOPICS, 2, 3, 7},
    {API_DELETE_TOPICS, 1, 3, 6},
    {API_INIT_PRODUCER_ID, 0, 1, 4},
    {API_OFFSET_FOR_LEADER_EPOCH, 0, 2, 4},
    {API_ADD_PARTITIONS_TO_TXN, 0, 1, 3},
    {API_ADD_OFFSETS_TO_TXN, 0, 1, 3},
    {API_END_TXN, 0, 1, 3},
    {API_TXN_OFFSET_COMMIT, 0, 2, 3},
    {API_DESCRIBE_CONFIGS, 0, 2, 4},
    {API_ALTER_CONFIGS, 0, 1, 2},
    {API_CREATE_PARTITIONS, -1, 1, 3},
    {API_DELETE_GROUPS, -1, 1, 2},
    {API_INCREMENTAL_ALTER_CONFIGS, -1, -1, 1},
    {API_OFFSET_DELETE, -1, -1, 0},
};

void fake_broker_install(struct fake_broker *broker, enum fake_release release)
{
    broker->release = release;
    for (int16_t key = 0; key < FAKE_KEYS; key++) {
        const struct api *api = release >= KAFKA_NEWEST ? api_find(key) : NULL;
        broker->version_max[key] = (int16_t)(api == NULL ? -1 : api->version_max);
    }
    for (size_t i = 0; release < KAFKA_NEWEST && i < sizeof releases / sizeof releases[0]; i++)
        broker->version_max[releases[i][0]] = releases[i][1 + release];
}

void fake_broker_lag(struct cluster_fixture *f, struct fake_broker *broker)
{
    broker->lags = true;
    broker->view = f->truth;
}

struct fake_topic *fake_topic_find(struct fake_view *view, struct slice name)
{
    for (size_t i = 0; i < FAKE_TOPICS; i++)
        if (slice_equals_text(name, view->topics[i].name))
            return &view->topics[i];
    return NULL;
}

struct fake_topic *fake_topic_add(struct cluster_fixture *f, const char *name, uint32_t partitions)
{
    struct fake_topic *topic = fake_topic_find(&f->truth, SLICE_EMPTY);
    assert_non_null(topic);
    *topic = (struct fake_topic){.id = uuid_random(f->options.executor),
                                 .partition_count = partitions,
                                 .leader = 1,
                                 .replica_count = 1};
    (void)snprintf(topic->name, sizeof topic->name, "%s", name);
    return topic;
}

/* ---- the brokers' own answers ---- */

struct serving {
    struct cluster_fixture *f;
    struct fake_broker *broker;
    struct fake_view *view;
    struct call *call;
};

static void *items(const struct serving *s, size_t count, size_t size)
{
    void *array = arena_allocate_array(&s->call->arena, count + 1, size);
    assert_non_null(array);
    return array;
}

#define ITEMS(array, count) ((array) = items(s, count, sizeof *(array)))
#define ONE(array) (array##_count = 1, ITEMS(array, 1))

static void versions_serve(const struct serving *s, const struct api_versions_request *request,
                           struct api_versions_response *response)
{
    bool has_text = s->broker->release == TOPICFS &&
                    slice_equals_text(request->client_software_name, "topicfs");
    ITEMS(response->api_keys, FAKE_KEYS + 2);
    for (int16_t key = 0; key < FAKE_KEYS; key++)
        if (s->broker->version_max[key] >= 0)
            response->api_keys[response->api_keys_count++] =
                (struct api_versions_response_api_version){key, 0, s->broker->version_max[key]};
    for (int i = 0; has_text && i < 2; i++) {
        const struct api *api = api_find(i == 0 ? API_TEXT_STAT : API_TEXT_READ);
        response->api_keys[response->api_keys_count++] =
            (struct api_versions_response_api_version){(int16_t)api->key, 0, api->version_max};
    }
    if (s->broker->release == TOPICFS)
        ONE(response->supported_features)->name = slice_of("topicfs.version");
    if (s->broker->release < KAFKA_NEWEST)
        return;
    response->finalized_features_epoch = 1;
    ONE(response->finalized_features)->name = slice_of("transaction.version");
    response->finalized_features->max_version_level = s->f->transaction_version;
}

static void topic_describe(const struct serving *s, const struct fake_topic *topic,
                           struct metadata_response_topic *answer)
{
    answer->name = slice_of(topic->name);
    answer->topic_id = topic->id;
    answer->error_code = error_to_kafka(topic->error);
    answer->partitions_count = topic->error == ERROR_NONE ? topic->partition_count : 0;
    ITEMS(answer->partitions, answer->partitions_count);
    int32_t *replicas = items(s, topic->replica_count, sizeof *replicas);
    for (uint32_t i = 0; i < topic->replica_count; i++)
        replicas[i] = (int32_t)i + 1;
    for (uint32_t i = 0; i < answer->partitions_count; i++) /* Kafka does not sort them either. */
        answer->partitions[i] = (struct metadata_response_partition){
            .partition_index = (int32_t)(answer->partitions_count - 1 - i),
            .leader_id = topic->leader,
            .leader_epoch = topic->leader_epoch,
            .replica_nodes = replicas,
            .replica_nodes_count = topic->replica_count,
            .isr_nodes = replicas,
            .isr_nodes_count = topic->replica_count};
}

static void topics_list(const struct serving *s, struct metadata_response *response)
{
    ITEMS(response->topics, FAKE_TOPICS + s->f->bulk_topics);
    for (const struct fake_topic *topic = s->view->topics; topic < s->view->topics + FAKE_TOPICS;
         topic++)
        if (topic->name[0] != '\0' && topic->error != ERROR_TOPIC_AUTHORIZATION_FAILED)
            topic_describe(s, topic, &response->topics[response->topics_count++]);
    for (uint32_t i = 0; i < s->f->bulk_topics; i++) {
        struct fake_topic topic = {.partition_count = 1, .leader = 1, .id = {{1}}};
        struct metadata_response_topic *answer = &response->topics[response->topics_count++];
        memcpy(topic.id.bytes + 4, &i, sizeof i);
        topic_describe(s, &topic, answer);
        answer->name = arena_format(&s->call->arena, "bulk%05u", i);
    }
}

static void metadata_serve(const struct serving *s, const struct metadata_request *request,
                           struct metadata_response *response)
{
    assert_false(request->allow_auto_topic_creation);
    response->cluster_id = slice_of(s->broker->cluster_id);
    response->controller_id = s->f->controller_id;
    ITEMS(response->brokers, FAKE_BROKERS);
    for (size_t i = 0; i < FAKE_BROKERS; i++)
        response->brokers[response->brokers_count++] =
            (struct metadata_response_broker){.node_id = s->f->brokers[i].id,
                                              .host = slice_of("localhost"),
                                              .port = s->f->brokers[i].port};
    if (request->topics == NULL) {
        topics_list(s, response);
        return;
    }
    ITEMS(response->topics, request->topics_count);
    for (uint32_t i = 0; i < request->topics_count; i++) {
        const struct fake_topic unknown = {.error = ERROR_UNKNOWN_TOPIC_OR_PARTITION};
        const struct fake_topic *topic = fake_topic_find(s->view, request->topics[i].name);
        topic_describe(s, topic != NULL ? topic : &unknown, &response->topics[i]);
        response->topics[response->topics_count++].name = request->topics[i].name;
    }
}

static void coordinator_serve(const struct serving *s, struct find_coordinator_response *response)
{
    response->error_code = error_to_kafka(s->f->coordinator_error);
    response->node_id = s->f->coordinator_id;
    response->host = slice_of("localhost");
    response->port = s->f->brokers[s->f->coordinator_id - 1].port;
}

static int16_t controller_code(const struct serving *s, enum error error)
{
    bool forwards = s->broker->release >= KAFKA_NEWEST || s->broker->id == s->f->controller_id;
    return error_to_kafka(forwards ? error : ERROR_NOT_CONTROLLER);
}

static void create_serve(const struct serving *s, const struct create_topics_request *request,
                         struct create_topics_response *response)
{
    const struct create_topics_request_creatable_topic *asked = request->topics;
    bool lacks_counts = asked->num_partitions < 0 || asked->replication_factor < 0;
    enum error error = fake_topic_find(&s->f->truth, asked->name) ? ERROR_TOPIC_ALREADY_EXISTS
                       : lacks_counts && s->call->version < 4     ? ERROR_INVALID_PARTITIONS
                                                                  : ERROR_NONE;
    ONE(response->topics)->name = asked->name;
    response->topics->error_code = controller_code(s, error);
    if (response->topics->error_code == 0)
        response->topics->topic_id =
            fake_topic_add(s->f, (const char *)arena_copy(&s->call->arena, asked->name).data, 1)
                ->id;
}

static void delete_serve(const struct serving *s, const struct delete_topics_request *request,
                         struct delete_topics_response *response)
{
    struct fake_topic *topic = fake_topic_find(&s->f->truth, request->topic_names[0]);
    ONE(response->responses)->name = request->topic_names[0];
    response->responses->error_code =
        controller_code(s, topic == NULL ? ERROR_UNKNOWN_TOPIC_OR_PARTITION : ERROR_NONE);
    if (topic != NULL && response->responses->error_code == 0)
        topic->name[0] = '\0';
}

static void grow_serve(const struct serving *s, const struct create_partitions_request *request,
                       struct create_partitions_response *response)
{
    struct fake_topic *topic = fake_topic_find(&s->f->truth, request->topics->name);
    uint32_t count = (uint32_t)request->topics->count;
    ONE(response->results)->error_code =
        controller_code(s, count <= topic->partition_count ? ERROR_INVALID_PARTITIONS : ERROR_NONE);
    if (response->results->error_code == 0 && !request->validate_only)
        topic->partition_count = count;
}

static void describe_serve(const struct serving *s, const struct describe_configs_request *request,
                           struct describe_configs_response *response)
{
    const struct fake_topic *topic = fake_topic_find(s->view, request->resources->resource_name);
    struct describe_configs_response_describe_configs_result *result = ONE(response->results);
    result->error_code =
        error_to_kafka(topic == NULL ? ERROR_UNKNOWN_TOPIC_OR_PARTITION : topic->error);
    if (result->error_code != 0)
        return;
    const char *pairs[][2] = {{"retention.ms", topic->retention_ms},
                              {"segment.ms", topic->segment_ms},
                              {"vendor.secret", ""}};
    ITEMS(result->configs, 3);
    for (result->configs_count = 0; result->configs_count < 3; result->configs_count++) {
        const char *const *pair = pairs[result->configs_count];
        result->configs[result->configs_count] =
            (struct describe_configs_response_describe_configs_resource_result){
                .name = slice_of(pair[0]),
                .value = slice_of(pair[1][0] != '\0' ? pair[1] : "604800000"),
                .config_source = pair[1][0] != '\0' ? CONFIG_SOURCE_TOPIC : CONFIG_SOURCE_DEFAULT,
                .is_sensitive = result->configs_count == 2};
    }
}

static void key_set(struct fake_topic *topic, struct slice key, struct slice value)
{
    (void)snprintf(slice_equals_text(key, "retention.ms") ? topic->retention_ms : topic->segment_ms,
                   sizeof topic->retention_ms, "%.*s", SLICE_PRINT(value));
}

static void incremental_serve(const struct serving *s,
                              const struct incremental_alter_configs_request *request,
                              struct incremental_alter_configs_response *response)
{
    struct fake_topic *topic = fake_topic_find(&s->f->truth, request->resources->resource_name);
    ONE(response->responses);
    if (topic != NULL && !request->validate_only)
        key_set(topic, request->resources->configs->name, request->resources->configs->value);
}

static void alter_serve(const struct serving *s, const struct alter_configs_request *request,
                        struct alter_configs_response *response)
{
    struct fake_topic *topic = fake_topic_find(&s->f->truth, request->resources->resource_name);
    ONE(response->responses);
    if (request->validate_only)
        return;
    topic->retention_ms[0] = topic->segment_ms[0] = '\0';
    for (uint32_t i = 0; i < request->resources->configs_count; i++)
        key_set(topic, request->resources->configs[i].name, request->resources->configs[i].value);
}

static void own_serve(const struct serving *s, const void *request, void *response)
{
    enum api_key key = s->call->api->key;
    if (key == API_API_VERSIONS)
        versions_serve(s, request, response);
    else if (key == API_METADATA)
        metadata_serve(s, request, response);
    else if (key == API_FIND_COORDINATOR)
        coordinator_serve(s, response);
    else if (key == API_CREATE_TOPICS)
        create_serve(s, request, response);
    else if (key == API_DELETE_TOPICS)
        delete_serve(s, request, response);
    else if (key == API_CREATE_PARTITIONS)
        grow_serve(s, request, response);
    else if (key == API_DESCRIBE_CONFIGS)
        describe_serve(s, request, response);
    else if (key == API_INCREMENTAL_ALTER_CONFIGS)
        incremental_serve(s, request, response);
    else if (key == API_ALTER_CONFIGS)
        alter_serve(s, request, response);
}

/* ---- the link ---- */

struct travelling {
    struct list link;
    struct cluster_fixture *f;
    struct fake_broker *broker; /* NULL: nobody has that address. */
    struct call *call;
    struct timer arrival, deadline;
};

static void travel_end(struct travelling *travelling, enum error error)
{
    struct executor *executor = travelling->f->options.executor;
    executor_timer_stop(executor, &travelling->arrival);
    executor_timer_stop(executor, &travelling->deadline);
    list_remove(&travelling->link);
    travelling->call->implementation = NULL;
    if (error != ERROR_NONE)
        travelling->call->response = NULL;
    call_complete(executor, travelling->call, error);
    memory_free(travelling);
}

static void *through_wire(struct call *call, const struct api_message *message, const void *sent)
{
    struct writer writer;
    struct reader reader;
    struct slice bytes;
    void *received = arena_allocate(&call->arena, message->size);
    writer_init(&writer);
    message->encode(&writer, call->version, sent);
    assert_int_equal(writer_finish_slice(&writer, &call->arena, &bytes), ERROR_NONE);
    reader_init(&reader, bytes);
    assert_int_equal(message->decode(&reader, call->version, &call->arena, received), ERROR_NONE);
    return received;
}

static enum error call_serve(struct cluster_fixture *f, struct fake_broker *broker,
                             struct call *call)
{
    int key = (int)call->api->key;
    struct serving serving = {f, broker, broker->lags ? &broker->view : &f->truth, call};
    f->request_count++;
    broker->requests++;
    if (key < FAKE_KEYS) {
        f->requests[key]++;
        f->versions[key] = call->version;
    }
    if (key == API_API_VERSIONS && call->version > broker->version_max[key])
        return ERROR_MALFORMED; /* The refusal has the form of version 0. */
    assert_true(key < FAKE_KEYS ? call->version <= broker->version_max[key]
                                : broker->release == TOPICFS);
    if (broker->hangs)
        return ERROR_PENDING;
    const void *request = through_wire(call, &call->api->request, call->body);
    void *response = arena_allocate(&call->arena, call->api->response.size);
    call->api->response.init(response);
    own_serve(&serving, request, response);
    enum error error = f->serve == NULL ? ERROR_NONE : f->serve(f, broker, call, request, response);
    if (key == f->lost_answer_key) {
        f->lost_answer_key = -1;
        return ERROR_NETWORK;
    }
    if (error == ERROR_NONE)
        call->response = through_wire(call, &call->api->response, response);
    return error;
}

static void arrived(struct timer *timer)
{
    struct travelling *travelling = container_of(timer, struct travelling, arrival);
    struct cluster_fixture *f = travelling->f;
    struct call *call = travelling->call;
    enum error error =
        travelling->broker == NULL ? ERROR_LEADER_NOT_AVAILABLE : travelling->broker->refuses;
    if (error != ERROR_NONE) {
        foreign_link_report(f->cluster, call->node_id, call->host, call->port,
                            error == ERROR_LEADER_NOT_AVAILABLE ? "Connection refused"
                                                                : "wrong password");
    } else {
        long countdown = memory_fault_pause();
        error = call_serve(f, travelling->broker, call);
        memory_fault_resume(countdown);
    }
    if (error == ERROR_NONE && call->arrived != NULL)
        call->arrived(call);
    if (error != ERROR_PENDING)
        travel_end(travelling, error);
}

static void timed_out(struct timer *timer)
{
    travel_end(container_of(timer, struct travelling, deadline), ERROR_REQUEST_TIMED_OUT);
}

static void link_start(struct caller *caller, struct call *call)
{
    struct cluster_fixture *f = container_of(caller, struct cluster_fixture, link);
    struct foreign_address address = {.port = call->port};
    long countdown = memory_fault_pause();
    struct travelling *travelling = memory_allocate(sizeof *travelling);
    memory_fault_resume(countdown);
    *travelling = (struct travelling){
        .f = f, .call = call, .arrival.fire = arrived, .deadline.fire = timed_out};
    assert_true(call->node_id < 0 || foreign_address_find(f->cluster, call->node_id, &address));
    for (size_t i = 0; i < FAKE_BROKERS; i++)
        if (f->brokers[i].port == address.port || (i == 0 && call->node_id < 0))
            travelling->broker = &f->brokers[i];
    call->implementation = travelling;
    list_push(&f->calls, &travelling->link);
    executor_timer_start(f->options.executor, &travelling->arrival, FAKE_LATENCY_MS);
    executor_timer_start(f->options.executor, &travelling->deadline, call->timeout_ms);
}

static void link_cancel(struct caller *caller, struct call *call)
{
    (void)caller;
    if (call->implementation != NULL)
        travel_end(call->implementation, ERROR_INTERRUPTED);
}

void fake_broker_disconnect(struct cluster_fixture *f, struct fake_broker *broker)
{
    foreign_link_report(f->cluster, broker->id, "localhost", broker->port, "Connection reset");
    if (broker == f->brokers)
        foreign_link_report(f->cluster, -1, bootstrap.host, bootstrap.port, "Connection reset");
    list_for_each_safe(link, &f->calls)
    {
        struct travelling *travelling = container_of(link, struct travelling, link);
        if (travelling->broker == broker)
            travel_end(travelling, ERROR_NETWORK);
    }
}

/* ---- the cluster ---- */

static void started(void *context, enum error error, const char *reason)
{
    struct cluster_fixture *f = context;
    assert_false(f->has_started);
    f->has_started = true;
    f->start_error = error;
    (void)snprintf(f->start_reason, sizeof f->start_reason, "%s", reason == NULL ? "" : reason);
}

static void warned(void *context, struct slice topic, enum error error, const char *line)
{
    struct cluster_fixture *f = context;
    (void)topic;
    (void)error;
    (void)snprintf(f->warning, sizeof f->warning, "%s", line);
}

int cluster_fixture_setup(void **state)
{
    static const struct caller_ops link_ops = {link_start, link_cancel};
    struct cluster_fixture *f = *state = memory_allocate(sizeof *f);
    f->executor = simulated_executor_new(1, NULL);
    f->link.ops = &link_ops;
    f->options = (struct foreign_options){.executor = simulated_executor_seam(f->executor),
                                          .link = &f->link,
                                          .bootstrap = &bootstrap,
                                          .bootstrap_count = 1,
                                          .start_timeout_ms = WORK_MS,
                                          .started = started,
                                          .warn = warned,
                                          .context = f};
    list_init(&f->calls);
    f->controller_id = f->coordinator_id = 1;
    f->lost_answer_key = -1;
    for (int32_t i = 0; i < FAKE_BROKERS; i++) {
        f->brokers[i].id = i + 1;
        f->brokers[i].port = (uint16_t)(BOOTSTRAP_PORT + i);
        f->brokers[i].cluster_id = "first";
        fake_broker_install(&f->brokers[i], KAFKA_NEWEST);
    }
    return 0;
}

static bool is_set(void *flag)
{
    return *(bool *)flag;
}

enum error cluster_fixture_start(struct cluster_fixture *f)
{
    f->has_started = false;
    enum error error = foreign_open(&f->options, &f->cluster);
    if (error != ERROR_NONE)
        return error;
    f->broker = foreign_broker(f->cluster);
    assert_true(simulated_executor_run_until(f->executor, is_set, &f->has_started, 2 * WORK_MS));
    return f->start_error;
}

enum error cluster_fixture_open(struct cluster_fixture *f, enum fake_release release)
{
    for (size_t i = 0; i < FAKE_BROKERS; i++)
        fake_broker_install(&f->brokers[i], release);
    return cluster_fixture_start(f);
}

static bool is_idle(void *cluster)
{
    return foreign_is_idle(cluster);
}

void cluster_fixture_close(struct cluster_fixture *f)
{
    foreign_stop(f->cluster);
    assert_true(simulated_executor_run_until(f->executor, is_idle, f->cluster, 10));
    simulated_executor_run_until_idle(f->executor);
    foreign_free(f->cluster);
    f->cluster = NULL;
    assert_true(list_empty(&f->calls));
    assert_int_equal(simulated_executor_next_ns(f->executor), -1);
}

int cluster_fixture_teardown(void **state)
{
    struct cluster_fixture *f = *state;
    cluster_fixture_close(f);
    simulated_executor_free(f->executor);
    memory_free(f);
    return 0;
}

struct awaited {
    struct foreign_refresh refresh;
    bool is_done;
    enum error error;
};

static void refreshed(struct foreign_refresh *refresh, enum error error)
{
    struct awaited *awaited = container_of(refresh, struct awaited, refresh);
    awaited->is_done = true;
    awaited->error = error;
}

enum error cluster_fixture_refresh(struct cluster_fixture *f, enum foreign_subject subject,
                                   const char *name)
{
    struct foreign *foreign = f->broker->foreign;
    struct awaited awaited = {.refresh = {subject, slice_of(name), WORK_MS, refreshed, NULL}};
    enum error error = foreign->ops->refresh_start(foreign, &awaited.refresh);
    if (error != ERROR_NONE)
        return error;
    assert_true(simulated_executor_run_until(f->executor, is_set, &awaited.is_done, 2 * WORK_MS));
    return awaited.error;
}

static void request_ended(struct client_request *request)
{
    (void)request;
}

static bool has_ended(void *request)
{
    return !((struct client_request *)request)->is_running;
}

enum error cluster_fixture_run(struct cluster_fixture *f, struct client_request *request)
{
    request->done = request_ended;
    client_request_start(request, WORK_MS);
    assert_true(simulated_executor_run_until(f->executor, has_ended, request, 2 * WORK_MS));
    return request->error;
}

const struct catalog_topic *cluster_fixture_topic(struct cluster_fixture *f, const char *name,
                                                  uint32_t partitions)
{
    (void)fake_topic_add(f, name, partitions);
    assert_int_equal(cluster_fixture_refresh(f, FOREIGN_TOPIC, name), ERROR_NONE);
    const struct catalog_topic *topic = catalog_topic_find(f->broker->catalog, slice_of(name));
    assert_non_null(topic);
    return topic;
}
