// SPDX-License-Identifier: Apache-2.0
// kafkajs in the cases of logins.sh.
'use strict';
const { readFileSync } = require('node:fs');
const { Kafka, logLevel } = require('kafkajs');

const file = (name) => readFileSync(name, 'utf8');

function security(mechanism) {
    const ssl = { ca: [file('node.crt')] };
    if (mechanism === 'certificate') return { ssl: { ...ssl, cert: file('ann.crt'), key: file('ann.key') } };
    if (mechanism === 'OAUTHBEARER') {
        return { ssl, sasl: { mechanism, oauthBearerProvider: async () => ({ value: file('token') }) } };
    }
    return { ssl, sasl: { mechanism, username: 'ann', password: file('password') } };
}

async function roundTrip(topic, address, mechanism) {
    const kafka = new Kafka({ brokers: [address], logLevel: logLevel.NOTHING, ...security(mechanism) });
    const producer = kafka.producer();
    await producer.connect();
    await producer.send({ topic, messages: [{ partition: 0, value: topic }] });
    await producer.disconnect();
    const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 10 });
    await consumer.connect();
    await consumer.subscribe({ topic, fromBeginning: true });
    const value = await new Promise((resolve, reject) => {
        setTimeout(() => reject(new Error('no record in 30 seconds')), 30000).unref();
        consumer.run({ eachMessage: async ({ message }) => resolve(message.value.toString()) }).catch(reject);
    });
    await consumer.disconnect();
    return value;
}

async function main() {
    for (const line of file('cases').trim().split('\n')) {
        const [name, address, mechanism] = line.split(' ');
        const topic = `kafkajs-${name}`;
        const passed = (await roundTrip(topic, address, mechanism)) === topic;
        console.log(`${passed ? 'ok' : 'not ok'} - kafkajs with ${name} reads what it wrote`);
    }
}

main();
