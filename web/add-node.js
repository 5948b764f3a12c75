// Instructions for a new machine, and the progress of its bootstrap: #/nodes/add.
import { maintenanceDialog } from './actions.js';
import * as api from './api.js';
import { groupBy, isLoopback, nodeLink, streamMeter } from './cluster.js';
import { fill, h } from './dom.js';
import * as format from './format.js';
import { badge, button, card, codeBlock, crumbs, empty, field, heading, notice, options } from './widgets.js';

// What a new node copies from the node that serves this page.
const SHARED = ['num_tokens', 'partitioner', 'endpoint_snitch', 'storage_port', 'native_transport_port', 'start_rpc',
  'rpc_port', 'authenticator', 'authorizer', 'admin_login'];
const PLACES = { GossipingPropertyFileSnitch: 'rackdc', PropertyFileSnitch: 'topology' };
const SEEDS_MAX = 3;

const step = (text, ...code) => h('li', h('div.stack.tight', h('p', text), code.map(codeBlock)));

function isAddress(text) {
  const host = text.includes(':') ? `[${text}]` : /^(\d+\.){3}\d+$/.test(text) && text;
  return Boolean(host) && /^[\da-f.:]+$/i.test(text) && URL.canParse(`http://${host}`);
}

// A JSON string is a YAML string too.
function yaml(settings, seeds, address) {
  return [`cluster_name: ${JSON.stringify(settings.cluster_name)}`,
    'seed_provider:', '  - class_name: SimpleSeedProvider', '    parameters:', `      - seeds: "${seeds}"`,
    `listen_address: "${address}"`, `rpc_address: "${address}"`,
    ...SHARED.map((key) => `${key}: ${settings[key]}`)].join('\n');
}

function manualSteps(settings, nodes, { address, datacenter, rack }) {
  const seeds = nodes.filter((n) => n.status === 'Up' && n.state === 'Normal' && n.address !== address).slice(0, SEEDS_MAX);
  const place = PLACES[settings.endpoint_snitch];
  const encrypted = settings['server_encryption_options.internode_encryption'] !== 'none'
    || ['client', 'admin'].some((port) => settings[`${port}_encryption_options.enabled`] === 'true');
  return h('ol.steps',
    step('Copy the package to the new machine, and install it.', 'sudo apt install ./ilion_*.deb'),
    step('Replace the content of /etc/ilion/cassandra.yaml. Add the other settings that you have changed on your nodes.',
      yaml(settings, seeds.map((node) => node.address), address)),
    !settings.authenticator.endsWith('AllowAllAuthenticator')
      && step('Run this on a member, and add its output to that file as cluster_secret.', 'sudo nodetool getclustersecret'),
    encrypted && step('This cluster uses TLS. Copy the encryption options from another node, and give the new node its own keystore.'),
    place === 'rackdc' && step('Replace the content of /etc/ilion/cassandra-rackdc.properties.', `dc=${datacenter}\nrack=${rack}`),
    place === 'topology' && step('Add this line to /etc/ilion/cassandra-topology.properties on every node, and copy that file to the new one.',
      `${address.replaceAll(':', '\\:')}=${datacenter}:${rack}`),
    step('Start the node. The command returns when the node has joined.', 'sudo systemctl enable --now ilion'));
}

// On a single machine, the tool chooses the address.
function toolCard({ cluster_name: name, nodes }, { address, datacenter, rack }) {
  const words = [name, datacenter, rack, ...isLoopback(nodes[0].address) ? [] : ['--host', address]];
  return card('With ilion-cluster',
    h('p', 'If ilion-cluster created this cluster, one command adds the node.'),
    codeBlock(`ilion-cluster add ${words.map(format.shellWord).join(' ')}`));
}

function instructionsFor(settings, overview, wanted) {
  const { address, datacenter, rack } = wanted;
  const local = isLoopback(overview.local);
  if (/^-|\p{Cc}/u.test(datacenter) || /^-|\p{Cc}/u.test(rack)) { // a link can put anything here
    return notice('warning', 'The name of a data center or rack cannot begin with "-" or contain control characters.');
  }
  if (!isAddress(address)) {
    return [local && toolCard(overview, wanted), empty('Enter the new node’s IP address to see its configuration.')];
  }
  return [local && !isLoopback(address) && notice('warning', 'The nodes of this cluster listen on loopback addresses, which another '
    + 'machine cannot reach. First set listen_address and the seeds on each node to addresses of your network.'),
  toolCard(overview, wanted), settings && card('By hand', manualSteps(settings, overview.nodes, wanted))];
}

function progress(page, node) {
  if (node.status === 'Down') return h('div.tools', badge('critical', 'Down'), nodeLink(node.address), 'does not answer. See its log.');
  if (node.state === 'Joining') {
    return h('div.tools', badge('info', 'Joining'), nodeLink(node.address), streamMeter(node) ?? 'is preparing to stream its data.');
  }
  return [h('div.tools', badge('ok', 'Joined'), nodeLink(node.address), 'is a member of the cluster.'),
    h('div.tools', h('span.muted', 'Unless auto_cleanup is off, the other nodes delete the data that has moved, except counters.'),
      button('Cleanup', () => maintenanceDialog(page, 'cleanup', {}), { class: 'small' }))];
}

export default function addNode(page) {
  const [fields, instructions, bootstrap] = [h('div.fields'), h('div.stack'), h('div.stack.tight')];
  let settings = null;
  let members = null; // the addresses of the nodes that had joined when the page was opened

  function show() {
    const { nodes } = page.overview();
    const { address = '' } = page.query;
    const wanted = { address, datacenter: page.query.datacenter || nodes[0].datacenter, rack: page.query.rack || nodes[0].rack };
    const followed = nodes.filter((node) => !members.has(node.address) || node.address === address);
    fill(bootstrap, followed.length ? followed.map((node) => progress(page, node))
      : h('div.tools', badge('neutral', 'Waiting'), 'The new node appears here when it has contacted a seed.'));
    fill(instructions, members.has(address) ? notice('warning', `${address} is already a node of this cluster.`)
      : instructionsFor(settings, page.overview(), wanted));
  }

  function input(name, label, placeholder, known = []) {
    const oninput = ({ target }) => {
      page.setQuery({ [name]: target.value.trim() });
      show();
    };
    return h('div', field(label, h('input', { value: page.query[name], placeholder, list: `known-${name}`, oninput })),
      h('datalist', { id: `known-${name}` }, options(known)));
  }

  function begin({ nodes }) {
    const names = (property) => groupBy(nodes, property).map(([name]) => name);
    members = new Set(nodes.filter((node) => node.state !== 'Joining').map((node) => node.address));
    fields.append(input('address', 'IP address', ''), input('datacenter', 'Data center', nodes[0].datacenter, names('datacenter')),
      input('rack', 'Rack', nodes[0].rack, names('rack')));
    page.poll(async () => {
      settings = await api.get('settings');
      show();
    }, 60000);
    page.onOverview(show);
  }

  page.root.classList.add('narrow');
  page.root.append(heading(crumbs(['nodes', 'Nodes'], 'Add node')), card('New node', fields), instructions, card('Bootstrap', bootstrap));
  page.onOverview(begin, { once: true });
}
