/* SPDX-License-Identifier: Apache-2.0 */
/* Any node can look, give up records, and begin or cancel a restore. A save, a repair or a prune is
 * passed on to the controller. It may take hours, so it outlives its requests, which only ask how
 * far it is. */
#include "backup/commands.h"

#include "backup/collector/collector.h"
#include "backup/generation.h"
#include "backup/losses.h"
#include "backup/restore.h"
#include "backup/rounds.h"
#include "base/calendar.h"
#include "base/memory.h"
#include "handle/ask/forward.h"
#include "handle/cluster/backup_request.h"
#include "handle/handlers.h"
#include "handle/security/audit_request.h"
#include "wire/api_backup.h"

enum { SAVES_MAX = 64, PASS_ON_MS = 5000, NAMES_BYTES = 4000, LOSSES_SHOWN = 100 };

struct saving {
    struct rounds_save save;
    struct collector_prune prune; /* With it the state is SAVING_ENDED from the start. */
    int64_t id;
    int64_t asked_ms;
    enum { SAVING_FREE, SAVING_RUNS, SAVING_ENDED } state;
};

struct commands {
    struct saving saves[SAVES_MAX];
};

/* A request that waits. It lives in the request's arena. */
struct waiting {
    struct backup *backup;
    struct request *request;
    struct forward forward;
    struct restore_order order;
    struct losses_order losses;
    const char *removed; /* A cancel's sentence about its topics. NULL: there is none. */
};

/* ---- answers ---- */

static struct slice text_keep(struct request *request, const char *text, bool *is_complete)
{
    struct slice copy = arena_copy(&request->arena, slice_of(text));
    *is_complete = *is_complete && !slice_is_null(copy);
    return copy;
}

static struct slice id_keep(struct request *request, struct uuid id, bool *is_complete)
{
    char hex[OBJECT_HEX_BYTES];
    object_hex(&id, hex);
    return text_keep(request, uuid_is_zero(&id) ? "" : hex, is_complete);
}

static bool troubles_fill(const struct backup_status *status, struct request *request)
{
    struct backup_response *response = request->response;
    response->troubles = arena_allocate_array(&request->arena, BACKUP_JOBS + LOSSES_SHOWN + 1,
                                              sizeof *response->troubles);
    bool is_complete = response->troubles != NULL;
    for (enum backup_job job = 0; is_complete && job < BACKUP_JOBS; job++) {
        const struct failure *trouble = &status->troubles[job];
        if (job == BACKUP_JOB_CHECKPOINTS && trouble->code == ERROR_NONE &&
            status->troubles[BACKUP_JOB_CHECK].code != ERROR_NOT_FOUND)
            trouble = &status->round;
        if (trouble->code != ERROR_NONE)
            response->troubles[response->troubles_count++] = (struct backup_response_trouble){
                slice_of(backup_job_name(job)), text_keep(request, trouble->where, &is_complete)};
    }
    return is_complete;
}

static bool losses_fill(const struct backup *backup, struct request *request)
{
    struct backup_response *response = request->response;
    struct text lines = {0};
    if (backup->service.status.troubles[BACKUP_JOB_CHECK].code != ERROR_NONE)
        losses_write(backup->broker->catalog, "", LOSSES_SHOWN, &lines);
    bool is_complete = !lines.failed;
    for (char *rest = lines.bytes; is_complete && rest != NULL && *rest != '\0';)
        response->troubles[response->troubles_count++] =
            (struct backup_response_trouble){slice_of(backup_job_name(BACKUP_JOB_CHECK)),
                                             text_keep(request, strsep(&rest, "\n"), &is_complete)};
    text_done(&lines);
    return is_complete;
}

