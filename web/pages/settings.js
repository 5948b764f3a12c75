// The page Settings: all settings of a node, and changes to those that need no restart.
import * as api from './api.js';
import { fill, h, useStyle } from './dom.js';
import { obstacle } from './follow.js';
import * as format from './format.js';
import { keptSettings } from './kept-settings.js';
import { table } from './table.js';
import { badge, button, card, checkbox, dialog, field, heading, nodeSelect, options, search, toast } from './widgets.js';

useStyle('settings.css');

const POLL_MS = 10000;

function valueView({ value, initial, kept, hidden, acts }) {
  const text = value === null ? h('span.muted', hidden ? 'hidden' : 'not set') : h('code.wrap', format.setting(value));
  const atStart = kept ?? initial;
  return [text, ' ', atStart && atStart !== value && badge('info', `Changed from ${format.setting(atStart)}`), ' ',
    kept && (kept === initial ? badge('neutral', 'Kept') : badge('warning', `Kept; the file has ${format.setting(initial)}`)),
    !acts && badge('neutral', 'No effect')];
}

// Throws what went wrong, with the nodes on which the change did succeed.
async function change({ name, value, keep }, nodes) {
  const set = (node) => (obstacle(node) ? Promise.reject(new Error(obstacle(node))) : api.post('settings/set', { name, value, keep, node: node.address }));
  const results = await Promise.allSettled(nodes.map(set));
  const errors = results.map(({ reason }, i) => reason && { reason, address: nodes[i].address }).filter(Boolean);
  const refusal = errors.find(({ reason }) => reason.status === 400 || reason.status === 403);
  if (refusal && errors.length === nodes.length) throw refusal.reason;
  if (errors.length) {
    throw new Error([`Changed on ${nodes.length - errors.length} of ${format.plural(nodes.length, 'node')}.`,
      ...errors.map(({ reason, address }) => `${address}: ${reason.message}.`)].join(' '));
  }
  toast('ok', `${name} is ${format.setting(results[0].value.value)} on ${nodes.length > 1 ? `all ${nodes.length} nodes` : nodes[0].address}.`);
}

function edit({ name, value, initial, kept, choices }, address, nodes, refresh) {
  const control = choices ? h('select', { name: 'value' }, options(choices.split(' '), value))
    : h('input', { name: 'value', value: format.setting(value), required: true, autocomplete: 'off', autocapitalize: 'none' });
  dialog({
    title: name,
    label: 'Apply',
    content: [
      field('Value', control, `The file had ${format.setting(initial)} when the node started.`),
      nodes.length > 1 && field('Apply to', h('select', { name: 'scope' }, options([['one', `Node ${address}`], ['all', `All ${nodes.length} nodes`]]))),
      checkbox('Keep across restarts', { name: 'keep', value: 'true', checked: Boolean(kept) }),
      h('p.muted', 'A kept value overrides cassandra.yaml, and does not alter it. Any other change lasts until the node restarts.'),
    ],
    submit: (values) => change({ name, value: values.value.trim(), keep: values.keep },
      values.scope === 'all' ? nodes : [{ address }]).finally(refresh),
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
  const editButton = (row) => button('Edit', () => edit(row, address || overview.local, overview.nodes, changed),
    { class: 'small', 'aria-label': `Edit ${row.name}`, disabled: Boolean(refused) || !overview, title: refused });
  const editable = table([...columns, { title: '', numeric: true, show: editButton }], { sort: 'Setting', none: 'No such setting.' });
  const fixed = table(columns, { sort: 'Setting', none: 'No such setting.' });
  const lists = h('div.stack.settings',
    card('Changeable at run time', refused && h('p.muted', refused), editable),
    card('Read at the start', h('p.muted', 'To change one of these, edit cassandra.yaml and restart the node, or use ', h('code', 'ilion-cluster set'), '.'), fixed));

  function show() {
    lists.hidden = !settings;
    const words = (page.query.search || '').toLowerCase().split(/\s+/);
    const found = (settings || []).filter(({ name, value }) => words.every((word) => `${name} ${format.setting(value) || ''}`.toLowerCase().includes(word)));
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

  function changed() {
    refresh();
    kept.refresh();
  }

  const kept = keptSettings(page, changed);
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
    })), kept.element, lists);
}
