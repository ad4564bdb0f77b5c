/* SPDX-License-Identifier: Apache-2.0 */
/* One request, from its guards to its answer. Inside the monitor, unless it says otherwise.
 *
 *   take -> login -> route -> [body, on the pool] -> [refresh] -> handler -> rest_answer
 */
#ifndef BROKER_REGISTRY_REST_CALL_H
#define BROKER_REGISTRY_REST_CALL_H

#include "handle/request.h"
#include "http/route.h"
#include "registry/rest/body.h"
#include "registry/rest/rest.h"
#include "registry/rights.h"
#include "web/logins.h"

struct rest_call;
typedef void rest_step(struct rest_call *call);

struct rest {
    struct web_listener options;
    struct http_server *server;
    struct web_logins *logins; /* NULL: no login is needed. */
    bool is_stopped;
};

struct rest_route {
    enum http_method method;
    const char *pattern; /* Segments: "S" is the subject, and "*" is `word`. */
    rest_step *handle;
    const char *operation;       /* For the audit. */
    enum registry_action action; /* Only for rest_change. */
    bool is_immediate;           /* It needs no refresh first. */
};

struct rest_call {
    struct rest *rest;
    struct registry *registry;
    const struct http_request *http;
    struct http_response *response;
    struct request request; /* The access rules and quotas know a client by this. Has the arena. */
    struct registry_user user;
    int64_t step_began_ns;

    const struct rest_route *route;
    const struct slice *segments; /* The path, without /contexts/NAME in front. */
    size_t segment_count;
    struct slice context; /* The prefix for that name, or empty. */
    struct slice subject; /* Null: the route has none. */
    struct slice word;    /* A version, an id or a GUID. */
    bool is_refreshed;
    int64_t skipped_left, shown_left; /* The parameters offset and limit. */
    bool has_element;

    struct web_login login;
    struct work work;
    rest_step *after_work;
    struct registry_wait wait;
    struct registry_request change;
    enum rest_code body_code;
    int32_t
        absence_code; /* Not 0: a look-up got it in the default context, and tries the others. */
    struct schema_problem problem;
    struct registry_load load;
    enum schema_form form;
    bool is_bare; /* The schema is the whole response. */
};

/* ---- rest.c ---- */

/* Both free the call. */
void rest_answer(struct rest_call *call);
void rest_refuse(struct rest_call *call, int32_t code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void rest_refuse_for_store(struct rest_call *call, enum error error);

/* A step begins after a wait. False: the node stops, and the call was refused. */
bool rest_resume(struct rest_call *call);
/* Before a wait. */
void rest_suspend(struct rest_call *call);
/* Runs `run` on the pool, and then `after`. */
void rest_work(struct rest_call *call, void (*run)(struct work *work), rest_step *after);

void rest_audit_refusal(const struct rest_call *call, const char *resource_type, struct slice name,
                        enum error error);
/* Refuses with the rule that is missing. */
void rest_deny(struct rest_call *call, enum registry_right right, struct slice subject);
/* The call's user as the stored rules of an open node would see it. */
struct registry_user rest_rehearsed(const struct rest_call *call);
/* Lists the client in `.cluster/clients` if those rules would refuse it this right. */
void rest_rehearse(const struct rest_call *call, enum registry_right right, struct slice subject);
/* False: the call was denied. */
bool rest_demand(struct rest_call *call, enum registry_right right, struct slice subject);

/* Appends a JSON string, whatever the bytes are. */
void rest_print_text(struct text *text, struct slice bytes);

/* ---- routes.c ---- */

void rest_route(struct rest_call *call);
/* Reads the state up to its end, and calls the route's handler again. */
void rest_refresh(struct rest_call *call);
/* The same with registry_refresh_if_old. False: the call does not wait. */
bool rest_refresh_if_old(struct rest_call *call);
/* Puts a name without a context into the call's. False: the call was refused. */
bool rest_qualify(struct rest_call *call, struct slice *name);
/* A parameter that is "true", in any case. */
bool rest_flag(const struct rest_call *call, const char *name);
bool rest_number_parse(struct slice text, int32_t *ret_number);
/* The version in `word`; -1 is the latest. False: the call was refused. */
bool rest_version_read(struct rest_call *call, int32_t *ret_version);

/* ---- reads.c ---- */

/* Whether the next element is on the wanted page. If so, its separator is printed. */
bool rest_element_begins(struct rest_call *call);
void rest_answer_listing(struct rest_call *call);

rest_step rest_get_root, rest_get_types, rest_get_contexts, rest_get_associations, rest_get_cluster,
    rest_get_deployment, rest_get_release, rest_get_subjects, rest_get_schemas, rest_get_versions,
    rest_get_version, rest_get_version_text, rest_get_by_metadata, rest_get_referrers,
    rest_get_config, rest_get_mode;

/* ---- ids.c ---- */

rest_step rest_get_schema, rest_get_schema_text, rest_get_schema_subjects, rest_get_schema_versions,
    rest_get_schema_ids;

/* ---- print.c ---- */

/* An object up to the value of its last member, "schema". `version` may be NULL. */
void rest_print_head(struct rest_call *call, const struct registry_schema *schema,
                     const struct registry_version *version);
void rest_print_settings(struct text *text, const char *level_name,
                         const struct registry_settings *settings);
/* Answers with that object, or if call->is_bare with the text alone, in the wanted format. */
void rest_answer_schema(struct rest_call *call, const struct registry_schema *schema,
                        const struct registry_version *version);

/* ---- changes.c ---- */

rest_step rest_change;

#endif
