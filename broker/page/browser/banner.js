// SPDX-License-Identifier: Apache-2.0
// The banner above every view, while the cluster needs attention or the node does not answer.
import {head, repeat} from './files.js';
import {WITHOUT_WAITING, rightsOn} from './rights.js';
import {button, element} from './view.js';

const LINES_SHOWN = 3, ANSWER_MS = 15000;

// The rights are asked first, because each refused read would be a line in the audit.
async function healthLines() {
    const signal = AbortSignal.timeout(ANSWER_MS);
    const lines = (await rightsOn(['cluster', WITHOUT_WAITING], signal)).allows('DESCRIBE') ? await head(['.health'], signal) : [];
    return /^ok\b/.test(lines[0]) ? [] : lines;
}

export function watchHealth(place) {
    const watching = new AbortController();
    let shown, showsAll = false;
    function draw(tone, title, lines) {
        if (shown === lines.join('\n'))
            return; // A screen reader would read the same banner again.
        shown = lines.join('\n');
        const items = lines.map((line, i) => element('li', {hidden: !showsAll && i >= LINES_SHOWN}, line));
        const more = items.at(-1)?.hidden && button(`Show ${lines.length - LINES_SHOWN} more`, () => {
            showsAll = true;
            items.forEach(item => item.hidden = false);
            more.remove();
        });
        place.replaceChildren(lines.length === 0 ? '' : element(`div.notice.${tone}`, element('b', title), element('ul', items), more));
    }
    async function look() {
        try {
            draw('bad', 'Needs attention', await healthLines());
        } catch (error) {
            if (error.status !== 401)
                return draw('warn', 'The health is not known', [error.message]);
            watching.abort(); // The browser would ask for a password each time.
            draw('warn', 'Your login has ended', ['Reload the page to log in again.']);
        }
    }
    look().then(() => repeat(look, watching.signal));
}
