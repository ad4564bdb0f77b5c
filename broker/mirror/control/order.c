/* SPDX-License-Identifier: Apache-2.0 */
/* The list of orders, and the steps that all verbs share. */
#include "mirror/control/order.h"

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

static const struct verb {
    const char *name;
    void (*begin)(struct mirror_job *job);
} verbs[] = {
    {"set", mirror_set_begin},       {"start", mirror_start_begin},
    {"pause", mirror_pause_begin},   {"remove", mirror_remove_begin},
    {"switch", mirror_switch_begin}, {"rewind", mirror_rewind_begin},
};

static const struct verb *verb_find(struct slice name)
{
    for (size_t i = 0; i < sizeof verbs / sizeof verbs[0]; i++)
        if (slice_equals_text(name, verbs[i].name))
            return &verbs[i];
    return NULL;
}

bool mirror_verb_is_order(struct slice verb)
{
    return verb_find(verb) != NULL;
}

/* ---- the list ---- */

static struct mirror_order *order_of(struct list *link)
{
    return container_of(link, struct mirror_order, link);
}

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
    bool stops = newer->begin == mirror_pause_begin || newer->body.is_without_source;
    if (older->begin == mirror_start_begin)
        return !older->is_storing && (stops || newer->begin == mirror_remove_begin ||
                                      (older->has_stored && newer->begin == mirror_switch_begin));
    return stops && older->begin == mirror_switch_begin && !older->body.is_without_source &&
           !older->has_stored;
}

static void overrule(struct mirror_control *control, const struct mirror_order *newer)
{
    list_for_each(link, &control->orders)
    {
        struct mirror_order *older = order_of(link);
        if (!older->is_ended && strcmp(older->name, newer->name) == 0 && overrules(newer, older))
            order_abandon(older, ERROR_POLICY_VIOLATION,
                          "a later order for this mirror has cancelled this one");
    }
}

