// Graphs with a line for each node: #/investigate.
import * as api from './api.js';
import { groupBy, isReachable, missingNote } from './cluster.js';
import { fill, h } from './dom.js';
import * as format from './format.js';
import { lacksSeries } from './graphs.js';
import { historyParams } from './time-range.js';
import { timeline } from './timeline.js';
import { heading, nodeSelect, options, select } from './widgets.js';

const COLORS = ['series-0', 'series-3', 'series-1', 'series-4', 'series-2', 'series-5'];
const PARALLEL_REQUESTS = 4;
const PAUSE_PER_NODE_MS = 500; // a large cluster is asked less often

const bytes = { show: format.bytes, least: 1024, base: 1024 };
const byteRate = { ...bytes, show: format.byteRate };
const count = { show: format.number, least: 2 };
const rate = { show: format.rate, least: 2 };
const share = { show: format.percent, least: 1 };
const time = { show: format.micros, least: 100 };

// For each topic: [title, series, unit, text of a graph without data].
const TOPICS = {
  Requests: [
    ['Reads', 'reads_per_s', rate], ['Writes', 'writes_per_s', rate], ['Failed requests', 'errors_per_s', rate],
    ['Read latency, p99', 'read_p99_us', time, 'No reads'], ['Write latency, p99', 'write_p99_us', time, 'No writes']],
  CPU: [
    ['Process CPU time', 'process_cpu_cores', { ...share, least: 0.02 }],
    ['Machine CPU utilization', 'cpu_utilization', share], ['System load', 'load_average', { ...count, least: 1 }]],
  Memory: [
    ['Resident memory', 'resident_bytes', bytes], ['Memtables', 'memtable_bytes', bytes],
    ['Request memory', 'request_memory_bytes', bytes]],
  Caches: [
    ['Size of all caches', 'cache_bytes', bytes], ['Block cache hit rate', 'block_cache_hit_rate', share, 'No lookups recorded'],
    ['Key cache hit rate', 'key_cache_hit_rate', share, 'No lookups'], ['Row cache hit rate', 'row_cache_hit_rate', share, 'No lookups']],
  Compaction: [
    ['Pending compactions', 'pending_compactions', count], ['Data compacted', 'compacted_bytes_per_s', byteRate],
    ['Pending flushes', 'pending_flushes', count]],
  Hints: [
    ['Hint backlog', 'hint_bytes', bytes], ['Hints stored', 'hints_stored_per_s', rate],
    ['Hints delivered', 'hints_delivered_per_s', rate]],
  Queues: [
    ['Requests in flight', 'active_requests', count], ['Requests waiting for memory', 'requests_waiting_for_memory', count],
    ['Messages waiting for a reply', 'awaited_replies', count]],
  Disk: [
    ['Wait per disk read', 'disk_read_wait_us', time, 'No reads of a block device'],
    ['Wait per disk write', 'disk_write_wait_us', time, 'No writes to a block device'],
    ['Disk utilization', 'disk_utilization', share], ['Read from disk', 'disk_read_bytes_per_s', byteRate],
    ['Written to disk', 'disk_written_bytes_per_s', byteRate], ['Disk space used', 'disk_used_bytes', bytes]],
  Network: [
    ['Received', 'network_received_bytes_per_s', byteRate], ['Sent', 'network_sent_bytes_per_s', byteRate],
    ['Messages dropped or timed out', 'lost_messages_per_s', rate]],
};
const CHARTS = Object.entries(TOPICS).flatMap(([topic, charts]) => charts
  .map(([title, series, unit, none]) => ({ topic, title, series, none, lines: [], ...unit })));

// Asks for the history of each node, until isWanted() says that the visitor has moved on.
async function askEach(addresses, params, isWanted) {
  const [waiting, answers] = [[...addresses], []];
  await Promise.all(Array.from({ length: PARALLEL_REQUESTS }, async () => {
    while (waiting.length > 0 && isWanted()) answers.push(await api.get('history', { ...params, address: waiting.shift() }));
  }));
  return answers;
}

