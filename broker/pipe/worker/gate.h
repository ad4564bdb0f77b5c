/* SPDX-License-Identifier: Apache-2.0 */
/* A counting semaphore for procedures, which enter in the order of their arrival. */
#ifndef BROKER_PIPE_WORKER_GATE_H
#define BROKER_PIPE_WORKER_GATE_H

#include "base/procedure.h"

struct gate {
    uint32_t vacancies;
    struct list waiters;
};

void gate_init(struct gate *gate, uint32_t vacancies);
/* After an error the procedure is not inside. */
enum error gate_enter_await(struct procedure *self, struct gate *gate);
void gate_leave(struct gate *gate);

#endif
