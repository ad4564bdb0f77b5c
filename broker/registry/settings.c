/* SPDX-License-Identifier: Apache-2.0 */
/* The table of settings, and how a subject inherits them. */
#include "registry/settings.h"

#include "schema/json_print.h"

#define AT(field) offsetof(struct registry_settings, field)

const struct setting_row setting_rows[SETTING_COUNT] = {
    {"compatibilityLevel", SETTING_WORD, AT(compatibility)},
    {"compatibilityPolicy", SETTING_WORD, AT(policy)},
    {"alias", SETTING_SUBJECT, AT(alias)},
    {"normalize", SETTING_FLAG, AT(normalize)},
    {"aliasForDeks", SETTING_SUBJECT, AT(alias_for_deks)},
    {"validateFields", SETTING_FLAG, AT(validate_fields)},
    {"validateNewSchemas", SETTING_FLAG, AT(validate_new)},
    {"validateRules", SETTING_FLAG, AT(validate_rules)},
    {"compatibilityGroup", SETTING_TEXT, AT(group)},
    {"defaultMetadata", SETTING_METADATA, AT(defaults[CONTRACT_METADATA])},
    {"overrideMetadata", SETTING_METADATA, AT(overrides[CONTRACT_METADATA])},
    {"defaultRuleSet", SETTING_RULES, AT(defaults[CONTRACT_RULES])},
    {"overrideRuleSet", SETTING_RULES, AT(overrides[CONTRACT_RULES])},
};

bool settings_has_config(const struct registry_settings *settings)
{
    for (size_t row = 0; row < SETTING_COUNT; row++) {
        if (!slice_is_null(setting_of(settings, row)))
            return true;
    }
    return false;
}

bool settings_has_contract(const struct registry_settings *settings)
{
    for (size_t row = 0; row < SETTING_COUNT; row++) {
        if (setting_rows[row].kind >= SETTING_METADATA &&
            !contract_is_blank(setting_of(settings, row)))
            return true;
    }
    return false;
}

bool settings_update(struct registry_settings *settings, const struct registry_request *request)
{
    bool differs = false;
    for (size_t row = 0; row < SETTING_COUNT; row++) {
        struct slice wanted = setting_of(&request->settings, row);
        if (slice_is_null(wanted) && (request->cleared_rows >> row & 1) == 0)
            continue;
        differs |= !slice_equals(setting_of(settings, row), wanted);
        *setting_at(settings, row) = wanted;
    }
    return differs;
}

void settings_print(const struct registry_settings *settings, const char *level_name,
                    struct text *text)
{
    for (size_t row = 0; row < SETTING_COUNT; row++) {
        struct slice value = setting_of(settings, row);
        if (slice_is_null(value))
            continue;
        text_add(text, ",\"%s\":", row == 0 ? level_name : setting_rows[row].name);
        if (setting_rows[row].kind >= SETTING_METADATA)
            contract_print_part(value, text);
        else if (setting_rows[row].kind == SETTING_FLAG)
            text_add_bytes(text, value.data, value.size);
        else
            json_print_string(text, value);
    }
}

/* The nearest config counts as a whole. Only three members are also filled in from farther ones. */
static void inherit(struct registry_settings *settings, const struct registry_settings *from)
{
    enum registry_mode mode = settings->mode;
    if (!settings_has_config(settings))
        *settings = *from;
    if (slice_is_null(settings->compatibility))
        settings->compatibility = from->compatibility;
    if (slice_is_null(settings->policy))
        settings->policy = from->policy;
    if (slice_is_null(settings->normalize))
        settings->normalize = from->normalize;
    settings->mode = mode == MODE_UNSET || from->mode == MODE_READONLY_OVERRIDE ? from->mode : mode;
}

struct registry_settings registry_settings_in_force(const struct registry *registry,
                                                    struct slice subject)
{
    struct slice context = context_of(subject);
    struct registry_settings settings = *registry_own_settings(registry, subject);
    inherit(&settings, registry_own_settings(registry, context.size > 0 ? context : SLICE_NULL));
    inherit(&settings, registry_own_settings(registry, slice_of(CONTEXT_GLOBAL)));
    inherit(&settings, &(struct registry_settings){.compatibility = slice_of("BACKWARD"),
                                                   .mode = MODE_READWRITE});
    if (registry_own_settings(registry, SLICE_NULL)->mode == MODE_READONLY_OVERRIDE)
        settings.mode = MODE_READONLY_OVERRIDE;
    return settings;
}
