// A table's hottest, largest and most tombstone-laden partitions, from all nodes.
import { fill, h } from './dom.js';
import * as format from './format.js';
import { askNodes } from './replicas.js';
import { table } from './table.js';
import { button, card, empty, meter } from './widgets.js';

const POLL_MS = 5000;
const HIDDEN = 'Hidden';

// Of a key's replicas, the one with the highest amount counts. Hidden keys cannot be matched, so
// those of the node with the highest amount stand for all.
function merge(answers, list) {
  const entries = answers.flatMap(({ address, answer }) => answer[list].map((entry) => ({ ...entry, address })))
    .sort((a, b) => b.amount - a.amount);
  return entries.filter((entry, i) => (entry.key === null ? entry.address === entries[0].address
    : entries.findIndex(({ key }) => key === entry.key) === i));
}

function ranking(title, entries, show) {
  const list = table([
    { title: 'Partition key', show: ({ key }) => (key === null ? h('span.muted', HIDDEN) : h('code.wrap', key)) },
    { title, numeric: true, show: ({ amount, address }) => h('span', { title: `On ${address}` },
      meter(amount / entries[0].amount, h('span.amount', show(amount)))) },
  ]);
  list.setRows(entries);
  return entries.length > 0 && list;
}

// A list is [name in the answer, title, format, length].
const CARDS = [
  { title: 'Hot partitions', none: 'No requests in the last 30 seconds.', note: 'Estimated for the last 30 seconds, on the busiest replica.',
    lists: [['reads', 'Reads', format.count, 5], ['writes', 'Writes', format.count, 5], ['contentions', 'Transactions that waited', format.count, 3]] },
  { title: 'Large partitions', none: 'The table is empty.', note: 'Before compression, with data that awaits compaction.',
    lists: [['bytes', 'Size', format.bytes, 10]] },
  { title: 'Tombstones', none: 'No partition has tombstones.', note: 'Reads count for 30 seconds, if they reach tombstone_warn_threshold.',
    lists: [['tombstones', 'Stored', format.count, 5], ['tombstones_read', 'Met by reads', format.count, 5]] },
];

function hiddenNote(page) {
  const { role, logins, refused } = page.session;
  if (!logins && refused.execute) return h('p.muted', `Partition keys are hidden. ${refused.execute}`);
  return h('p.muted', 'Partition keys are shown only to a role that may read the table without masks. ',
    !role && logins && button('Log in', page.logIn, { class: 'small' }));
}

export function topPartitions(page, params) {
  const bodies = CARDS.map(() => h('div.stack', empty('Loading…')));
  const notes = h('div');
  page.poll(async () => {
    // The page itself reports a missing table and nodes that do not answer.
    const { answers } = await askNodes(page, 'toppartitions', params).catch(() => ({}));
    if (!answers) return;
    const all = CARDS.map(({ lists }) => lists.map(([name, , , length]) => merge(answers, name).slice(0, length)));
    CARDS.forEach(({ lists, none, note }, i) => {
      const shown = lists.map(([, title, show], k) => ranking(title, all[i][k], show));
      fill(bodies[i], shown.some(Boolean) ? [shown, h('small', note)] : empty(none));
    });
    fill(notes, all.flat(2).some(({ key }) => key === null) && hiddenNote(page));
  }, POLL_MS);
  return [notes, h('div.columns', CARDS.map(({ title }, i) => card(title, bodies[i])))];
}
