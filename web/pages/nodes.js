// The nodes by data center: #/nodes. Below it are #/nodes/ADDRESS, #/nodes/add and #/nodes/restart.
import { maintenanceButtons } from './actions.js';
import addNode from './add-node.js';
import * as cluster from './cluster.js';
import { fill, h, href } from './dom.js';
import * as format from './format.js';
import nodePage from './node.js';
import restartPage from './restart.js';
import { ring } from './ring.js';
import { table } from './table.js';
import { card, heading } from './widgets.js';

function stateCell(label, node) {
  const age = cluster.isStale(node) && node.report && h('small', `figures from ${format.ago(node.age_ms)}`);
  return [cluster.conditionBadge(node), h('div', age || cluster.streamMeter(node))];
}

// The figures of a node that does not answer are dimmed.
const reported = (title, value, show) => ({
  title, value, numeric: true, minor: true,
  show: (v, node) => h('span', { class: cluster.isStale(node) && 'outdated' }, show(v, node)),
});
const figure = (title, name, show) => reported(title, (node) => cluster.figure(node, name), show);

const COLUMNS = [
  { title: 'Node', value: (node) => node.address, show: cluster.nodeLink },
  { title: 'State', value: (node) => cluster.condition(node).label, show: stateCell },
  { title: 'Rack', value: (node) => node.rack, minor: true },
  { title: 'Owns', value: (node) => node.owns, show: format.percent, numeric: true },
  { title: 'Load', value: cluster.loadBytes, show: format.bytes, numeric: true },
  reported('Disk', cluster.diskShare, (share, node) => cluster.diskMeter(node)),
  figure('Reads', 'reads_per_s', format.rate),
  figure('Writes', 'writes_per_s', format.rate),
  figure('Read p99', 'read_p99_us', format.micros),
  { title: 'Version', value: cluster.version, numeric: true, minor: true },
];

function datacenterCard(name) {
  const picture = h('div');
  const list = table(COLUMNS, { sort: 'Rack' });
  return {
    element: card(name, h('div.datacenter', picture, list)),
    show(nodes) {
      fill(picture, ring(nodes));
      list.setRows(nodes);
    },
  };
}

function nodeList(page) {
  const [cards, note] = [h('div.stack'), h('small')];
  let shown = new Map();
  page.root.append(
    heading('Nodes', maintenanceButtons(page, {}), h('a.button', { href: href(['nodes', 'restart']) }, 'Rolling restart'),
      h('a.button.primary', { href: href(['nodes', 'add']) }, 'Add node')),
    cards, note);
  page.onOverview(({ nodes, effective }) => {
    const datacenters = cluster.groupBy(nodes, 'datacenter');
    if (String(datacenters.map(([name]) => name)) !== String([...shown.keys()])) {
      shown = new Map(datacenters.map(([name]) => [name, datacenterCard(name)]));
      cards.replaceChildren(...[...shown.values()].map(({ element }) => element));
    }
    datacenters.forEach(([name, members]) => shown.get(name).show(members));
    fill(note, effective ? 'Ownership counts all replicas.'
      : 'Ownership counts only the first replica, because the keyspaces differ in their replication.');
  });
}

export default function nodes(page) {
  const [name] = page.path;
  (name === 'add' ? addNode : name === 'restart' ? restartPage : name ? nodePage : nodeList)(page);
}
