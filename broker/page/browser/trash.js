// SPDX-License-Identifier: Apache-2.0
// Deletes topics, brings them back, and deletes them for good.
import {change, list, move, readTable, shownName, topicFile} from './files.js';
import {lacking, nodeSettings, rightsOn} from './rights.js';
import {totalsOf} from './topics.js';
import {confirmed, counted, directory, duration, element, field, form, go, input, isNumber, link, size, submit, table, time} from './view.js';

const nameBefore = name => shownName(name).replace(/@.*/, '');

export async function contentsOf(path, signal) {
    const {offsets, bytes} = totalsOf(await readTable([...path, '.info'], signal));
    if (!isNumber(offsets))
        return {text: 'A partition has no leader, so the number of records is not known.'};
    const text = `The topic holds up to ${counted(offsets, 'record')}${isNumber(bytes) ? ` in ${size(bytes)}` : ''}.`;
    return offsets === 0n ? {isEmpty: true, text: 'The topic holds no record now.'} : {text};
}

// This follows lacks_login in fs/tree/guard.c.
const needsLogin = (cluster, node) => !cluster.hasRules && cluster.user === 'User:ANONYMOUS' && node['topicfs.trash.anonymous'] !== 'true';

// Returns what the caller lacks to undelete a topic, or false.
async function lackOf(signal) {
    const [node, cluster] = await Promise.all([nodeSettings(signal), rightsOn(['cluster'], signal)]);
    const lack = needsLogin(cluster, node) ? 'a login, or a node with topicfs.trash.anonymous=true' : !cluster.allows('ALTER') && 'ALTER on the cluster';
    return lack && lacking('bring a topic back', lack);
}

async function wayBack(name, signal) {
    const [node, cluster] = await Promise.all([nodeSettings(signal), rightsOn(['cluster'], signal)]), kept = node['topicfs.trash.retention.ms'];
    if (kept === '0')
        return ['The trash is switched off, so the topic is deleted for good.'];
    return [
        (kept ? `It stays in the trash for ${duration(kept)}` : 'If the trash is on, it stays there for a while') +
            `, unless it ${name.startsWith('_') ? 'is internal or ' : ''}was never written to. It leaves early if the trash or a disk gets full.`,
        needsLogin(cluster, node) && 'You cannot bring it back here without a login.',
        !cluster.allows('ALTER') && 'You cannot bring it back yourself, because that needs ALTER on the cluster.',
    ];
}

export function deletion(name, signal) {
    return form([element('button.danger', 'Delete the topic')], async () => {
        const {text, isEmpty} = await contentsOf([name], signal);
        const losses = [text, 'Its clients fail, or create it again.', ...await wayBack(name, signal)];
        if (!await confirmed({title: `Delete ${shownName(name)}?`, losses, action: 'Delete', typed: !isEmpty && shownName(name)}))
            return;
        await change('DELETE', [name]);
        go('topics', {}, `The topic ${shownName(name)} is deleted.`);
    });
}

export async function trash(main, query, signal) {
    const lack = await lackOf(signal);
    if (lack) {
        main.append(table(['Topic'], (await list(['.trash'], signal)).map(name => [shownName(name)]), 'There are none.'), lack);
        return;
    }
    const rows = new Map((await readTable(['.trash', '.list'], signal)).reverse().map(row => [row.topic, row]));
    const minute = text => time(Date.parse(text)).slice(0, 16);
    main.append(directory([...rows.keys()], ['Topic', 'Deleted (UTC)', 'Kept until'], name => link(nameBefore(name), 'topics/deleted', {name}),
        async name => [element('span', minute(rows.get(name).deleted), element('small', rows.get(name).by)), minute(rows.get(name)['kept until'])]));
}

export async function deleted(main, {name}, signal) {
    const path = ['.trash', name];
    await list(path, signal);
    const lack = await lackOf(signal);
    if (lack) { // Deleting for good must never be the only choice.
        main.append(element('p', 'This topic is in the trash.'), lack);
        return;
    }
    const {text} = await contentsOf(path, signal).catch(error => ({text: `Its size is not known: ${error.message}`}));
    main.append(
        element('p', 'This topic is in the trash. ', text),
        element('h2', 'Undeleting'), element('p', 'It comes back with its settings and the offsets of its groups.'),
        form([field('Name', input('topic', nameBefore(name), {required: true})), submit('Undelete')], async ({topic}) => {
            await move(path, topicFile(topic.trim()));
            go('topics/records', {name: topicFile(topic.trim())}, 'The topic is back.');
        }),
        element('h2', 'Freeing its disk space'),
        form([element('button.danger', 'Delete for good')], async () => {
            const losses = [text, 'Its records, its settings and the offsets of its groups are lost. This cannot be undone.'];
            if (!await confirmed({title: `Delete ${shownName(name)} for good?`, losses, action: 'Delete for good', typed: nameBefore(name)}))
                return;
            await change('DELETE', path);
            go('topics/trash', {}, `The topic ${shownName(name)} is deleted for good.`);
        }));
}
