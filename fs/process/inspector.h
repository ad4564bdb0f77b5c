/* SPDX-License-Identifier: Apache-2.0 */
/* The process that reads the /proc files of other users for the node.
 *
 *   node --thread, question--> topicfs-inspect: /proc/THREAD/... --one byte--> node
 *
 * That takes the right to trace, which would let a node that is broken into read the memory of any
 * process. So only the inspector keeps it, under a filter that allows little more than opening
 * files for reading and sending one byte. There is one for the whole program, and it ends with it.
 */
#ifndef FS_INSPECTOR_H
#define FS_INSPECTOR_H

#include "base/error.h"
#include "fs/process/proc.h"

/* If this process may trace others, it gives that right up, along with the right to read any file.
 * `is_needed`: the inspector gets both first. Call it before other processes and threads start. */
enum error inspector_start(bool is_needed, struct failure *failure);

/* Call it after the last question. */
void inspector_stop(void);

/* For a process that the node has forked: it lacks the socket, and reads /proc by itself. */
void inspector_forget(void);

/* Any thread, outside the monitor. Without an inspector, or when it has not answered within two
 * seconds, this process reads what it may. Nobody waits for it again before it has caught up. */
enum proc_verdict inspector_ask(const struct proc_question *question);

/* The inspector's first step: it keeps its two capabilities and loads its filter. Returns 0 or an
 * errno. */
int inspector_confine(int socket);

#endif
