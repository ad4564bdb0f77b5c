/* SPDX-License-Identifier: Apache-2.0 */
/* Repeats a request, and tells a cluster that is down from one that lacks the request. */
#include "commands/session.h"

#include "base/clock.h"
#include "commands/local_node.h"
#include "wire/api_api_versions.h"

#include <poll.h>
#include <strings.h>
#include <unistd.h>

enum {
    PAUSE_FIRST_MS = 10,
    PAUSE_MAX_MS = 500,
    CLOSED_TIMES_MAX = 5, /* A broker closes the connection after a request that it lacks. */
};

/* ---- the client file ---- */

static void arguments_take(struct tool *tool, const struct command_line *line)
{
    tool->arguments = tool_allocate(tool, line->option_count, sizeof *tool->arguments);
    for (uint32_t i = 0; i < line->option_count; i++) {
        enum option_id id = line->options[i].id;
        if (id == OPTION_BROKERS || id == OPTION_CLIENT_FILE || id == OPTION_PROPERTY)
            tool->arguments[tool->argument_count++] =
                (struct tool_argument){option_rows[id].name, line->options[i].value};
    }
}

/* Kafka's tools take a backslash for an escape, and skip keys of librdkafka. So kcat's files and
 * -X are read as `topicfs files` reads them. NULL: the file is read as Kafka's tools read it. */
static struct login *kcat_login(struct tool *tool, const struct properties *properties)
{
    static const char *const keys[] = {"sasl.password", "ssl.key.location", "metadata.broker.list",
                                       "enable.ssl.certificate.verification",
                                       "enable.sasl.oauthbearer.unsecure.jwt"};
    struct failure failure = {0};
    bool has_pairs = tool_has(tool, "property"), is_kcats = has_pairs;
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++)
        is_kcats = is_kcats || properties_has(properties, keys[i]);
    if (!is_kcats)
        return NULL;
    struct login *login = login_new();
    if (login == NULL)
        tool_fail(tool, "out of memory");
    enum error error = login_set(login, tool_format(tool, "client.id=%s", tool->name), &failure);
    if (error == ERROR_NONE && properties->text.size > 0)
        error = login_read_text(login, "the client file", properties->text, &failure);
    uint32_t position = 0;
    for (const char *pair;
         error == ERROR_NONE && (pair = tool_next(tool, "property", &position)) != NULL;)
        error = login_set(login, pair, &failure);
    if (error == ERROR_NONE && login_finish(login, &failure) == ERROR_NONE)
        return login;
    if (has_pairs)
        tool_fail(tool, "%s", failure.where);
    login_free(login); /* Kafka's tools also allow an application's own keys in the file. */
    return NULL;
}

/* ---- the first answer ---- */

static const char *login_hint(const struct admin *admin)
{
    const char *protocol = login_value(admin->login, "security.protocol");
    return protocol == NULL || strcasecmp(protocol, "plaintext") == 0
               ? " (TLS or a login needs a client file: --command-config FILE)"
               : "";
}

/* Tries each broker once. NULL: one has answered, and gets the next request. */
static const char *brokers_greet(struct admin *admin, int64_t limit_ms)
{
    const struct api_versions_request request = {.client_software_name = slice_of("topicfs"),
                                                 .client_software_version =
                                                     slice_of(TOPICFS_VERSION),
                                                 .node_id = -1};
    const char *problems = "", *problem;
    int64_t usual_ms = admin->request_timeout_ms;
    admin->request_timeout_ms = limit_ms < usual_ms ? limit_ms : usual_ms;
    for (uint32_t i = 0; problems != NULL && i < admin->broker_count; i++) {
        if (admin_try(admin, NULL, API_API_VERSIONS, &request, &problem) != NULL)
            problems = NULL;
        else
            problems =
                tool_format(admin->tool, "%.1500s%s%s", problems, i == 0 ? "" : "; ", problem);
    }
    admin->request_timeout_ms = usual_ms;
    return problems;
}

/* A script may give an order, such as a restore, right after it has started a node. */
static bool is_scripted_order(const struct command_line *line)
{
    for (size_t i = 0; i < COMMAND_OPTIONS_MAX; i++) {
        if (line->verb->options[i] == OPTION_JSON) /* It reports a state. */
            return false;
    }
    return !isatty(STDERR_FILENO);
}

