/* SPDX-License-Identifier: Apache-2.0 */
/* The table of features, and that ApiVersions tells of it. */
#include "handle/cluster/feature_table.h"

#include "handle/broker_fixture.h"
#include "tests/test.h"
#include "wire/api_api_versions.h"

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

/* Every row is found by its name, once, with levels that make sense. */
TEST(every_feature_is_found)
{
    for (uint32_t i = 0; i < feature_count; i++) {
        assert_ptr_equal(feature_find(slice_of(features[i].name)), &features[i]);
        assert_true(features[i].level_min >= 0 && features[i].level_min <= features[i].level_max);
    }
    assert_null(feature_find(slice_of("metadata")));
    assert_null(feature_find(SLICE_EMPTY));
}

/* Clients from version 3 on are told what is in force, and what is supported: of a feature that
 * begins at level 0 only from version 4 on. */
static void told_with_level(struct broker_fixture *f, int16_t level)
{
    for (int16_t version = 2; version <= 4; version++) {
        struct exchange exchange;
        struct api_versions_request *body = exchange_begin(f, &exchange, API_API_VERSIONS, version);
        body->client_software_name = slice_of("test");
        body->client_software_version = slice_of("1");
        const struct api_versions_response *answer = exchange_run(f, &exchange);
        uint32_t supported = 0, in_force = 0;
        for (uint32_t i = 0; i < feature_count && version >= 3; i++) {
            const char *name = features[i].name;
            int16_t expected = features[i].level_max;
            if (strcmp(name, catalog_level_feature) == 0)
                expected = level;
            if (features[i].level_min > 0 || version >= 4)
                assert_slice(answer->supported_features[supported++].name, name);
            if (expected == 0)
                continue;
            assert_slice(answer->finalized_features[in_force].name, name);
            assert_int_equal(answer->finalized_features[in_force++].max_version_level, expected);
        }
        assert_int_equal(answer->supported_features_count, supported);
        assert_int_equal(answer->finalized_features_count, in_force);
        exchange_done(&exchange);
    }
}

TEST(api_versions_tells_of_them)
{
    struct broker_fixture *f = *state;
    told_with_level(f, 0);
    fixture_raise_level(f);
    told_with_level(f, CATALOG_LEVEL_NEWEST);
}
