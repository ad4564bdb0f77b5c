/* SPDX-License-Identifier: Apache-2.0 */
/* Secrets are read, root is given up, the directory is locked; then survey, plan and recovery. */
#include "commands/recover/recover_command.h"

#include "base/monitor.h"
#include "commands/recover/recover_backup.h"
#include "daemon/certificates.h"
#include "daemon/data.h"
#include "daemon/node_cluster.h"
#include "replicate/recovery/changeover.h"
#include "replicate/recovery/recovery.h"

#include <errno.h>
#include <grp.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

struct command {
    const struct settings *settings;
    struct peer_token token, retiring_token;
    struct certificates certificates;
    struct data data;
    struct monitor *monitor;
    struct recovery *recovery;
};

/* Files that root made would be closed to the service's user. */
static enum error owner_become(const char *directory, struct failure *failure)
{
    struct stat status;
    if (stat(directory, &status) != 0)
        return failure_because(failure, error_from_errno(errno), "log.dirs=%s: %s", directory,
                               strerror(errno));
    if (status.st_uid == geteuid())
        return ERROR_NONE;
    if (setgroups(0, NULL) != 0 || setgid(status.st_gid) != 0 || setuid(status.st_uid) != 0)
        return failure_because(failure, ERROR_NOT_PERMITTED,
                               "%s belongs to user %u: run this as that user, or as root",
                               directory, (unsigned)status.st_uid);
    return ERROR_NONE;
}

static enum error command_open(struct command *command, struct failure *failure)
{
    const struct settings *settings = command->settings;
    if (settings->cluster.node_count == 0)
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "topicfs.nodes is not set: give the configuration that the node "
                               "runs with, by -c FILE or --override");
    enum error error =
        node_cluster_tokens(settings, &command->token, &command->retiring_token, failure);
    if (error == ERROR_NONE)
        error = certificates_open(settings, &command->certificates, failure);
    if (error == ERROR_NONE)
        error = owner_become(settings->data_directory, failure);
    if (error != ERROR_NONE)
        return error;
    error = data_lock(settings, &command->data, failure);
    if (error != ERROR_NONE)
        return error == ERROR_EXISTS ? failure_at(failure, error, "stop this node first") : error;
    error = monitor_new(1, NULL, NULL, &command->monitor);
    if (error != ERROR_NONE)
        return failure_at(failure, error, "start a thread");
    return recovery_open(command->data.storage, monitor_executor(command->monitor),
                         &command->recovery, failure);
}

/* ---- asking the other nodes ---- */

static bool no_address(void *context, int32_t node_id, char ret_host[PEER_HOST_BYTES],
                       uint16_t *ret_port)
{
    (void)context;
    (void)node_id;
    (void)ret_host;
    (void)ret_port;
    return false; /* The survey calls addresses only. */
}

static void wake(void *context)
{
    (void)sem_post(context);
}

static void wait_for(sem_t *woken)
{
    while (sem_wait(woken) != 0 && errno == EINTR)
        continue;
}

static enum error nodes_ask(struct command *command, struct failure *failure)
{
    const struct cluster_settings *cluster = &command->settings->cluster;
    struct bootstrap_address others[FOUNDING_MEMBERS_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        if ((int32_t)i != cluster->self)
            others[count++] = cluster->nodes[i];
    }
    const struct peer_doorkeeper keeper = {
        .token = &command->token,
        .identity = node_cluster_identity(&command->recovery->founding),
        .certificates = node_cluster_certificates(command->settings, &command->certificates),
    };
    struct node_prover prover;
    const struct peers_options options = {.monitor = command->monitor,
                                          .prover =
                                              node_prover_init(&prover, command->monitor, &keeper),
                                          .address = no_address};
    struct peers *peers;
    enum error error = peers_open(&options, &peers, failure);
    if (error != ERROR_NONE)
        return error;
    sem_t woken;
    (void)sem_init(&woken, 0, 0);
    monitor_enter(command->monitor);
    recovery_ask(command->recovery, peers_caller(peers), others, count, wake, &woken);
    monitor_leave(command->monitor);
    wait_for(&woken);
    peers_close(peers, wake, &woken);
    wait_for(&woken);
    peers_free(peers);
    (void)sem_destroy(&woken);
    return ERROR_NONE;
}

/* ---- the operator ---- */

/* Nothing is carried out unless the operator could be shown the plan. */
static enum error plan_print(const struct command *command, struct failure *failure)
{
    struct text text = {0};
    recovery_describe(command->recovery, &text);
    recover_backup_describe(command->recovery, command->settings->config, &text);
    if (command->settings->cluster.self < 0)
        text_add(&text, "\nThis node is not in topicfs.nodes. Add it to the list of every new "
                        "node, or they may\nfound a cluster of their own.\n");
    bool printed = !text.failed && fputs(text.bytes, stdout) >= 0 && fflush(stdout) == 0;
    text_done(&text);
    return printed ? ERROR_NONE
                   : failure_because(failure, ERROR_STORAGE, "print the plan: %s", strerror(errno));
}

static void done_print(const struct command *command)
{
    char kept[CHANGEOVER_NAME_BYTES];
    printf("\nThe cluster is recovered. Start this node now.\nThe old metadata log is kept in "
           "%s/%s.\n",
           command->settings->data_directory,
           changeover_kept_name(&command->recovery->founding.lineage, kept));
}

static enum error command_run(struct command *command, const char *confirmation,
                              struct failure *failure)
{
    struct recovery *recovery = command->recovery;
    if (recovery->founding.step == FOUNDING_SWITCHING) {
        printf("An earlier recovery was interrupted after it had been confirmed.\n");
        return changeover_finish(recovery->storage, &recovery->founding, failure);
    }
    recovery->lacks_backup = !recover_backup_is_configured(command->settings->config);
    enum error error = nodes_ask(command, failure);
    if (error == ERROR_NONE)
        error = recovery_plan(recovery, failure);
    if (error == ERROR_NONE)
        error = plan_print(command, failure);
    if (error != ERROR_NONE)
        return error;
    if (confirmation == NULL) {
        printf("\nNothing was changed. To carry out this plan, run the command again with\n"
               "  --confirm=%s\n",
               recovery->code);
        return ERROR_PENDING;
    }
    if (strcmp(confirmation, recovery->code) != 0)
        return failure_because(failure, ERROR_INVALID_REQUEST,
                               "the confirmation does not belong to the plan above, and nothing "
                               "was changed: run the command without --confirm");
    return recovery_carry_out(recovery, failure);
}

enum error recover_command(const struct settings *settings, const char *confirmation,
                           struct failure *failure)
{
    struct command command = {.settings = settings, .data = {.lock = -1}};
    (void)signal(SIGPIPE, SIG_IGN);
    enum error error = command_open(&command, failure);
    if (error == ERROR_NONE)
        error = command_run(&command, confirmation, failure);
    if (error == ERROR_NONE)
        done_print(&command);
    recovery_free(command.recovery);
    monitor_free(command.monitor);
    data_close(&command.data);
    certificates_done(&command.certificates);
    peer_token_done(&command.token);
    peer_token_done(&command.retiring_token);
    return error == ERROR_PENDING ? ERROR_NONE : error;
}
