/* SPDX-License-Identifier: Apache-2.0 */
/* The front end of `topicfs files`: it answers the request Files. Inside the monitor. */
#ifndef FS_DOOR_COMMAND_H
#define FS_DOOR_COMMAND_H

#include "fs/door/session.h"

struct command_service {
    struct files_service service;
    struct files_door *door;
};

void command_service_init(struct command_service *commands, struct files_door *door);

#endif
