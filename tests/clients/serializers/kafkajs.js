// SPDX-License-Identifier: Apache-2.0
// kafkajs and its registry client, with the commands that serializers.sh describes.
const { Kafka, logLevel } = require('kafkajs')
const { SchemaRegistry } = require('@kafkajs/confluent-schema-registry')
const schemas = require('./schemas.json')

const [verb, bootstrap, host, ...rest] = process.argv.slice(2)
const kafka = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING, retry: { retries: 10 } })
const registry = new SchemaRegistry({ host })

async function produce(prefix, version) {
  const producer = kafka.producer({ idempotent: true }) // Else a record may repeat when its leader moves.
  const order = { id: version, name: 'größe', ...(version === 2 ? { note: 'new' } : {}) }
  await producer.connect()
  for (const [kind, texts] of Object.entries(schemas)) {
    const topic = `${prefix}-${kind}`
    const schema = { type: kind.toUpperCase(), schema: texts[version - 1] }
    const { id } = await registry.register(schema, { subject: `${topic}-value` })
    await producer.send({ topic, messages: [{ partition: 0, value: await registry.encode(id, order) }] })
  }
  await producer.disconnect()
}

async function consume(count, topics) {
  const consumer = kafka.consumer({ groupId: `kafkajs-${process.pid}`, maxWaitTimeInMs: 100 })
  const messages = []
  await consumer.subscribe({ topics, fromBeginning: true })
  await new Promise((resolve) => {
    consumer.run({
      eachMessage: async ({ topic, message }) => {
        if (messages.push([topic, message.value]) === count * topics.length) resolve()
      },
    })
  })
  await consumer.disconnect()
  for (const [topic, bytes] of messages) {
    const order = await registry.decode(bytes)
    console.log(topic, order.id, order.name, order.note || '-')
  }
}

const work = verb === 'produce' ? produce(rest[0], Number(rest[1])) : consume(Number(rest[0]), rest.slice(1))
work.catch((error) => {
  console.error(error)
  process.exit(1)
})
