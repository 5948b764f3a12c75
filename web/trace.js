// The trace of a statement, drawn as a timeline with a lane for each node.
import * as api from './api.js';
import { fill, h } from './dom.js';
import * as format from './format.js';
import { empty, notice } from './widgets.js';

const WAITS_MS = [100, 200, 400, 800, 1500, 3000, 5000];
const SERIES = 6;

async function select(statement) {
  return (await api.post('cql', { statement, page_size: 5000 })).rows;
}

// Nodes write a trace after the answer, and the coordinator's row comes last.
async function load(id) {
  for (const waitMs of WAITS_MS) {
    await new Promise((resolve) => { setTimeout(resolve, waitMs); });
    const [session] = await select(`SELECT coordinator, duration, toUnixTimestamp(started_at) FROM system_traces.sessions WHERE session_id = ${id}`);
    if (session) {
      const events = await select(`SELECT event_id, source, activity FROM system_traces.events WHERE session_id = ${id}`);
      return { coordinator: session[0], durationUs: Number(session[1]), startUs: 1000 * session[2], events };
    }
  }
  throw new Error('It was not written in time. The replicas of system_traces may be down.');
}

// Microseconds since 1970.
function timeOf(timeuuid) {
  const [low, middle, high] = timeuuid.split('-');
  return Number((BigInt(`0x${high.slice(1)}${middle}${low}`) - 0x01b21dd213814000n) / 10n);
}

// Clocks differ, and a node rounds the start of its part to a millisecond. If that puts a replica's
// events outside the coordinator's messages to and from it, they move to the middle between these.
function align(events, coordinator, replica) {
  const own = events.filter(({ node }) => node === replica);
  const messages = events.filter(({ node, activity }) => node === coordinator && activity.endsWith(`/${replica}`));
  if (!messages.length) return;
  const early = messages[0].us - own[0].us, late = messages.at(-1).us - own.at(-1).us;
  if (early <= 0 && (late >= 0 || messages.length === 1)) return;
  const shift = Math.max(early, (early + late) / 2);
  own.forEach((event) => { event.us += shift; });
}

function timeline({ coordinator, durationUs, startUs, events: rows }) {
  const events = rows.map(([id, node, activity]) => ({ node, activity, us: timeOf(id) - startUs }));
  const nodes = [...new Set([coordinator, ...events.map((event) => event.node)])];
  nodes.slice(1).forEach((replica) => align(events, coordinator, replica));
  events.sort((a, b) => a.us - b.us);
  const from = Math.min(0, ...events.map((event) => event.us));
  const span = Math.max(1, durationUs, ...events.map((event) => event.us)) - from;
  const place = (us) => `${100 * (us - from) / span}%`;
  const bar = (fromUs, toUs) => h('span.bar', { style: { left: place(fromUs), width: place(from + toUs - fromUs) } });
  const line = (node, label, us, ...marks) => h('div.step', { class: `series-${nodes.indexOf(node) % SERIES}` },
    h('span.label', label), h('span.time', format.micros(us)), h('span.lane', marks));

  const lane = (node) => {
    const own = events.filter((event) => event.node === node);
    const [first, last] = node === coordinator ? [0, durationUs] : [own[0].us, own.at(-1).us];
    return line(node, [h('strong', node), node === coordinator && h('span.muted', ' coordinator')], last - first,
      bar(first, last), own.map(({ us, activity }) => h('span.dot', { style: { left: place(us) }, title: activity })));
  };
  // A step's bar is the time since the previous step of its node.
  const previous = new Map([[coordinator, 0]]);
  const step = ({ node, activity, us }) => {
    const since = previous.has(node) ? previous.get(node) : us;
    previous.set(node, us);
    return line(node, [h('span.node', node), activity], us, bar(since, us));
  };
  return [
    h('div', { role: 'group', 'aria-label': 'Time on each node' }, nodes.map(lane)),
    h('div.events', { role: 'group', 'aria-label': 'Steps' }, events.map(step)),
    nodes.length > 1 && h('small', "A replica's position is an estimate, because each node uses its own clock."),
  ];
}

export function traceView(id) {
  const content = h('div.stack', empty('Waiting for the trace…'));
  load(id).then((trace) => fill(content, timeline(trace)),
    (error) => fill(content, notice('warning', `Cannot read the trace. ${error.message}`)));
  return h('section.stack.trace', { 'aria-label': 'Trace' }, h('div.heading', h('h2', 'Trace'), h('small.mono', id)), content);
}
