// The graphs of one table, added up from the last hour of each node.
import { h } from './dom.js';
import * as format from './format.js';
import { line } from './graphs.js';
import { askNodes } from './replicas.js';
import { boundsOf } from './time-range.js';
import { timeline } from './timeline.js';

const TABLE_HISTORY = {
  names: ['5m', '15m', '1h'], longestMs: 3600000, keptMs: 3600000, loadsPerStep: 3,
  kept: "Nodes keep a table's figures for one hour. The page Investigate has older figures of whole nodes.",
};

const CHARTS = [
  { title: 'Local requests', show: format.rate, least: 2,
    lines: [line('reads', 'Reads', 'series-0', true), line('writes', 'Writes', 'series-1', true)] },
  { title: 'Mean local latency', show: format.micros, least: 100, none: 'No requests',
    lines: [line('readLatency', 'Reads', 'series-0', true), line('writeLatency', 'Writes', 'series-1', true)] },
  { title: 'Tombstones per read', show: format.number, least: 2, none: 'No reads',
    lines: [line('tombstones', 'Mean', 'series-0', true), line('maxTombstones', 'Highest', 'series-2')] },
  { title: 'SSTables per read', show: format.number, least: 2, none: 'No reads',
    lines: [line('sstables', 'Mean', 'series-0', true)] },
  { title: 'Slow queries', show: format.rate, least: 1, lines: [line('slow', 'Slow queries', 'critical', true)] },
];

// One point of every series, from the nodes that ran at that time. A node's last step is incomplete.
function pointAt(answers, ms) {
  const parts = answers.map(({ start_ms: startMs, end_ms: endMs, step_s: stepS, series }) => ({
    series, i: (ms - startMs) / 1000 / stepS, seconds: Math.max(1, Math.min(stepS, (endMs - ms) / 1000)),
  })).filter(({ series, i }) => i in series.reads);
  const add = (value) => (parts.length ? parts.reduce((sum, part) => sum + value(part), 0) : null);
  const total = (name) => add(({ series, i }) => series[name][i]);
  const rate = (name) => add(({ series, i, seconds }) => series[name][i] / seconds);
  const mean = (name, of) => (total(of) ? total(name) / total(of) : null);
  return {
    reads: rate('reads'), writes: rate('writes'), slow: rate('slow_queries'),
    readLatency: mean('read_us', 'reads'), writeLatency: mean('write_us', 'writes'),
    tombstones: mean('tombstones_read', 'reads'), sstables: mean('sstables_read', 'reads'),
    maxTombstones: total('reads') ? Math.max(...parts.map(({ series, i }) => series.max_tombstones[i])) : null,
  };
}

// In the form of an answer of GET history.
function merge(answers, range) {
  const stepS = answers[0].step_s, stepMs = 1000 * stepS;
  const [fromMs, toMs] = boundsOf(range, Math.max(...answers.map((answer) => answer.end_ms)));
  const startMs = Math.floor(fromMs / stepMs) * stepMs;
  const points = Array.from({ length: Math.ceil((toMs - startMs) / stepMs) }, (_, i) => pointAt(answers, startMs + i * stepMs));
  const series = Object.keys(points[0]).map((name) => [name, points.map((point) => point[name])]);
  return { start_ms: startMs, step_s: stepS, points: points.length, series: Object.fromEntries(series) };
}

// The graphs of the table that params names, with their controls.
export function tableGraphs(page, params) {
  const { charts, ranges, summary } = timeline(page, CHARTS, async (range) => {
    // The page itself reports a missing table and nodes that do not answer.
    const { answers, missing } = await askNodes(page, 'tablehistory', params).catch(() => ({ answers: [] }));
    if (answers.length === 0) return null;
    const history = merge(answers.map(({ answer }) => answer), range);
    return { axis: history, missing, draw: () => charts.forEach((c) => c.setHistory(history)) };
  }, { source: TABLE_HISTORY });
  return h('div.stack', h('div.heading.controls', h('small', 'Each replica counts its own reads and writes.'), ranges),
    summary, h('div.charts', charts));
}
