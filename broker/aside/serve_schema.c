/* SPDX-License-Identifier: Apache-2.0 */
/* SCHEMA: passes a version that was set aside to the node's registry. */
#include "aside/service.h"
#include "handle/broker.h"
#include "handle/cluster/set_aside_request.h"
#include "registry/import.h"
#include "registry/schema_record.h"
#include "wire/api_set_aside.h"

enum { RECORD_BYTES_MAX = 8 << 20 };

struct storing {
    struct registry_import import;
    struct request *request;
    struct text line;
    struct schema_record version;
};

static void storing_end(struct storing *storing, enum error error)
{
    struct registry_request *asked = &storing->import.request;
    struct slice reason =
        arena_copy(&storing->request->arena, slice_from(asked->message.bytes, asked->message.size));
    registry_request_done(asked);
    text_done(&storing->line);
    set_aside_request_answer(storing->request, error, reason);
}

static void stored(struct registry_request *asked)
{
    storing_end(container_of(asked, struct storing, import.request), asked->error);
}

static enum error version_read(struct storing *storing)
{
    const struct set_aside_request *body = storing->request->body;
    struct schema_record *version = &storing->version;
    if (body->name.size + body->bytes.size > RECORD_BYTES_MAX)
        return ERROR_MESSAGE_TOO_LARGE;
    schema_record_parse(body->name, body->bytes, &storing->line);
    if (storing->line.failed)
        return ERROR_OUT_OF_MEMORY;
    if (storing->line.size == 0)
        return ERROR_INVALID_REQUEST;
    schema_record_of_line((const uint8_t *)storing->line.bytes, version);
    return version->kind == SCHEMA_RECORD_VERSION && !version->is_tombstone && version->version > 0
               ? ERROR_NONE
               : ERROR_INVALID_REQUEST;
}

void aside_serve_schema(struct request *request)
{
    struct storing *storing = arena_new(&request->arena, sizeof *storing);
    *storing = (struct storing){.import = {.request.done = stored, .lost = &storing->version},
                                .request = request};
    enum error error =
        request->broker->registry == NULL ? ERROR_INVALID_REQUEST : version_read(storing);
    if (error == ERROR_NONE)
        registry_import_start(request->broker->registry, &storing->import);
    else
        storing_end(storing, error);
}
