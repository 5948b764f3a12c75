// Figures that each node keeps as a replica, collected from all nodes.
import * as api from './api.js';
import { isReachable, missingNote, sum } from './cluster.js';
import { h } from './dom.js';
import * as format from './format.js';
import { badge } from './widgets.js';

const PARALLEL = 3; // a browser opens six connections, and the other requests need some

// Sends one request to each node that answers, with send(path, params). Returns the answers, as
// {address, answer, atMs}, the other nodes and a note on them. Throws the first error if no node has answered.
export async function askNodes(page, path, params, send = api.get) {
  const { nodes } = await new Promise((resolve) => page.onOverview(resolve, { once: true }));
  const waiting = nodes.filter(isReachable).map((node) => node.address);
  const answers = [], errors = new Map();
  async function work() {
    while (waiting.length && !page.signal.aborted) {
      const address = waiting.shift();
      await send(path, { ...params, node: address }).then(
        (answer) => answers.push({ address, answer, atMs: performance.now() }), (error) => errors.set(address, error));
    }
  }
  await Promise.all(Array.from({ length: PARALLEL }, work));
  if (answers.length === 0 && errors.size) throw [...errors.values()][0];
  const missing = nodes.filter((node) => !answers.some(({ address }) => address === node.address))
    .map(({ address }) => ({ address, reason: errors.get(address)?.message, status: errors.get(address)?.status }));
  return { answers, missing, note: missingNote(page, missing) };
}

// Returns a function that adds rates to a replica's counters, from its previous reading under the
// same key. A first reading has none, and neither has one after a restart.
export function rateTracker() {
  const previous = new Map();
  return (key, counters, atMs) => {
    const before = previous.get(key);
    previous.set(key, { ...counters, atMs });
    const perSecond = (name) => (before && counters[name] >= before[name]
      ? 1000 * (counters[name] - before[name]) / (atMs - before.atMs) : NaN);
    return { ...counters, readRate: perSecond('reads'), writeRate: perSecond('writes'),
      readBusyUs: perSecond('read_us'), writeBusyUs: perSecond('write_us') };
  };
}

// Adds up the figures of replicas, or such totals again. The last repair is the least recent one.
export function total(parts) {
  const add = (name) => (parts.some((part) => Number.isFinite(part[name])) ? sum(parts, (part) => part[name]) : NaN);
  const repaired = parts.map((part) => part.repaired_ms).filter((ms) => ms !== undefined);
  return {
    ...Object.fromEntries(['bytes', 'readRate', 'writeRate', 'readBusyUs', 'writeBusyUs'].map((name) => [name, add(name)])),
    max_partition_bytes: Math.max(0, ...parts.map((part) => part.max_partition_bytes)),
    repaired_ms: repaired.length ? Math.min(...repaired) : undefined, // null, for never, counts as 0
    repair_overdue: parts.some((part) => part.repair_overdue),
  };
}

export function lastRepair({ repaired_ms: ms, repair_overdue: overdue }) {
  if (ms === undefined) return h('span.muted', { title: 'There is no other replica to repair with.' }, format.MISSING);
  const text = ms ? format.ago(Date.now() - ms) : 'never';
  return overdue ? badge('warning', `${text}, overdue`) : text;
}

const numeric = (title, value, show, minor = true) => ({ title, value, show, numeric: true, minor });

// Columns for replicas and their totals.
export const COLUMNS = {
  size: numeric('Size', (row) => row.bytes, format.bytes, false),
  reads: numeric('Reads', (row) => row.readRate, format.rate),
  writes: numeric('Writes', (row) => row.writeRate, format.rate),
  readLatency: numeric('Read latency', (row) => row.readBusyUs / row.readRate, format.micros),
  writeLatency: numeric('Write latency', (row) => row.writeBusyUs / row.writeRate, format.micros),
  largest: numeric('Largest partition', (row) => row.max_partition_bytes || NaN, format.bytes),
  repair: numeric('Last repair', (row) => -row.repaired_ms, (value, row) => lastRepair(row)),
};
