/* SPDX-License-Identifier: Apache-2.0 */
/* Which requests name a topic or partition that is not known here. */
#include "handle/topics/unknown_topics.h"

#include "handle/broker_fixture.h"
#include "tests/test.h"
#include "wire/api_alter_configs.h"
#include "wire/api_delete_topics.h"
#include "wire/api_describe_configs.h"
#include "wire/api_fetch.h"
#include "wire/api_list_offsets.h"
#include "wire/api_offset_delete.h"
#include "wire/api_produce.h"

struct named_request {
    struct exchange exchange;
    void *body;
};

static void *begin(struct broker_fixture *f, struct named_request *naming, int16_t key,
                   int16_t version)
{
    naming->body = exchange_begin(f, &naming->exchange, key, version);
    naming->exchange.request.body = naming->body;
    return naming->body;
}

static void assert_unknown(struct named_request *naming, bool expected)
{
    assert_int_equal(unknown_topics_named(&naming->exchange.request), expected);
    naming->exchange.request.body = NULL;
    request_done(&naming->exchange.request);
    arena_done(&naming->exchange.arena);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

/* By name and by id, and partitions behind the last one. */
TEST(records_are_of_partitions)
{
    struct broker_fixture *f = *state;
    struct uuid id = fixture_topic(f, "orders", 2)->id;
    struct named_request naming;
    for (int32_t index = 1; index <= 2; index++) {
        struct produce_request *produce = begin(f, &naming, API_PRODUCE, 13);
        struct produce_request_partition_produce_data data = {.index = index};
        produce->topic_data = &(struct produce_request_topic_produce_data){
            .topic_id = id, .partition_data = &data, .partition_data_count = 1};
        produce->topic_data_count = 1;
        assert_unknown(&naming, index == 2);

        struct fetch_request *fetch = begin(f, &naming, API_FETCH, 12);
        struct fetch_request_fetch_partition partition = {.partition = index};
        fetch->topics = &(struct fetch_request_fetch_topic){
            .topic = slice_of("orders"), .partitions = &partition, .partitions_count = 1};
        fetch->topics_count = 1;
        assert_unknown(&naming, index == 2);

        struct list_offsets_request *list = begin(f, &naming, API_LIST_OFFSETS, 5);
        struct list_offsets_request_list_offsets_partition listed = {.partition_index = index};
        list->topics = &(struct list_offsets_request_list_offsets_topic){
            .name = slice_of("orders"), .partitions = &listed, .partitions_count = 1};
        list->topics_count = 1;
        assert_unknown(&naming, index == 2);
    }
}

/* Old requests name topics in a list of strings; a node's configuration is no topic's. */
TEST(others_are_of_topics)
{
    struct broker_fixture *f = *state;
    struct named_request naming;
    static const char *const names[] = {"orders", "gone"};
    (void)fixture_topic(f, "orders", 1);
    for (int i = 0; i < 2; i++) {
        struct slice name = slice_of(names[i]);
        struct delete_topics_request *delete = begin(f, &naming, API_DELETE_TOPICS, 5);
        delete->topic_names = &name;
        delete->topic_names_count = 1;
        assert_unknown(&naming, i == 1);

        struct describe_configs_request *describe = begin(f, &naming, API_DESCRIBE_CONFIGS, 4);
        describe->resources = &(struct describe_configs_request_describe_configs_resource){
            .resource_type = CATALOG_RESOURCE_TOPIC, .resource_name = name};
        describe->resources_count = 1;
        assert_unknown(&naming, i == 1);

        struct alter_configs_request *alter = begin(f, &naming, API_ALTER_CONFIGS, 2);
        alter->resources = &(struct alter_configs_request_alter_configs_resource){
            .resource_type = CATALOG_RESOURCE_TOPIC, .resource_name = name};
        alter->resources_count = 1;
        assert_unknown(&naming, i == 1);

        struct offset_delete_request *offsets = begin(f, &naming, API_OFFSET_DELETE, 0);
        offsets->topics = &(struct offset_delete_request_topic){.name = name};
        offsets->topics_count = 1;
        assert_unknown(&naming, i == 1);
    }
    struct describe_configs_request *describe = begin(f, &naming, API_DESCRIBE_CONFIGS, 4);
    describe->resources = &(struct describe_configs_request_describe_configs_resource){
        .resource_type = CATALOG_RESOURCE_NODE, .resource_name = slice_of("1")};
    describe->resources_count = 1;
    assert_unknown(&naming, false);
}