static bool restore_fill(const struct backup *backup, struct request *request)
{
    struct backup_response *response = request->response;
    struct restore_progress progress;
    bool is_complete = true;
    restore_progress(backup, &progress);
    if (progress.may_lack_records)
        (void)failure_because(&progress.failure, ERROR_CORRUPT_MESSAGE,
                              "damaged objects were skipped; restore_damaged in the nodes' logs "
                              "names them, and so does topicfs backup verify --checkpoint %s",
                              progress.checkpoint.text);
    if (progress.remark.code != ERROR_NONE)
        response->error_message = text_keep(request, progress.remark.where, &is_complete);
    response->restore_state = (int8_t)progress.state;
    response->restore_kind = (int8_t)progress.kind;
    response->restore_checkpoint = text_keep(request, progress.checkpoint.text, &is_complete);
    response->restore_checkpoint_ms = progress.checkpoint.time_ms;
    response->restore_generation = id_keep(request, progress.checkpoint.generation, &is_complete);
    response->restore_topic = text_keep(request, progress.topic, &is_complete);
    response->restore_started_ms = progress.started_ms;
    response->restore_bytes_done = progress.bytes_done;
    response->restore_bytes = progress.bytes_all;
    response->restore_partitions_done = (int32_t)progress.partitions_done;
    response->restore_partitions_failed = (int32_t)progress.partitions_failed;
    response->restore_partitions = (int32_t)progress.partitions_all;
    response->restore_failure = text_keep(
        request, progress.failure.code == ERROR_NONE ? "" : progress.failure.where, &is_complete);
    return is_complete;
}

static void answer(const struct backup *backup, struct request *request, const char *checkpoint)
{
    const struct backup_status *status = &backup->service.status;
    const struct broker *broker = backup->broker;
    struct backup_response *response = request->response;
    bool is_complete = troubles_fill(status, request) && losses_fill(backup, request) &&
                       restore_fill(backup, request);
    response->checkpoint = text_keep(request, checkpoint, &is_complete);
    response->node_id = broker->node_id;
    response->url = text_keep(request, backup->bucket->url, &is_complete);
    response->is_read_only = backup->bucket->is_read_only;
    response->generation =
        id_keep(request, generation_noted(broker->catalog, NOTE_GENERATION), &is_complete);
    response->now_ms = executor_wall_clock_ms(broker->executor);
    response->current_ms = status->current_ms;
    response->whole_ms = status->whole_ms;
    response->newest_checkpoint = text_keep(request, status->checkpoint, &is_complete);
    request_end(request, is_complete);
}

static void refuse(struct request *request, enum error error, const struct failure *failure)
{
    backup_request_refuse(request, error,
                          failure->code == ERROR_NONE ? error_text(error) : failure->where);
}

/* A node that passes a request on has audited it for its user. */
static void audit(const struct request *request, const char *topic, const char *change)
{
    if (request->requester.peer_node_id == PEER_CLIENT)
        audit_done(request, topic[0] == '\0' ? "CLUSTER" : "TOPIC", slice_of(topic),
                   slice_of(change));
}

/* ---- saving ---- */

static void saved(struct rounds_save *save)
{
    container_of(save, struct saving, save)->state = SAVING_ENDED;
}

/* The save with this id, else the place that was unused for longest. NULL: all are running. */
static struct saving *saving_find(struct commands *commands, int64_t id)
{
    struct saving *spare = NULL;
    for (struct saving *each = commands->saves; each < commands->saves + SAVES_MAX; each++) {
        if (each->state != SAVING_FREE && each->id == id)
            return each;
        if (each->state != SAVING_RUNS && !each->prune.is_running &&
            (spare == NULL || each->asked_ms < spare->asked_ms))
            spare = each;
    }
    if (spare != NULL)
        *spare = (struct saving){.id = id, .save.done = saved};
    return spare;
}

static void save_audit(const struct request *request)
{
    const struct backup_request *body = request->body;
    char prune[64];
    (void)snprintf(prune, sizeof prune, "prune%s%.*s", body->checkpoint.size > 0 ? " before=" : "",
                   SLICE_PRINT(body->checkpoint));
    audit(request, "",
          body->action == BACKUP_PRUNE    ? prune
          : body->action == BACKUP_REPAIR ? "repair"
                                          : "save");
}

