// SPDX-License-Identifier: Apache-2.0
// The consumer of kafkajs. ../life/consumers.py describes its arguments and its output.
'use strict';
const fs = require('node:fs');
const { Kafka, logLevel } = require('kafkajs');

const [brokers, topic, isolation, , group] = process.argv.slice(2);
// Messages below the level of errors would go to standard output.
const kafka = new Kafka({ brokers: brokers.split(','), logLevel: logLevel.ERROR });
// It cannot read without a group, so it takes a new one.
const consumer = kafka.consumer({ groupId: group || `anew${process.pid}`, readUncommitted: isolation === 'read_uncommitted' });

function giveUp(error) {
    console.error(`${error.name}: ${error.message}`);
    process.exit(1);
}

async function print({ partition, message }) {
    fs.writeSync(1, `${partition}\t${message.offset}\t${message.key ?? ''}\t${message.value ?? ''}\n`);
}

async function read() {
    consumer.on(consumer.events.CRASH, ({ payload }) => payload.restart || giveUp(payload.error));
    await consumer.connect();
    await consumer.subscribe({ topics: [topic], fromBeginning: true });
    await consumer.run({ eachMessage: print });
}

read().catch(giveUp);