struct mirror_order *mirror_order_get(struct mirror_control *control,
                                      const struct mirror_request *body)
{
    struct mirror_order *spare = NULL;
    uint32_t count = 0;
    list_for_each(link, &control->orders)
    {
        struct mirror_order *known = order_of(link);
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
    struct mirror_order *order = memory_allocate(sizeof *order);
    if (order == NULL)
        return NULL;
    list_init(&order->link);
    arena_init(&order->arena, SIZE_MAX);
    if (!body_keep(order, body)) {
        order_free(order);
        return NULL;
    }
    order->begin = verb_find(body->verb)->begin;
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
    list_for_each(link, &job->control->orders)
    {
        if (!order_of(link)->is_ended && strcmp(order_of(link)->name, job->definition.name) == 0)
            newest = order_of(link);
    }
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
    list_for_each_safe(link, &control->orders)
    {
        struct mirror_order *order = order_of(link);
        bool is_left = !order->is_storing && unasked_ms(control, order) > CLIENT_GONE_MS;
        if (!order->is_ended && (!leads || is_left || !mirror_job_provide(control, order->name)))
            order_abandon(order, ERROR_NOT_CONTROLLER, "the controller has dropped the order");
        if (is_unused(control, order) && (!leads || unasked_ms(control, order) > RESULT_KEPT_MS))
            order_free(order);
    }
}

/* ---- steps ---- */

void mirror_order_end(struct mirror_job *job, enum error error)
{
    struct mirror_order *order = job->order;
    char detail[REPORT_LINE_BYTES / 2];
    order->error = error;
    order->is_ended = true;
    (void)snprintf(detail, sizeof detail, "order=%.*s%s topics=\"%.200s\"",
                   SLICE_PRINT(order->body.verb), order->body.is_without_source ? "-forced" : "",
                   order->topics[0] != '\0' ? order->topics : job->definition.topics);
    if (order->has_stored)
        mirror_control_report(job, REPORT_NOTICE, "mirror_changed", detail);
}

void mirror_order_refuse(struct mirror_job *job, enum error error, const char *format, ...)
{
    struct mirror_lines lines = mirror_lines_to(&job->order->text, "", 1);
    char line[MIRROR_LINE_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    text_done(lines.text);
    mirror_line(&lines, "%s", line);
    mirror_order_end(job, error);
}

bool mirror_order_failed(struct mirror_job *job, enum error error)
{
    bool may_pass = error_is_retriable(error) || error == ERROR_INVALID_UPDATE_VERSION ||
                    error == ERROR_UNKNOWN_TOPIC_ID || error == ERROR_CLOSING;
    if (error != ERROR_NONE)
        mirror_order_refuse(job, may_pass ? ERROR_NOT_CONTROLLER : error,
                            "the controller could not finish the order: %s; give it again",
                            error_text(error));
    return error != ERROR_NONE;
}

bool mirror_order_is_doubted(struct mirror_job *job)
{
    struct mirror_order *order = job->order;
    if (!doubts_refuse(&order->doubts))
        return false;
    text_done(&order->text);
    doubts_show(&order->doubts, "--accept ", &order->text);
    text_add(&order->text, "the order is refused\n");
    mirror_order_end(job, ERROR_POLICY_VIOLATION);
    return true;
}

void mirror_order_store(struct mirror_job *job)
{
    job->order->is_storing = job->order->has_stored = true;
}

static void caught_up(struct mirror_job *job)
{
    struct mirror_order *order = job->order;
    if (job->change_error == ERROR_INVALID_UPDATE_VERSION)
        job->change_error = ERROR_NONE;
    if (mirror_order_failed(job, mirror_job_load(job) ? job->change_error : ERROR_OUT_OF_MEMORY))
        return;
    if (job->note == NULL && order->begin != mirror_set_begin && order->begin != mirror_start_begin)
        mirror_order_refuse(job, ERROR_RESOURCE_NOT_FOUND, "there is no mirror %s", order->name);
    else
        job->step = order->begin;
}

/* A new controller may not have applied the last changes yet. It has when this command, which
 * always fails, has come back. */
void mirror_order_begin(struct mirror_job *job)
{
    struct catalog_command barrier =
        catalog_note_command(catalog_cluster_note(NOTE_MIRROR), -1, "never set", NULL);
    job->order->attempts = job->order->chosen_count = 0;
    text_done(&job->order->text);
    if (!job->order->has_stored) /* An order that goes on still owes its list. */
        doubts_done(&job->order->doubts);
    job->change_error = ERROR_NONE;
    mirror_change(job, &barrier, NULL);
    job->step = caught_up;
}

bool mirror_order_lacks_source(struct mirror_job *job)
{
    if (job->source_failure.code == ERROR_NONE)
        return false;
    mirror_order_refuse(job, ERROR_INVALID_CONFIG, "node %d cannot read the source: %s",
                        job->broker->node_id, job->source_failure.where);
    /* The order may have named another client file than the mirror has. */
    job->source_failure = (struct failure){0};
    job->has_looked = false;
    return true;
}

bool mirror_order_discover(struct mirror_job *job, unsigned flags)
{
    enum error error = mirror_job_connect(job);
    if (error == ERROR_NONE)
        mirror_discovery_start(job, flags);
    else if (error != ERROR_PENDING)
        (void)mirror_order_lacks_source(job);
    else if (job->order->text.size == 0)
        text_add(&job->order->text, "the source has not answered yet\n");
    return error == ERROR_NONE;
}

static void spread(struct mirror_job *job)
{
    struct mirror_order *order = job->order;
    const struct mirror_rounds *rounds = &job->control->rounds;
    if (rounds->ended < order->round)
        return;
    if (rounds->applied_index < order->index && mirror_now_ms(job->control) < order->until_ms)
        order->round = mirror_round_want(job->control);
    else
        mirror_order_end(job, ERROR_NONE);
}

void mirror_order_finish(struct mirror_job *job)
{
    struct mirror_order *order = job->order;
    if (mirror_order_failed(job, job->change_error))
        return;
    doubts_show(&order->doubts, NULL, &order->text);
    order->is_storing = true;
    order->index = catalog_applied_index(job->broker->catalog);
    order->until_ms = mirror_now_ms(job->control) + SPREAD_MS;
    order->round = mirror_round_want(job->control);
    job->step = spread;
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
        if (!has_match(job, pattern.data[0] == '!' ? slice_of("*") : pattern)) {
            mirror_order_refuse(job, ERROR_INVALID_REQUEST, "no topic of the mirror matches %.*s",
                                SLICE_PRINT(pattern));
            return false;
        }
    }
    if (job->definition.is_switched || has_match(job, slice_of("*")))
        return true;
    mirror_order_refuse(job, ERROR_INVALID_REQUEST, "the mirror has no topics");
    return false;
}
