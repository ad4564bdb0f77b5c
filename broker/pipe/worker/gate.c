/* SPDX-License-Identifier: Apache-2.0 */
/* Only the first waiter may enter, and it wakes the next one. */
#include "pipe/worker/gate.h"

struct waiter {
    struct list link;
    struct procedure *procedure;
};

void gate_init(struct gate *gate, uint32_t vacancies)
{
    gate->vacancies = vacancies;
    list_init(&gate->waiters);
}

static void first_wake(struct gate *gate)
{
    if (gate->vacancies > 0 && !list_empty(&gate->waiters))
        procedure_signal(container_of(gate->waiters.next, struct waiter, link)->procedure);
}

enum error gate_enter_await(struct procedure *self, struct gate *gate)
{
    struct waiter waiter = {.procedure = self};
    enum error error = procedure_error(self);
    list_push(&gate->waiters, &waiter.link);
    while (error == ERROR_NONE && (gate->vacancies == 0 || gate->waiters.next != &waiter.link))
        error = signal_await(self, PROCEDURE_FOREVER);
    list_remove(&waiter.link);
    gate->vacancies -= error == ERROR_NONE;
    first_wake(gate);
    return error;
}

void gate_leave(struct gate *gate)
{
    gate->vacancies++;
    first_wake(gate);
}
