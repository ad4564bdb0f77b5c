/* SPDX-License-Identifier: Apache-2.0 */
/* The changes of `.schemas` as requests. Each of them may be repeated. */
#include "base/assertion.h"
#include "registry/change.h"
#include "registry/remote/job.h"
#include "schema/json_print.h"

struct changing {
    struct remote_job job;
    struct registry_request *request;
    bool is_in_doubt;
};

/* ---- bodies ---- */

static enum error schema_body_write(const struct registry_request *request, struct text *body,
                                    struct schema_problem *problem)
{
    json_print_word(body, "{\"schema\":");
    bool is_utf8 = json_print_if_utf8(body, request->text);
    if (request->format != SCHEMA_AVRO) /* Old registries refuse the member. */
        text_add(body, ",\"schemaType\":\"%s\"", schema_format_name(request->format));
    if (request->id != 0)
        text_add(body, ",\"id\":%d", request->id);
    if (request->version != 0)
        text_add(body, ",\"version\":%d", request->version);
    contract_print(request->contract, body);
    for (uint32_t i = 0; i < request->reference_count; i++) {
        const struct registry_reference *reference = &request->references[i];
        if (slice_is_null(reference->name) || slice_is_null(reference->subject))
            return schema_refuse(problem, ERROR_INVALID_RECORD,
                                 "a reference needs a name and a subject");
        json_print_word(body, i == 0 ? ",\"references\":[{\"name\":" : ",{\"name\":");
        is_utf8 = json_print_if_utf8(body, reference->name) && is_utf8;
        json_print_word(body, ",\"subject\":");
        is_utf8 = json_print_if_utf8(body, reference->subject) && is_utf8;
        text_add(body, ",\"version\":%d}", reference->version);
    }
    json_print_word(body, request->reference_count > 0 ? "]}" : "}");
    return is_utf8 || body->failed
               ? ERROR_NONE
               : schema_refuse(problem, ERROR_INVALID_RECORD, "the schema is not UTF-8");
}

static enum error body_write(struct registry_request *request, struct text *body,
                             struct schema_problem *problem)
{
    const struct registry_settings *settings = &request->settings;
    if (request->action == REGISTRY_REGISTER)
        return schema_body_write(request, body, problem);
    if (request->action == REGISTRY_SET_CONFIG) {
        const struct level *level = level_find(settings->compatibility);
        if (level == NULL)
            return schema_refuse(problem, ERROR_INVALID_CONFIG,
                                 "a compatibility is NONE, BACKWARD, FORWARD or FULL; the last "
                                 "three may end with _TRANSITIVE");
        text_add(body, "{\"compatibility\":\"%s\"}", level->name);
    } else if (request->action == REGISTRY_SET_MODE) {
        if (settings->mode == MODE_UNSET)
            return schema_refuse(problem, ERROR_INVALID_CONFIG,
                                 "a mode is READWRITE, READONLY, READONLY_OVERRIDE or IMPORT");
        text_add(body, "{\"mode\":\"%s\"}", registry_mode_name(settings->mode));
    }
    return ERROR_NONE;
}

/* ---- requests ---- */

static enum error change_send(const struct registry_request *request, struct talk *talk,
                              struct slice body)
{
    struct slice subject = request->subject;
    if (request->action == REGISTRY_REGISTER)
        return talk_send(talk, "POST", body, "/subjects", subject, "/versions");
    if (request->action == REGISTRY_DELETE_VERSION)
        return talk_send(talk, "DELETE", body, "/subjects", subject, "/versions/%d",
                         request->version);
    if (request->action == REGISTRY_DELETE_SUBJECT)
        return talk_send(talk, "DELETE", body, "/subjects", subject, "%s", "");
    ASSERT(request->action == REGISTRY_SET_CONFIG || request->action == REGISTRY_SET_MODE);
    return talk_send(talk, "PUT", body, request->action == REGISTRY_SET_MODE ? "/mode" : "/config",
                     subject, "%s", "");
}

static enum error answer_judge(struct registry_request *request, struct talk *talk)
{
    bool deletes = strcmp(talk->method, "DELETE") == 0;
    request->code = talk->code;
    if (talk_succeeded(talk) && request->action == REGISTRY_REGISTER) {
        request->id = answer_number(jvalue_get(talk->root, "id"));
        return request->id == 0 ? talk_unexpected(talk) : ERROR_NONE;
    }
    if (talk_succeeded(talk))
        return ERROR_NONE;
    if (deletes && talk_is_absent(talk)) /* An attempt whose answer was lost has deleted it. */
        return talk->is_in_doubt ? ERROR_NONE : ERROR_NOT_FOUND;
    enum error error = error_of_code(talk->code);
    if (error == ERROR_UNKNOWN_SERVER || error == ERROR_NOT_FOUND)
        error = talk->status == 413 ? ERROR_TOO_LARGE
                : talk->status == 409 || talk->status == 422 || talk_is_absent(talk)
                    ? ERROR_INVALID_REQUEST
                    : ERROR_UNKNOWN_SERVER;
    return talk_refused(talk, error);
}

static enum error changing_run(struct remote_job *job, struct talk *talk)
{
    struct changing *changing = container_of(job, struct changing, job);
    struct text body = {0};
    enum error error = body_write(changing->request, &body, &job->problem);
    if (error == ERROR_NONE)
        error = body.failed ? ERROR_OUT_OF_MEMORY
                            : change_send(changing->request, talk, text_slice(&body));
    if (error == ERROR_NONE)
        error = answer_judge(changing->request, talk);
    changing->is_in_doubt = error != ERROR_NONE && (talk->is_in_doubt || talk_succeeded(talk));
    text_done(&body);
    return error;
}

static void changed(struct remote_job *job)
{
    struct changing *changing = container_of(job, struct changing, job);
    struct registry_request *request = changing->request;
    job->remote->registrations += request->action == REGISTRY_REGISTER;
    request->error = job->error;
    /* In front, because a long reason is cut off. */
    if (changing->is_in_doubt)
        text_add(&request->message, "the change may be stored, and repeating it is safe: ");
    if (job->error != ERROR_NONE)
        text_add(&request->message, "%s",
                 job->problem.reason[0] != '\0' ? job->problem.reason : error_text(job->error));
    request_answer(request);
    memory_free(changing);
}

void remote_request_start(struct registry *registry, struct registry_request *request)
{
    struct remote *remote = remote_of(registry);
    if (remote->options.is_read_only) {
        request->error = ERROR_READ_ONLY;
        request_answer(request);
        return;
    }
    struct changing *changing = memory_new(sizeof *changing);
    *changing =
        (struct changing){.job = {.run = changing_run, .done = changed}, .request = request};
    remote_job_start(remote, &changing->job);
}
