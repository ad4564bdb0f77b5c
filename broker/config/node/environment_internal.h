/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by the files that translate the environment. */
#ifndef BROKER_CONFIG_NODE_ENVIRONMENT_INTERNAL_H
#define BROKER_CONFIG_NODE_ENVIRONMENT_INTERNAL_H

#include "base/arena.h"
#include "config/node/environment.h"

/* The first error stays in `error`. After it every step does nothing, and returns NULL or "". */
struct translation {
    const struct environment *environment;
    struct config_set *config;
    struct arena arena; /* Holds every text that the steps return. */
    struct failure *failure;
    enum error error;
};

struct translation translation_start(const struct environment *environment,
                                     struct config_set *config, struct failure *failure);
enum error translation_end(struct translation *translation);

void translation_refuse(struct translation *translation, const char *variable, const char *format,
                        ...) __attribute__((format(printf, 3, 4)));

/* `text` comes from arena_format or arena_copy. A refused allocation becomes the error and "". */
const char *translation_text(struct translation *translation, struct slice text);
#define translation_format(translation, ...)                                                       \
    translation_text(translation, arena_format(&(translation)->arena, __VA_ARGS__))

/* The text of a file that `variable` names, without a byte order mark and final line ends. */
const char *translation_file(struct translation *translation, const char *variable,
                             const char *path);

/* The variable's value, or the text of the file that NAME_FILE names. NULL: unset or empty. */
const char *translation_variable(struct translation *translation, const char *name);

/* Checks and sets a key. Does nothing if `value` is NULL. */
void translation_put(struct translation *translation, const char *variable, const char *key,
                     const char *value);

/* The same, unless the key is set. */
void translation_default(struct translation *translation, const char *variable, const char *key,
                         const char *value);

/* Has the variable named in the warning settings_without_effect. */
void translation_without_effect(struct translation *translation, const char *variable);

/* ---- environment_security.c ---- */

/* Whether environment_secure reads this variable. */
bool environment_is_of_security(const char *name);

/* Sets the keys of TLS and SASL from variables and the files that they name. */
void environment_secure(struct translation *translation, bool has_tls, bool has_sasl);

#endif
