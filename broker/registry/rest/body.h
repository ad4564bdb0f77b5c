/* SPDX-License-Identifier: Apache-2.0 */
/* The JSON body of a request, as fields of a request to the registry. Pure. */
#ifndef BROKER_REGISTRY_REST_BODY_H
#define BROKER_REGISTRY_REST_BODY_H

#include "base/arena.h"
#include "registry/registry.h"

/* Confluent's error codes. The first three digits are the HTTP status. */
enum rest_code {
    CODE_BAD_REQUEST = 400,
    CODE_NO_ROUTE = 404,
    CODE_BAD_METHOD = 405,
    CODE_BAD_MEDIA_TYPE = 415,
    CODE_UNAVAILABLE = 503,
    CODE_NO_LOGIN = 40101,
    CODE_DENIED = 40301,
    CODE_NO_SUBJECT = 40401,
    CODE_NO_VERSION = 40402,
    CODE_NO_SCHEMA = 40403,
    CODE_NO_LEVEL = 40408,
    CODE_NO_MODE = 40409,
    CODE_INCOMPATIBLE = 40901,
    CODE_BAD_SCHEMA = 42201,
    CODE_BAD_VERSION = 42202,
    CODE_BAD_LEVEL = 42203,
    CODE_BAD_MODE = 42204,
    CODE_NOT_PERMITTED = 42205,
    CODE_REFERENCED = 42206,
    CODE_BAD_SUBJECT = 42208,
    CODE_TOO_LARGE = 42209,
    CODE_BAD_RULES = 42210,
    CODE_STORE_FAILED = 50001,
    CODE_STORE_TIMED_OUT = 50002,
};

/* Fills the fields that request->action needs, with copies in the arena. Returns 0, or an error
 * code and its message. */
enum rest_code rest_body_read(struct slice body, struct arena *arena,
                              struct registry_request *request, struct schema_problem *problem);

#endif
