// The problems and events of the last week: #/history.
import * as api from './api.js';
import { missingNote, nodeLink } from './cluster.js';
import { fill, h, href } from './dom.js';
import * as format from './format.js';
import { levelBadge, reasonDetails } from './reason.js';
import { table } from './table.js';
import { rangeQuery } from './time-range.js';
import { card, heading, notice, search, segments } from './widgets.js';

const HOUR_MS = 3600000;
const SPANS_MS = { '1h': HOUR_MS, '6h': 6 * HOUR_MS, '1d': 24 * HOUR_MS, '1w': 168 * HOUR_MS };
const POLL_MS = 10000;

const spanOf = ({ range }) => (Object.hasOwn(SPANS_MS, range) ? range : '1d');
const times = ({ count }) => (count > 1 ? `${format.count(count)} times` : '');

// The span lies around the chosen moment. Without one, it ends now.
function periodOf(query, nowMs) {
  const [span, at] = [SPANS_MS[spanOf(query)], Number(query.at)];
  return at > span ? { from_ms: Math.round(at - span / 2), to_ms: Math.round(at + span / 2) } : { from_ms: nowMs - span };
}

// A time that leads to the graphs of the hour around it.
function timeLink(ms) {
  const query = rangeQuery({ fromMs: ms - HOUR_MS / 2, toMs: ms + HOUR_MS / 2 });
  return h('a', { href: href(['investigate'], query), title: 'Show the graphs of this time' }, format.time(ms));
}

function whenCell(finding) {
  const end = finding.ongoing ? 'until now' : `until ${format.time(finding.end_ms)}`;
  return h('div.when', timeLink(finding.begin_ms), h('small', end), h('small', times(finding)));
}

const NODES = { title: 'Nodes', minor: true, show: ({ nodes }) => h('div.tools', nodes.slice(0, 4).map(nodeLink)) };

const FINDINGS = [
  { title: 'When', show: whenCell },
  { title: 'Level', minor: true, show: ({ level }) => levelBadge(level) },
  { title: 'Problem', show: (finding) => h('div.story', h('strong', finding.text), reasonDetails(finding)) },
  NODES,
];

const EVENTS = [
  { title: 'When', show: (event) => h('div.when', timeLink(event.begin_ms)) },
  { title: 'Event',
    show: (event) => h('div.story', event.text, event.count > 1 && h('small', ` ${times(event)}, until ${format.time(event.end_ms)}`)) },
  NODES,
];

export default function historyPage(page) {
  const findings = table(FINDINGS, { portion: 20, none: 'Nothing needed attention in this period.' });
  const events = table(EVENTS, { none: 'No event was recorded in this period.' });
  const notes = h('div');
  let answer = null;

  function render() {
    if (!answer) return;
    const words = (page.query.search ?? '').toLowerCase();
    const shown = (entries) => entries.filter((entry) => `${entry.kind} ${entry.text} ${entry.nodes}`.toLowerCase().includes(words)).reverse();
    findings.setRows(shown(answer.findings));
    events.setRows(shown(answer.events));
    fill(notes, answer.truncated && notice('info', 'Only the newest entries are listed. Choose a shorter period for the others.'),
      answer.missing.length > 0 && missingNote(page, answer.missing));
  }

  const refresh = page.poll(async () => {
    answer = await api.get('events', periodOf(page.query, page.overview()?.now_ms ?? Date.now()));
    render();
  }, POLL_MS);
  function change(query) {
    page.setQuery(query);
    refresh();
  }

  const moment = h('input', { type: 'datetime-local', 'aria-label': 'Around this time', title: 'Around this time',
    value: page.query.at && format.localInput(Number(page.query.at)).slice(0, 16),
    onchange: ({ target }) => change({ at: target.value ? new Date(target.value).getTime() : null }) });
  const filter = search('Search the history', page.query.search, (words) => {
    page.setQuery({ search: words });
    render();
  });
  page.root.append(
    heading('History', filter, moment,
      segments('Time range', Object.keys(SPANS_MS).map((name) => [name, name]), spanOf(page.query), (range) => change({ range }))),
    notes, card('Problems', findings), card('Events', events));
}
