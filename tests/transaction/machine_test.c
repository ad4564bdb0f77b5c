/* SPDX-License-Identifier: Apache-2.0 */
/* The rules alone: recovery of a producer (KIP-360), epochs that run out, answers that were lost.
 */
#include "tests/test.h"
#include "transaction/state.h"
#include "transaction/transaction_fixture.h"

static struct transaction_record record_of(enum transaction_state state, int16_t epoch)
{
    return (struct transaction_record){.state = state,
                                       .producer_id = 1000,
                                       .producer_epoch = epoch,
                                       .last_epoch = -1,
                                       .next_epoch = -1,
                                       .previous_producer_id = 1000,
                                       .next_producer_id = -1,
                                       .started_ms = 5};
}

static struct transaction_verdict judge(const struct transaction_record *now,
                                        enum transaction_request_kind kind, int64_t producer_id,
                                        int16_t epoch, bool commits, int64_t fresh)
{
    struct transaction_request request = {.kind = kind,
                                          .producer_id = producer_id,
                                          .producer_epoch = epoch,
                                          .version = 2,
                                          .commits = commits,
                                          .fresh_producer_id = fresh};
    struct transaction_verdict verdict;
    transaction_judge(now, false, &request, 9, &verdict);
    return verdict;
}

/* The table of TransactionCoordinator.endTransaction: state, then the epoch against the present
 * one. */
