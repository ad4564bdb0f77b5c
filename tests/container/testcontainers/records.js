// SPDX-License-Identifier: Apache-2.0
// Starts the image in both modes of Testcontainers, and prints the record that a group reads back.
const { KafkaContainer } = require('@testcontainers/kafka');
const { Kafka, logLevel } = require('kafkajs');

async function passRecord(container, value) {
    // Podman 4.3 lists the image's own ports as bindings, and the module waits until each of them is published.
    const started = await container.withExposedPorts(9092, 9644).start();
    const kafka = new Kafka({ brokers: [`${started.getHost()}:${started.getMappedPort(9093)}`], logLevel: logLevel.NOTHING });
    const producer = kafka.producer();
    await producer.connect();
    await producer.send({ topic: 'orders', messages: [{ value }] });
    await producer.disconnect();
    const consumer = kafka.consumer({ groupId: 'billing', maxWaitTimeInMs: 100 });
    await consumer.connect();
    await consumer.subscribe({ topic: 'orders', fromBeginning: true });
    const message = await new Promise(resolve => consumer.run({ eachMessage: async each => resolve(each.message) }));
    console.log(message.value.toString());
    await consumer.disconnect();
    await started.stop();
}

async function main(image) {
    await passRecord(new KafkaContainer(image), 'default');
    await passRecord(new KafkaContainer(image).withKraft(), 'KRaft');
}

main(process.argv[2]);
