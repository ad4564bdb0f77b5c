/* SPDX-License-Identifier: Apache-2.0 */
/* Each message is one line, and replaces the line of progress. */
#include "pipe/worker/messages.h"

#include "client/writing.h"
#include "handle/broker.h"

#include <stdarg.h>
#include <stdio.h>

enum { QUIET_MS = 5000, MESSAGE_BYTES = 2048 };

__attribute__((format(printf, 2, 0))) static void say(struct pipe_worker *worker,
                                                      const char *format, va_list arguments)
{
    char line[MESSAGE_BYTES];
    (void)vsnprintf(line, sizeof line, format, arguments);
    worker->screen->say(worker->screen, line);
}

void pipe_say(struct pipe_worker *worker, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    say(worker, format, arguments);
    va_end(arguments);
}

void pipe_warn(struct pipe_worker *worker, const char *format, ...)
{
    va_list arguments;
    int64_t now_ms = executor_monotonic_ms(worker->broker->executor);
    if (worker->is_stopping || now_ms < worker->quiet_until_ms)
        return;
    worker->quiet_until_ms = now_ms + QUIET_MS;
    va_start(arguments, format);
    say(worker, format, arguments);
    va_end(arguments);
}

enum error pipe_fail(struct pipe_worker *worker, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    if (!worker->has_failed)
        say(worker, format, arguments);
    va_end(arguments);
    worker->has_failed = true;
    pipe_worker_stop(worker);
    return ERROR_INTERRUPTED;
}

bool pipe_is_refusal_of_marks(enum error error)
{
    return error != ERROR_NONE && error != ERROR_INTERRUPTED && error != ERROR_OUT_OF_MEMORY &&
           !client_error_may_pass(error);
}

enum error pipe_judge(struct pipe_worker *worker, enum error error, const char *verb,
                      const char *topic, const char *right)
{
    const char *group = worker->options->group;
    if (error == ERROR_NONE || error == ERROR_INTERRUPTED ||
        (topic == worker->marks.name && pipe_is_refusal_of_marks(error)))
        return error;
    if (error == ERROR_TOPIC_AUTHORIZATION_FAILED)
        return pipe_fail(worker, "this user lacks %s on the topic %s", right, topic);
    if (error == ERROR_GROUP_AUTHORIZATION_FAILED)
        return pipe_fail(worker, "this user lacks READ on the group %s", group);
    if (error == ERROR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
        return pipe_fail(
            worker, "this user lacks WRITE on the transactional ids that begin with %s.", group);
    if (error == ERROR_UNSUPPORTED_VERSION)
        return pipe_fail(worker, "cannot %s %s: a pipe needs Kafka 2.5 or later", verb, topic);
    if (!client_error_may_pass(error) || !worker->options->retries)
        return pipe_fail(worker, "cannot %s %s: %s", verb, topic, error_text(error));
    pipe_warn(worker, "cannot %s %s yet, trying again: %s", verb, topic, error_text(error));
    return error;
}
