/* SPDX-License-Identifier: Apache-2.0 */
/* The choice between the journal and syncs in place.
 *
 *   all use the journal --(its overhead keeps the disk busy)--> trial: large syncs go in place
 *           ^------(the trial falls behind the journal, is old, or the load pauses)--'
 *
 * It compares rates, because the time of one sync says nothing: a throttled disk answers at once
 * until its budget is spent, and then stalls whichever write comes next. */
#include "partition/sync_choice.h"

#include "base/numbers.h"

enum {
    WINDOW_MS = 500,  /* Several periods of a throttle. */
    IDLE_MS = 100,    /* A longer pause of the load is left out of the window. */
    FORGET_MS = 1000, /* After such a pause the next load may be a burst that fits the journal. */
    /* Overhead takes at least half of the time of a disk whose bandwidth is used up. */
    OVERHEAD_PERCENT_MIN = 30,
    GAIN_PERCENT_MIN = 10,
    LEAD_MS_MAX = 500, /* Enough to outlast one stall of the disk. */
    WIN_WINDOWS = 4,   /* A trial that lasts longer has won. */
    /* Each of these two doubles with every win, or loss, in a row. */
    TRIAL_WINDOWS = 32,
    PAUSE_MS = 4000,
    DOUBLINGS_MAX = 4,
};

static int64_t doubled(int64_t value, uint32_t times)
{
    return value << (times < DOUBLINGS_MAX ? times : DOUBLINGS_MAX);
}

void sync_choice_note(struct sync_choice *choice, struct sync_load *load, struct sync_bytes bytes,
                      int64_t begun_ms, int64_t now_ms)
{
    struct sync_window *window = &choice->window;
    bool was_idle = begun_ms - choice->ended_ms > IDLE_MS;
    window->busy_ms += now_ms - (was_idle ? begun_ms : choice->ended_ms);
    choice->ended_ms = now_ms;
    /* New journal files are written as fast as any disk allows, which shows no shortage. */
    if (bytes.overhead > 0 && load != NULL) {
        window->overhead_ms += now_ms - larger(begun_ms, choice->overhead_ended_ms);
        choice->overhead_ended_ms = now_ms;
    }
    window->bytes.journaled += bytes.journaled;
    window->bytes.in_place += bytes.in_place;
    window->bytes.overhead += bytes.overhead;
    if (load == NULL || bytes.journaled + bytes.in_place == 0)
        return;
    /* Small syncs, such as commits of offsets, do not end a pause. */
    if (2 * (bytes.journaled + bytes.in_place) >= choice->large_bytes)
        choice->large_ended_ms = now_ms;
    load->mean_bytes = (7 * load->mean_bytes + bytes.journaled + bytes.in_place) / 8;
    if (load->mean_bytes >= choice->large_bytes) {
        window->large_bytes += bytes.journaled;
        window->large_weight += (double)bytes.journaled * (double)load->mean_bytes;
    }
}

/* The journal looks twice as fast as it is until its flush comes. So this takes all that the disk
 * wrote, and the share of it that is new when each journaled byte is written twice. */
static double sustained_rate(const struct sync_window *window)
{
    double fresh = (double)(window->bytes.journaled + window->bytes.in_place);
    double share = fresh > 0 ? fresh / (fresh + (double)window->bytes.journaled) : 0;
    return share * (fresh + (double)window->bytes.overhead) /
           (double)larger(window->busy_ms, window->overhead_ms);
}

static void trial_consider(struct sync_choice *choice)
{
    const struct sync_window *window = &choice->window;
    choice->is_hurried = false;
    if (choice->ended_ms < choice->trial_after_ms ||
        100 * window->overhead_ms < OVERHEAD_PERCENT_MIN * window->busy_ms ||
        4 * window->large_bytes <= window->bytes.journaled + window->bytes.in_place)
        return;
    /* The disk may have operations for the largest syncs, though not for all large ones. */
    choice->in_place_bytes =
        choice->losses % 2 == 0
            ? choice->large_bytes
            : (uint64_t)(0.75 * window->large_weight / (double)window->large_bytes);
    choice->journal_rate = sustained_rate(window);
    choice->lead_ms = 0;
    choice->windows = 0;
}

static void trial_judge(struct sync_choice *choice)
{
    double gain = sustained_rate(&choice->window) / choice->journal_rate - 1;
    choice->lead_ms += (gain - GAIN_PERCENT_MIN / 100.0) * (double)choice->window.busy_ms;
    /* The first window also has the journal's last bytes, which are written in large pieces. */
    double lead_max_ms = ++choice->windows == 1 ? LEAD_MS_MAX / 8 : LEAD_MS_MAX;
    if (choice->lead_ms > lead_max_ms)
        choice->lead_ms = lead_max_ms;
    if (choice->lead_ms >= 0 && choice->windows < doubled(TRIAL_WINDOWS, choice->wins))
        return;
    choice->in_place_bytes = 0;
    choice->wins = choice->lead_ms >= 0 ? choice->wins + 1 : 0;
    choice->is_hurried = choice->windows > WIN_WINDOWS;
    if (choice->is_hurried)
        choice->losses %= 2; /* The next trial is of the same kind. */
    else
        choice->trial_after_ms = choice->ended_ms + doubled(PAUSE_MS, choice->losses++);
}

void sync_choice_decide(struct sync_choice *choice)
{
    const struct sync_window *window = &choice->window;
    if (window->busy_ms < WINDOW_MS)
        return;
    if (sync_choice_saves_bandwidth(choice))
        trial_judge(choice);
    else if (2 * window->bytes.overhead >= window->bytes.journaled)
        trial_consider(choice);
    else
        return; /* Only a flush shows the disk's bandwidth. */
    choice->window = (struct sync_window){0};
}

void sync_choice_note_idle(struct sync_choice *choice, int64_t now_ms)
{
    if (now_ms - choice->large_ended_ms < FORGET_MS)
        return;
    choice->in_place_bytes = 0;
    choice->wins = 0;
    choice->is_hurried = false;
    /* A flush in the pause has the disk to itself, which would look like a shortage. */
    choice->window = (struct sync_window){0};
}

bool sync_choice_route(const struct sync_choice *choice, struct sync_load *load)
{
    /* Two limits, so that a partition near one does not pay for both ways. */
    uint64_t limit = load->is_in_place ? choice->in_place_bytes / 4 * 3 : choice->in_place_bytes;
    load->is_in_place = sync_choice_saves_bandwidth(choice) && load->mean_bytes >= limit;
    return load->is_in_place;
}

bool sync_choice_wants_flush(const struct sync_choice *choice)
{
    return choice->is_hurried && choice->window.busy_ms >= WINDOW_MS;
}
