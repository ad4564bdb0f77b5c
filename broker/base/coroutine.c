/* SPDX-License-Identifier: Apache-2.0 */
/* Switches stacks with the C library's contexts, and tells the sanitizers of each switch. */
#include "base/coroutine.h"

#include "base/assertion.h"
#include "base/list.h"
#include "base/shortage.h"

#include <errno.h>
#include <pthread.h>
#include <sys/mman.h>
#include <ucontext.h>

/* Each of these exists only in a build with its sanitizer. */
#define SANITIZER(name) __asm__(name) __attribute__((weak))
extern void asan_leave(void **, const void *, size_t) SANITIZER("__sanitizer_start_switch_fiber");
extern void asan_arrive(void *, const void **, size_t *)
    SANITIZER("__sanitizer_finish_switch_fiber");
extern void asan_unpoison(const volatile void *, size_t) SANITIZER("__asan_unpoison_memory_region");
extern void *tsan_current(void) SANITIZER("__tsan_get_current_fiber");
extern void *tsan_create(unsigned) SANITIZER("__tsan_create_fiber");
extern void tsan_destroy(void *) SANITIZER("__tsan_destroy_fiber");
extern void tsan_switch(void *, unsigned) SANITIZER("__tsan_switch_to_fiber");

enum {
    GUARD_BYTES = 256 << 10, /* No frame is large enough to jump over it. */
    MAPPING_BYTES = GUARD_BYTES + COROUTINE_STACK_BYTES,
    SPARES_MAX = 4
};

struct context {
    ucontext_t registers;
    const void *stack;
    size_t stack_bytes;
    void *tsan_fiber;
};

/* It lies at the top of its own stack. */
struct coroutine {
    _Alignas(64) struct list link;
    const void *owner;
    void (*function)(void *); /* NULL once it has returned. */
    void *argument;
    bool is_ending;
    struct context own, caller;
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct list in_use = {&in_use, &in_use}, spares = {&spares, &spares};
static int spare_count;

/* makecontext(3) cannot pass a pointer. The alignment is explained in monitor.c. */
static _Thread_local _Alignas(64) struct coroutine *entered;

/* swapcontext(3) would give this thread the signal mask of the thread that saved `to`. */
static void context_switch(struct context *from, struct context *to, bool is_last)
{
    volatile bool is_back = false;
    void *asan_frames = NULL;
    (void)getcontext(&from->registers);
    if (!is_back) {
        is_back = true;
        to->registers.uc_sigmask = from->registers.uc_sigmask;
        if (tsan_switch != NULL)
            tsan_switch(to->tsan_fiber, 0);
        if (asan_leave != NULL)
            asan_leave(is_last ? NULL : &asan_frames, to->stack, to->stack_bytes);
        (void)setcontext(&to->registers);
    }
    if (asan_arrive != NULL)
        asan_arrive(asan_frames, &to->stack, &to->stack_bytes);
}

static void switch_into(struct coroutine *coroutine)
{
    entered = coroutine;
    coroutine->caller.tsan_fiber = tsan_current != NULL ? tsan_current() : NULL;
    context_switch(&coroutine->caller, &coroutine->own, false);
}

void coroutine_yield(struct coroutine *coroutine)
{
    const char *frame = __builtin_frame_address(0);
    ASSERT(frame > (const char *)coroutine->own.stack && frame < (const char *)coroutine);
    context_switch(&coroutine->own, &coroutine->caller, false);
    if (coroutine->is_ending)
        context_switch(&coroutine->own, &coroutine->caller, true);
}

/* A spare stack waits in this loop for its next function. */
static void stack_main(void)
{
    struct coroutine *coroutine = entered;
    if (asan_arrive != NULL)
        asan_arrive(NULL, &coroutine->caller.stack, &coroutine->caller.stack_bytes);
    for (;;) {
        coroutine->function(coroutine->argument);
        coroutine->function = NULL;
        coroutine_yield(coroutine);
    }
}

static void context_make(struct context *context, char *stack, size_t stack_bytes)
{
    (void)getcontext(&context->registers);
    context->stack = context->registers.uc_stack.ss_sp = stack;
    context->stack_bytes = context->registers.uc_stack.ss_size = stack_bytes;
    context->tsan_fiber = tsan_create != NULL ? tsan_create(0) : NULL;
    makecontext(&context->registers, stack_main, 0);
}

static struct coroutine *stack_map(void)
{
    char *mapping = mmap(NULL, MAPPING_BYTES, PROT_NONE,
                         MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_STACK, -1, 0);
    if (mapping == MAP_FAILED)
        return NULL;
    if (mprotect(mapping + GUARD_BYTES, COROUTINE_STACK_BYTES, PROT_READ | PROT_WRITE) != 0) {
        (void)munmap(mapping, MAPPING_BYTES);
        return NULL;
    }
    struct coroutine *coroutine = (struct coroutine *)(mapping + MAPPING_BYTES) - 1;
    context_make(&coroutine->own, mapping + GUARD_BYTES, COROUTINE_STACK_BYTES - sizeof *coroutine);
    return coroutine;
}

static void stack_unmap(struct coroutine *coroutine)
{
    if (asan_unpoison != NULL) {
        /* The sanitizer frees its memory for a stack only in a last switch away from it. */
        coroutine->is_ending = true;
        switch_into(coroutine);
        asan_unpoison(coroutine->own.stack, coroutine->own.stack_bytes);
    }
    if (tsan_destroy != NULL)
        tsan_destroy(coroutine->own.tsan_fiber);
    (void)munmap((char *)(coroutine + 1) - MAPPING_BYTES, MAPPING_BYTES);
}

struct coroutine *coroutine_new(const void *owner, void (*function)(void *), void *argument)
{
    (void)pthread_mutex_lock(&mutex);
    struct list *spare = list_take(&spares);
    spare_count -= spare != NULL;
    struct coroutine *coroutine =
        spare != NULL ? container_of(spare, struct coroutine, link) : stack_map();
    if (coroutine != NULL) {
        coroutine->owner = owner;
        coroutine->function = function;
        coroutine->argument = argument;
        list_push(&in_use, &coroutine->link);
    }
    (void)pthread_mutex_unlock(&mutex);
    if (coroutine == NULL)
        shortage_note(ENOMEM);
    return coroutine;
}

bool coroutine_enter(struct coroutine *coroutine)
{
    switch_into(coroutine);
    if (coroutine->function != NULL)
        return false;
    (void)pthread_mutex_lock(&mutex);
    list_remove(&coroutine->link);
    if (spare_count < SPARES_MAX) {
        /* The stack that was used last is used next, so the others' pages stay untouched. */
        list_push(spares.next, &coroutine->link);
        spare_count++;
    } else {
        stack_unmap(coroutine);
    }
    (void)pthread_mutex_unlock(&mutex);
    return true;
}

void coroutines_drop(const void *owner)
{
    (void)pthread_mutex_lock(&mutex);
    list_each_safe(struct coroutine, coroutine, &in_use, link) {
        if (coroutine->owner == owner) {
            list_remove(&coroutine->link);
            stack_unmap(coroutine);
        }
    }
    (void)pthread_mutex_unlock(&mutex);
}
