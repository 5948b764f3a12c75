// The page Backups: the cluster's backup settings, its backups, and a button that starts one.
import * as api from './api.js';
import { fill, h } from './dom.js';
import * as format from './format.js';
import { table } from './table.js';
import { badge, button, card, codeBlock, dialog, facts, field, heading, meter, notice } from './widgets.js';

const STATUS_MS = 2000;
const LIST_MS = 60000; // a listing asks the destination
const KINDS = { backup: 'Backup', restore: 'Restore', verify: 'Verification', delete: 'Deletion' };

function setUpCard() {
  return card('Backups are not set up',
    h('p', 'Add a directory that all nodes share, or an S3-compatible bucket, to cassandra.yaml on every node, and restart them.'),
    codeBlock('backup_destination: file:///mnt/backups/ilion\nbackup_schedule: daily\nbackup_retention: 7'));
}

function statusCard(status) {
  return card('Status',
    status.failure && notice('warning', status.failure),
    status.overdue && notice('warning', 'A backup is overdue.'),
    status.log_behind && notice('warning', 'This node is behind with its continuous backup.'),
    facts([
      ['Destination', status.destination, 'wide'],
      ['Last complete backup', format.time(status.succeeded_ms)],
      ['Schedule', status.schedule ?? 'None'],
      status.schedule && ['Next backup', format.time(status.next_ms)],
      ['Retention', status.retention ?? 'Keep all'],
      ['Commit log until', status.continuous ? format.time(status.log_until_ms) : 'Off'],
      ['Encryption', status.encrypted ? 'On' : 'Off'],
    ]));
}

function progress(job) {
  if (job.state !== 'running') return job.error ? badge('critical', 'Failed') : badge('ok', 'Succeeded');
  return job.total_bytes ? meter(job.bytes / job.total_bytes) : badge('info', 'Running');
}

function jobsTable() {
  return table([
    { title: 'Started', value: (job) => job.started_ms, show: format.time },
    { title: 'Job', value: (job) => `${KINDS[job.kind]} ${job.name ?? ''}` },
    { title: 'Progress', show: progress },
    { title: 'Message', show: (job) => h('div.wrap', job.error ?? job.lines.at(-1)), minor: true },
  ], { none: 'This node has led no backup or restore since it started.' });
}

function nodeCount({ error, nodes, missing_nodes: missing, incomplete_keyspaces: incomplete, exact }) {
  if (error) return h('span', { title: error }, badge('critical', 'Unreadable'));
  if (incomplete.length) return h('span', { title: `It lacks ranges of ${incomplete.join(', ')}` }, badge('warning', 'Incomplete'));
  if (exact === false) return badge('warning', 'Damaged');
  return missing.length ? h('span', { title: `Without ${missing.join(', ')}` }, `${nodes - missing.length} of ${nodes}`) : nodes;
}

function backupsTable() {
  return table([
    { title: 'Name', value: (backup) => backup.name },
    { title: 'Started', value: (backup) => backup.started_ms, show: format.time },
    { title: 'Duration', value: (backup) => (backup.finished_ms - backup.started_ms) / 1000, show: format.duration, numeric: true, minor: true },
    { title: 'Nodes', show: nodeCount, numeric: true },
    { title: 'Size', value: (backup) => backup.bytes, show: format.bytes, numeric: true },
    { title: 'Uploaded', value: (backup) => backup.uploaded_bytes, show: format.bytes, numeric: true, minor: true },
    { title: 'Points in time until', value: (backup) => backup.log_until_ms, show: format.time, minor: true },
    { title: 'Cluster', value: (backup) => backup.cluster, minor: true },
  ], { none: 'There are no backups.' });
}

function offerBackup(started) {
  dialog({
    title: 'Back up the cluster',
    content: [h('p', 'Every node flushes its tables, and uploads the SSTables that the destination lacks.'),
      field('Name', h('input', { name: 'name' }), 'Optional. The default is the time in UTC.')],
    label: 'Back up',
    submit: ({ name }) => api.post('backups/create', { name: name || null, wait: false }).then(started),
  });
}

export default function backupsPage(page) {
  const [tools, summary, lists] = [h('span'), h('div'), h('div.stack')];
  const [jobs, backups] = [jobsTable(), backupsTable()];
  let refreshList, listedFor;
  const refresh = page.poll(async () => {
    const status = await api.get('backups/status');
    fill(summary, status.destination ? statusCard(status) : setUpCard());
    if (!status.destination) return;
    jobs.setRows(status.jobs.filter((job) => job.state !== 'succeeded' || job.lines.length));
    const changes = `${status.succeeded_ms} ${status.jobs.find((job) => job.state !== 'running')?.number}`;
    if (!refreshList) {
      fill(tools, button('Back up now', () => offerBackup(refresh), { class: 'primary' }));
      fill(lists, card('Backups in the destination', backups), card('Jobs of this node', jobs));
      refreshList = page.poll(async () => backups.setRows((await api.get('backups')).backups.reverse()), LIST_MS);
    } else if (changes !== listedFor) {
      refreshList();
    }
    listedFor = changes;
  }, STATUS_MS);
  page.root.append(heading('Backups', tools), summary, lists);
}
