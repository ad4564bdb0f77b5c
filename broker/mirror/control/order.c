/* SPDX-License-Identifier: Apache-2.0 */
/* The list of orders, and the procedure that carries one out. */
#include "mirror/control/order.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "base/report.h"

#include <stdarg.h>

enum {
    ORDERS_MAX = 64,
    CLIENT_PRESENT_MS = 1500, /* A client that waits repeats its request sooner. */
    CLIENT_GONE_MS = 5000,
    RESULT_KEPT_MS = 30000,
    SPREAD_MS = 5000,
};

static const struct {
    const char *name;
    bool (*carry_out_await)(struct mirror_job *job);
} verbs[MIRROR_VERBS] = {
    [MIRROR_SET] = {"set", mirror_set_await},
    [MIRROR_START] = {"start", mirror_start_await},
    [MIRROR_PAUSE] = {"pause", mirror_pause_await},
    [MIRROR_REMOVE] = {"remove", mirror_remove_await},
    [MIRROR_SWITCH] = {"switch", mirror_switch_await},
    [MIRROR_REWIND] = {"rewind", mirror_rewind_await},
};

/* MIRROR_VERBS: there is none of that name. */
static enum mirror_verb verb_find(struct slice name)
{
    enum mirror_verb verb = 0;
    while (verb < MIRROR_VERBS && !slice_equals_text(name, verbs[verb].name))
        verb++;
    return verb;
}

bool mirror_verb_is_order(struct slice verb)
{
    return verb_find(verb) != MIRROR_VERBS;
}

/* ---- the list ---- */

static void order_free(struct mirror_order *order)
{
    list_remove(&order->link);
    arena_done(&order->arena);
    text_done(&order->text);
    doubts_done(&order->doubts);
    memory_free(order->chosen);
    memory_free(order);
}

static void order_abandon(struct mirror_order *order, enum error error, const char *reason)
{
    text_done(&order->text);
    text_add(&order->text, "%s\n", reason);
    order->error = error;
    order->is_ended = true;
}

static bool slice_keep(struct arena *arena, struct slice *text)
{
    *text = arena_copy(arena, slice_is_null(*text) ? SLICE_EMPTY : *text);
    return !slice_is_null(*text);
}

static bool body_keep(struct mirror_order *order, const struct mirror_request *from)
{
    struct arena *arena = &order->arena;
    struct mirror_request *body = &order->body;
    *body = *from;
    body->settings = arena_allocate_array(arena, from->settings_count, sizeof *body->settings);
    bool is_whole = body->settings != NULL && slice_keep(arena, &body->verb) &&
                    slice_keep(arena, &body->name) && slice_keep(arena, &body->topics) &&
                    slice_keep(arena, &body->accept);
    for (uint32_t i = 0; is_whole && i < body->settings_count; i++) {
        body->settings[i] = from->settings[i];
        is_whole = slice_keep(arena, &body->settings[i].key) &&
                   slice_keep(arena, &body->settings[i].value);
    }
    order->name = (const char *)body->name.data;
    order->topics = (const char *)body->topics.data;
    order->doubts.accepted =
        body->is_without_source ? MIRROR_DOUBT_KINDS : (const char *)body->accept.data;
    return is_whole;
}

static bool is_unused(struct mirror_control *control, const struct mirror_order *order)
{
    const struct mirror_job *job = mirror_job_find(control, order->name);
    return order->is_ended && order->waiters == 0 && (job == NULL || job->order != order);
}

/* An order that waits must not undo, or take credit for, the newer one when it begins again. */
static bool overrules(const struct mirror_order *newer, const struct mirror_order *older)
{
    bool stops = newer->verb == MIRROR_PAUSE || newer->body.is_without_source;
    if (older->verb == MIRROR_START)
        return !older->is_storing && (stops || newer->verb == MIRROR_REMOVE ||
                                      (older->has_stored && newer->verb == MIRROR_SWITCH));
    return stops && older->verb == MIRROR_SWITCH && !older->body.is_without_source &&
           !older->has_stored;
}

static void overrule(struct mirror_control *control, const struct mirror_order *newer)
{
    list_each(struct mirror_order, older, &control->orders, link)
        if (!older->is_ended && strcmp(older->name, newer->name) == 0 && overrules(newer, older))
            order_abandon(older, ERROR_POLICY_VIOLATION,
                          "a later order for this mirror has cancelled this one");
}

