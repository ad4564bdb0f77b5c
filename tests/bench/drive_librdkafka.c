/* SPDX-License-Identifier: Apache-2.0 */
/* librdkafka's producer with its default settings. `drive_librdkafka SERVERS TOPIC MILLISECONDS`
 * sends keyed records as fast as it can, and prints one line of JSON. */
#include "measure.h"

#include <errno.h>
#include <librdkafka/rdkafka.h>
#include <stdio.h>
#include <sys/random.h>

enum { VALUE_BYTES = 1000, POLL_MS = 10, STALLED_MS = 60000 };

static char value[VALUE_BYTES];

static void require(rd_kafka_resp_err_t error)
{
    errno = 0;
    if (error != RD_KAFKA_RESP_ERR_NO_ERROR)
        fail("librdkafka: %s", rd_kafka_err2str(error));
}

static void delivered(rd_kafka_t *producer, const rd_kafka_message_t *record, void *context)
{
    (void)producer;
    (void)context;
    require(record->err);
}

static void send_record(rd_kafka_t *producer, rd_kafka_topic_t *topic, uint64_t key)
{
    while (rd_kafka_produce(topic, RD_KAFKA_PARTITION_UA, 0, value, sizeof value, &key, sizeof key,
                            NULL) != 0) {
        if (rd_kafka_last_error() != RD_KAFKA_RESP_ERR__QUEUE_FULL)
            require(rd_kafka_last_error());
        (void)rd_kafka_poll(producer, POLL_MS);
    }
}

int main(int argc, char **argv)
{
    char reason[256];
    if (argc != 4)
        fail("SERVERS TOPIC MILLISECONDS are wanted");
    uint64_t length_ns = (uint64_t)measure_number(argv[3]) * 1000000;
    if (getrandom(value, sizeof value, 0) != VALUE_BYTES)
        fail("getrandom");
    rd_kafka_conf_t *settings = rd_kafka_conf_new();
    rd_kafka_conf_set_dr_msg_cb(settings, delivered);
    if (rd_kafka_conf_set(settings, "bootstrap.servers", argv[1], reason, sizeof reason) !=
        RD_KAFKA_CONF_OK)
        fail("librdkafka: %s", reason);
    rd_kafka_t *producer = rd_kafka_new(RD_KAFKA_PRODUCER, settings, reason, sizeof reason);
    if (producer == NULL)
        fail("librdkafka: %s", reason);
    rd_kafka_topic_t *topic = rd_kafka_topic_new(producer, argv[2], NULL);
    if (topic == NULL)
        require(rd_kafka_last_error());
    send_record(producer, topic, 0); /* Connects before the clock starts. */
    require(rd_kafka_flush(producer, STALLED_MS));

    uint64_t begun_ns = measure_now_ns(), sent = 0;
    while (measure_now_ns() - begun_ns < length_ns)
        send_record(producer, topic, sent++);
    require(rd_kafka_flush(producer, STALLED_MS));
    printf("{\"bytes\": %.0f, \"seconds\": %.6f}\n", (double)sent * VALUE_BYTES,
           (double)(measure_now_ns() - begun_ns) / 1e9);
    rd_kafka_topic_destroy(topic);
    rd_kafka_destroy(producer);
    return 0;
}
