/* SPDX-License-Identifier: Apache-2.0 */
/* Any variables and files as a container's environment. The input is a variable a line, and behind
 * the first empty line the text of every file. It is translated, or refused with a reason. */
#include "base/assertion.h"
#include "base/memory.h"
#include "config/node/environment.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { VARIABLES_MAX = 32 };

static struct slice file_text;

static enum error file_read(const char *path, size_t bytes_max, char **ret_bytes, size_t *ret_size,
                            struct failure *failure)
{
    if (file_text.size == 0 || file_text.size > bytes_max)
        return failure_because(failure, ERROR_INVALID_CONFIG, "%s: no such file", path);
    *ret_size = file_text.size;
    *ret_bytes = memory_copy_text(file_text.data, file_text.size);
    return *ret_bytes == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

static bool file_exists(const char *path)
{
    (void)path;
    return file_text.size > 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const char *variables[VARIABLES_MAX + 1] = {0};
    struct config_set *config = config_set_new();
    char *text = memory_copy_text(data, size), *at = text;
    ASSERT(text != NULL);
    for (size_t i = 0; i < VARIABLES_MAX && *at != '\0' && *at != '\n'; i++) {
        variables[i] = at;
        at += strcspn(at, "\n");
        if (*at == '\n')
            *at++ = '\0';
    }
    file_text = slice_from(at, size - (size_t)(at - text));
    const struct environment environment = {variables, file_read, file_exists, file_exists};
    struct failure failure = {0};
    enum error error = environment_apply(&environment, config, &failure);
    if (error == ERROR_NONE)
        error = environment_complete(&environment, config, &failure);
    if (error == ERROR_NONE)
        ASSERT(failure.code == ERROR_NONE && config_node_value(config, "log.dirs", NULL) != NULL);
    else
        ASSERT(error == ERROR_INVALID_CONFIG && failure.where[0] != '\0');
    config_set_free(config);
    memory_free(text);
    return 0;
}
