// SPDX-License-Identifier: Apache-2.0
// Searches on the node, and says how far a search has come.
import {readLines} from './files.js';
import {counted, element, number} from './view.js';

// Yields the matching lines of each piece that arrives, and the latest progress, which is null at first.
export async function* search(path, conditions, signal) {
    const isProgress = line => line.startsWith('{"progress":');
    let progress = null;
    for await (const lines of readLines([...path, new URLSearchParams([...new URLSearchParams(conditions), ['progress', '']])], signal)) {
        const news = lines.findLast(isProgress);
        progress = news ? JSON.parse(news).progress : progress;
        yield {lines: lines.filter(line => !isProgress(line)), progress};
    }
    // A proxy may end a broken answer as if it were whole.
    if (!progress?.done)
        throw new Error('The answer ended before the search did.');
}

// Returns a sentence for each reason why a search may have missed records.
export function gapsOf({hidden, unclear}) {
    return [
        hidden && `An open transaction hides up to ${counted(hidden, 'later record')}, also those of other producers, until it ends.`,
        unclear && `${counted(unclear, 'record')} could not be compared. Such a record cannot be decoded, is no JSON, or has a field of another type.`,
    ].filter(Boolean);
}

export function progressOf(progress) {
    if (!progress)
        return ['Reading…'];
    return [element('progress', {max: progress.offsets || 1, value: progress.records}),
        ` Reading… ${number(progress.records)} of up to ${counted(progress.offsets, 'record')}.`];
}
