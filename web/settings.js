// The page Settings: all settings of a node, and changes to those that need no restart.
import * as api from './api.js';
import { fill, h, useStyle } from './dom.js';
import { obstacle } from './follow.js';
import * as format from './format.js';
import { table } from './table.js';
import { badge, button, card, dialog, field, heading, nodeSelect, options, search, toast } from './widgets.js';

useStyle('settings.css');

const POLL_MS = 10000;
const UNITS = {
  ms: [['d', 86400000], ['h', 3600000], ['m', 60000], ['s', 1000]],
  B: [['GiB', 2 ** 30], ['MiB', 2 ** 20], ['KiB', 2 ** 10]],
  'B/s': [['MiB/s', 2 ** 20], ['KiB/s', 2 ** 10]],
};

// The same amount in the largest unit that divides it: 10800000ms is 3h.
function readable(value) {
  const [, amount, unit] = /^([1-9]\d{0,14})(ms|B|B\/s)$/.exec(value) || [];
  const [larger, size] = (UNITS[unit] || []).find(([, factor]) => amount % factor === 0) || [];
  return larger ? amount / size + larger : value;
}

function valueView({ value, initial, hidden, acts }) {
  const text = value === null ? h('span.muted', hidden ? 'hidden' : 'not set') : h('code.wrap', readable(value));
  return [text, ' ', initial && initial !== value && badge('info', `Changed from ${readable(initial)}`), !acts && badge('neutral', 'No effect')];
}

// Throws what went wrong, with the nodes on which the change did succeed.
async function change(name, value, nodes) {
  const set = (node) => (obstacle(node) ? Promise.reject(new Error(obstacle(node))) : api.post('settings/set', { name, value, node: node.address }));
  const results = await Promise.allSettled(nodes.map(set));
  const errors = results.map(({ reason }, i) => reason && { reason, address: nodes[i].address }).filter(Boolean);
  const refusal = errors.find(({ reason }) => reason.status === 400 || reason.status === 403);
  if (refusal && errors.length === nodes.length) throw refusal.reason;
  if (errors.length) {
    throw new Error([`Changed on ${nodes.length - errors.length} of ${format.plural(nodes.length, 'node')}.`,
      ...errors.map(({ reason, address }) => `${address}: ${reason.message}.`)].join(' '));
  }
  toast('ok', `${name} is ${readable(results[0].value.value)} on ${nodes.length > 1 ? `all ${nodes.length} nodes` : nodes[0].address}.`);
}

function edit({ name, value, initial, choices }, address, nodes, refresh) {
  const control = choices ? h('select', { name: 'value' }, options(choices.split(' '), value))
    : h('input', { name: 'value', value: readable(value), required: true, autocomplete: 'off', autocapitalize: 'none' });
  dialog({
    title: name,
    label: 'Apply',
    content: [
      field('Value', control, `The node started with ${readable(initial)}.`),
      nodes.length > 1 && field('Apply to', h('select', { name: 'scope' }, options([['one', `Node ${address}`], ['all', `All ${nodes.length} nodes`]]))),
      h('p.muted', 'The change lasts until the node restarts. It does not alter cassandra.yaml.'),
    ],
    submit: (values) => change(name, values.value.trim(), values.scope === 'all' ? nodes : [{ address }]).finally(refresh),
  });
}

export default function settingsPage(page) {
  let overview = null, settings = null, address = null;
  const refused = page.session.refused.modify;
  const columns = [
    { title: 'Setting', value: (row) => row.name, show: (name) => h('code.wrap', name) },
    { title: 'Value', show: valueView },
    { title: 'Default', show: (row) => h('code.wrap.muted', row.default), minor: true },
  ];
  const editButton = (row) => button('Edit', () => edit(row, address || overview.local, overview.nodes, refresh),
    { class: 'small', 'aria-label': `Edit ${row.name}`, disabled: Boolean(refused) || !overview, title: refused });
  const editable = table([...columns, { title: '', numeric: true, show: editButton }], { sort: 'Setting', none: 'No such setting.' });
  const fixed = table(columns, { sort: 'Setting', none: 'No such setting.' });
  const lists = h('div.stack.settings',
    card('Changeable at run time', refused && h('p.muted', refused), editable),
    card('Read at the start', h('p.muted', 'To change one of these, edit cassandra.yaml and restart the node.'), fixed));

  function show() {
    lists.hidden = !settings;
    const words = (page.query.search || '').toLowerCase().split(/\s+/);
    const found = (settings || []).filter(({ name, value }) => words.every((word) => `${name} ${readable(value) || ''}`.toLowerCase().includes(word)));
    editable.setRows(found.filter((row) => row.editable));
    fixed.setRows(found.filter((row) => !row.editable));
  }

  const refresh = page.poll(async () => {
    const { node } = page.query;
    const answer = await api.get('settings/details', { node });
    if (node !== page.query.node) return;
    [settings, address] = [answer.settings, node];
    show();
  }, POLL_MS);

  page.onOverview((latest) => {
    const first = !overview;
    overview = latest;
    if (first) show();
  });
  fill(page.root, heading('Settings',
    search('Search settings', page.query.search, (text) => {
      page.setQuery({ search: text });
      show();
    }),
    nodeSelect(page, 'This node', () => {
      settings = null;
      show();
      refresh();
    })), lists);
}