static void saving_begin(struct backup *backup, const struct backup_request *body,
                         struct saving *saving)
{
    struct calendar_time time = {0};
    saving->state = body->action == BACKUP_PRUNE ? SAVING_ENDED : SAVING_RUNS;
    saving->save.repairs = body->action == BACKUP_REPAIR;
    if (body->action != BACKUP_PRUNE) {
        rounds_save_start(backup, &saving->save);
    } else if (body->checkpoint.size > 0 && !calendar_parse(body->checkpoint, &time)) {
        (void)failure_because(&saving->prune.failure, ERROR_INVALID_REQUEST,
                              "--before takes a time such as 2026-12-26T15:30:00Z or -2h");
    } else {
        saving->prune.before_ms = time.seconds * 1000 + time.nanoseconds / 1000000;
        collector_prune_start(backup, &saving->prune);
    }
}

static void save_here(struct backup *backup, struct request *request)
{
    const struct backup_request *body = request->body;
    struct backup_response *response = request->response;
    struct saving *saving = saving_find(backup->commands, body->save_id);
    if (saving == NULL) {
        backup_request_refuse(request, ERROR_NOT_CONTROLLER, "too many other saves are waiting");
        return;
    }
    saving->asked_ms = executor_monotonic_ms(backup->broker->executor);
    if (saving->state == SAVING_FREE) {
        response->has_begun = true;
        save_audit(request);
        saving_begin(backup, body, saving);
    }
    response->saved_bytes = saving->save.saved_bytes;
    response->left_bytes = saving->save.left_bytes;
    response->pruned_checkpoints = (int32_t)saving->prune.checkpoints;
    response->pruned_bytes = saving->prune.bytes;
    if (saving->state == SAVING_RUNS || saving->prune.is_running) {
        answer(backup, request, "");
        return;
    }
    if (saving->prune.failure.code != ERROR_NONE)
        refuse(request, saving->prune.failure.code, &saving->prune.failure);
    else if (saving->save.error == ERROR_NONE)
        answer(backup, request,
               body->action == BACKUP_PRUNE ? saving->prune.newest.text : saving->save.name.text);
    else if (saving->save.error == ERROR_NOT_FOUND)
        refuse(request, ERROR_CORRUPT_MESSAGE, &saving->save.failure);
    else
        refuse(request, saving->save.error, &saving->save.failure);
    *saving = (struct saving){0};
}

static void controller_answered(struct forward *forward, enum error error, const void *received)
{
    struct waiting *waiting = container_of(forward, struct waiting, forward);
    struct request *request = waiting->request;
    struct backup_response *response = request->response;
    const struct backup_response *theirs = received;
    char text[sizeof(struct failure)];
    if (error != ERROR_NONE) {
        backup_request_refuse(request, ERROR_NOT_CONTROLLER, "the controller does not answer");
    } else if (theirs->error_code != 0) {
        (void)snprintf(text, sizeof text, "controller %d: %.*s", forward->controller_id,
                       SLICE_PRINT(theirs->error_message));
        backup_request_refuse(request, error_from_kafka(theirs->error_code), text);
    } else {
        if (theirs->has_begun)
            save_audit(request);
        response->pruned_checkpoints = theirs->pruned_checkpoints;
        response->pruned_bytes = theirs->pruned_bytes;
        response->has_begun = theirs->has_begun;
        response->saved_bytes = theirs->saved_bytes;
        response->left_bytes = theirs->left_bytes;
        (void)snprintf(text, sizeof text, "%.*s", SLICE_PRINT(theirs->checkpoint));
        answer(waiting->backup, request, text);
    }
}

static void save(struct waiting *waiting)
{
    struct request *request = waiting->request;
    waiting->forward = (struct forward){.body = request->body,
                                        .channel = CALL_CONTROL,
                                        .timeout_ms = PASS_ON_MS,
                                        .answered = controller_answered};
    if (broker_controller_id(request->broker) == request->broker->node_id)
        save_here(waiting->backup, request);
    else if (!forward_to_controller(request, &waiting->forward))
        backup_request_refuse(request, ERROR_NOT_CONTROLLER, "the cluster has no controller");
}

