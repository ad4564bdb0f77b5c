/* SPDX-License-Identifier: Apache-2.0 */
/* Runs procedures as tasks of the executor. */
#include "base/procedure.h"

#include "base/assertion.h"
#include "base/coroutine.h"
#include "base/memory.h"

enum { STACK_RETRY_MS = 100, ITEMS_IN_A_TURN = 256 };

static void make_runnable(struct procedure *procedure)
{
    procedure->state = PROCEDURE_RUNNABLE;
    executor_timer_stop(procedure->executor, &procedure->pause);
    executor_post(procedure->executor, &procedure->resumption);
}

static void suspend(struct procedure *self, enum procedure_state state)
{
    ASSERT(self->state == PROCEDURE_RUNNABLE);
    self->state = state;
    coroutine_yield(self->coroutine);
}

/* ---- cancelling ---- */

static void interrupt(struct procedure *procedure, enum error error);

static void children_interrupt(struct procedure *parent, enum error error)
{
    list_each(struct procedure, procedure, &parent->children, sibling)
        interrupt(procedure, error);
}

static void interrupt(struct procedure *procedure, enum error error)
{
    if (!procedure_is_running(procedure) || procedure->error != ERROR_NONE)
        return;
    procedure->error = error;
    if (procedure->is_shielded)
        return;
    children_interrupt(procedure, error);
    if (procedure->state == PROCEDURE_IN_PAUSE || procedure->state == PROCEDURE_IN_SIGNAL)
        make_runnable(procedure);
    else if (procedure->state == PROCEDURE_IN_OPERATION && procedure->cancel != NULL)
        procedure->cancel(procedure->operation);
}

void procedure_cancel(struct procedure *procedure)
{
    interrupt(procedure, ERROR_INTERRUPTED);
}

static void deadline_passed(struct timer *timer)
{
    interrupt(container_of(timer, struct procedure, deadline), ERROR_REQUEST_TIMED_OUT);
}

void procedure_set_deadline(struct procedure *procedure, int64_t delay_ms)
{
    ASSERT(procedure_is_running(procedure));
    if (delay_ms == PROCEDURE_FOREVER)
        executor_timer_stop(procedure->executor, &procedure->deadline);
    else
        executor_timer_start(procedure->executor, &procedure->deadline, delay_ms);
}

void procedure_shield(struct procedure *self, bool is_shielded)
{
    ASSERT(self->state == PROCEDURE_RUNNABLE && self->is_shielded != is_shielded);
    self->is_shielded = is_shielded;
    if (procedure_error(self) != ERROR_NONE)
        children_interrupt(self, self->error);
}

/* ---- the start and the end ---- */

static void body_run(void *procedure)
{
    struct procedure *self = procedure;
    self->run(self);
    children_interrupt(self, ERROR_INTERRUPTED);
    (void)children_await(self);
}

static void procedure_end(struct procedure *procedure)
{
    struct procedure *parent = procedure->parent;
    procedure->state = PROCEDURE_ENDED;
    procedure->coroutine = NULL;
    executor_timer_stop(procedure->executor, &procedure->deadline);
    arena_done(&procedure->arena);
    if (parent != NULL) {
        list_remove(&procedure->sibling);
        procedure_signal(parent);
        if (parent->state == PROCEDURE_IN_JOIN)
            make_runnable(parent);
    }
    if (procedure->done != NULL)
        procedure->done(procedure);
}

static void procedure_enter(struct task *task)
{
    struct procedure *procedure = container_of(task, struct procedure, resumption);
    if (procedure->coroutine == NULL)
        procedure->coroutine = coroutine_new(procedure->executor, body_run, procedure);
    if (procedure->coroutine == NULL)
        executor_timer_start(procedure->executor, &procedure->pause, STACK_RETRY_MS);
    else if (coroutine_enter(procedure->coroutine))
        procedure_end(procedure);
}

static void pause_passed(struct timer *timer)
{
    make_runnable(container_of(timer, struct procedure, pause));
}

void procedure_start(struct procedure *procedure, struct executor *executor,
                     procedure_function *run, procedure_function *done)
{
    ASSERT(!procedure_is_running(procedure));
    *procedure = (struct procedure){.executor = executor,
                                    .run = run,
                                    .done = done,
                                    .resumption.run = procedure_enter,
                                    .pause.fire = pause_passed,
                                    .deadline.fire = deadline_passed};
    arena_init(&procedure->arena, SIZE_MAX / 2);
    list_init(&procedure->children);
    make_runnable(procedure);
}

void procedure_start_child(struct procedure *child, struct procedure *parent,
                           procedure_function *run, procedure_function *done)
{
    ASSERT(procedure_is_running(parent));
    procedure_start(child, parent->executor, run, done);
    child->parent = parent;
    child->error = procedure_error(parent);
    list_push(&parent->children, &child->sibling);
}

/* ---- awaits ---- */

void procedure_resume(void *procedure)
{
    struct procedure *waiter = procedure;
    ASSERT(procedure_is_running(waiter) && !waiter->operation_has_ended);
    waiter->operation_has_ended = true;
    if (waiter->state == PROCEDURE_IN_OPERATION)
        make_runnable(waiter);
}

