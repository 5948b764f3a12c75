// What the graphs of a page share: the time range, the cursor and the cluster's events.
import * as api from './api.js';
import { eventList, groupEvents } from './chart-events.js';
import { chart } from './chart.js';
import { isReachable } from './cluster.js';
import { fill, h } from './dom.js';
import * as format from './format.js';
import { rangePicker } from './range-picker.js';
import { BadRange, boundsOf, nearestRange, NODE_HISTORY, rangeOf, rangeQuery } from './time-range.js';
import { notice } from './widgets.js';

const POLL_MS = 5000;
const SLOWEST_POLL_MS = 60000;
const STORED_AFTER_MS = 15000; // by then, every node has stored the figures and the events of a time
const EVENTS_KEPT_MS = 7 * 86400000;

// The last point of an axis that the nodes have stored. A fixed range can end in the future.
function lastStoredPoint({ start_ms: startMs, step_s: stepS, points }, nowMs) {
  return Math.max(0, Math.min(points - 1, Math.floor((nowMs - STORED_AFTER_MS - startMs) / 1000 / stepS)));
}

// Says why the events of a range are incomplete, if they are.
function eventsNote({ truncated, from_ms: fromMs }, nowMs) {
  if (truncated) return 'Only the newest events are shown. Zoom in for the others.';
  return fromMs < nowMs - EVENTS_KEPT_MS - SLOWEST_POLL_MS && 'Nodes keep events for only a week.';
}

// Makes a chart of each of the options. load(range) asks for the figures, and returns {axis, missing, draw}: the
// times of the answer as in GET history, the nodes that it lacks, and a function that shows it. It returns
// nothing if there is no answer. source limits the range, and pauseMs() is the least time between two loads.
// Returns {charts, ranges, summary, refresh}; ranges chooses the time range, and summary belongs above the charts.
export function timeline(page, options, load, { source = NODE_HISTORY, pauseMs = () => 0 } = {}) {
  const nowMs = () => page.overview().now_ms;
  const reachable = () => page.overview().nodes.filter(isReachable).map(({ address }) => address);
  const choose = (chosen) => page.pushRange(rangeQuery(chosen));
  const zoom = (fromMs, toMs) => choose(nearestRange(fromMs, toMs, source, nowMs()));
  const charts = options.map((one) => chart(one, (point, anchor) => charts.forEach((c) => c.setPoint(point, anchor)), zoom));
  const ranges = rangePicker(source, nowMs, choose);
  const summary = h('div.stack.tight', { hidden: true });
  let range = null; // also null if the address has a bad one
  let events = [], dueMs = 0, refreshes = 0;
  let finalFor = null; // the nodes that have given all their figures of a past range

  function showSummary(...content) {
    fill(summary, content);
    summary.hidden = !summary.hasChildNodes();
  }

  // Shows what belongs to the axis that the charts have just drawn.
  function annotate(axis, note) {
    const groups = groupEvents(events, axis);
    charts.forEach((c) => c.annotate(groups, range.name ? null : lastStoredPoint(axis, nowMs())));
    const step = !range.name && `A fixed time range, with a point for every ${format.step(axis.step_s)}.`;
    showSummary(eventList(groups, zoom), (step || note) && h('small', [step, note].filter(Boolean).join(' ')));
  }

  const poll = page.poll(async () => {
    if (!range || performance.now() < dueMs || finalFor === String(reachable())) return;
    const [asked, nodes, [fromMs, toMs]] = [refreshes, reachable(), boundsOf(range, nowMs())];
    const isPast = toMs + STORED_AFTER_MS < nowMs();
    const loaded = await load(range);
    if (!loaded || refreshes !== asked) return;
    const { axis, missing, draw } = loaded;
    draw();
    page.root.dataset.graphs = 'shown';
    annotate(axis);
    const axisEndMs = axis.start_ms + 1000 * axis.step_s * axis.points;
    const answer = await api.get('events', range.name ? { from_ms: fromMs } : { from_ms: axis.start_ms, to_ms: axisEndMs });
    if (refreshes !== asked) return;
    ({ events } = answer);
    annotate(axis, eventsNote(answer, nowMs()));
    // A past range changes only if other nodes answer. One that ends now gets a new point after each step.
    const isComplete = ![...missing, ...answer.missing].some(({ address }) => nodes.includes(address));
    finalFor = isPast && isComplete ? String(nodes) : null;
    const stepMs = isPast ? SLOWEST_POLL_MS : Math.min(SLOWEST_POLL_MS, 1000 * axis.step_s / source.loadsPerStep);
    dueMs = finalFor ? 0 : performance.now() + Math.max(pauseMs(), stepMs) - POLL_MS;
  }, POLL_MS);

  function refresh() {
    [dueMs, finalFor] = [0, null];
    refreshes++;
    poll();
  }

  // The style sheet fades the charts until they show the new range, and hides them if it is bad.
  function readAddress() {
    try {
      range = rangeOf(page.query, source, nowMs());
      if (page.root.dataset.graphs === 'refused') showSummary();
    } catch (error) {
      if (!(error instanceof BadRange)) throw error;
      range = null;
      showSummary(notice('critical', error.message, ' Choose another time range above.'));
    }
    page.root.dataset.graphs = range ? 'loading' : 'refused';
    ranges.setRange(range);
    charts.forEach((c) => c.setPoint(null));
    refresh();
  }
  page.onOverview(() => {
    page.onRange(readAddress);
    readAddress();
  }, { once: true });
  return { charts, ranges, summary, refresh };
}
