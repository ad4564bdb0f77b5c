/* SPDX-License-Identifier: Apache-2.0 */
/* The note has the form of those in catalog/agreement.h. */
#include "backup/file_retention.h"

#include "catalog/agreement.h"
#include "handle/proposal.h"

#define NOTE_FILE_RETENTION "settings.retention"

enum { PROPOSAL_MS = 10000 };

enum error file_retention_store_await(struct procedure *self, struct broker *broker,
                                      struct failure *failure)
{
    static const char *const keys[] = {"log.cleanup.policy", "log.retention.bytes",
                                       "log.retention.ms"};
    struct catalog_note note = catalog_cluster_note(NOTE_FILE_RETENTION);
    const char *present = catalog_note_find(broker->catalog, note);
    struct text text = {0};
    if (broker->caller != NULL)
        return ERROR_NONE;
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        text_add(&text, "%s%s=%s", i > 0 ? "\n" : "", keys[i],
                 config_node_value(broker->static_config, keys[i], NULL));
    enum error error = text.failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    if (error == ERROR_NONE && (present == NULL || strcmp(present, text.bytes) != 0)) {
        struct catalog_command command = catalog_note_command(note, -1, present, text.bytes);
        error = proposal_await(self, broker, &command, PROPOSAL_MS, NULL);
    }
    text_done(&text);
    return error == ERROR_NONE ? error : failure_at(failure, error, "note the node's retention");
}

enum error file_retention_read(const struct catalog *image, struct config_set **ret_keys)
{
    enum error error = agreement_note_read(image, catalog_cluster_note(AGREEMENT_NOTE), ret_keys);
    if (error != ERROR_NONE || config_set_get(*ret_keys, "log.retention.ms") != NULL)
        return error;
    config_set_free(*ret_keys);
    return agreement_note_read(image, catalog_cluster_note(NOTE_FILE_RETENTION), ret_keys);
}
