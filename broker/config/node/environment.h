/* SPDX-License-Identifier: Apache-2.0 */
/* Translates the variables of Kafka's images into node keys.
 *
 *   a mounted server.properties -> environment_apply -> --override -> environment_complete
 *
 * Pure: variables and files come through `struct environment`. A variable that is understood but
 * has no effect is kept under its own name, so that the warning settings_without_effect names it.
 */
#ifndef BROKER_CONFIG_NODE_ENVIRONMENT_H
#define BROKER_CONFIG_NODE_ENVIRONMENT_H

#include "config/config.h"

struct environment {
    const char *const *variables; /* "NAME=VALUE", and NULL behind the last. */
    /* As watched_file_read. */
    enum error (*read)(const char *path, size_t bytes_max, char **ret_bytes, size_t *ret_size,
                       struct failure *failure);
    bool (*exists)(const char *path);
    bool (*is_volume)(const char *path); /* The path is not on the image's own filesystem. */
};

/* The variables and files of this process. */
struct environment environment_of_process(void);

/* The server.properties that is mounted where one of the images looks for it; NULL: none. */
const char *environment_config_file(const struct environment *environment);

/* Puts the keys that variables name over those in `config`. INVALID_CONFIG: the failure begins
 * with the variable's name, and shows no secret. */
enum error environment_apply(const struct environment *environment, struct config_set *config,
                             struct failure *failure);

/* Fills keys that are not set yet: listeners, the data directory, certificates and users. */
enum error environment_complete(const struct environment *environment, struct config_set *config,
                                struct failure *failure);

#endif
