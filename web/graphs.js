// The live graphs of the cluster, a data center or a node.
import * as api from './api.js';
import { missingNote } from './cluster.js';
import { fill, h } from './dom.js';
import * as format from './format.js';
import { historyParams } from './time-range.js';
import { timeline } from './timeline.js';

export const line = (series, label, color = 'series-0', area = false) => ({ series, label, color, area });
const latency = (title, kind) => ({
  title, show: format.micros, least: 100, none: `No ${kind}s`,
  lines: [line(`${kind}_p50_us`, 'p50', 'series-0', true), line(`${kind}_p99_us`, 'p99', 'series-2')],
});

const CHARTS = [
  { title: 'Requests', show: format.rate, least: 2,
    lines: [line('reads_per_s', 'Reads', 'series-0', true), line('writes_per_s', 'Writes', 'series-1', true)] },
  latency('Read latency', 'read'),
  latency('Write latency', 'write'),
  { title: 'Errors', show: format.rate, least: 1, lines: [line('errors_per_s', 'Failed requests', 'critical', true)] },
  { title: 'Cluster health', show: format.number, least: 2,
    lines: [line('nodes_up', 'Nodes up', 'ok', true), line('nodes_down', 'Down', 'critical', true)] },
  { title: 'Storage capacity', show: format.bytes, least: 1024, base: 1024,
    lines: [line('load_bytes', 'Data', 'series-0', true), line('disk_used_bytes', 'Used', 'series-1', true),
      line('disk_total_bytes', 'Total', 'muted')] },
  { title: 'Disk utilization', show: format.percent, least: 1, lines: [line('disk_utilization', 'Busy', 'series-0', true)] },
  { title: 'Process CPU time', show: format.percent, least: 0.02, lines: [line('process_cpu_cores', 'Of one core', 'series-0', true)] },
  { title: 'Machine CPU utilization', show: format.percent, least: 1, lines: [line('cpu_utilization', 'Busy', 'series-0', true)] },
  { title: 'System load', show: format.number, least: 1, lines: [line('load_average', 'Load average', 'series-0', true)] },
  { title: 'Block cache hit rate', show: format.percent, least: 1, none: 'No lookups recorded',
    lines: [line('block_cache_hit_rate', 'Hits', 'series-0', true)] },
];

// Whether, in an answer of GET history, a node ran without recording a series that every node of this release records.
export const lacksSeries = ({ series }, name) => series.nodes_up.some((up, i) => up !== null && series[name][i] === null);

// scope() returns the parameters of GET history that select nodes. control stands beside the ranges.
// Returns the element, which has the method refresh().
export function graphs(page, scope, control) {
  const note = h('div.notes');
  const { charts, ranges, summary, refresh } = timeline(page, CHARTS, async (range) => {
    const history = await api.get('history', { ...historyParams(range), ...scope() });
    return { axis: history, missing: history.missing, draw() {
      charts.forEach((c) => c.setHistory(history));
      fill(note, missingNote(page, history.missing), lacksSeries(history, 'process_cpu_cores')
        && h('p.muted', 'An earlier release did not record the process CPU time and the block cache hit rate, so these have a gap.'));
    } };
  });
  return Object.assign(h('div.stack', h('div.heading.controls', control, ranges), summary, note, h('div.charts', charts)), { refresh });
}
