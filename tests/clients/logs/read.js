// SPDX-License-Identifier: Apache-2.0
// The reader with kafkajs. README.md has its input and output.
'use strict';
const fs = require('fs');
const net = require('net');
const { Kafka, logLevel } = require('kafkajs');
const { addCodecs } = require('../kafkajs/codecs');

const FETCH = 1;

// kafkajs does not tell its position, so this takes the offset from each Fetch of version 11.
function watchFetches(topic, onOffset) {
    return ({ host, port, onConnect }) => {
        const socket = net.connect({ host, port }, onConnect);
        const write = socket.write.bind(socket);
        socket.write = (request, ...rest) => {
            const at = request.readInt16BE(4) === FETCH ? request.indexOf(topic) : -1;
            // The number of partitions, the partition and its leader epoch come first.
            if (at >= 0) onOffset(Number(request.readBigInt64BE(at + topic.length + 12)));
            return write(request, ...rest);
        };
        return socket;
    };
}

async function offsetOfTime(kafka, topic, time) {
    const admin = kafka.admin();
    await admin.connect();
    const [{ offset }] = await admin.fetchTopicOffsetsByTimestamp(topic, time);
    await admin.disconnect();
    return offset;
}

// Returns the consumer when it has reached the end, or at the deadline.
async function read([name, address, topic, isolation, from, time, end, seconds]) {
    let finish, isFinished = false;
    const finished = new Promise((resolve) => { finish = resolve; });
    const print = (text) => isFinished || console.log(`${name} ${text}`);
    const timer = setTimeout(finish, seconds * 1000);
    const kafka = new Kafka({
        brokers: [address],
        connectionTimeout: seconds * 1000, // The other reads may keep this process busy for the default of one second.
        logLevel: logLevel.WARN,
        logCreator: () => ({ log }) => print(`says ${log.message} ${log.error ?? ''}`),
        socketFactory: watchFetches(topic, (offset) => {
            if (offset < end) return;
            print('end');
            finish();
        }),
    });
    const consumer = kafka.consumer({ groupId: name, readUncommitted: isolation === 'read_uncommitted' });
    try {
        if (from === 'time') {
            const offset = await offsetOfTime(kafka, topic, Number(time));
            consumer.on(consumer.events.GROUP_JOIN, () => consumer.seek({ topic, partition: 0, offset }));
        }
        await consumer.subscribe({ topic, fromBeginning: from === 'start' });
        await consumer.run({ eachMessage: async ({ message }) => { print(`record ${message.offset} ${message.value ?? 'NULL'}`); } });
        await finished;
    } catch (error) {
        print(`says ${error}`);
    }
    isFinished = true;
    clearTimeout(timer);
    return consumer;
}

async function main() {
    await addCodecs();
    const rows = fs.readFileSync(0, 'utf8').trim().split('\n');
    await Promise.all(Array.from({ length: Number(process.argv[2]) }, async () => {
        // Nothing waits for the disconnection, which takes as long as the last fetch: five seconds.
        while (rows.length > 0) (await read(rows.shift().split(' '))).disconnect();
    }));
    process.stdout.write('', () => process.exit());
}

main();
