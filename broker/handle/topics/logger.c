/* SPDX-License-Identifier: Apache-2.0 */
/* Translates the levels of Log4j into the threshold of reports. */
#include "handle/topics/logger.h"

#include "base/report.h"
#include "base/report_threshold.h"
#include "handle/security/audit_request.h"

#include <stdio.h>

static const char *const levels[] = {
    [REPORT_ERROR - 2] = "OFF",  [REPORT_ERROR - 1] = "FATAL", [REPORT_ERROR] = "ERROR",
    [REPORT_WARNING] = "WARN",   [REPORT_INFO] = "INFO",       [REPORT_INFO + 1] = "DEBUG",
    [REPORT_INFO + 2] = "TRACE",
};

const char *logger_level(void)
{
    return levels[report_threshold()];
}

static enum error change_read(const struct config_key_change *change, int *ret_threshold,
                              struct slice *ret_reason)
{
    bool is_for_list =
        change->operation != CONFIG_SET_KEY && change->operation != CONFIG_DELETE_KEY;
    if (!is_for_list && !slice_equals_text(change->key, LOGGER_NAME)) {
        *ret_reason = slice_of("The logger does not exist: a node has only " LOGGER_NAME ".");
        return ERROR_INVALID_CONFIG;
    }
    if (change->operation != CONFIG_SET_KEY || slice_is_null(change->value)) {
        *ret_reason = slice_of("The logger can only be set to a level.");
        return ERROR_INVALID_REQUEST;
    }
    for (size_t i = 0; i < sizeof levels / sizeof *levels; i++) {
        if (levels[i] != NULL && slice_equals_text(change->value, levels[i])) {
            *ret_threshold = (int)i;
            return ERROR_NONE;
        }
    }
    *ret_reason = slice_of("A log level is TRACE, DEBUG, INFO, WARN, ERROR, FATAL or OFF.");
    return ERROR_INVALID_CONFIG;
}

enum error logger_alter(struct request *request, struct slice node,
                        const struct config_key_change *changes, uint32_t count, bool validate_only,
                        struct slice *ret_reason)
{
    char own[16], change[32];
    int threshold = report_threshold();
    (void)snprintf(own, sizeof own, "%d", request->broker->node_id);
    if (!slice_equals_text(node, own)) {
        *ret_reason = arena_format(&request->arena, "Node %s changes only its own logger.", own);
        return ERROR_INVALID_REQUEST;
    }
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; i < count && error == ERROR_NONE; i++)
        error = change_read(&changes[i], &threshold, ret_reason);
    if (error != ERROR_NONE || validate_only || threshold == report_threshold())
        return error;
    (void)snprintf(change, sizeof change, LOGGER_NAME "=%s", levels[threshold]);
    /* The log must show why it falls silent. */
    report_set_threshold(REPORT_INFO);
    report(REPORT_INFO, "log_level_set", change, "until=restart");
    report_set_threshold(threshold);
    audit_done(request, "CLUSTER", SLICE_NULL, slice_of(change));
    return ERROR_NONE;
}
