// The activity page's view of background work: what runs, what has failed and what has finished.
import * as api from './api.js';
import { h } from './dom.js';
import * as format from './format.js';
import { table } from './table.js';
import { badge, button, card, dialog, meter } from './widgets.js';

const TASKS = { compaction: 'Compaction', flush: 'Flush', stream: 'Streaming', repair: 'Repair', hints: 'Hints' };

// ---- rows, from one node's answer to GET activity ----

const ofBytes = (done, total) => ({ share: total ? Math.min(1, done / total) : 0, detail: `${format.bytes(done)} of ${format.bytes(Math.max(done, total))}` });
const repairName = (repair) => `Repair #${repair.number} of ${repair.keyspace}`;
const repairRows = (repair) => `${format.plural(repair.rows_compared, 'row')} compared, ${format.count(repair.rows_written)} written`;

function compactions({ active, pending }) {
  return [
    ...active.map((c) => ({
      task: c.text, subject: `${c.keyspace}.${c.index || c.table}`, ...ofBytes(c.done_bytes, c.total_bytes),
      stop: !c.type.endsWith('_BUILD') && ['compaction/stop', c.id],
    })),
    pending > 0 && { task: 'Compaction', subject: `About ${format.plural(pending, 'compaction')}`, waits: 'Pending' },
  ];
}

function streams(all) {
  return all.map((s) => ({
    task: `Streaming (${s.description.toLowerCase()})`, subject: `${s.table} ${s.sending ? 'to' : 'from'} ${s.peer}`,
    ...ofBytes(s.bytes, s.total_bytes),
  }));
}

function repairs({ repairs: all, automatic }) {
  return [
    ...all.filter((r) => r.state === 'running').map((r) => ({
      task: `Repair #${r.number}`, subject: r.keyspace, share: r.parts_done / r.parts, detail: repairRows(r), stop: ['repair/cancel', r.id],
    })),
    automatic && { task: 'Automatic repair', subject: `${automatic.keyspace}.${automatic.table}` },
  ];
}

function hints({ nodes, paused }) {
  return nodes.map(({ address, host_id: id, status, bytes, delivery, oldest_ms: oldestMs }) => ({
    task: 'Hints', subject: `For ${address || id}`,
    ...(delivery ? ofBytes(delivery.done_bytes, delivery.total_bytes) : {
      waits: (paused && 'Paused') || (status === 'DOWN' && 'Node is down') || 'Pending',
      detail: `${format.bytes(bytes)}, since ${format.time(oldestMs)}`,
    }),
  }));
}

const running = (answer) => [
  ...repairs(answer.repairs), ...streams(answer.netstats.streams), ...compactions(answer.compactionstats), ...hints(answer.hints),
].filter(Boolean);

function ended(answer, list, repairState) {
  return [...answer[list], ...answer.repairs.repairs.filter((r) => r.state === repairState).map((r) => (
    { task: 'repair', at_ms: r.ended_ms, text: `${repairName(r)}: ${r.error || repairRows(r)}` }))];
}

// ---- the view ----

export const rowsOf = (sources, list) => sources.flatMap(({ address, answer }) => list(answer).map((row) => ({ ...row, node: address })));
export const newestFirst = (rows) => rows.sort((a, b) => b.at_ms - a.at_ms);
export const TIME = { title: 'Time', value: (row) => row.at_ms, show: format.time };
export const NODE = { title: 'Node', value: (row) => row.node };
export const message = (title) => ({ title, show: (row) => h('div.message', row.text) });

function progress({ share, waits }) {
  if (waits) return badge('neutral', waits);
  return share === undefined ? badge('info', 'Running') : meter(share);
}

export function tasksView(page, refresh) {
  function stop({ task, subject, node, stop: [path, id] }) {
    dialog({
      title: `Stop this task on ${node}?`, content: h('p', `${task}: ${subject}`), label: 'Stop', danger: true,
      submit: () => api.post(path, { id, node }).then(refresh),
    });
  }
  const refused = page.session.refused.execute;
  const task = { title: 'Task', value: (row) => TASKS[row.task], minor: true };
  const now = table([
    { title: 'Task', value: (row) => row.task }, NODE, { title: 'Subject', value: (row) => row.subject },
    { title: 'Progress', show: progress }, { title: 'Amount', show: (row) => h('span.muted', row.detail), minor: true },
    { title: '', numeric: true, show: (row) => row.stop && button('Stop', () => stop(row), { class: 'small', disabled: Boolean(refused), title: refused }) },
  ], { none: 'No compaction, stream, repair or hint delivery is running.' });
  const failed = table([TIME, NODE, task, message('Reason')], { none: 'Nothing has failed since the nodes started.' });
  const finished = table([TIME, NODE, task, message('Result')], { none: 'Nothing has finished since the nodes started.' });
  return {
    path: 'activity',
    content: [card('Running', now), card('Failed', failed), card('Finished', finished)],
    show(sources) {
      const current = rowsOf(sources.filter((source) => !source.problem), running);
      now.setRows(current.sort((a, b) => Boolean(a.waits) - Boolean(b.waits)));
      failed.setRows(newestFirst(rowsOf(sources, (answer) => ended(answer, 'failed', 'failed'))));
      finished.setRows(newestFirst(rowsOf(sources, (answer) => ended(answer, 'finished', 'completed'))));
    },
  };
}