struct mirror_order *mirror_order_get(struct mirror_control *control,
                                      const struct mirror_request *body)
{
    struct mirror_order *spare = NULL;
    uint32_t count = 0;
    list_each(struct mirror_order, known, &control->orders, link) {
        if (known->body.order_id == body->order_id && known->error != ERROR_NOT_CONTROLLER &&
            slice_equals(known->body.verb, body->verb) &&
            slice_equals(known->body.name, body->name))
            return known;
        count++;
        spare = spare == NULL && is_unused(control, known) ? known : spare;
    }
    if (count >= ORDERS_MAX && spare == NULL)
        return NULL;
    if (count >= ORDERS_MAX)
        order_free(spare);
    struct mirror_order *order = memory_new(sizeof *order);
    list_init(&order->link);
    arena_init(&order->arena, SIZE_MAX);
    if (!body_keep(order, body)) {
        order_free(order);
        return NULL;
    }
    order->verb = verb_find(body->verb);
    order->asked_ms = mirror_now_ms(control);
    order->deadline_ms = order->asked_ms + body->timeout_ms;
    overrule(control, order);
    list_push(&control->orders, &order->link);
    return order;
}

struct mirror_order *mirror_order_due(const struct mirror_job *job)
{
    struct mirror_order *newest = NULL;
    if (job->order != NULL && job->order->is_storing && !job->order->is_ended)
        return job->order;
    list_each(struct mirror_order, order, &job->control->orders, link)
        if (!order->is_ended && strcmp(order->name, job->definition.name) == 0)
            newest = order;
    return newest;
}

static int64_t unasked_ms(const struct mirror_control *control, const struct mirror_order *order)
{
    return order->waiters > 0 ? 0 : mirror_now_ms(control) - order->asked_ms;
}

bool mirror_order_has_client(const struct mirror_job *job)
{
    return !job->order->was_left && unasked_ms(job->control, job->order) < CLIENT_PRESENT_MS;
}

/* After NOT_CONTROLLER a client that is still there gives the order again. */
void mirror_orders_advance(struct mirror_control *control)
{
    bool leads = mirror_control_leads(control);
    list_each_safe(struct mirror_order, order, &control->orders, link) {
        bool is_left = !order->is_storing && unasked_ms(control, order) > CLIENT_GONE_MS;
        if (!order->is_ended && (!leads || is_left))
            order_abandon(order, ERROR_NOT_CONTROLLER, "the controller has dropped the order");
        else if (!order->is_ended)
            (void)mirror_job_provide(control, order->name);
        if (is_unused(control, order) && (!leads || unasked_ms(control, order) > RESULT_KEPT_MS))
            order_free(order);
    }
}

/* ---- for the verbs ---- */

bool mirror_order_end(struct mirror_job *job, enum error error)
{
    struct mirror_order *order = job->order;
    char detail[REPORT_LINE_BYTES / 2];
    ASSERT(!mirror_job_is_cancelled(job));
    order->error = error;
    order->is_ended = true;
    (void)snprintf(detail, sizeof detail, "order=%.*s%s topics=\"%.200s\"",
                   SLICE_PRINT(order->body.verb), order->body.is_without_source ? "-forced" : "",
                   order->topics[0] != '\0' ? order->topics : job->definition.topics);
    if (order->has_stored)
        mirror_control_report(job, REPORT_NOTICE, "mirror_changed", detail);
    procedure_cancel(&job->procedure);
    return false;
}