/* ---- restoring ---- */

static void ordered(struct restore_order *order)
{
    struct waiting *waiting = container_of(order, struct waiting, order);
    struct request *request = waiting->request;
    const struct backup_request *body = request->body;
    char change[TOPIC_NAME_BYTES_MAX + 5 * CHECKPOINT_NAME_BYTES];
    if (order->is_doubted) {
        order->notes[strlen(order->notes) - 1] = '\0'; /* The last newline. */
        backup_request_refuse(request, order->error, order->notes);
        return;
    }
    if (order->error != ERROR_NONE) {
        refuse(request, order->error, &order->failure);
        return;
    }
    (void)snprintf(change, sizeof change, "restore %scheckpoint=%s%s%s%s%.60s",
                   order->is_offline ? "offline " : "", order->name.text,
                   order->new_name[0] == '\0' ? "" : " as=", order->new_name,
                   order->accept[0] == '\0' ? "" : " accept=", order->accept);
    audit(request, order->topic, body->action == BACKUP_CANCEL ? "cancel restore" : change);
    if (order->behind.code != ERROR_NONE) /* The order lives in the request's arena. */
        ((struct backup_response *)request->response)->error_message =
            slice_of(order->behind.where);
    ((struct backup_response *)request->response)->newer = slice_of(order->newer.where);
    struct backup_response *response = request->response;
    response->notes = slice_of(order->notes);
    response->doubt = slice_of(order->doubt.where);
    response->is_half_copied = order->doubt.code == ERROR_CORRUPT_MESSAGE;
    if (waiting->removed != NULL)
        ((struct backup_response *)request->response)->error_message = slice_of(waiting->removed);
    answer(waiting->backup, request, order->name.text);
}

/* The topics are gone soon after the order, so they are named before it. */
static void cancel(struct waiting *waiting)
{
    const struct catalog *catalog = waiting->backup->broker->catalog;
    char names[NAMES_BYTES] = "";
    size_t size = 0;
    uint32_t count = 0, named = 0;
    char text[NAMES_BYTES + 100];
    bool is_complete = true;
    catalog_for_held(topic, catalog) {
        if (!restore_has_topic(catalog, topic))
            continue;
        count++;
        if (size + strlen(topic->name) + sizeof ", " <= sizeof names)
            size += (size_t)snprintf(names + size, sizeof names - size, "%s%s",
                                     named++ > 0 ? ", " : "", topic->name);
    }
    (void)snprintf(text, sizeof text, "deleting %u unfinished topic%s: %s%s", count,
                   count == 1 ? "" : "s", names,
                   named < count ? ", ...; the controller's log names all" : "");
    if (count > 0)
        waiting->removed = (const char *)text_keep(waiting->request, text, &is_complete).data;
    if (is_complete)
        restore_cancel(waiting->backup, &waiting->order);
    else
        request_fail(waiting->request);
}

/* NULL: it is no name. */
static const char *name_keep(struct request *request, struct slice name, bool *is_complete)
{
    if (name.size == 0)
        return "";
    if (name.size > 2 * TOPIC_NAME_BYTES_MAX || memchr(name.data, '\0', name.size) != NULL)
        return NULL;
    const char *copy = (const char *)arena_copy(&request->arena, name).data;
    *is_complete = *is_complete && copy != NULL;
    return copy;
}

static void restore(struct waiting *waiting)
{
    struct request *request = waiting->request;
    const struct backup_request *body = request->body;
    struct restore_order *order = &waiting->order;
    bool is_complete = true;
    *order = (struct restore_order){
        .generation = name_keep(request, body->generation, &is_complete),
        .checkpoint = name_keep(request, body->checkpoint, &is_complete),
        .topic = name_keep(request, body->topic, &is_complete),
        .new_name = name_keep(request, body->new_name, &is_complete),
        .accept = name_keep(request, body->accept, &is_complete),
        .skips_damage = body->skips_damage,
        .keeps_expired = body->keeps_expired,
        .is_offline = body->action == BACKUP_REFILL,
        .has_partition = body->action == BACKUP_REFILL && body->partition >= 0,
        .partition = body->partition,
        .done = ordered};
    if (!is_complete)
        request_fail(request);
    else if (order->generation == NULL || order->checkpoint == NULL || order->topic == NULL ||
             order->new_name == NULL || order->accept == NULL)
        backup_request_refuse(request, ERROR_INVALID_REQUEST, "a name is too long, or has a NUL");
    else if (body->action == BACKUP_CANCEL)
        cancel(waiting);
    else
        restore_begin(waiting->backup, order);
}

