// The cluster's events: as numbered flags on the time axis of a chart, and as a list with the same numbers.
import { h, href } from './dom.js';
import * as format from './format.js';
import { button } from './widgets.js';

// As shares of the axis.
const FLAG_WIDTH = 0.09; // events that are closer together share a flag
const LABEL_WIDTH = 0.45;
const NEAR = 0.02;
const LISTED_MAX = 5;

// [tone, label] of each kind, the most urgent first.
const KINDS = new Map([
  ['node_down', ['critical', 'Node down']], ['node_stopped', ['critical', 'Node stopped']], ['truncate', ['warning', 'Truncate']],
  ['ring_change', ['warning', 'Ring change']], ['node_added', ['warning', 'Node added']],
  ['node_removed', ['warning', 'Node removed']], ['node_started', ['ok', 'Node started']], ['node_up', ['ok', 'Node up']],
  ['schema_change', ['info', 'Schema']], ['setting_change', ['info', 'Setting']], ['operation', ['neutral', 'Operation']],
  ['healing', ['neutral', 'Fetching rows']], ['node_mode', ['neutral', 'Node mode']], ['request', ['neutral', 'Command']],
]);
const RANKS = new Map([...KINDS.keys()].map((kind, i) => [kind, i]));
const byUrgency = (a, b) => (RANKS.get(a.kind) ?? RANKS.size) - (RANKS.get(b.kind) ?? RANKS.size);
const byTime = (a, b) => a.ms - b.ms;
const tone = ({ kind }) => KINDS.get(kind)?.[0] ?? 'neutral';
const label = ({ kind }) => KINDS.get(kind)?.[1] ?? 'Event';
const percent = (share) => `${100 * share}%`;

// The events in the time of an axis, in order, each with `share` from 0 to 1 of the axis.
// Of an event that recurred, only the first and the last time are known.
function placeEvents(events, { start_ms: startMs, step_s: stepS, points }) {
  return events.flatMap((event) => (event.count > 1 ? [event.begin_ms, event.end_ms] : [event.begin_ms])
    .map((ms) => ({ ...event, ms, point: Math.floor((ms - startMs) / 1000 / stepS) })))
    .filter(({ point }) => point >= 0 && point < points)
    .map((event) => ({ ...event, share: event.point / (points - 1) }))
    .sort(byTime);
}

// The events of an axis, as [{share, events}] from left to right. A group stands at its most urgent event,
// which is its first, and no two groups are so close that their flags overlap.
export function groupEvents(events, axis) {
  const groups = [];
  for (const event of placeEvents(events, axis).sort(byUrgency)) {
    const distance = ({ share }) => Math.abs(share - event.share);
    const [nearest] = groups.filter((group) => distance(group) < FLAG_WIDTH).sort((a, b) => distance(a) - distance(b));
    if (nearest) nearest.events.push(event);
    else groups.push({ share: event.share, events: [event] });
  }
  return groups.sort((a, b) => a.share - b.share);
}

// A flag has its group's number and, if there is room, a label. Flags alternate between two rows, which leaves
// each the room up to the next but one. The label stands before the number if there is more room.
function flag({ share, events }, i, groups) {
  const after = Math.min(LABEL_WIDTH, (groups[i + 2]?.share ?? 1 + FLAG_WIDTH / 2) - share);
  const before = Math.min(LABEL_WIDTH, share - (i >= 2 ? groups[i - 2].share + LABEL_WIDTH : 0));
  const style = before > after ? { right: percent(1 - share), width: percent(before), flexDirection: 'row-reverse' }
    : { left: percent(share), width: percent(after) };
  return h('div.flag', { class: `${tone(events[0])} ${i % 2 ? 'upper' : ''}`, style }, h('b', i + 1),
    h('span', label(events[0]), events.length > 1 && ` +${events.length - 1}`));
}

// A flag for each group, and a marker for each hundredth of the axis that has events.
export function eventMarkers(groups) {
  const events = groups.flatMap((group) => group.events).sort(byUrgency).reverse();
  const byPlace = new Map(events.map((event) => [Math.round(100 * event.share), event]));
  return [[...byPlace.values()].map((event) => h('i', { class: tone(event), style: { left: percent(event.share) } })),
    groups.map(flag)];
}

// The first few of some events, in the order of their times, as the items of a list.
function items(events, showTime) {
  return events.slice(0, LISTED_MAX).sort(byTime)
    .map((event) => h('li', { class: tone(event) }, h('span.muted', showTime(event.ms)), ' ', event.text));
}

// The events near a share of the axis, as the items of a list.
export function eventItems(groups, share) {
  const near = groups.flatMap(({ events }) => events).filter((event) => Math.abs(event.share - share) <= NEAR).sort(byUrgency);
  return [items(near, format.clock), near.length > LISTED_MAX && h('li.neutral.muted', `${near.length - LISTED_MAX} more`)];
}

// The text of each group under its number, which is a button that calls zoom(fromMs, toMs) for the group's time.
export function eventList(groups, zoom) {
  const entry = ({ events }, i) => {
    const times = events.map(({ ms }) => ms);
    const [firstMs, lastMs] = [Math.min(...times), Math.max(...times)];
    const marginMs = Math.max(120000, (lastMs - firstMs) / 4), title = `Zoom to the events of flag ${i + 1}`;
    const range = lastMs - firstMs < 3600000 ? '1h' : '1d';
    const more = events.length > LISTED_MAX && h('li.neutral',
      h('a', { href: href(['history'], { at: Math.round((firstMs + lastMs) / 2), range }) }, `${events.length - LISTED_MAX} more`));
    return h('li', button(i + 1, () => zoom(firstMs - marginMs, lastMs + marginMs), { class: tone(events[0]), title, 'aria-label': title }),
      h('ul', items(events, format.time), more));
  };
  return groups.length > 0 && h('ol.card.events', { 'aria-label': 'Events in this time range' }, groups.map(entry));
}
