// The buttons and dialogs that act on nodes. A toast follows each action, also on other pages.
import * as api from './api.js';
import { groupBy, isReachable } from './cluster.js';
import { h } from './dom.js';
import * as format from './format.js';
import { button, checkbox, dialog, errorText, field, notice, options, toast } from './widgets.js';

const REPAIR_POLL_MS = 1000;
const RESTART_POLL_MS = 1000;
const RESTART_PATIENCE_MS = 600000;

// ---- running ----

// The cause, without the list of token ranges that precedes it.
const repairFailure = (lines) => (lines.find((line) => /fail/i.test(line)) ?? lines.at(-1)).replace(/.* failed with error /, '');

async function repairKeyspace(params) {
  const { number } = await api.post('repair', params);
  while (number) { // 0: there is no other replica
    const { state, lines } = await api.get('repair', { node: params.node, number });
    if (state === 'failed') throw new Error(repairFailure(lines));
    if (state === 'completed') return;
    await new Promise((resolve) => setTimeout(resolve, REPAIR_POLL_MS));
  }
}

async function repair(params) {
  const keyspaces = params.keyspace ? [params.keyspace] : (await api.get('repairs', { node: params.node })).keyspaces;
  for (const keyspace of keyspaces) await repairKeyspace({ ...params, keyspace });
}

// Ends when a new process serves clients. The node may be the one that serves this page.
async function restart({ node }) {
  const { generation } = await api.get('info', { node });
  await api.post('restart', { node });
  for (const end = Date.now() + RESTART_PATIENCE_MS; Date.now() < end;) {
    await new Promise((resolve) => setTimeout(resolve, RESTART_POLL_MS));
    const info = await api.get('info', { node }).catch(() => null);
    if (info && info.generation !== generation && (info.native_active || info.thrift_active)) return;
  }
  throw new Error('The node has not returned after ten minutes. See its log');
}

// Runs step(address) for one node after the other. A failure on one node does not stop the rest.
async function runOn(page, addresses, title, step) {
  const show = toast('info');
  const failures = [];
  const warn = (event) => event.preventDefault(); // this tab starts the remaining steps
  addEventListener('beforeunload', warn);
  for (const [i, address] of addresses.entries()) {
    show('info', h('strong', title), ` is running on ${address}`,
      addresses.length > 1 && ` (${i + 1} of ${addresses.length})`, '…');
    await step(address).catch((error) => failures.push(
      h('p', addresses.length > 1 && `${address}: `, errorText(page, error), error.status === 0 && '. The action may still be running.')));
  }
  removeEventListener('beforeunload', warn);
  const where = addresses.length === 1 ? addresses[0] : format.plural(addresses.length, 'node');
  const failedOn = addresses.length === 1 ? where : `${failures.length} of ${where}`;
  if (failures.length) show('critical', h('strong', title), ` failed on ${failedOn}.`, failures);
  else show('ok', h('strong', title), ` completed on ${where}.`);
}

// Opens the dialog, or explains why the role may not act.
export function offer(page, options) {
  const refusal = page.session.refused.execute;
  if (!refusal) return dialog(options);
  dialog({ title: options.title, content: [notice('warning', refusal), page.session.logins && h('p.muted', 'Log in with a role that may act on nodes.')] });
}

// ---- maintenance ----

const snapshotTag = () => new Date().toISOString().slice(0, 19).replace('T', '-').replaceAll(':', '');

const MAINTENANCE = {
  flush: { label: 'Flush', text: 'Writes the memtables to disk as SSTables.' },
  compact: { label: 'Compact', text: 'Merges each table’s SSTables. This takes disk bandwidth, and up to the table’s size in free space.' },
  repair: { label: 'Repair', text: 'Compares the replicas and writes what each of them lacks. All replicas must be up.', run: repair },
  snapshot: { label: 'Snapshot', text: 'Flushes, then keeps hard links to the SSTables. They take disk space until the snapshot is cleared.',
    fields: () => field('Snapshot name', h('input', { name: 'tag', required: true, value: snapshotTag() })) },
  cleanup: { label: 'Cleanup', text: 'Drops the data of which a node is no longer a replica. Nodes do this by themselves after a ring change.' },
};