// One series of a node at the times of `axis`. An answer from an earlier moment ends before the axis does.
function aligned(answer, name, axis) {
  const values = answer?.step_s === axis.step_s ? answer.series[name] : [];
  const shift = (axis.start_ms - answer?.start_ms) / 1000 / axis.step_s;
  return Array.from({ length: axis.points }, (_, i) => values[i + shift] ?? null);
}

// A node has the same color in every choice of data center.
function linesOf(nodes, { datacenter, node: chosen }) {
  return groupBy(nodes, 'address').map(([address, [node]], i) => ({
    node, series: address, label: address, color: COLORS[i % COLORS.length], faint: Boolean(chosen) && address !== chosen,
  })).filter(({ node }) => !datacenter || node.datacenter === datacenter);
}

// Names the nodes that ran an earlier release in this time range. Release 0.6.0 recorded fewer figures than 0.7.0.
function olderNote(lines, histories) {
  const lacking = (name) => lines.map(({ label }) => label)
    .filter((address) => histories.has(address) && lacksSeries(histories.get(address), name));
  const older = lacking('process_cpu_cores');
  const graphs = lacking('resident_bytes').length > 0 ? 'Most graphs' : 'The process CPU time and the block cache hit rate';
  return older.length > 0 && h('p.muted', `${graphs} have a gap for ${older.length > 4 ? format.plural(older.length, 'node')
    : older.join(', ')}, because an earlier release did not record these figures.`);
}

function build(page) {
  const histories = new Map(); // the last answer of each node, so that its line stays when it goes down
  const notes = h('div.notes');
  const lines = () => linesOf(page.overview().nodes, page.query);

  function draw(axis, missing) {
    const shown = lines();
    charts.forEach((chart, i) => {
      const series = shown.map(({ label }) => [label, aligned(histories.get(label), CHARTS[i].series, axis)]);
      chart.setHistory({ ...axis, series: Object.fromEntries(series) }, shown);
    });
    fill(notes, missingNote(page, missing), olderNote(shown, histories));
  }
  async function load(range) {
    const before = { ...page.query };
    const isWanted = () => !page.signal.aborted && ['range', 'from', 'to'].every((name) => page.query[name] === before[name]);
    const nodes = lines().map(({ node }) => node);
    const asked = nodes.filter(isReachable).map(({ address }) => address);
    const answers = await askEach(asked.length > 0 ? asked : [page.overview().local], historyParams(range), isWanted);
    const missing = [...nodes.filter((node) => !isReachable(node)), ...answers.flatMap((answer) => answer.missing)];
    const axis = answers.at(-1);
    return isWanted() && { axis, missing, draw() {
      answers.forEach((answer) => answer.nodes.forEach((address) => histories.set(address, answer)));
      draw(axis, missing);
    } };
  }
  const { charts, ranges, summary, refresh } = timeline(page, CHARTS, load, { pauseMs: () => PAUSE_PER_NODE_MS * lines().length });

  const sections = Object.keys(TOPICS).map((topic) => [topic,
    h('div.stack.tight', h('h2.topic', topic), h('div.charts.by-node', charts.filter((_, i) => CHARTS[i].topic === topic)))]);
  const chosenTopic = () => (Object.hasOwn(TOPICS, page.query.topic) ? page.query.topic : '');
  const showTopic = () => sections.forEach(([topic, section]) => { section.hidden = ![topic, ''].includes(chosenTopic()); });
  const topics = select('Topic', [['', 'All topics'], ...Object.keys(TOPICS)], chosenTopic(), (topic) => {
    page.setQuery({ topic });
    showTopic();
  });
  const datacenters = select('Data center', [], '', (datacenter) => {
    page.setQuery({ datacenter });
    refresh();
  });
  page.onOverview(({ nodes }) => {
    const names = groupBy(nodes, 'datacenter').map(([name]) => name);
    fill(datacenters, options([['', 'All data centers'], ...names], page.query.datacenter ?? ''));
    datacenters.hidden = names.length < 2 && !page.query.datacenter;
  });
  showTopic();
  page.root.append(heading('Investigate', topics, datacenters, nodeSelect(page, 'Highlight a node', refresh)),
    h('div.heading.controls', h('small', 'Drag across a graph to zoom in.'), ranges), summary, notes, ...sections.map(([, section]) => section));
}

export default function investigate(page) {
  page.onOverview(() => build(page), { once: true });
}
