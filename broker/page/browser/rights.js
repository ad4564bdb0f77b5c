// SPDX-License-Identifier: Apache-2.0
// What the caller may do, as the files in .access tell it. It only chooses what the page offers: the node decides.
import {fileName, head, shownName} from './files.js';
import {element} from './view.js';

// Undoes the escapes \xNN of .access and .acls. Each character of the result is one byte.
export function unescaped(text) {
    return String.fromCharCode(...new TextEncoder().encode(text)).replace(/\\x([0-9a-f]{2})/gi, (all, hex) => String.fromCharCode(parseInt(hex, 16)));
}

// These two take a name with such escapes.
export const fileOf = text => fileName([...unescaped(text)].map(byte => byte.charCodeAt(0)));
export const readable = text => shownName(fileOf(text));

// `question` is a path below .access, such as ['cluster'] or ['topic', NAME].
export async function rightsOn(question, signal) {
    const lines = await head(['.access', ...question], signal), [, user, host] = /^# (.*) at (\S*)$/.exec(lines[0]) ?? [];
    const verdicts = lines.map(line => /^(\w+) +(allowed|denied) +(.*)/.exec(line)).filter(Boolean)
        .map(([, operation, verdict, reason]) => ({operation, isAllowed: verdict === 'allowed', reason}));
    return {
        user, host, verdicts,
        groups: lines.filter(line => line.startsWith('# Group:')).map(line => line.slice(2)),
        hasMoreGroups: lines.some(line => line.startsWith('# Not all groups')),
        mayCreateSome: lines.some(line => line.startsWith('# CREATE is allowed')),
        hasRules: !verdicts[0].reason.startsWith('the node has no authorizer'),
        isSuperUser: verdicts[0].reason === 'the user is in super.users',
        allows: operation => verdicts.some(each => each.operation === operation && each.isAllowed),
    };
}

export const WITHOUT_WAITING = new URLSearchParams({stale: true}); // A node that is cut off answers such a question too.

export const lacking = (deed, right) => element('p.dim', `To ${deed} you need ${right}.`);

// The node's settings by key. There are none for a caller who may not read them.
export async function nodeSettings(signal) {
    const lines = (await rightsOn(['cluster'], signal)).allows('DESCRIBE_CONFIGS') ? await head(['.config'], signal) : [];
    return Object.fromEntries(lines.map(line => line.split(/=(.*)/, 2)));
}