/* The first round is short, so that one silent broker does not hold up the others. */
static void node_reach(struct session *session, bool is_patient)
{
    struct admin *admin = &session->admin;
    int64_t began_ms = clock_now_ms(), limit_ms = SESSION_PATIENT_MS;
    bool has_warned = false;
    for (bool is_first = true;; is_first = false) {
        const char *problems = brokers_greet(admin, limit_ms);
        int64_t waited_ms = clock_now_ms() - began_ms;
        if (problems == NULL)
            return;
        if (waited_ms >= admin->timeout_ms)
            tool_fail(session->tool, "gave up waiting for the cluster: %s%s", problems,
                      login_hint(admin));
        if (!is_patient && !is_first && waited_ms >= SESSION_PATIENT_MS)
            tool_fail(session->tool, "no node answers: %s" SESSION_NO_NODE_ADVICE, problems);
        if (!has_warned && !is_first && waited_ms >= SESSION_PATIENT_MS) {
            tool_warn(session->tool, "waiting for the cluster: %s", problems);
            has_warned = true;
        }
        limit_ms =
            is_patient ? admin->timeout_ms - waited_ms : SESSION_SILENCE_MS - SESSION_PATIENT_MS;
        admin_pause();
    }
}

void session_open(struct session *session, struct tool *tool, struct command_line *line,
                  const char *feature)
{
    struct admin *admin = &session->admin;
    *session = (struct session){
        .tool = tool, .feature = feature, .advice = "", .pause_ms = PAUSE_FIRST_MS};
    if (tool->default_brokers == NULL)
        tool->default_brokers = local_node_brokers;
    arguments_take(tool, line);
    struct properties properties = properties_load(tool, "command-config", "property");
    admin_open_with(admin, &properties, kcat_login(tool, &properties));
    session->is_patient =
        line_has(line, OPTION_TIMEOUT) || properties_has(&properties, "default.api.timeout.ms");
    if (line_has(line, OPTION_TIMEOUT))
        admin->timeout_ms = line_number(line, OPTION_TIMEOUT, 0) * 1000;
    node_reach(session, session->is_patient || is_scripted_order(line));
    /* The ports that are tried on this machine may belong to several clusters. */
    if (properties.has_default_brokers) {
        admin->brokers[0] = tool_format(tool, "%s", admin->last->address);
        admin->broker_count = 1;
    }
}

/* ---- requests ---- */

void session_pause(struct session *session)
{
    (void)poll(NULL, 0, session->pause_ms);
    session->pause_ms += session->pause_ms < PAUSE_MAX_MS ? session->pause_ms / 4 : 0;
}

void session_learn_nodes(struct session *session)
{
    struct admin *admin = &session->admin;
    const struct metadata_request no_topics = {.topics = WIRE_EMPTY};
    const char *problem;
    const struct metadata_response *metadata =
        admin_try(admin, NULL, API_METADATA, &no_topics, &problem);
    if (metadata == NULL || metadata->brokers_count < 2)
        return;
    char **all = tool_allocate(session->tool, (size_t)admin->broker_count + metadata->brokers_count,
                               sizeof *all);
    memcpy(all, admin->brokers, admin->broker_count * sizeof *all);
    for (uint32_t i = 0; i < metadata->brokers_count; i++)
        all[admin->broker_count++] =
            tool_format(session->tool, "%.*s:%d", SLICE_PRINT(metadata->brokers[i].host),
                        metadata->brokers[i].port);
    admin->brokers = all;
}

const void *session_ask(struct session *session, session_attempt *attempt, const void *request)
{
    struct admin *admin = &session->admin;
    const struct metadata_request no_topics = {.topics = WIRE_EMPTY};
    int64_t began_ms = clock_now_ms();
    uint32_t closed_times = 0, refused_times = 0;
    for (bool has_warned = false;; admin_pause()) {
        const char *problem = NULL, *unused;
        const void *response = attempt(session, request, &problem);
        bool is_lost = admin->last->versions == NULL;
        session->is_patient |= !is_lost;
        if (response != NULL)
            return response;
        if (admin->broker_count > 1)
            admin->bootstrap = NULL; /* Another node may have the majority. */
        int64_t waited_ms = clock_now_ms() - began_ms;
        progress_clear(&session->progress);
        if (waited_ms >= admin->timeout_ms)
            tool_fail(session->tool, "gave up waiting for the cluster: %s%s%s", problem,
                      is_lost ? login_hint(admin) : "", session->advice);
        bool serves = is_lost && admin_try(admin, NULL, API_METADATA, &no_topics, &unused) != NULL;
        closed_times = serves ? closed_times + 1 : 0;
        if (closed_times == CLOSED_TIMES_MAX)
            tool_fail(session->tool, "%s is not topicfs, or a release without %s",
                      admin->last->address, session->feature);
        /* A listener with SASL greets everybody, and then closes the connection. */
        if (!session->is_patient && !serves && ++refused_times > admin->broker_count &&
            waited_ms >= SESSION_PATIENT_MS)
            tool_fail(session->tool, "no node answers: %s%s%s", problem, login_hint(admin),
                      session->advice);
        if (!has_warned && waited_ms >= SESSION_PATIENT_MS)
            tool_warn(session->tool, "waiting for the cluster: %s", problem);
        has_warned = has_warned || waited_ms >= SESSION_PATIENT_MS;
    }
}
