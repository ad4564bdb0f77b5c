// SPDX-License-Identifier: Apache-2.0
// A line of .decoded, and its row on the page.
import {valuesAt} from './columns.js';
import {topicFile} from './files.js';
import {indented, membersOf} from './json.js';
import {badge, button, element, link, number, time} from './view.js';

const SUMMARY_LENGTH = 300, DETAIL_LENGTH = 100000, LONG_BASE64_LENGTH = 12;

const bytesOfBase64 = text => Uint8Array.from(atob(text), character => character.charCodeAt(0));

// Reads Java's Long or Integer. This follows is_number in fs/formats/search.c.
function numberOf(text, isBase64) {
    if (text.length > LONG_BASE64_LENGTH)
        return null;
    const bytes = isBase64 ? bytesOfBase64(text) : new TextEncoder().encode(text), view = new DataView(bytes.buffer);
    const stored = btoa(String.fromCharCode(...bytes));
    if (bytes.length === 4 && bytes[0] === 0)
        return {text: String(view.getInt32(0)), mark: 'Integer', stored};
    if (bytes.length === 8 && (bytes[0] === 0xff || (bytes[0] < 0x20 && ![9, 10, 13].includes(bytes[0]))))
        return {text: String(view.getBigInt64(0)), mark: 'Long', stored, schema: null};
    return null;
}

// Kafka Connect's JsonConverter repeats the schema in each record.
function connectOf(text) {
    if (!/^\s*\{\s*"(schema|payload)"/.test(text))
        return null;
    try {
        const whole = JSON.parse(text);
        if (Object.keys(whole).length !== 2 || !('payload' in whole) || !(whole.schema === null || whole.schema?.type))
            return null;
    } catch {
        return null;
    }
    return {text: membersOf(text).payload.trim(), mark: 'Connect', stored: text};
}

// `name` is key or payload. The part has `stored` if its text shows the bytes in another way.
function partOf(members, name) {
    const bytes = members[`${name}_b64`], json = bytes ?? members[name] ?? 'null';
    const part = {text: json.startsWith('"') ? JSON.parse(json) : json, schema: members[`${name}_schema_id`]};
    if (json === 'null')
        return {...part, text: '', mark: 'null'};
    // A large Long looks as if it began with the id of a schema, which then does not decode it.
    const shown = part.schema > 0 && !bytes ? null : numberOf(part.text, bytes) ?? connectOf(part.text);
    return {...part, isBytes: Boolean(bytes), mark: bytes ? 'base64' : part.text === '' && 'empty', ...shown};
}

function wordOf(word) {
    if (word === null)
        return '(null)';
    return numberOf(word.b64 ?? word, word.b64)?.text ?? (word.b64 ? `(base64) ${word.b64}` : word);
}

export function recordOf(line) {
    const members = membersOf(line), words = JSON.parse(members.headers ?? '[]'), headers = [];
    for (let i = 0; i < words.length; i += 2)
        headers.push({text: `${wordOf(words[i])}: ${wordOf(words[i + 1])}`, pair: words.slice(i, i + 2)});
    return {
        topic: JSON.parse(members.topic), partition: members.partition, offset: BigInt(members.offset), ts: members.ts,
        key: partOf(members, 'key'), value: partOf(members, 'payload'), headers,
        problem: ['error', 'key_warning', 'payload_warning'].flatMap(name => JSON.parse(members[name] ?? '[]')).join(' '),
    };
}

function detailOf(name, {text, mark, schema, stored}) {
    const isLong = text.length > DETAIL_LENGTH;
    const shown = element('pre', isLong ? text.slice(0, DETAIL_LENGTH) : indented(text));
    const other = (words, otherText) => button(words, event => {
        shown.textContent = indented(otherText());
        event.target.remove();
    });
    return [element('dt', name, ' ', schema > 0 && badge(`schema ${schema}`)), element('dd', mark && badge(mark), shown,
        isLong && other(`Show all ${number(text.length)} characters`, () => text),
        stored && other(mark === 'Connect' ? 'Show its schema too' : 'Show as base64', () => stored),
        mark === 'base64' && other('Show as text', () => new TextDecoder().decode(bytesOfBase64(text))))];
}

export const briefOf = part => [part.mark && badge(part.mark), part.text.slice(0, SUMMARY_LENGTH)];

// Returns null for a value that has none of the fields, so that its row shows the value itself.
function cellsOf(value, columns) {
    const found = columns.map(path => valuesAt(value.text, path).map(json => json.startsWith('"') ? JSON.parse(json) : json));
    return found.every(texts => texts.length === 0) ? null
        : element('span.columns', found.map((texts, i) => element('span', {title: columns[i]}, texts.join(', ').slice(0, SUMMARY_LENGTH))));
}

export function rowOf(line, isOpen = false, columns = []) {
    const {topic, partition, offset, ts, key, value, headers, problem} = recordOf(line);
    const isExplained = [key, value].some(part => part.isBytes) && [key, value].every(part => part.mark !== 'base64');
    const place = `${partition}@${offset}`;
    const row = element('details', {open: isOpen}, element('summary',
        element('span.dim', time(ts)), element('span.place', {title: place}, place), element('code.key', briefOf(key)),
        element('code.value', problem && !isExplained && badge('problem', 'warn'), cellsOf(value, columns) ?? briefOf(value))));
    row.addEventListener('toggle', () => row.append(element('dl',
        problem && detailOf('Problem', {text: problem}), detailOf('Key', key), detailOf('Value', value),
        headers.length > 0 && detailOf('Headers', {text: headers.map(header => header.text).join('\n')}),
        element('dt'), element('dd', link('Send again…', 'topics/write', {name: topicFile(topic), from: place})))), {once: true});
    return row;
}

// `rows` is the element that holds the rows.
export function recordTable(rows, columns = []) {
    const headings = ['Time (UTC)', 'Partition@offset', 'Key',
        columns.length === 0 ? 'Value' : element('span.columns', columns.map(path => element('span', path)))];
    return element('div.card', element('div.heads', headings.map(text => element('span', text))), rows);
}
