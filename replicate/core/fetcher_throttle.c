/* SPDX-License-Identifier: Apache-2.0 */
/* Partitions of one kind share so many bytes a second: those that an operator throttles
 * (follower.replication.throttled.rate), and those that balancing moves to this
 * node. What was asked for is taken, and paid for afterwards. A follower in the ISR is free,
 * because producers wait for it.
 *
 * A copy is also held back until the disk has taken its last answers (partition/copy_pace.h). */
#include "replicate/core/fetcher_state.h"

enum { DISK_LOOK_MS = 100 }; /* The budget may lapse without any news from the partition. */
enum { HELD_MS_MAX = 250 };  /* A held follower may have joined the ISR. */

void throttle_release(struct fetchers *fetchers)
{
    list_each(struct fetcher, fetcher, &fetchers->list, link) {
        struct list *held;
        while ((held = list_take(&fetcher->held)) != NULL)
            fetched_announce(container_of(held, struct fetched, link));
    }
}

static void throttle_due(struct timer *timer)
{
    throttle_release(container_of(timer, struct quota, timer)->fetchers);
}

void throttle_init(struct fetchers *fetchers)
{
    for (int i = 0; i < FETCH_THROTTLES; i++) {
        struct quota *quota = &fetchers->quotas[i];
        quota->fetchers = fetchers;
        quota->timer.fire = throttle_due;
        rate_limit_init(&quota->limit, executor_monotonic_ms(fetchers->options.executor));
    }
}

void throttle_stop(struct fetchers *fetchers)
{
    for (int i = 0; i < FETCH_THROTTLES; i++)
        executor_timer_stop(fetchers->options.executor, &fetchers->quotas[i].timer);
}

void throttle_choose(struct fetched *fetched)
{
    const struct fetchers_options *options = &fetched->fetcher->fetchers->options;
    fetched->settings = fetched->fetcher->fetchers->settings;
    fetched->throttle =
        options->throttle == NULL
            ? FETCH_FREE
            : options->throttle(options->context, partition_topic(fetched->partition),
                                partition_index(fetched->partition));
}

enum fetch_throttle throttle_current(struct fetched *fetched)
{
    if (fetched->settings != fetched->fetcher->fetchers->settings)
        throttle_choose(fetched);
    return partition_is_copy(fetched->partition) ? fetched->throttle : FETCH_FREE;
}

static int64_t rate_of(struct fetched *fetched)
{
    const struct fetchers_config *config = &fetched->fetcher->fetchers->options.config;
    switch (throttle_current(fetched)) {
    case FETCH_THROTTLED:
        return config->throttled_rate;
    case FETCH_BALANCED:
        return config->balance_rate;
    case FETCH_FREE:
    case FETCH_THROTTLES:
        break;
    }
    return INT64_MAX;
}

static void hold(struct fetched *fetched, struct quota *quota, int64_t wait_ms)
{
    list_remove(&fetched->link);
    list_push(&fetched->fetcher->held, &fetched->link);
    if (wait_ms > HELD_MS_MAX)
        wait_ms = HELD_MS_MAX;
    if (!timer_running(&quota->timer))
        executor_timer_start(quota->fetchers->options.executor, &quota->timer, wait_ms);
}

void throttle_note_written(struct fetched *fetched)
{
    if (!fetched->awaits_disk || partition_copy_waits(fetched->partition))
        return;
    fetched->awaits_disk = false;
    if (!list_empty(&fetched->link) && fetched_may_be_named(fetched))
        fetched_announce(fetched);
}

bool throttle_admits(struct fetched *fetched)
{
    struct fetchers *fetchers = fetched->fetcher->fetchers;
    struct executor *executor = fetchers->options.executor;
    fetched->awaits_disk = partition_copy_waits(fetched->partition);
    if (fetched->awaits_disk) {
        hold(fetched, &fetchers->quotas[FETCH_FREE], DISK_LOOK_MS);
        return false;
    }
    if (fetched->throttle == FETCH_BALANCED)
        throttle_choose(fetched); /* It may have arrived. */
    int64_t rate = rate_of(fetched);
    struct quota *quota = &fetchers->quotas[fetched->throttle];
    if (rate_is_unlimited(rate) ||
        rate_limit_left(&quota->limit, rate, executor_monotonic_ms(executor)))
        return true;
    hold(fetched, quota, rate_limit_wait_ms(&quota->limit, rate));
    return false;
}

void throttle_spend(struct fetched *fetched, size_t bytes)
{
    if (!rate_is_unlimited(rate_of(fetched)))
        rate_limit_spend(&fetched->fetcher->fetchers->quotas[fetched->throttle].limit, bytes);
}
