// SPDX-License-Identifier: Apache-2.0
// The hashes by which Kafka's clients choose a key's partition. It makes no request.

// Java's client and the node use this one. It follows broker/record/partitioner.c.
function murmur2(bytes) {
    const mixed = word => Math.imul(word, 0x5bd1e995);
    let hash = 0x9747b28c ^ bytes.length;
    for (let at = 0; at < bytes.length; at += 4) {
        const word = bytes.subarray(at, at + 4).reduce((sum, byte, i) => sum | byte << 8 * i, 0);
        hash = at + 4 > bytes.length ? mixed(hash ^ word) : mixed(hash) ^ mixed(mixed(word) ^ mixed(word) >>> 24);
    }
    hash = mixed(hash ^ hash >>> 13);
    return (hash ^ hash >>> 15) & 0x7fffffff;
}

// librdkafka uses this one.
function crc32(bytes) {
    let hash = -1;
    for (const byte of bytes) {
        hash ^= byte;
        for (let bit = 0; bit < 8; bit++)
            hash = hash >>> 1 ^ (hash & 1 ? 0xedb88320 : 0);
    }
    return ~hash >>> 0;
}

// Sarama uses this one.
const fnv1a = bytes => Math.abs(bytes.reduce((hash, byte) => Math.imul(hash ^ byte, 0x01000193), 0x811c9dc5 | 0));

// Returns the hash that alone explains most of the samples, or null. A sample has `bytes` and `partition`.
export function hashOf(samples, partitionCount) {
    const candidates = [murmur2, crc32, fnv1a];
    const hits = candidates.map(hash => samples.filter(({bytes, partition}) => String(hash(bytes) % partitionCount) === partition).length);
    const most = Math.max(...hits);
    return 2 * most > samples.length && hits.indexOf(most) === hits.lastIndexOf(most) ? candidates[hits.indexOf(most)] : null;
}

export const javaHash = murmur2;
