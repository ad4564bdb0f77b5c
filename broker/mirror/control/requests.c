/* SPDX-License-Identifier: Apache-2.0 */
/* The Mirror request. Each node answers from its own catalog where it can, and passes the rest on
 * to the controller. There a request waits a short time for its order or for fresh figures. */
#include "base/crc32c.h"
#include "handle/ask/forward.h"
#include "handle/cluster/mirror_request.h"
#include "handle/security/audit_request.h"
#include "mirror/control/order.h"
#include "mirror/control/report.h"

enum {
    SETTINGS_MAX = 32,
    ORDER_WAIT_MS = 400,
    LOOK_WAIT_MS = 2500,
    PASS_ON_MS = 6000,
};

/* It lives in its request's arena. */
struct waiter {
    struct list link;
    struct mirror_control *control;
    struct request *request;
    char name[MIRROR_NAME_BYTES];
    struct mirror_order *order; /* NULL: it waits for `round`, or for `forward`. */
    uint64_t round;
    int64_t until_ms;
    bool is_passed_on, is_cancelled;
    struct forward forward;
};

static bool has_verb(const struct request *request, const char *verb)
{
    return slice_equals_text(((const struct mirror_request *)request->body)->verb, verb);
}

static void answer(struct request *request, enum error error, const struct text *text)
{
    if (text->failed)
        request_end(request, false);
    else
        mirror_request_answer(request, error, slice_from(text->bytes, text->size));
}

/* Frees the text. */
static void answer_with(struct request *request, enum error error, struct text *text)
{
    answer(request, error, text);
    text_done(text);
}

static void refuse(struct request *request, enum error error, const char *reason)
{
    mirror_request_answer(request, error, slice_of(reason));
}

static void refuse_unknown(struct request *request, const char *name)
{
    struct text text = {0};
    text_add(&text, "there is no mirror %s\n", name);
    answer_with(request, ERROR_RESOURCE_NOT_FOUND, &text);
}

/* ---- on the controller ---- */

static bool is_fresh(const struct waiter *waiter)
{
    const struct mirror_control *control = waiter->control;
    list_each(const struct mirror_job, job, &control->jobs, link) {
        bool is_asked = waiter->name[0] == '\0' || strcmp(waiter->name, job->definition.name) == 0;
        if (is_asked && (control->rounds.ended < waiter->round ||
                         (!job->has_looked && !job->definition.is_paused)))
            return false;
    }
    return true;
}

/* Moves on to the next mirror that the request asks about. */
static bool asked_next(const struct waiter *waiter, struct mirror_definition *each)
{
    while (mirror_definition_next(waiter->request->broker->catalog, each->name, each))
        if (waiter->name[0] == '\0' || strcmp(waiter->name, each->name) == 0)
            return true;
    return false;
}

/* False: out of memory. */
static bool reports_make(const struct waiter *waiter, struct mirror_response *response)
{
    struct request *request = waiter->request;
    uint32_t count = 0;
    for (struct mirror_definition each = {0}; asked_next(waiter, &each);)
        count++;
    response->reports = arena_allocate_array(&request->arena, count, sizeof *response->reports);
    if (response->reports == NULL)
        return false;
    for (struct mirror_definition each = {0}; asked_next(waiter, &each);) {
        struct mirror_job *job = mirror_job_find(waiter->control, each.name);
        struct mirror_response_report *report = &response->reports[response->reports_count++];
        if (job == NULL ||
            !mirror_status_report(job, has_verb(request, "partitions"), &request->arena, report))
            return false;
        response->has_trouble |= report->needs_attention;
    }
    return true;
}

static void reports_to_text(const struct request *request, struct text *text)
{
    struct mirror_response *response = request->response;
    if (response->reports_count == 0)
        text_add(text, "there are no mirrors\n");
    for (uint32_t i = 0; i < response->reports_count; i++) {
        text_add(text, "%s", i > 0 ? "\n" : "");
        if (has_verb(request, "partitions"))
            mirror_report_show_rows(&response->reports[i], text);
        else
            mirror_report_show(&response->reports[i], text);
    }
    response->reports_count = 0;
}

static void look_answer(struct waiter *waiter)
{
    struct request *request = waiter->request;
    struct mirror_response *response = request->response;
    struct text text = {0};
    if (!reports_make(waiter, response)) {
        request_end(request, false);
    } else if (response->reports_count == 0 && waiter->name[0] != '\0') {
        refuse_unknown(request, waiter->name);
    } else {
        response->has_reports = ((const struct mirror_request *)request->body)->wants_reports;
        if (!response->has_reports)
            reports_to_text(request, &text);
        answer_with(request, ERROR_NONE, &text);
    }
}

