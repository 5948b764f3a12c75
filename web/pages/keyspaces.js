// Keyspaces and their tables: #/keyspaces and #/keyspaces/KEYSPACE.
import { maintenanceButtons } from './actions.js';
import * as api from './api.js';
import { fill, h, href } from './dom.js';
import * as format from './format.js';
import { askNodes, COLUMNS, rateTracker, total } from './replicas.js';
import tablePage from './table-page.js';
import { table } from './table.js';
import { card, checkbox, codeBlock, crumbs, heading, search } from './widgets.js';

const POLL_MS = 5000;
const POLL_MS_PER_TABLE = 20; // so that the nodes' work does not grow with the schema

const link = (...path) => h('a', { href: href(['keyspaces', ...path]) }, path.at(-1));

function replicationText({ class: strategy, ...factors }) {
  const name = strategy.split('.').at(-1);
  const listed = Object.entries(factors).map(([key, n]) => (key === 'replication_factor' ? `factor ${n}` : `${key}: ${n}`));
  return [listed.join(', '), ' ', h('small.minor', name)];
}

// The keyspaces that any node has, each table with the total of its replicas.
function merge(answers, withRates) {
  const keyspaces = new Map();
  for (const { address, answer, atMs } of answers) {
    for (const { tables, ...keyspace } of answer.keyspaces) {
      if (!keyspaces.has(keyspace.name)) keyspaces.set(keyspace.name, { ...keyspace, replicas: new Map() });
      const { replicas } = keyspaces.get(keyspace.name);
      for (const t of tables) {
        replicas.set(t.name, [...replicas.get(t.name) ?? [], withRates(`${address} ${keyspace.name}.${t.name}`, t, atMs)]);
      }
    }
  }
  return [...keyspaces.values()].map(({ replicas, ...keyspace }) => {
    const tables = [...replicas].map(([name, parts]) => ({ name, keyspace: keyspace.name, ...total(parts) }));
    return { ...keyspace, tables, ...total(tables) };
  });
}

// Calls show(keyspaces) with each reading. Returns the element that names the missing nodes.
function followKeyspaces(page, show) {
  const withRates = rateTracker();
  const missing = h('div');
  let readings = 0, tables = 0;
  page.poll(async () => {
    const { answers, note } = await askNodes(page, 'keyspaces', { tables: true });
    const keyspaces = merge(answers, withRates);
    tables = keyspaces.flatMap((keyspace) => keyspace.tables).length;
    readings++;
    fill(missing, note);
    show(keyspaces);
  }, () => (readings === 1 ? 1000 : Math.max(POLL_MS, POLL_MS_PER_TABLE * tables))); // rates need two
  return missing;
}

// The card of tables with its search field. Has the method setTables(tables).
function tablesCard(page, ...nameColumns) {
  const list = table([...nameColumns, ...Object.values(COLUMNS)], { sort: 'Size', none: 'No tables.' });
  let tables = null;
  function show() {
    const wanted = (page.query.search ?? '').trim().toLowerCase();
    if (tables) list.setRows(tables.filter((t) => `${t.keyspace}.${t.name}`.toLowerCase().includes(wanted)));
  }
  const element = card(['Tables', search('Search tables', page.query.search, (text) => {
    page.setQuery({ search: text });
    show();
  })], list, h('small', 'Sizes and rates are sums over all replicas. Latencies are the replicas’ recent means.'));
  element.setTables = (newTables) => {
    tables = newTables;
    show();
  };
  return element;
}

const TABLE_NAME = { title: 'Table', value: (t) => t.name, show: (name, t) => link(t.keyspace, name) };

function allKeyspaces(page) {
  const list = table([
    { title: 'Keyspace', value: (ks) => ks.name, show: (name) => link(name) },
    { title: 'Replicas', show: (ks) => replicationText(ks.replication) },
    { title: 'Tables', value: (ks) => ks.tables.length, show: format.count, numeric: true, minor: true },
    COLUMNS.size, COLUMNS.reads, COLUMNS.writes, COLUMNS.repair,
  ], { sort: 'Keyspace', portion: 10,
    none: ['There are no keyspaces yet. Create one in the ', h('a', { href: href(['console']) }, 'CQL console'), '.'] });
  const tables = tablesCard(page, TABLE_NAME, { title: 'Keyspace', value: (t) => t.keyspace });
  let keyspaces = null;
  function show() {
    if (!keyspaces) return;
    const shown = keyspaces.filter((ks) => page.query.system || !ks.system);
    list.setRows(shown);
    tables.setTables(shown.flatMap((ks) => ks.tables));
  }
  function onchange({ target }) {
    page.setQuery({ system: target.checked || null });
    show();
  }
  page.root.append(heading('Keyspaces', checkbox('System keyspaces', { checked: Boolean(page.query.system), onchange })),
    followKeyspaces(page, (reading) => {
      keyspaces = reading;
      show();
    }), card('Replication', list), tables);
}

function oneKeyspace(page) {
  const [keyspace] = page.path;
  const definition = h('div');
  const tables = tablesCard(page, TABLE_NAME);
  page.poll(async () => fill(definition, card('Definition', codeBlock((await api.get('definition', { keyspace })).cql))), 30000);
  page.root.append(heading(crumbs(['keyspaces', 'Keyspaces'], keyspace), maintenanceButtons(page, { keyspace })),
    followKeyspaces(page, (reading) => tables.setTables(reading.find((ks) => ks.name === keyspace)?.tables ?? [])),
    definition, tables);
}

export default function keyspaces(page) {
  ([allKeyspaces, oneKeyspace][page.path.length] ?? tablePage)(page);
}
