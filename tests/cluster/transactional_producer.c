/* SPDX-License-Identifier: Apache-2.0 */
/* One transaction after another until SIGTERM, each with one record in every partition of the
 * topic: transactional_producer BOOTSTRAP TOPIC PARTITIONS TRANSACTIONAL_ID
 *
 * The records' value is the transactional id and the transaction's number. What became of each is
 * printed: "committed 17", "aborted 18". Every fourth is aborted on purpose, and any that the
 * client says must be. */
#include <librdkafka/rdkafka.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TIMEOUT_MS = 60000 };

static volatile sig_atomic_t stopping;

static void on_stop(int number)
{
    (void)number;
    stopping = 1;
}

static void set(rd_kafka_conf_t *config, const char *key, const char *value)
{
    char reason[256];
    if (rd_kafka_conf_set(config, key, value, reason, sizeof reason) != RD_KAFKA_CONF_OK) {
        fprintf(stderr, "%s=%s: %s\n", key, value, reason);
        exit(2);
    }
}

/* True when it succeeded; false: the transaction has to be aborted. Ends the program when the
 * producer can do nothing more. */
static int succeeded(const char *step, rd_kafka_error_t *error)
{
    if (error == NULL)
        return 1;
    int abortable = rd_kafka_error_txn_requires_abort(error);
    fprintf(stderr, "%s: %s\n", step, rd_kafka_error_string(error));
    rd_kafka_error_destroy(error);
    if (!abortable)
        exit(1);
    return 0;
}

/* Repeats what may be repeated: its outcome is known in the end. */
static int commit(rd_kafka_t *client)
{
    for (;;) {
        rd_kafka_error_t *error = rd_kafka_commit_transaction(client, TIMEOUT_MS);
        if (error == NULL || !rd_kafka_error_is_retriable(error))
            return succeeded("commit", error);
        rd_kafka_error_destroy(error);
    }
}

static void abort_it(rd_kafka_t *client)
{
    for (;;) {
        rd_kafka_error_t *error = rd_kafka_abort_transaction(client, TIMEOUT_MS);
        if (error == NULL || !rd_kafka_error_is_retriable(error)) {
            if (!succeeded("abort", error))
                exit(1);
            return;
        }
        rd_kafka_error_destroy(error);
    }
}

int main(int argc, char **argv)
{
    if (argc != 5)
        return 2;
    char reason[256];
    rd_kafka_conf_t *config = rd_kafka_conf_new();
    set(config, "bootstrap.servers", argv[1]);
    set(config, "transactional.id", argv[4]);
    set(config, "transaction.timeout.ms", "60000");
    set(config, "socket.timeout.ms", "10000");
    rd_kafka_t *client = rd_kafka_new(RD_KAFKA_PRODUCER, config, reason, sizeof reason);
    if (client == NULL) {
        fprintf(stderr, "%s\n", reason);
        return 2;
    }
    signal(SIGTERM, on_stop);
    setvbuf(stdout, NULL, _IOLBF, 0);
    if (!succeeded("init", rd_kafka_init_transactions(client, TIMEOUT_MS)))
        return 1;
    for (int number = 0; !stopping; number++) {
        char value[64];
        int size = snprintf(value, sizeof value, "%s %d", argv[4], number);
        int sent = succeeded("begin", rd_kafka_begin_transaction(client));
        for (int partition = 0; sent && partition < strtol(argv[3], NULL, 10); partition++)
            sent = rd_kafka_producev(client, RD_KAFKA_V_TOPIC(argv[2]),
                                     RD_KAFKA_V_PARTITION(partition),
                                     RD_KAFKA_V_VALUE(value, (size_t)size),
                                     RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY),
                                     RD_KAFKA_V_END) == RD_KAFKA_RESP_ERR_NO_ERROR;
        /* librdkafka also aborts a transaction whose AddPartitionsToTxn was lost. The coordinator
         * knows of none then, and its INVALID_TXN_STATE is fatal. */
        sent = rd_kafka_flush(client, TIMEOUT_MS) == RD_KAFKA_RESP_ERR_NO_ERROR && sent;
        int committed = sent && number % 4 != 3 && commit(client);
        if (!committed)
            abort_it(client);
        printf("%s %d\n", committed ? "committed" : "aborted", number);
    }
    rd_kafka_destroy(client);
    return 0;
}