static void order_answer(struct waiter *waiter)
{
    struct mirror_order *order = waiter->order;
    ((struct mirror_response *)waiter->request->response)->is_pending = !order->is_ended;
    order->waiters--;
    order->asked_ms = mirror_now_ms(waiter->control);
    if (!order->is_ended && order->is_storing) /* The text may be the result already. */
        mirror_request_answer(waiter->request, ERROR_NONE, slice_of("storing the changes\n"));
    else if (order->text.failed) /* A client without an answer would ask for ever. */
        mirror_request_answer(waiter->request, order->error,
                              slice_of("the controller had no memory for the details\n"));
    else
        answer(waiter->request, order->error, &order->text);
}

static void waiter_advance(struct waiter *waiter)
{
    struct mirror_control *control = waiter->control;
    bool leads = mirror_control_leads(control);
    if (!waiter->is_cancelled && leads && mirror_now_ms(control) < waiter->until_ms &&
        !(waiter->order != NULL ? waiter->order->is_ended : is_fresh(waiter)))
        return;
    list_remove(&waiter->link);
    if (waiter->order != NULL)
        order_answer(waiter);
    else if (leads)
        look_answer(waiter);
    else
        refuse(waiter->request, ERROR_NOT_CONTROLLER, "the controller has changed\n");
}

static void waiter_cancel(struct request *request)
{
    struct waiter *waiter = request->handler_state;
    if (waiter->is_cancelled)
        return;
    waiter->is_cancelled = true;
    if (waiter->is_passed_on)
        forward_cancel(&waiter->forward);
    if (waiter->order != NULL)
        waiter->order->was_left = waiter->order->waiters == 1;
    mirror_control_wake(waiter->control);
}

void mirror_requests_advance(struct mirror_control *control)
{
    list_each_safe(struct waiter, waiter, &control->waiters, link) {
        if (!waiter->is_passed_on)
            waiter_advance(waiter);
        else if (control->mirrors->is_stopped)
            waiter_cancel(waiter->request);
    }
}

static void waiter_park(struct waiter *waiter, int64_t wait_ms)
{
    waiter->until_ms = mirror_now_ms(waiter->control) + wait_ms;
    waiter->request->handler_state = waiter;
    waiter->request->cancel = waiter_cancel;
    list_push(&waiter->control->waiters, &waiter->link);
    mirror_control_wake(waiter->control);
}

static void serve(struct waiter *waiter)
{
    struct request *request = waiter->request;
    const struct mirror_request *body = request->body;
    if (!mirror_verb_is_order(body->verb)) {
        waiter->round = mirror_round_want(waiter->control);
        waiter_park(waiter, LOOK_WAIT_MS);
    } else if ((waiter->order = mirror_order_get(waiter->control, body)) == NULL) {
        refuse(request, ERROR_NOT_CONTROLLER, "the controller has no room for another order\n");
    } else {
        waiter->order->waiters++;
        waiter->order->was_left = false;
        waiter_park(waiter, ORDER_WAIT_MS);
    }
}

/* ---- on any node ---- */

static void controller_answered(struct forward *forward, enum error error, const void *received)
{
    struct waiter *waiter = container_of(forward, struct waiter, forward);
    struct mirror_response *response = waiter->request->response;
    const struct mirror_response *theirs = received;
    list_remove(&waiter->link);
    if (error != ERROR_NONE) {
        refuse(waiter->request, ERROR_NOT_CONTROLLER, "the controller does not answer\n");
    } else if (!mirror_reports_copy(theirs, &waiter->request->arena, response)) {
        request_end(waiter->request, false);
    } else {
        response->is_pending = theirs->is_pending;
        response->has_trouble = theirs->has_trouble;
        mirror_request_answer(waiter->request, error_from_kafka(theirs->error_code), theirs->text);
    }
}

static void pass_on(struct waiter *waiter)
{
    struct request *request = waiter->request;
    waiter->forward = (struct forward){.body = request->body,
                                       .channel = CALL_READ,
                                       .timeout_ms = PASS_ON_MS,
                                       .answered = controller_answered};
    waiter->is_passed_on = waiter->control->is_started && !request->broker->stopping &&
                           forward_to_controller(request, &waiter->forward);
    if (waiter->is_passed_on)
        waiter_park(waiter, PASS_ON_MS);
    else
        refuse(request, ERROR_NOT_CONTROLLER, "the cluster has no controller\n");
}

/* An order is audited when it comes in, because it may take effect after its client has gone. */
static void audit(struct mirror_control *control, const struct request *request)
{
    enum { KEPT = sizeof control->audited / sizeof control->audited[0] };
    const struct mirror_request *body = request->body;
    struct text change = {0};
    text_add(&change, "order to %.*s mirror %.*s%s", SLICE_PRINT(body->verb),
             SLICE_PRINT(body->name), body->is_without_source ? " without the source" : "");
    if (body->topics.size > 0)
        text_add(&change, " topics=%.*s", SLICE_PRINT(body->topics));
    if (body->accept.size > 0)
        text_add(&change, " accept=%.*s", SLICE_PRINT(body->accept));
    for (uint32_t i = 0; i < body->settings_count; i++)
        text_add(&change, " %.*s=%.*s", SLICE_PRINT(body->settings[i].key),
                 SLICE_PRINT(body->settings[i].value));
    uint64_t mark = (uint64_t)body->order_id ^ crc32c(0, change.bytes, change.size);
    bool is_repeated = false;
    for (uint32_t i = 0; i < KEPT && i < control->audited_count; i++)
        is_repeated = is_repeated || control->audited[i] == mark;
    if (!is_repeated) {
        control->audited[control->audited_count++ % KEPT] = mark;
        audit_done(request, "CLUSTER", SLICE_EMPTY,
                   change.failed ? body->verb : slice_of(change.bytes));
    }
    text_done(&change);
}

