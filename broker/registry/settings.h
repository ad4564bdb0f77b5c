/* SPDX-License-Identifier: Apache-2.0 */
/* The members of a config, as one table for records, requests and answers. Pure. */
#ifndef BROKER_REGISTRY_SETTINGS_H
#define BROKER_REGISTRY_SETTINGS_H

#include "registry/registry.h"

enum setting_kind {
    SETTING_WORD, /* In capitals. */
    SETTING_SUBJECT,
    SETTING_TEXT,
    SETTING_FLAG,     /* "true" or "false". */
    SETTING_METADATA, /* These two are packed: contract.h. */
    SETTING_RULES,
};

struct setting_row {
    const char *name;
    enum setting_kind kind;
    size_t offset;
};

/* The first row is the level, which requests call "compatibility". */
enum { SETTING_COUNT = 13 };
extern const struct setting_row setting_rows[SETTING_COUNT];

static inline struct slice *setting_at(struct registry_settings *settings, size_t row)
{
    return (void *)((char *)settings + setting_rows[row].offset);
}

static inline struct slice setting_of(const struct registry_settings *settings, size_t row)
{
    const void *member = (const char *)settings + setting_rows[row].offset;
    return *(const struct slice *)member;
}

/* Whether a member of the config is set. The mode is none. */
bool settings_has_config(const struct registry_settings *settings);
/* Whether new versions get default or overriding metadata or rules. */
bool settings_has_contract(const struct registry_settings *settings);
/* Applies REGISTRY_SET_CONFIG. False: nothing differs. */
bool settings_update(struct registry_settings *settings, const struct registry_request *request);
/* The members that are set, each behind a comma. */
void settings_print(const struct registry_settings *settings, const char *level_name,
                    struct text *text);

#endif
