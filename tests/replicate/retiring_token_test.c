/* SPDX-License-Identifier: Apache-2.0 */
/* Two nodes at every pair of stages in a change of the token, over real sockets and TLS. */
#include "tests/test.h"
#include "tests/transport/peer_fixture.h"

static enum error call_between(const struct peer_token *asking, const struct peer_token *answering)
{
    struct answerer answerer;
    struct asker asker;
    struct asked asked;
    answerer_init(&answerer);
    answerer.token = *answering;
    answerer_start(&answerer);
    asker_init(&asker, answerer.port);
    asker.token = *asking;
    asker_start(&asker);
    ask_read(&asker, &asked, CALL_CONTROL, 7, 100);
    enum error error = asked_wait(&asked);
    asker_stop(&asker);
    answerer_stop(&answerer);
    return error;
}

TEST(nodes_connect_if_they_have_a_token_in_common)
{
    enum { OLD, BOTH, NEW, STAGES };
    static const struct peer_token stages[STAGES] = {
        [OLD] = {.bytes = "the token that leaked", .size = 21},
        [BOTH] = {.bytes = "the token after it", .size = 18, .retiring = &stages[OLD]},
        [NEW] = {.bytes = "the token after it", .size = 18},
    };
    for (int asking = OLD; asking < STAGES; asking++) {
        for (int answering = OLD; answering < STAGES; answering++) {
            bool connects = asking == answering || asking == BOTH || answering == BOTH;
            assert_int_equal(call_between(&stages[asking], &stages[answering]),
                             connects ? ERROR_NONE : ERROR_CLUSTER_AUTHORIZATION_FAILED);
        }
    }
}