/* The verbs list, settings and check. */
static void definitions_answer(struct request *request, const char *name)
{
    const struct catalog *catalog = request->broker->catalog;
    struct mirror_definition definition = {0};
    struct text text = {0};
    enum error error = ERROR_NONE;
    if (has_verb(request, "list")) {
        while (mirror_definition_next(catalog, definition.name, &definition))
            text_add(&text, "%s\n", definition.name);
    } else if (!mirror_definition_find(catalog, name, &definition)) {
        refuse_unknown(request, name);
        return;
    } else if (has_verb(request, "settings")) {
        mirror_definition_show(&definition, &text);
    } else if (!mirror_settings_change(request->broker, request->body, &definition, &text)) {
        error = ERROR_INVALID_CONFIG;
    }
    answer_with(request, error, &text);
}

static void origins_answer(const struct mirror_control *control, struct request *request)
{
    struct mirror_response *response = request->response;
    response->uptime_ms = mirror_uptime_ms(control);
    request_end(request, mirror_origins_write(request->broker->catalog, &request->arena, response));
}

static void changes_answer(struct request *request, struct slice cluster_id)
{
    struct text text = {0};
    const struct catalog *catalog = request->broker->catalog;
    struct mirror_response *response = request->response;
    enum error error = mirror_changes_write(catalog, cluster_id, &request->arena, &text);
    if (error == ERROR_NONE)
        error =
            mirror_inherited_write(catalog, cluster_id, mirror_has_failed_over(catalog, cluster_id),
                                   &request->arena, &response->inherited);
    text.failed |= error == ERROR_OUT_OF_MEMORY;
    answer_with(request, error, &text);
}

static bool knows_kinds(struct slice accept)
{
    char kinds[2 * sizeof MIRROR_DOUBT_KINDS];
    if (accept.size == 0)
        return true;
    (void)snprintf(kinds, sizeof kinds, "%.*s", SLICE_PRINT(accept));
    return strlen(kinds) == accept.size && doubts_unknown_kind(kinds, MIRROR_DOUBT_KINDS).size == 0;
}

/* False: the request has been answered. */
static bool is_well_formed(struct request *request, bool needs_name)
{
    const struct mirror_request *body = request->body;
    const char *problem = mirror_patterns_problem(body->topics, true);
    struct text text = {0};
    if ((needs_name || body->name.size > 0) && !mirror_name_is_valid(body->name))
        text_add(&text, "a mirror's name has 1 to 64 letters, digits, dots, hyphens and "
                        "underscores, and does not begin with a dot or a hyphen\n");
    else if (body->settings_count > SETTINGS_MAX)
        text_add(&text, "an order has at most %d settings\n", SETTINGS_MAX);
    else if (problem != NULL)
        text_add(&text, "the topics %s\n", problem);
    else if (!knows_kinds(body->accept))
        text_add(&text, "the kinds of doubt are " MIRROR_DOUBT_KINDS "\n");
    else
        return true;
    answer_with(request, ERROR_INVALID_REQUEST, &text);
    return false;
}

void mirror_request_handle(struct mirror_service *service, struct request *request)
{
    struct mirror_control *control = container_of(service, struct mirrors, service)->control;
    const struct mirror_request *body = request->body;
    struct waiter *waiter = arena_new(&request->arena, sizeof *waiter);
    bool is_order = mirror_verb_is_order(body->verb);
    bool is_of_settings = has_verb(request, "settings") || has_verb(request, "check");
    if (!is_well_formed(request, is_order || is_of_settings))
        return;
    *waiter = (struct waiter){.control = control, .request = request};
    (void)snprintf(waiter->name, sizeof waiter->name, "%.*s", SLICE_PRINT(body->name));
    if (is_order && request->requester.peer_node_id == PEER_CLIENT)
        audit(control, request);
    if (is_of_settings || has_verb(request, "list"))
        definitions_answer(request, waiter->name);
    else if (has_verb(request, "origins") && body->settings_count == 1 &&
             slice_equals_text(body->settings->key, MIRROR_CHANGES_KEY))
        changes_answer(request, body->settings->value);
    else if (has_verb(request, "origins"))
        origins_answer(control, request);
    else if (!is_order && !has_verb(request, "status") && !has_verb(request, "partitions"))
        refuse(request, ERROR_INVALID_REQUEST, "this node does not know the verb\n");
    else if (mirror_control_leads(control))
        serve(waiter);
    else
        pass_on(waiter);
}