enum error operation_await(struct procedure *self, void (*cancel)(void *operation), void *operation)
{
    self->cancel = cancel;
    self->operation = operation;
    /* Starting the operation may have cancelled the procedure. */
    if (!self->operation_has_ended && procedure_error(self) != ERROR_NONE && cancel != NULL)
        cancel(operation);
    if (!self->operation_has_ended)
        suspend(self, PROCEDURE_IN_OPERATION);
    self->operation_has_ended = false;
    self->operation = NULL;
    return procedure_error(self);
}

enum error pause_await(struct procedure *self, int64_t delay_ms)
{
    if (procedure_error(self) == ERROR_NONE) {
        executor_timer_start(self->executor, &self->pause, delay_ms);
        suspend(self, PROCEDURE_IN_PAUSE);
    }
    return procedure_error(self);
}

void procedure_signal(struct procedure *procedure)
{
    procedure->is_signalled = true;
    if (procedure->state == PROCEDURE_IN_SIGNAL)
        make_runnable(procedure);
}

enum error signal_await(struct procedure *self, int64_t timeout_ms)
{
    if (procedure_error(self) == ERROR_NONE && !self->is_signalled) {
        if (timeout_ms != PROCEDURE_FOREVER)
            executor_timer_start(self->executor, &self->pause, timeout_ms);
        suspend(self, PROCEDURE_IN_SIGNAL);
    }
    self->is_signalled = false;
    return procedure_error(self);
}

enum error children_await(struct procedure *self)
{
    while (!list_empty(&self->children))
        suspend(self, PROCEDURE_IN_JOIN);
    return procedure_error(self);
}

struct awaited_work {
    struct work work;
    struct procedure *waiter;
    void (*function)(void *context);
    void *context;
};

static void work_call(struct work *work)
{
    struct awaited_work *awaited = container_of(work, struct awaited_work, work);
    awaited->function(awaited->context);
}

static void work_ended(struct work *work)
{
    procedure_resume(container_of(work, struct awaited_work, work)->waiter);
}

enum error work_await(struct procedure *self, enum work_class class,
                      void (*function)(void *context), void *context)
{
    struct awaited_work awaited = {{.run = work_call, .done = work_ended}, self, function, context};
    if (procedure_error(self) != ERROR_NONE)
        return procedure_error(self);
    executor_work_as(self->executor, class, &awaited.work);
    return operation_await(self, NULL, NULL);
}

struct work_result {
    enum error (*function)(void *context);
    void *context;
    enum error error;
};

static void work_result_take(void *context)
{
    struct work_result *result = context;
    result->error = result->function(result->context);
}

enum error work_result_await(struct procedure *self, enum work_class class,
                             enum error (*function)(void *context), void *context)
{
    struct work_result result = {.function = function, .context = context};
    enum error error = work_await(self, class, work_result_take, &result);
    return error != ERROR_NONE ? error : result.error;
}

struct item_worker {
    struct procedure procedure;
    struct items *items;
};

struct items {
    enum error (*item_await)(struct procedure *self, void *context, size_t index);
    void *context;
    size_t next, count, width;
    struct item_worker *workers;
    enum error error;
};

static void item_worker_run(struct procedure *self)
{
    struct items *items = container_of(self, struct item_worker, procedure)->items;
    size_t turn = executor_turn_size(self->executor, ITEMS_IN_A_TURN);
    for (size_t taken = 1; items->next < items->count && self->error == ERROR_NONE; taken++) {
        enum error error = items->item_await(self, items->context, items->next++);
        arena_done(&self->arena);
        if (error != ERROR_NONE && items->error == ERROR_NONE) {
            items->error = error;
            for (size_t i = 0; i < items->width; i++)
                procedure_cancel(&items->workers[i].procedure);
        }
        /* An item may end without a wait. */
        if (taken % turn == 0)
            (void)pause_await(self, 0);
    }
}

enum error each_await(struct procedure *self, size_t count, size_t width,
                      enum error (*item_await)(struct procedure *self, void *context, size_t index),
                      void *context)
{
    ASSERT(width > 0);
    if (procedure_error(self) != ERROR_NONE || count == 0)
        return procedure_error(self);
    struct items items = {item_await, context, .count = count,
                          .width = width < count ? width : count};
    items.workers = memory_allocate_array(items.width, sizeof *items.workers);
    if (items.workers == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (size_t i = 0; i < items.width; i++) {
        items.workers[i].items = &items;
        procedure_start_child(&items.workers[i].procedure, self, item_worker_run, NULL);
    }
    for (size_t i = 0; i < items.width; i++) {
        while (procedure_is_running(&items.workers[i].procedure))
            suspend(self, PROCEDURE_IN_JOIN);
    }
    memory_free(items.workers);
    if (procedure_error(self) != ERROR_NONE)
        return procedure_error(self);
    ASSERT(items.error != ERROR_NONE || items.next == count);
    return items.error;
}
