/* SPDX-License-Identifier: Apache-2.0 */
/* What the command line and server.properties together mean. Read once, in the process that was
 * started, so that relative paths and refusals are the user's own. */
#ifndef BROKER_CONFIG_NODE_SETTINGS_H
#define BROKER_CONFIG_NODE_SETTINGS_H

#include "config/config.h"
#include "config/node/budgets.h"
#include "config/node/cluster_settings.h"
#include "config/node/data_origin.h"
#include "config/node/endpoint.h"
#include "config/node/options.h"
#include "fs/tree/options.h"
#include "net/listener.h"

struct node;

struct settings {
    struct config_set *config;
    struct cluster_settings cluster;
    int32_t node_id;                /* In a cluster -1 until it is agreed, unless it is set. */
    char *data_directory;           /* Absolute. */
    bool earlier_data;              /* Release 0.1 made the data directory: data_origin.h. */
    char *mount_point;              /* Absolute; NULL: none. */
    struct data_origin data_origin; /* When the settings were read. */
    struct mount_options mount_options;
    char *pid_file;    /* Absolute. */
    char *report_file; /* Absolute: where a daemon's standard error goes. */
    struct endpoint *listeners;
    struct endpoint *advertised; /* As many as listeners, in their order. */
    uint32_t listener_count;
    uint32_t node_listener; /* inter.broker.listener.name: where other nodes reach this one. */
    bool container;         /* --container: the node runs in the image. */
    struct backup_files *backup_files; /* commands/backup/files.h; NULL: an ordinary node. */
    /* With backup_files, once the core has started: restores, and then calls `serve` or
     * node_start_failed. On the control loop. */
    enum error (*backup_files_restore)(struct node *node);
    bool insecure;
    bool kept_to_machine;  /* A listener without a host is on loopback only. */
    bool tells_neighbours; /* See net_listener_options. */
    struct budgets budgets;
    struct net_limits limits;
};

/* INVALID_CONFIG: the failure is one line that says which key or path and why. */
enum error settings_load(const struct options *options, struct settings *ret_settings,
                         struct failure *failure);
void settings_done(struct settings *settings);

struct net_listener_limits settings_listener_limits(const struct settings *settings,
                                                    const char *listener);

/* Only the keys, for commands that start no node. The caller frees them. */
enum error settings_load_keys(const struct options *options, struct config_set **ret_config,
                              struct failure *failure);

/* Checks one key as a line of server.properties is checked, and sets it. */
enum error settings_put_key(struct config_set *config, const char *key, const char *value,
                            struct failure *failure);

/* The same, but it also takes what older Kafkas took, and what Kafka ignores (unknown_keys.h). */
enum error settings_put_in_container(struct config_set *config, const char *key, const char *value,
                                     struct failure *failure);

/* Overwrites the secret values of --override in the command line, which every user of the machine
 * can read. Call it after settings_load. */
void settings_hide_secrets(const struct options *options);

/* The part of settings_load that takes the cluster from Kafka's keys, waits for host names and
 * calls settings_choose_listeners. CLOSING: a signal has ended the wait. */
enum error settings_choose_network(const struct options *options, struct settings *settings,
                                   struct failure *failure);

/* Whether process.roles has this role, and whether controller.listener.names has this listener. */
bool settings_has_role(const struct settings *settings, const char *role);
bool settings_is_controllers(const struct settings *settings, const char *listener);

/* The part of settings_load that fills listeners, advertised and node_listener; paths and cluster
 * are chosen before. */
enum error settings_choose_listeners(struct settings *settings, struct failure *failure);

/* The last part of settings_load: refuses settings that are valid one by one, but unsafe or wrong
 * together. */
enum error settings_check(struct settings *settings, struct failure *failure);

/* A key whose value needs more than one broker; NULL: none is set so. */
const char *settings_key_of_several_brokers(const struct settings *settings);

/* Whether clients have to prove who they are on this listener: then it may be off loopback. */
bool settings_know_clients(const struct settings *settings, const struct endpoint *listener);

/* Lists the keys that differ from their default and have no effect, in order. */
void settings_without_effect(const struct settings *settings,
                             void (*each)(void *context, const char *key), void *context);

/* Every key of a node and of a topic, with type, default and help: --help=config. */
void settings_print_help(void);

#endif
