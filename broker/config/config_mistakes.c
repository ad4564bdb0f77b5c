/* SPDX-License-Identifier: Apache-2.0 */
/* A sentence is kept under "mistake(KEY)", which neither begins nor ends like any key. */
#include "config/config_mistakes.h"

#include <stdio.h>

#define OPENING "mistake("

enum { ENTRY_BYTES = CONFIG_MISTAKE_KEY_BYTES + sizeof OPENING + 1 };

static const char *entry_of(const char *key, char ret_entry[ENTRY_BYTES])
{
    (void)snprintf(ret_entry, ENTRY_BYTES, OPENING "%.*s)", CONFIG_MISTAKE_KEY_BYTES, key);
    return ret_entry;
}

enum error config_mistake_put(struct config_set *set, const char *key, const char *finding)
{
    char entry[ENTRY_BYTES];
    return config_set_put_agreed(set, CONFIG_DATA, entry_of(key, entry), finding);
}

void config_mistake_remove(struct config_set *set, const char *key)
{
    char entry[ENTRY_BYTES];
    (void)config_set_remove(set, entry_of(key, entry));
}

bool config_entry_is_mistake(const char *key)
{
    return strncmp(key, OPENING, strlen(OPENING)) == 0 && key[strlen(key) - 1] == ')';
}

struct walk {
    void (*each)(void *context, const char *key, const char *finding);
    void *context;
};

static void entry_visit(void *context, const char *entry, const char *finding)
{
    const struct walk *walk = context;
    char key[CONFIG_MISTAKE_KEY_BYTES + 1];
    if (!config_entry_is_mistake(entry))
        return;
    entry += strlen(OPENING);
    (void)snprintf(key, sizeof key, "%.*s", (int)strlen(entry) - 1, entry);
    walk->each(walk->context, key, finding);
}

void config_mistake_each(const struct config_set *set,
                         void (*each)(void *context, const char *key, const char *finding),
                         void *context)
{
    config_set_each(set, entry_visit, &(struct walk){each, context});
}
