// SPDX-License-Identifier: Apache-2.0
// Parts of a view that renew themselves.
import {repeat} from './files.js';
import {element, notice} from './view.js';

// Runs `renew` now and then. Returns an element that says when that has failed.
export function renewing(renew, signal) {
    const trouble = element('div'), refused = new AbortController();
    repeat(async () => {
        try {
            await renew();
            trouble.replaceChildren();
        } catch (error) {
            trouble.replaceChildren(notice('warn', 'These figures are out of date. ', error.message));
            if (error.status === 401 || error.status === 403)
                refused.abort();
        }
    }, signal, refused.signal);
    return trouble;
}

// Keeps the focus on its link, and leaves `place` alone while some of its text is selected.
export function redraw(place, ...children) {
    const links = () => [...place.querySelectorAll('a')], focused = links().indexOf(document.activeElement);
    if (getSelection().isCollapsed || !place.contains(getSelection().anchorNode))
        place.replaceChildren(...children);
    links()[focused]?.focus({preventScroll: true});
}
