// SPDX-License-Identifier: Apache-2.0
// Sends all matches of a search again. A report in the tab's storage is written before and after each request, so it survives a reload.
// It lists places as `sent`, `doubtful` or `unsent`.
// A duplicated tab has a copy of the report. So the right to send the rest is a ticket in the storage that all tabs share,
// and each change of the report replaces that ticket.
import {change, topicFile} from './files.js';
import {planOf} from './resend_plan.js';
import {button, confirmed, counted, element, field, form, input, notice, number, submit, table} from './view.js';

const FATES = {sent: 'Sent', doubtful: 'Perhaps sent', unsent: 'Not sent'};

let running = null; // A request goes on when the user leaves its view.

const isOutdated = report => Boolean(report?.ticket) && localStorage.getItem(report.ticket) === null;

// The words are those of fate_describe in fs/kinds/records/append_send.c.
const storedNothing = ({status, message}) => !/(are|may be) stored/.test(message) && (status < 500 || message.includes('nothing is stored'));

// Turns 0@4, 0@5, 0@6 and 0@9 into "Partition 0: 4–6, 9".
function rangesOf(places) {
    const partitions = {};
    for (const [partition, offset] of places.map(place => place.split('@').map(BigInt)).sort((a, b) => Number(a[1] - b[1]))) {
        const ranges = partitions[partition] ??= [];
        if (ranges.at(-1)?.at(-1) === offset - 1n)
            ranges.at(-1)[1] = offset;
        else
            ranges.push([offset]);
    }
    return Object.entries(partitions).map(([partition, ranges]) => `Partition ${partition}: ${ranges.map(range => range.join('–')).join(', ')}`).join('\n');
}

export class Resending {
    panel = element('div.resending');
    status = element('span');
    stop = button('Stop', () => this.work.abort());
    bar = element('div.status', {hidden: true}, this.status, this.stop);
    say = (...words) => this.status.replaceChildren(...words);

    constructor(name, signal) {
        this.storageKey = `resending ${location.pathname} ${name}`;
        signal.addEventListener('abort', () => this.work?.abort());
    }

    // A browser may forbid the storage. Records can then be read, but `save` fails before any is sent.
    load() {
        try {
            return JSON.parse(sessionStorage.getItem(this.storageKey));
        } catch {
            return null;
        }
    }

    // Returns false if another tab has taken the rest over.
    save(report) {
        const last = this.load(), ticket = report.unsent.length > 0 && `resending ${crypto.getRandomValues(new Uint32Array(4))}`;
        if (isOutdated(last))
            return false;
        if (ticket)
            localStorage.setItem(ticket, '');
        sessionStorage.setItem(this.storageKey, JSON.stringify({...report, ticket}));
        if (last?.ticket)
            localStorage.removeItem(last.ticket);
        return true;
    }

    // An open report comes first, because a new run would send its records a second time.
    async offer(path, conditions) {
        if (this.work)
            return;
        await this.showReport();
        const last = this.load();
        if (last && last.doubtful.length + last.unsent.length === 0 && JSON.stringify([last.order.path, last.order.conditions]) !== JSON.stringify([path, conditions])) {
            sessionStorage.removeItem(this.storageKey); // It is complete, and of another search.
        } else if (last) {
            this.panel.prepend(notice('warn', 'Close this report before you send again.'));
            return;
        }
        const target = input('topic', '', {placeholder: 'Empty: back to each one’s origin'});
        this.panel.replaceChildren(form([field('To the topic', target, 'grow'), submit('Count the matches')],
            ({topic}) => this.run({path, conditions, topic: topic.trim()})), this.bar);
        target.focus();
    }

    withdrawOffer() {
        if (!this.work && !this.load())
            this.panel.replaceChildren();
    }

    async run(order, earlier) {
        if (isOutdated(earlier))
            return this.showReport();
        const {signal} = this.work = new AbortController(), warn = event => event.preventDefault();
        this.say('Reading…');
        this.bar.hidden = false;
        try {
            const {batches, counts, warnings} = await planOf(order, earlier && new Set(earlier.unsent), this.say, signal).catch(error => {
                throw new Error(`${signal.aborted ? 'Stopped.' : error.message} Nothing ${earlier ? 'more ' : ''}was sent.`);
            });
            const places = batches.flatMap(batch => batch.places), records = counted(places.length, 'record');
            this.bar.hidden = true;
            if (signal.aborted || !await confirmed({title: `Send ${records} again?`, action: `Send ${records}`, losses: [
                table(['To the topic', '#Records'], counts), ...warnings.map(text => notice('warn', text)),
                'Each copy has the same key, value and headers, and a new time. It becomes the latest record of its key. The originals stay.']}))
                return;
            this.bar.hidden = false;
            addEventListener('beforeunload', warn);
            await (running = this.send(batches, earlier ?? {order, topics: counts.map(([topic]) => topic), sent: [], doubtful: [], unsent: places}, signal));
            await this.showReport();
        } finally {
            removeEventListener('beforeunload', warn);
            this.work.abort();
            this.work = null;
            this.say();
            this.bar.hidden = true;
        }
    }

    // A stop waits for the answer to the running request, and so leaves no doubt.
    async send(batches, report, signal) {
        const total = report.sent.length + report.doubtful.length + report.unsent.length;
        for (const {topic, partitions, places, body} of batches) {
            if (signal.aborted)
                return;
            const taken = new Set(places), unsent = report.unsent.filter(place => !taken.has(place));
            const movedTo = fate => ({...report, unsent, [fate]: report[fate].concat(places), reason: ''});
            this.say(element('progress', {max: total, value: report.sent.length}), ` Sent ${number(report.sent.length)} of ${counted(total, 'record')}…`);
            if (!this.save(movedTo('doubtful')))
                return;
            for (const partition of partitions) {
                try {
                    await change('POST', [topicFile(topic), '.json', partition], body);
                } catch (error) {
                    this.save({...partition === partitions[0] && storedNothing(error) ? report : movedTo('doubtful'), reason: error.message});
                    return;
                }
            }
            this.save(report = movedTo('sent'));
        }
    }

    async showReport() {
        await Promise.allSettled([running]);
        const report = this.load();
        if (!report)
            return;
        const {order, topics, sent, doubtful, unsent, reason} = report, open = doubtful.length + unsent.length;
        const close = button('Close the report', () => {
            if (this.work)
                return;
            sessionStorage.removeItem(this.storageKey);
            this.panel.replaceChildren();
        });
        this.panel.replaceChildren(element('div.report',
            isOutdated(report) && notice('bad', 'Another tab has gone on with these records, so this report is out of date. That tab says what was sent.'),
            notice(open > 0 ? 'warn' : 'good', `Sent ${number(sent.length)} of ${counted(sent.length + open, 'record')} to ${topics.join(', ')}. `, reason),
            element('p', `The search was: ${[...new URLSearchParams(order.conditions)].map(pair => pair.join(' ')).join(', ') || 'all records'}. The offsets are those of the originals.`),
            element('dl.card', Object.entries(FATES).filter(([fate]) => report[fate].length > 0).flatMap(
                ([fate, words]) => [element('dt', `${words}: ${number(report[fate].length)}`), element('dd', element('pre', rangesOf(report[fate])))])),
            doubtful.length > 0 && element('p', 'The node did not confirm the records under “Perhaps sent”. Look for them in their new topic: they are not sent a second time.')),
        form([unsent.length > 0 && !isOutdated(report) && submit('Send the rest'), close], () => this.run(order, this.load())), this.bar);
    }
}
