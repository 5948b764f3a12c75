// The page Activity: background work, operations, slow queries, clients and warnings, of all nodes or of one.
import * as api from './api.js';
import { fill, h, href, useStyle } from './dom.js';
import { followNodes } from './follow.js';
import * as format from './format.js';
import { table } from './table.js';
import { NODE, TIME, message, newestFirst, rowsOf, tasksView } from './tasks.js';
import { badge, button, card, checkbox, dialog, heading, meter, nodeSelect, segments, toast } from './widgets.js';

useStyle('activity.css');

// Entries with the same key are listed once, as the first of them, with their number in `times`.
function distinct(entries, keyOf) {
  return [...Map.groupBy(entries, keyOf).values()].map((same) => ({ ...same[0], times: same.length }));
}

// A view has the `path` of its endpoint, its `content`, and show() for the nodes' answers.

// Every node lists all operations of the cluster.
function operationsView(page, refresh) {
  function cancel({ id, title, leader }) {
    dialog({
      title: 'Cancel this operation?', content: h('p', `The ${title}, led by ${leader}.`), label: 'Cancel operation', danger: true,
      submit: () => api.post('operations/cancel', { id }).then((answer) => toast('info', `${answer.message}.`)).then(refresh),
    });
  }
  const refused = page.session.refused.execute;
  const operations = table([
    { title: 'Started', value: (row) => row.started_ms, show: format.time },
    { title: 'Operation', value: (row) => row.title }, { title: 'Leader', value: (row) => row.leader },
    { title: 'Progress', show: (row) => row.total > 0 && meter(Math.floor(100 * row.done / row.total) / 100) },
    { title: 'Status', show: (row) => h('div.message', row.status) },
    { title: '', numeric: true, show: (row) => row.cancellable && button('Cancel', () => cancel(row), { class: 'small', disabled: Boolean(refused), title: refused }) },
  ], { none: 'No backup, restore, restart or ring change is running.' });
  return {
    path: 'operations',
    content: card('Cluster-wide operations', operations),
    show: (sources) => operations.setRows(distinct(rowsOf(sources.filter((source) => !source.problem), (answer) => answer.operations), (row) => row.id)),
  };
}

function slowView(page, refresh, reopen) {
  const note = h('p.muted');
  const statement = (row) => h('div.message',
    row.statement_id ? h('a', { href: href(['queries', row.statement_id]) }, h('code', row.statement)) : h('code', row.statement), row.error && [' ', badge('critical', row.error)]);
  const queries = table([
    TIME, { ...NODE, title: 'Coordinator', minor: true },
    { title: 'Duration', value: (row) => row.took_us, show: format.micros, numeric: true },
    { title: 'Times', value: (row) => row.times, numeric: true, minor: true },
    { title: 'Statement', value: (row) => row.statement, show: (text, row) => statement(row) },
    { title: 'Keyspace', value: (row) => row.keyspace, minor: true },
    { title: 'Consistency', value: (row) => row.consistency, minor: true },
    { title: 'Client', value: (row) => `${row.user} at ${row.client}`, minor: true },
  ], { none: 'No slow queries.' });
  function onchange({ target }) {
    page.setQuery({ values: target.checked ? 'true' : '' });
    reopen();
  }
  return {
    path: page.query.values ? 'slowqueries/values' : 'slowqueries',
    content: card(['Slow queries', checkbox('Show values', { checked: Boolean(page.query.values), onchange })], note, queries),
    show(sources) {
      const limits = new Set(sources.map(({ answer }) => (answer.timeout_ms ? `${format.count(answer.timeout_ms)} ms` : 'off')));
      const total = sources.reduce((sum, { answer }) => sum + answer.total, 0);
      fill(note, limits.size > 0 && [`${format.plural(total, 'request')} took longer than `,
        h('a', { href: href(['settings'], { search: 'slow_query_log_timeout', node: page.query.node }) }, 'slow_query_log_timeout'),
        ` (${[...limits].join(', ')}). Each node keeps its last 100. A row shows the latest call of a statement.`]);
      const keyOf = (row) => (page.query.values ? row.keyspace + row.statement : row.statement_id ?? row.statement);
      queries.setRows(distinct(newestFirst(rowsOf(sources, (answer) => answer.queries)), keyOf));
    },
  };
}

function clientsView() {
  const known = (text) => (text === 'undefined' ? '' : text);
  const clients = table([
    { title: 'Client', value: (row) => row.address, show: (address, row) => [address, h('span.muted', ` port ${row.port}`)] }, NODE,
    { title: 'Role', value: (row) => row.user },
    { title: 'Keyspace', value: (row) => row.keyspace, minor: true },
    { title: 'Driver', value: (row) => `${known(row.driver_name)} ${known(row.driver_version)}`, minor: true },
    { title: 'Protocol', value: (row) => (row.protocol_version ? `v${row.protocol_version}` : format.MISSING), minor: true },
    { title: 'Encryption', value: (row) => row.tls || 'None', minor: true },
    { title: 'Requests', value: (row) => row.requests, show: format.count, numeric: true },
  ], { sort: 'Requests', none: 'No CQL client is connected.' });
  return {
    path: 'clients',
    content: card('CQL connections', clients),
    show: (sources) => clients.setRows(rowsOf(sources.filter((source) => !source.problem), (answer) => answer.clients)),
  };
}

function logView() {
  const lines = table([
    TIME, NODE,
    { title: 'Level', value: (row) => row.level, show: (level) => (level === 'ERROR' ? badge('critical', 'Error') : badge('warning', 'Warning')) },
    message('Message'), { title: 'Times', value: (row) => row.times, numeric: true, minor: true },
  ], { none: 'No warnings or errors since the nodes started.' });
  return {
    path: 'log',
    content: card('Recent warnings and errors', lines),
    show: (sources) => lines.setRows(newestFirst(rowsOf(sources, (answer) => distinct([...answer.errors, ...answer.warnings], (line) => line.text)))),
  };
}

const VIEWS = [
  ['tasks', 'Tasks', tasksView], ['operations', 'Operations', operationsView], ['slow', 'Slow queries', slowView],
  ['clients', 'Clients', clientsView], ['log', 'Warnings', logView],
];

export default function activityPage(page) {
  const body = h('div.stack.activity');
  const chosen = () => VIEWS.find(([name]) => name === page.query.view) || VIEWS[0];
  let life = new AbortController();

  function open() {
    life.abort();
    life = new AbortController();
    const view = chosen()[2](page, () => following.refresh(), open);
    body.classList.remove('unanswered');
    const following = followNodes(page, view.path, (sources) => {
      body.classList.toggle('unanswered', sources.length === 0);
      view.show(sources);
    }, life.signal);
    body.replaceChildren(following.element, ...[view.content].flat());
  }

  page.root.append(heading('Activity',
    segments('View', VIEWS, chosen()[0], (view) => {
      page.setQuery({ view });
      open();
    }),
    nodeSelect(page, 'All nodes', open)), body);
  open();
}