/* ---- giving up ---- */

static void given_up(struct losses_order *order)
{
    struct waiting *waiting = container_of(order, struct waiting, losses);
    struct request *request = waiting->request;
    struct backup_response *response = request->response;
    bool is_complete = true;
    if (order->error == ERROR_NONE) {
        audit(request, order->topic, "give up lost records");
        response->error_message = text_keep(request, order->named.bytes, &is_complete);
    }
    text_done(&order->named);
    if (order->error != ERROR_NONE)
        refuse(request, order->error, &order->failure);
    else
        request_end(request, is_complete);
}

static void give_up(struct waiting *waiting)
{
    struct request *request = waiting->request;
    bool is_complete = true;
    const char *name =
        name_keep(request, ((const struct backup_request *)request->body)->topic, &is_complete);
    const char *slash = name == NULL ? NULL : strchr(name, '/');
    char *end = NULL;
    long partition = slash == NULL ? -1 : strtol(slash + 1, &end, 10);
    if (slash != NULL)
        name = end == slash + 1 || *end != '\0' || partition < 0 || partition > INT32_MAX
                   ? NULL
                   : name_keep(request, slice_from(name, (size_t)(slash - name)), &is_complete);
    waiting->losses =
        (struct losses_order){.topic = name, .partition = (int32_t)partition, .done = given_up};
    if (!is_complete)
        request_fail(request);
    else if (name == NULL)
        backup_request_refuse(request, ERROR_INVALID_REQUEST, "name a TOPIC, or TOPIC/PARTITION");
    else
        losses_give_up(waiting->backup, &waiting->losses);
}

static void command(struct backup_service *service, struct request *request)
{
    struct backup *backup = container_of(service, struct backup, service);
    const struct backup_request *body = request->body;
    struct waiting *waiting = arena_allocate(&request->arena, sizeof *waiting);
    if (waiting == NULL) {
        request_fail(request);
        return;
    }
    *waiting = (struct waiting){.backup = backup, .request = request};
    if (!backup->is_started || backup->is_stopped)
        backup_request_refuse(request, ERROR_NOT_CONTROLLER, "the node is starting or stopping");
    else if (body->action == BACKUP_LOOK)
        answer(backup, request, "");
    else if (body->action == BACKUP_SAVE || body->action == BACKUP_REPAIR ||
             body->action == BACKUP_PRUNE)
        save(waiting);
    else if (body->action == BACKUP_GIVE_UP)
        give_up(waiting);
    else
        restore(waiting);
}

/* ---- the part ---- */

static void commands_make(struct backup *backup)
{
    backup->service.command = command;
    backup->commands = memory_take_fixed(sizeof *backup->commands); /* Large, but made once. */
}

static void commands_stop(struct backup *backup)
{
    for (size_t i = 0; backup->commands != NULL && i < SAVES_MAX; i++)
        if (backup->commands->saves[i].state == SAVING_RUNS)
            rounds_save_cancel(backup, &backup->commands->saves[i].save);
}

static bool commands_idle(const struct backup *backup)
{
    for (size_t i = 0; backup->commands != NULL && i < SAVES_MAX; i++)
        if (backup->commands->saves[i].state == SAVING_RUNS)
            return false;
    return true;
}

static void commands_free(struct backup *backup)
{
    memory_free(backup->commands);
    backup->commands = NULL;
}

const struct backup_part commands_part = {
    .make = commands_make, .stop = commands_stop, .idle = commands_idle, .free = commands_free};
