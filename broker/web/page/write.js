// SPDX-License-Identifier: Apache-2.0
// Writes one record, as a line of .decoded.
import {change, nullIfMissing, read} from './files.js';
import {oneLine} from './json.js';
import {partitionsOf} from './records.js';
import {element, field, form, input, link, notice, partitionField, select, submit} from './view.js';

async function formatsOf(subject, signal) {
    const schema = await read(['.schemas', subject, 'latest'], signal).catch(nullIfMissing);
    return [...schema === null ? [] : [['schema', 'JSON for the schema']], ['text', 'Text']];
}

function memberOf(name, format, text) {
    if (format === 'null')
        return `"${name}":null`;
    return format === 'schema' ? `"${name}":${oneLine(text)}` : `"${name}_schema_id":0,"${name}":${JSON.stringify(text)}`;
}

function headersOf(text) {
    return text.split('\n').filter(line => line.trim() !== '').flatMap(line => {
        const parts = /^(.+?): ?(.*)$/s.exec(line);
        if (!parts)
            throw new Error(`Write this header as NAME: VALUE: ${line}`);
        return parts.slice(1);
    });
}

export async function write(main, {name}, signal) {
    const [partitions, keyFormats, valueFormats] = await Promise.all(
        [partitionsOf(name, signal), formatsOf(`${name}-key`, signal), formatsOf(`${name}-value`, signal)]);
    main.append(form([
        partitionField(partitions, 'By the key'),
        field('Key', input('key', '', {placeholder: 'None'}), 'grow'),
        keyFormats.length > 1 && field('The key is', select('keyFormat', keyFormats)),
        field('The value is', select('valueFormat', [...valueFormats, ['null', 'Null (a tombstone)']])),
        field('Value', element('textarea', {name: 'value', rows: 8, spellcheck: false}), 'whole'),
        field('Headers, one a line', element('textarea', {name: 'headers', rows: 2, spellcheck: false, placeholder: 'name: value'}), 'whole'),
        submit('Write the record'),
    ], async ({partition, key, keyFormat, value, valueFormat, headers}) => {
        if (valueFormat === 'null' && value !== '')
            throw new Error('A tombstone has no value: empty that field.');
        const members = [memberOf('key', key === '' ? 'null' : keyFormat, key), memberOf('payload', valueFormat, value),
            `"headers":${JSON.stringify(headersOf(headers))}`];
        await change('POST', [name, '.decoded', partition], `{${members.join(',')}}\n`);
        return notice('good', 'The record is stored. ', link('Show the newest records', 'topics/records', {name, partition}));
    }));
}
