/* SPDX-License-Identifier: Apache-2.0 */
/* libcurl and expat, loaded when an S3 bucket is opened. libcurl brings 25 more libraries, which a
 * node without such a bucket need not map. */
#ifndef BROKER_HTTP_CLIENT_LIBRARIES_H
#define BROKER_HTTP_CLIENT_LIBRARIES_H

#include "base/error.h"

#define CURL_DISABLE_TYPECHECK
#include <curl/curl.h>
#include <expat.h>

#define CURL_FUNCTIONS(X)                                                                          \
    X(global_init)                                                                                 \
    X(easy_init)                                                                                   \
    X(easy_reset)                                                                                  \
    X(easy_setopt)                                                                                 \
    X(easy_perform)                                                                                \
    X(easy_getinfo)                                                                                \
    X(easy_header) X(easy_strerror) X(easy_cleanup) X(slist_append) X(slist_free_all) X(getdate)
#define EXPAT_FUNCTIONS(X)                                                                         \
    X(ParserCreate)                                                                                \
    X(SetUserData)                                                                                 \
    X(SetElementHandler)                                                                           \
    X(SetCharacterDataHandler)                                                                     \
    X(SetStartDoctypeDeclHandler) X(Parse) X(StopParser) X(GetErrorCode) X(ParserFree)

#define CURL_MEMBER(name) __typeof__(curl_##name) *name;
#define EXPAT_MEMBER(name) __typeof__(XML_##name) *name;

struct libraries {
    CURL_FUNCTIONS(CURL_MEMBER)
    EXPAT_FUNCTIONS(EXPAT_MEMBER)
};

/* They stay loaded. INVALID_CONFIG: the failure names the package to install. */
enum error libraries_load(struct libraries *ret_libraries, struct failure *failure);
/* Only libcurl. `user` begins the failure: "a schema registry" needs libcurl. */
enum error libraries_load_curl(const char *user, struct libraries *ret_libraries,
                               struct failure *failure);

#endif
