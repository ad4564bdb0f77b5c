/* SPDX-License-Identifier: Apache-2.0 */
/* Background jobs get small turns beside producers, and large ones when they are urgent or alone.
 */
#include "journal_load.h"

#include "base/disk_gate.h"
#include "tests/test.h"

struct counted_job {
    struct paced_job job;
    uint32_t urgency;
    uint64_t bytes;
};

static void turn_count(struct paced_job *job, uint32_t bytes)
{
    container_of(job, struct counted_job, job)->bytes += bytes;
}

static uint32_t urgency_tell(struct paced_job *job)
{
    return container_of(job, struct counted_job, job)->urgency;
}

static struct counted_job job_of(uint32_t urgency)
{
    return (struct counted_job){{.turn = turn_count, .urgency = urgency_tell}, urgency, 0};
}

/* A piece takes a millisecond, and so does a client's sync. */
static uint64_t mib_in_a_second(struct partition_fixture *f, uint32_t urgency, bool has_producer)
{
    struct pacer *pacer = &f->table->pacer;
    struct counted_job counted = job_of(urgency);
    for (int ms = 0; ms < 1000 || counted.job.state != PACED_IDLE; ms++) {
        if (counted.job.state == PACED_IDLE)
            pacer_ask(pacer, &counted.job);
        if (has_producer)
            pacer_note_sync(pacer, executor_monotonic_ns(pacer->executor));
        simulated_executor_run_for(f->events, 1);
        if (counted.job.state == PACED_RUNNING)
            pacer_done(pacer, &counted.job);
    }
    return counted.bytes >> 20;
}

FIXTURE(partition_fixture_setup, partition_fixture_teardown);

TEST(the_rate_grows_with_the_urgency)
{
    uint64_t alone = mib_in_a_second(*state, PACE_CALM, false);
    uint64_t rate = mib_in_a_second(*state, PACE_CALM, true);
    assert_in_range(rate, 12, 18);
    for (uint32_t urgency = 20; urgency <= PACE_URGENT; urgency += 20) {
        uint64_t before = rate;
        rate = mib_in_a_second(*state, urgency, true);
        assert_true(rate > before);
    }
    assert_int_equal(rate, alone);
}

TEST(only_urgency_or_a_stop_passes_a_piece_under_way)
{
    struct partition_fixture *f = *state;
    struct pacer *pacer = &f->table->pacer;
    struct counted_job jobs[] = {job_of(PACE_CALM), job_of(PACE_CALM), job_of(PACE_CALM)};
    pacer_note_sync(pacer, executor_monotonic_ns(pacer->executor));
    for (int i = 0; i < 3; i++)
        pacer_ask(pacer, &jobs[i].job);
    simulated_executor_run_for(f->events, 50);
    assert_int_equal(jobs[0].bytes, PACE_BYTES_MIN);
    jobs[2].urgency = PACE_URGENT;
    simulated_executor_run_for(f->events, 100);
    assert_int_equal(jobs[1].bytes, 0);
    assert_int_equal(jobs[2].bytes, PACE_BYTES_MAX);
    pacer_stop(pacer);
    fixture_run(f);
    assert_int_equal(jobs[1].bytes, PACE_BYTES_MAX);
}

TEST(an_urgent_job_does_not_starve_a_calm_one)
{
    struct partition_fixture *f = *state;
    struct pacer *pacer = &f->table->pacer;
    struct counted_job calm = job_of(PACE_CALM), urgent = job_of(PACE_URGENT);
    pacer_ask(pacer, &calm.job);
    for (int ms = 0; ms < 1100; ms += 10) {
        pacer_note_sync(pacer, executor_monotonic_ns(pacer->executor));
        pacer_ask(pacer, &urgent.job);
        simulated_executor_run_for(f->events, 10);
        pacer_done(pacer, &urgent.job);
    }
    assert_int_equal(calm.bytes, PACE_BYTES_MIN);
}

TEST(a_producer_limits_the_gate_and_a_stop_opens_it)
{
    struct partition_fixture *f = *state;
    struct pacer *pacer = &f->table->pacer;
    struct disk_gate gate;
    disk_gate_init(&gate);
    pacer->executor->disk_gate = &gate;
    simulated_executor_run_for(f->events, 100);
    (void)fixture_append_one(f, fixture_assign(f, "orders", 1, 0));
    assert_int_equal(gate.limit_bytes, DISK_BUDGET_BYTES_MIN);
    assert_int_equal(partition_table_sync_figures(f->table).budget_bytes, DISK_BUDGET_BYTES_MIN);
    pacer_stop(pacer);
    assert_false(disk_gate_any_limits());
    pacer->executor->disk_gate = NULL;
    disk_gate_done(&gate);
}