function keyspaceField() {
  const choice = h('select', { name: 'keyspace' }, options([['', 'All keyspaces']]));
  api.get('keyspaces').then(({ keyspaces }) => choice.append(...options(keyspaces.map(({ name }) => name))),
    (error) => choice.after(notice('warning', error.message)));
  return field('Keyspace', choice);
}

// target: {address, keyspace, table}. The dialog asks for the node and the keyspace if they are absent.
export function maintenanceDialog(page, name, target) {
  const { label, text, fields, run = (params) => api.post(name, params) } = MAINTENANCE[name];
  const all = groupBy(page.overview().nodes, 'address').map(([, [node]]) => node);
  const addresses = all.filter(isReachable).map((node) => node.address);
  const skipped = all.filter((node) => !isReachable(node)).map((node) => node.address);
  const titleFor = (keyspace) => [label, [keyspace, target.table].filter(Boolean).join('.')].filter(Boolean).join(' ');
  function submit({ address = target.address, keyspace = target.keyspace, tag }) {
    // When every node repairs, each needs to cover only its primary ranges.
    const primary = name === 'repair' && !address && skipped.length === 0;
    runOn(page, address ? [address] : addresses, titleFor(keyspace), (node) => run(
      { node, keyspace: keyspace || null, table: target.table, tag, primary_range: primary || null }));
  }
  offer(page, {
    title: titleFor(target.keyspace) + (target.address ? ` on ${target.address}` : ''),
    label,
    submit,
    content: [h('p.muted', text),
      !target.address && field('Nodes', h('select', { name: 'address' }, options([['', 'All nodes, one at a time'], ...addresses])),
        skipped.length > 0 && `These cannot be reached and are skipped: ${skipped.join(', ')}`),
      !target.keyspace && keyspaceField(), fields && fields()],
  });
}

export function maintenanceButtons(page, target) {
  return h('div.group', Object.entries(MAINTENANCE).map(([name, { label }]) => button(label,
    () => page.overview() && maintenanceDialog(page, name, target))));
}

// ---- actions that take a node out of service ----

const LIFECYCLE = {
  restart: { label: 'Restart', run: restart,
    text: 'The node stops cleanly, reads cassandra.yaml again and starts. It refuses while another node is down.' },
  drain: { label: 'Drain', text: 'The node stops serving clients, refuses writes and flushes its tables. Only a restart returns it to service.' },
  stop: { label: 'Stop', text: 'The node shuts down. The dashboard cannot start it again; that takes a command on its machine.' },
  decommission: { label: 'Decommission', text: 'The node streams its data to the other nodes and leaves the cluster for good.',
    fields: () => checkbox('Even if fewer nodes remain than a keyspace’s replication factor', { name: 'force', value: 'true' }) },
  removenode: { label: 'Remove', text: 'The other nodes take over its ranges from the remaining replicas. Data that only this node has is lost, and it cannot return with its data.' },
};

function lifecycleDialog(page, name, { address, host_id: hostId }) {
  const { label, text, fields, run = (params) => api.post(name, params) } = LIFECYCLE[name];
  function submit({ confirmation, force }) {
    if (confirmation.trim() !== address) throw new Error(`That is not this node’s address, ${address}.`);
    runOn(page, [address], label, (node) => run(name === 'removenode' ? { host_id: hostId } : { node, force }));
  }
  offer(page, {
    title: `${label} ${address}`,
    label,
    danger: true,
    submit,
    content: [h('p', text),
      address === page.overview().local && notice('warning', 'This node serves the dashboard that you are using.'),
      field(`Type ${address} to confirm`, h('input', { name: 'confirmation', required: true, autocomplete: 'off' })),
      fields && fields()],
  });
}

export function lifecycleButtons(page, node) {
  const names = node.status === 'Down' ? (node.contact === 'ok' ? ['restart', 'stop'] : ['removenode']) // a drained node answers
    : isReachable(node) ? ['restart', 'drain', 'stop', 'decommission'] : [];
  return h('div.group.destructive', names.map((name) => button(LIFECYCLE[name].label, () => lifecycleDialog(page, name, node))));
}
