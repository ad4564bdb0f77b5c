/* SPDX-License-Identifier: Apache-2.0 */
/* Typed settings of a mirror, as KEY=VALUE with semicolons between. No value may name a file
 * outside the directory, or come back from the catalog as other settings. */
#include "base/assertion.h"
#include "base/memory.h"
#include "mirror/definition.h"

int LLVMFuzzerTestOneInput(const uint8_t *input, size_t size);

static struct slice take_until(struct slice *rest, char separator)
{
    const uint8_t *end = memchr(rest->data, separator, rest->size);
    struct slice taken = {rest->data, end != NULL ? (size_t)(end - rest->data) : rest->size};
    rest->data += taken.size + (end != NULL);
    rest->size -= taken.size + (end != NULL);
    return taken;
}

static void apply(struct catalog *catalog, int64_t index, const struct catalog_command *command)
{
    uint8_t *bytes;
    size_t size;
    ASSERT(catalog_command_encode(command, &bytes, &size) == ERROR_NONE);
    ASSERT(catalog_apply(catalog, index, 1, bytes, size).error == ERROR_NONE);
    memory_free(bytes);
}

static void round_trip(const struct mirror_definition *definition)
{
    char kind[MIRROR_KIND_BYTES];
    struct mirror_definition found;
    struct text written = {0}, again = {0};
    struct catalog *catalog;
    mirror_definition_write(definition, &written);
    struct catalog_command command = catalog_note_command(
        mirror_note(NOTE_MIRROR, definition->name, kind), -1, NULL, written.bytes);
    ASSERT(catalog_new(NULL, &catalog) == ERROR_NONE);
    apply(catalog, 1,
          &(struct catalog_command){.kind = CATALOG_FEATURE_SET,
                                    .feature = slice_of(catalog_level_feature),
                                    .feature_level = CATALOG_LEVEL_MIRRORS});
    apply(catalog, 2, &command);
    ASSERT(mirror_definition_next(catalog, "", &found));
    mirror_definition_write(&found, &again);
    ASSERT(strcmp(written.bytes, again.bytes) == 0);
    text_done(&written);
    text_done(&again);
    catalog_free(catalog);
}

int LLVMFuzzerTestOneInput(const uint8_t *input, size_t size)
{
    struct mirror_definition definition;
    mirror_definition_init(&definition, slice_of("old"));
    for (struct slice rest = {input, size}; rest.size > 0;) {
        struct slice value = take_until(&rest, ';'), key = take_until(&value, '=');
        struct text reason = {0};
        if (!mirror_definition_set(&definition, key, value, "/etc/mirrors/", &reason))
            ASSERT(strchr(reason.bytes, '\n') == reason.bytes + reason.size - 1);
        text_done(&reason);
    }
    ASSERT(strchr(definition.client, '/') == NULL && definition.client[0] != '.');
    ASSERT(definition.bytes_per_second >= 0 && definition.lag_max_ms > 0);
    (void)mirror_patterns_match(definition.groups, slice_of(definition.topics));
    round_trip(&definition);
    return 0;
}
