/* SPDX-License-Identifier: Apache-2.0 */
/* Loads the two libraries and finds their functions. */
#include "http/client/libraries.h"

#include <dlfcn.h>
#include <stddef.h>

struct symbol {
    const char *name;
    size_t offset;
};

#define CURL_SYMBOL(name) {"curl_" #name, offsetof(struct libraries, name)},
#define EXPAT_SYMBOL(name) {"XML_" #name, offsetof(struct libraries, name)},

static enum error load(const char *file, const char *user, const char *package,
                       const struct symbol *symbols, struct libraries *libraries,
                       struct failure *failure)
{
    void *library = dlopen(file, RTLD_NOW | RTLD_LOCAL);
    void *function = library;
    for (; function != NULL && symbols->name != NULL; symbols++) {
        function = dlsym(library, symbols->name);
        memcpy((char *)libraries + symbols->offset, (const void *)&function, sizeof function);
    }
    if (function != NULL)
        return ERROR_NONE;
    return failure_because(failure, ERROR_INVALID_CONFIG, "%s needs %s: %s", user, package,
                           dlerror());
}

enum error libraries_load_curl(const char *user, struct libraries *ret_libraries,
                               struct failure *failure)
{
    static const struct symbol curl[] = {CURL_FUNCTIONS(CURL_SYMBOL){0}};
    enum error error =
        load("libcurl.so.4", user, "libcurl 7.85 or later", curl, ret_libraries, failure);
    if (error == ERROR_NONE && ret_libraries->global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK)
        error = failure_because(failure, ERROR_INVALID_CONFIG, "libcurl cannot be initialised");
    return error;
}

enum error libraries_load(struct libraries *ret_libraries, struct failure *failure)
{
    static const char user[] = "an s3:// URL";
    static const struct symbol expat[] = {EXPAT_FUNCTIONS(EXPAT_SYMBOL){0}};
    enum error error = libraries_load_curl(user, ret_libraries, failure);
    return error != ERROR_NONE
               ? error
               : load("libexpat.so.1", user, "libexpat", expat, ret_libraries, failure);
}