TEST(ends_outside_of_a_transaction)
{
    static const struct {
        enum transaction_state state;
        int before; /* The request's epoch is that many before the present one. */
        bool commits;
        enum error error;
        bool writes;
    } cases[] = {
        {TRANSACTION_EMPTY, 1, false, ERROR_PRODUCER_FENCED, false},
        {TRANSACTION_EMPTY, 0, false, ERROR_NONE, true},
        {TRANSACTION_EMPTY, 1, true, ERROR_PRODUCER_FENCED, false},
        {TRANSACTION_EMPTY, 0, true, ERROR_INVALID_TXN_STATE, false},
        {TRANSACTION_COMPLETE_ABORT, 1, false, ERROR_NONE, false},
        {TRANSACTION_COMPLETE_ABORT, 0, false, ERROR_NONE, true},
        {TRANSACTION_COMPLETE_ABORT, 1, true, ERROR_INVALID_TXN_STATE, false},
        {TRANSACTION_COMPLETE_ABORT, 0, true, ERROR_INVALID_TXN_STATE, false},
        {TRANSACTION_COMPLETE_COMMIT, 1, false, ERROR_INVALID_TXN_STATE, false},
        {TRANSACTION_COMPLETE_COMMIT, 0, false, ERROR_NONE, true},
        {TRANSACTION_COMPLETE_COMMIT, 1, true, ERROR_NONE, false},
        {TRANSACTION_COMPLETE_COMMIT, 0, true, ERROR_INVALID_TXN_STATE, false},
        {TRANSACTION_COMPLETE_COMMIT, 2, true, ERROR_PRODUCER_FENCED, false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct transaction_record now = record_of(cases[i].state, 7);
        struct transaction_verdict verdict = judge(
            &now, TRANSACTION_END, 1000, (int16_t)(7 - cases[i].before), cases[i].commits, -1);
        assert_error(verdict.error, cases[i].error);
        assert_int_equal(verdict.writes, cases[i].writes);
    }
}

TEST(the_last_epoch_brings_a_new_producer_id)
{
    struct transaction_record now = record_of(TRANSACTION_ONGOING, INT16_MAX - 1);
    struct transaction_verdict verdict =
        judge(&now, TRANSACTION_END, 1000, INT16_MAX - 1, true, -1);
    assert_true(verdict.wants_producer_id);
    assert_false(verdict.writes);
    verdict = judge(&now, TRANSACTION_END, 1000, INT16_MAX - 1, true, 2000);
    assert_int_equal(verdict.producer_id, 2000);
    assert_int_equal(verdict.producer_epoch, 0);
    /* The markers still are the old id's. */
    assert_int_equal(verdict.next.producer_id, 1000);
    assert_int_equal(verdict.next.producer_epoch, INT16_MAX);
    struct transaction_record complete = transaction_completed(&verdict.next, 10);
    assert_int_equal(complete.producer_id, 2000);
    assert_int_equal(complete.producer_epoch, 0);
    /* That answer was lost. */
    verdict = judge(&complete, TRANSACTION_END, 1000, INT16_MAX - 1, true, -1);
    assert_error(verdict.error, ERROR_NONE);
    assert_int_equal(verdict.producer_id, 2000);
    assert_int_equal(verdict.producer_epoch, 0);
    verdict = judge(&complete, TRANSACTION_INITIALISE, 1000, INT16_MAX - 1, false, -1);
    assert_error(verdict.error, ERROR_NONE);
    assert_int_equal(verdict.producer_id, 2000);
    assert_int_equal(verdict.producer_epoch, 0);
    /* And it comes once more when the next transaction has begun. */
    complete.state = TRANSACTION_ONGOING;
    verdict = judge(&complete, TRANSACTION_END, 1000, INT16_MAX - 1, true, -1);
    assert_true(verdict.error != ERROR_NONE);
}

TEST(a_producer_recovers_with_what_it_had)
{
    struct transaction_record now = record_of(TRANSACTION_COMPLETE_ABORT, 7);
    struct transaction_verdict first = judge(&now, TRANSACTION_INITIALISE, 1000, 7, false, -1);
    assert_error(first.error, ERROR_NONE);
    assert_int_equal(first.producer_epoch, 8);
    /* The answer was lost: the same again. */
    struct transaction_verdict second =
        judge(&first.next, TRANSACTION_INITIALISE, 1000, 7, false, -1);
    assert_error(second.error, ERROR_NONE);
    assert_int_equal(second.producer_epoch, 8);
    /* Another instance has come between: the old one stays out. */
    struct transaction_verdict other =
        judge(&first.next, TRANSACTION_INITIALISE, -1, -1, false, -1);
    assert_int_equal(other.producer_epoch, 9);
    static const int16_t old[] = {6, 7, 8};
    for (size_t i = 0; i < sizeof old / sizeof old[0]; i++)
        assert_error(judge(&other.next, TRANSACTION_INITIALISE, 1000, old[i], false, -1).error,
                     ERROR_PRODUCER_FENCED);
    assert_error(judge(&other.next, TRANSACTION_INITIALISE, 999, 9, false, -1).error,
                 ERROR_PRODUCER_FENCED);
}

/* One that is fenced for good must not end what another instance has begun. */
TEST(a_stale_producer_aborts_nothing)
{
    struct transaction_record now = record_of(TRANSACTION_ONGOING, 7);
    struct transaction_verdict verdict = judge(&now, TRANSACTION_INITIALISE, 1000, 5, false, -1);
    assert_error(verdict.error, ERROR_PRODUCER_FENCED);
    assert_false(verdict.writes);
}

/* Even the last epoch of all can be fenced, and the transactional id goes on with a new id. */
TEST(a_fence_at_the_last_epoch)
{
    struct transaction_record now = record_of(TRANSACTION_ONGOING, INT16_MAX - 1);
    struct transaction_record fenced = transaction_fenced(&now, 9);
    assert_int_equal(fenced.producer_epoch, INT16_MAX);
    struct transaction_record complete = transaction_completed(&fenced, 10);
    static const struct {
        int64_t id;
        int16_t epoch;
    } askers[] = {{-1, -1}, {1000, INT16_MAX - 1}};
    for (size_t i = 0; i < sizeof askers / sizeof askers[0]; i++) {
        assert_true(
            judge(&complete, TRANSACTION_INITIALISE, askers[i].id, askers[i].epoch, false, -1)
                .wants_producer_id);
        struct transaction_verdict verdict =
            judge(&complete, TRANSACTION_INITIALISE, askers[i].id, askers[i].epoch, false, 2000);
        assert_int_equal(verdict.producer_id, 2000);
        assert_int_equal(verdict.producer_epoch, 0);
    }
}

/* A client whose transaction took too long aborts it and goes on: never with the last epoch, from
 * which no marker could be told. */
TEST(an_abort_after_a_fence_at_the_last_epoch)
{
    struct transaction_record now = record_of(TRANSACTION_ONGOING, INT16_MAX - 1);
    struct transaction_record fenced = transaction_fenced(&now, 9);
    struct transaction_record complete = transaction_completed(&fenced, 10);
    assert_error(judge(&complete, TRANSACTION_END, 1000, INT16_MAX - 1, true, -1).error,
                 ERROR_INVALID_TXN_STATE);
    struct transaction_verdict verdict =
        judge(&complete, TRANSACTION_END, 1000, INT16_MAX - 1, false, -1);
    assert_error(verdict.error, ERROR_NONE);
    assert_true(verdict.wants_producer_id);
    verdict = judge(&complete, TRANSACTION_END, 1000, INT16_MAX - 1, false, 2000);
    assert_true(verdict.writes);
    assert_int_equal(verdict.producer_id, 2000);
    assert_int_equal(verdict.producer_epoch, 0);
    complete = transaction_completed(&verdict.next, 11);
    static const enum transaction_request_kind again[] = {TRANSACTION_END, TRANSACTION_INITIALISE};
    for (size_t i = 0; i < sizeof again / sizeof again[0]; i++) { /* That answer was lost. */
        verdict = judge(&complete, again[i], 1000, INT16_MAX - 1, false, -1);
        assert_error(verdict.error, ERROR_NONE);
        assert_int_equal(verdict.producer_id, 2000);
        assert_int_equal(verdict.producer_epoch, 0);
    }
}

TEST(an_unknown_id_has_no_transaction)
{
    assert_error(judge(NULL, TRANSACTION_ADD, 1000, 0, false, -1).error,
                 ERROR_INVALID_PRODUCER_ID_MAPPING);
    assert_error(judge(NULL, TRANSACTION_END, 1000, 0, true, -1).error,
                 ERROR_INVALID_PRODUCER_ID_MAPPING);
    assert_true(judge(NULL, TRANSACTION_INITIALISE, -1, -1, false, -1).wants_producer_id);
    struct transaction_verdict verdict = judge(NULL, TRANSACTION_INITIALISE, 1000, 3, false, 2000);
    assert_int_equal(verdict.producer_id, 2000);
    assert_int_equal(verdict.producer_epoch, 0);
}

/* A coordinator that was lost may have given out any later epoch of the old id. */
TEST(a_producer_id_from_before_a_recovery_is_replaced)
{
    struct transaction_verdict verdict;
    struct transaction_request request = {.kind = TRANSACTION_INITIALISE,
                                          .producer_id = 1000,
                                          .producer_epoch = 7,
                                          .fresh_producer_id = 5000,
                                          .first_producer_id = 5000};
    struct transaction_record now = record_of(TRANSACTION_ONGOING, 7);
    transaction_judge(&now, false, &request, 9, &verdict);
    assert_int_equal(verdict.next.state, TRANSACTION_PREPARE_ABORT);
    assert_int_equal(verdict.next.producer_epoch, INT16_MAX);
    now = transaction_completed(&verdict.next, 9);
    for (int attempt = 0; attempt < 2; attempt++) { /* The first answer is lost. */
        transaction_judge(&now, false, &request, 9, &verdict);
        assert_error(verdict.error, ERROR_NONE);
        assert_int_equal(verdict.producer_id, 5000);
        assert_int_equal(verdict.producer_epoch, 0);
        now = verdict.next;
    }
    now = record_of(TRANSACTION_COMPLETE_COMMIT, 7);
    request.producer_id = -1;
    transaction_judge(&now, false, &request, 9, &verdict);
    assert_int_equal(verdict.producer_id, 5000);
    now.producer_id = INT64_C(1) << 41;
    assert_error(judge(&now, TRANSACTION_ADD, 1000, 7, false, -1).error, ERROR_PRODUCER_FENCED);
    assert_error(judge(&now, TRANSACTION_END, 1000, 7, true, -1).error, ERROR_PRODUCER_FENCED);
}
