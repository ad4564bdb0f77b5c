/* SPDX-License-Identifier: Apache-2.0 */
/* A batch without a sequence waits while its schema cannot be read, or while there is no memory to
 * compress it anew. After a refusal the producer's next batch would pass it.
 *
 * The request keeps its turn meanwhile, so the later ones of its connection wait too. */
#include "handle/records/produce_state.h"

#include "base/numbers.h"
#include "record/codec_turn.h"

enum {
    PAUSE_MS_MIN = 10,
    PAUSE_MS_MAX = 1000,
    /* Clients leave a silent connection long before, by default after at most a minute. */
    WAIT_MS_MAX = 300000,
};

static struct executor *executor_of(const struct produce *produce)
{
    return produce->request->broker->executor;
}

bool produce_part_waits(const struct produce_part *part)
{
    const struct produce *produce = part->produce;
    const struct request *request = produce->request;
    if (part->error != ERROR_OVERLOADED && part->error != WRITE_CHECK_UNAVAILABLE)
        return false;
    bool is_over = produce->retry_ends_ms != 0 &&
                   executor_monotonic_ms(executor_of(produce)) >= produce->retry_ends_ms;
    return request->requester.is_patient && !produce->transactional &&
           !batch_has_producer(&part->facts.header) && !request->is_cancelled && !is_over &&
           partition_check_leader(part->partition, -1) == ERROR_NONE;
}

static void check_again(struct produce *produce)
{
    produce_part_check(&produce->parts[produce->parts_started]);
    produce_turns_begin(&produce->turn_timer);
}

static void prepare_run(struct work *work)
{
    struct produce *produce = container_of(work, struct produce, retry);
    struct codec_context context;
    codec_turn_begin();
    codec_context_init(&context);
    produce_part_prepare(&produce->parts[produce->parts_started], &context);
    codec_context_done(&context);
    codec_turn_end();
}

static void prepare_done(struct work *work)
{
    check_again(container_of(work, struct produce, retry));
}

static void pause_ended(struct timer *timer)
{
    struct produce *produce = container_of(timer, struct produce, turn_timer);
    struct produce_part *part = &produce->parts[produce->parts_started];
    if (!produce_part_waits(part)) {
        produce_turns_begin(timer);
    } else if (part->error == ERROR_OVERLOADED) {
        part->limits.inspector = NULL; /* It has ended with the first attempt. */
        produce->retry = (struct work){.run = prepare_run, .done = prepare_done};
        executor_work_as(executor_of(produce), WORK_REQUEST, &produce->retry);
    } else {
        part->error = ERROR_NONE;
        part->refusal = NULL;
        check_again(produce);
    }
}

void produce_retry(struct produce *produce)
{
    if (produce->retry_ends_ms == 0)
        produce->retry_ends_ms = executor_monotonic_ms(executor_of(produce)) + WAIT_MS_MAX;
    produce->request->is_congested = true;
    produce->turn_timer.fire = pause_ended;
    executor_timer_start(executor_of(produce), &produce->turn_timer, produce->retry_pause_ms);
    produce->retry_pause_ms = clamp(2 * produce->retry_pause_ms, PAUSE_MS_MIN, PAUSE_MS_MAX);
}