bool mirror_order_refuse(struct mirror_job *job, enum error error, const char *format, ...)
{
    struct mirror_lines lines = mirror_lines_to(&job->order->text, "", 1);
    char line[MIRROR_LINE_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    text_done(lines.text);
    mirror_line(&lines, "%s", line);
    return mirror_order_end(job, error);
}

bool mirror_order_fail(struct mirror_job *job, enum error error)
{
    bool may_pass = error_is_retriable(error) || error == ERROR_INVALID_UPDATE_VERSION ||
                    error == ERROR_UNKNOWN_TOPIC_ID || error == ERROR_CLOSING;
    return mirror_order_refuse(job, may_pass ? ERROR_NOT_CONTROLLER : error,
                               "the controller could not finish the order: %s; give it again",
                               error_text(error));
}

bool mirror_order_check_doubts(struct mirror_job *job)
{
    struct mirror_order *order = job->order;
    if (!doubts_refuse(&order->doubts))
        return true;
    text_done(&order->text);
    doubts_show(&order->doubts, "--accept ", &order->text);
    text_add(&order->text, "the order is refused\n");
    return mirror_order_end(job, ERROR_POLICY_VIOLATION);
}

void mirror_order_store(struct mirror_job *job)
{
    job->order->is_storing = job->order->has_stored = true;
}

bool mirror_order_changes_await(struct mirror_job *job)
{
    if (!mirror_changes_await(job))
        return false;
    return job->change_error == ERROR_NONE || mirror_order_fail(job, job->change_error);
}

int64_t mirror_order_deadline_ms(const struct mirror_job *job, int64_t least_ms)
{
    int64_t earliest_ms = mirror_now_ms(job->control) + least_ms;
    return job->order->deadline_ms > earliest_ms ? job->order->deadline_ms : earliest_ms;
}

bool mirror_order_check_source(struct mirror_job *job)
{
    struct failure failure = job->source_failure;
    if (failure.code == ERROR_NONE)
        return true;
    /* The order may have named another client file than the mirror has. */
    job->source_failure = (struct failure){0};
    job->has_looked = false;
    return mirror_order_refuse(job, ERROR_INVALID_CONFIG, "node %d cannot read the source: %s",
                               job->broker->node_id, failure.where);
}

bool mirror_order_connect_await(struct mirror_job *job)
{
    while (mirror_job_connect(job) == ERROR_PENDING) {
        if (job->order->text.size == 0)
            text_add(&job->order->text, "the source has not answered yet\n");
        if (!mirror_job_tick_await(job))
            return false;
    }
    return job->source != NULL || mirror_order_check_source(job);
}

bool mirror_order_chooses(const struct mirror_job *job, const char *topic)
{
    return mirror_patterns_match(job->order->topics, slice_of(topic));
}

static bool has_match(const struct mirror_job *job, struct slice pattern)
{
    struct mirrored_topic note;
    for (const struct catalog_topic *own = NULL; (own = mirror_job_topic_next(job, own, &note));)
        if (mirror_pattern_matches(pattern, slice_of(own->name)) &&
            mirror_order_chooses(job, own->name))
            return true;
    return false;
}

bool mirror_order_check_patterns(struct mirror_job *job)
{
    const char *patterns = job->order->topics;
    for (struct slice pattern; config_list_next(&patterns, &pattern);) {
        if (!has_match(job, pattern.data[0] == '!' ? slice_of("*") : pattern))
            return mirror_order_refuse(job, ERROR_INVALID_REQUEST,
                                       "no topic of the mirror matches %.*s", SLICE_PRINT(pattern));
    }
    if (job->definition.is_switched || has_match(job, slice_of("*")))
        return true;
    return mirror_order_refuse(job, ERROR_INVALID_REQUEST, "the mirror has no topics");
}

/* ---- the procedure ---- */

/* A new controller may not have applied the last changes yet. It has when this command, which
 * always fails, has come back. */
static bool definition_load_await(struct mirror_job *job)
{
    const struct mirror_order *order = job->order;
    struct catalog_command barrier =
        catalog_note_command(catalog_cluster_note(NOTE_MIRROR), -1, "never set", NULL);
    enum error error = ERROR_NONE;
    mirror_change(job, &barrier, &error);
    if (!mirror_changes_await(job))
        return false;
    if (!mirror_job_load(job))
        return mirror_order_fail(job, ERROR_OUT_OF_MEMORY);
    if (error != ERROR_NONE && error != ERROR_INVALID_UPDATE_VERSION)
        return mirror_order_fail(job, error);
    if (job->note == NULL && order->verb != MIRROR_SET && order->verb != MIRROR_START)
        return mirror_order_refuse(job, ERROR_RESOURCE_NOT_FOUND, "there is no mirror %s",
                                   order->name);
    return true;
}

/* Waits a limited time until the nodes that answer know the changes. */
static bool spread_await(struct mirror_job *job)
{
    int64_t index = catalog_applied_index(job->broker->catalog);
    int64_t until_ms = mirror_now_ms(job->control) + SPREAD_MS;
    while (mirror_job_round_await(job, mirror_round_want(job->control)))
        if (job->control->rounds.applied_index >= index || mirror_now_ms(job->control) >= until_ms)
            return true;
    return false;
}

void mirror_order_run(struct procedure *self)
{
    struct mirror_job *job = container_of(self, struct mirror_job, procedure);
    struct mirror_order *order = job->order;
    if (!mirror_job_check(job))
        return;
    order->is_storing = false;
    order->chosen_count = 0;
    text_done(&order->text);
    if (!order->has_stored) /* An order that goes on still owes its list. */
        doubts_done(&order->doubts);
    job->change_error = ERROR_NONE;
    if (!definition_load_await(job) || !verbs[order->verb].carry_out_await(job))
        return;
    doubts_show(&order->doubts, NULL, &order->text);
    order->is_storing = true;
    if (spread_await(job))
        (void)mirror_order_end(job, ERROR_NONE);
}
