// SPDX-License-Identifier: Apache-2.0
// Decides where each match of a search goes. All matches are read first, so that the user agrees to exactly these records.
import {forEach, list, nullIfMissing, topicFile} from './files.js';
import {membersOf} from './json.js';
import {BLIND_PLACING, GUESSED_PLACING, hiddenPlacing, placer} from './placing.js';
import {recordOf} from './record.js';
import {isEmptyLetter, originOf} from './resend.js';
import {gapsOf, progressOf, search} from './search.js';
import {counted, number} from './view.js';

const RECORDS_MAX = 50000, CHARACTERS_MAX = 64 << 20, BATCH_RECORDS = 100, BATCH_CHARACTERS = 256 << 10;
const COPIED = ['key', 'key_b64', 'payload', 'payload_b64', 'headers'];

function copyOf(line, topic) {
    const record = recordOf(line), members = membersOf(line);
    return {
        members, place: `${record.partition}@${record.offset}`, topic: topic || originOf(record),
        isEmpty: isEmptyLetter(record), isTombstone: record.value.mark === 'null',
    };
}

async function readCopies({path, conditions, topic}, only, say, signal) {
    const copies = [];
    let characters = 0, last;
    for await (const {lines, progress} of search(path, conditions, signal)) {
        for (const line of lines) {
            const copy = copyOf(line, topic);
            if (only && !only.has(copy.place))
                continue;
            characters += line.length;
            if (copies.push(copy) > RECORDS_MAX || characters > CHARACTERS_MAX)
                throw new Error(`The page sends at most ${number(RECORDS_MAX)} records or 64 MiB at once. Choose a shorter range of time.`);
        }
        say(...progressOf(last = progress));
    }
    return {copies, warnings: gapsOf(last)};
}

function grouped(items, keyOf) {
    const groups = new Map(items.map(item => [keyOf(item), []]));
    items.forEach(item => groups.get(keyOf(item)).push(item));
    return groups;
}

// Sets the `partitions` of each copy, and returns warnings.
async function place(source, topic, copies, say, signal) {
    if (topic === undefined)
        throw new Error(`Name a topic, because no header says where ${copies[0].place} came from.`);
    if (!await list([topicFile(topic)], signal).catch(nullIfMissing))
        throw new Error(`There is no topic ${topic} that you may see.`);
    const partitionsOfKey = await placer(topicFile(topic), signal, source);
    let count = 0;
    await forEach(copies, async copy => {
        signal.throwIfAborted();
        copy.partitions = (await partitionsOfKey(copy.members)).slice(0, copy.isTombstone ? Infinity : 1);
        say(`Finding partitions in ${topic}… ${number(++count)} of ${number(copies.length)}.`);
    });
    const {isBlind, hasGuessed, doubtful} = partitionsOfKey;
    return [isBlind && BLIND_PLACING, hasGuessed && GUESSED_PLACING, hiddenPlacing([...doubtful])].filter(Boolean).map(text => `${topic}: ${text}`);
}

// A key's records have the same first partition, so they keep their order.
function batchesOf(copies) {
    const batches = [];
    for (const {topic, partitions, members, place} of [...grouped(copies, copy => `${copy.topic}/${copy.partitions[0]}`).values()].flat()) {
        const line = `{${COPIED.filter(name => name in members).map(name => `"${name}":${members[name]}`)}}\n`, last = batches.at(-1);
        if (last?.topic !== topic || String(last.partitions) !== String(partitions) ||
            last.places.length === BATCH_RECORDS || last.body.length + line.length > BATCH_CHARACTERS)
            batches.push({topic, partitions, places: [], body: ''});
        batches.at(-1).places.push(place);
        batches.at(-1).body += line;
    }
    return batches;
}

// `order` has the path and the conditions of a search, and a topic or ''. `only` is a set of places, or undefined for all.
export async function planOf(order, only, say, signal) {
    const {copies: found, warnings} = await readCopies(order, only, say, signal);
    const copies = found.filter(copy => !copy.isEmpty), topics = grouped(copies, copy => copy.topic);
    const tombstones = copies.filter(copy => copy.isTombstone).length;
    if (only?.size > found.length)
        warnings.push(`The search no longer finds ${counted(only.size - found.length, 'record')}.`);
    if (found.length > copies.length)
        warnings.push(`This leaves out ${counted(found.length - copies.length, 'dead letter')} without a value. Their rows lead to the original records.`);
    if (tombstones > 0)
        warnings.push(`This includes ${counted(tombstones, 'tombstone')}. In a compacted topic, each deletes its key.`);
    if (copies.length === 0)
        throw new Error(['There is nothing to send.', ...warnings].join(' '));
    for (const [topic, each] of topics)
        warnings.push(...await place(order.path[0], topic, each, say, signal));
    return {batches: batchesOf(copies), warnings, counts: [...topics].map(([topic, each]) => [topic, each.length])};
}
