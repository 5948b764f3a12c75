// The time range that a page's address names: `range` for one that ends now, or `from` and `to` for a fixed one.
//
// A range is {name, spanMs} or {fromMs, toMs, spanMs}. A source of figures is {names, longestMs, keptMs, kept,
// loadsPerStep}: the names of its ranges that end now, its longest range, how far it reaches back, a sentence that says
// so, and how often its newest point is worth loading.
import * as format from './format.js';

export const SHORTEST_MS = 60000;
const SPANS_S = { '5m': 300, '15m': 900, '1h': 3600, '6h': 21600, '1d': 86400, '1w': 604800 };
const DEFAULT_NAME = '15m';
const QUOTED_MAX = 40;

export const NODE_HISTORY = {
  names: Object.keys(SPANS_S), longestMs: 1000 * SPANS_S['1w'], keptMs: 2000 * SPANS_S['1w'], loadsPerStep: 1,
  kept: 'Nodes keep their history for 14 days.',
};

// Says why a range cannot be shown.
export class BadRange extends Error {}

const quoted = (text) => `"${text.length > QUOTED_MAX ? `${text.slice(0, QUOTED_MAX)}…` : text}"`;

// Reads `from` or `to`. The zone is required, so that an address means the same time in every browser.
function timeOf(query, name) {
  const text = query[name];
  if (!text) throw new BadRange(`The address needs both "from" and "to", but has no "${name}".`);
  // An address has a space where a person has typed a plus sign.
  const [, day, clock, zone] = /^(\d{4}-\d\d-\d\d)(T\d\d:\d\d(?::\d\d(?:\.\d+)?)?)(Z|[-+ ]\d\d:\d\d)$/.exec(text) ?? [];
  const ms = day ? Date.parse(day + clock + zone.replace(' ', '+')) : NaN;
  // Date.parse takes February 30 for a day in March.
  if (!Number.isNaN(ms) && new Date(day).toJSON()?.startsWith(day)) return ms;
  throw new BadRange(`"${name}" in the address must be a time with its zone, such as 2027-01-31T03:00:00Z, not ${quoted(text)}.`);
}

// Returns the fixed range between two times, or throws BadRange if the source cannot have figures for it.
export function checkedRange(fromMs, toMs, source, nowMs) {
  const spanMs = toMs - fromMs;
  const refusal = [
    [!(spanMs > 0), 'The time range must end after it begins.'],
    [spanMs < SHORTEST_MS, 'The time range must be at least a minute long.'],
    [fromMs > nowMs, `The time range begins in the future. The node's clock shows ${format.time(nowMs)}, ${format.zone(nowMs)}.`],
    [toMs < nowMs - source.keptMs, `The time range is too long ago. ${source.kept}`],
    [spanMs > source.longestMs, `The time range is too long. These graphs show at most ${format.duration(source.longestMs / 1000)}.`],
  ].find(([applies]) => applies);
  if (refusal) throw new BadRange(refusal[1]);
  return { fromMs, toMs, spanMs };
}

// The range of a page's query. Throws BadRange.
export function rangeOf(query, source, nowMs) {
  if (query.from || query.to) return checkedRange(timeOf(query, 'from'), timeOf(query, 'to'), source, nowMs);
  const name = query.range || DEFAULT_NAME;
  if (source.names.includes(name)) return { name, spanMs: 1000 * SPANS_S[name] };
  throw new BadRange(`"range" in the address must be one of ${source.names.join(', ')}, not ${quoted(name)}.`);
}

// The changes of a page's query that choose a range.
export function rangeQuery({ name, fromMs, toMs }) {
  const text = (ms) => (name ? null : `${new Date(ms).toISOString().slice(0, 19)}Z`);
  return { range: name ?? null, from: text(fromMs), to: text(toMs) };
}

// The beginning and the end of any range at this moment.
export const boundsOf = ({ fromMs, toMs, spanMs }, nowMs) => [fromMs ?? nowMs - spanMs, toMs ?? nowMs];

// The fixed range that is nearest to two times, among those that the source has figures for.
export function nearestRange(fromMs, toMs, source, nowMs) {
  const spanMs = 1000 * Math.round(Math.min(source.longestMs, Math.max(SHORTEST_MS, toMs - fromMs)) / 1000);
  const wantedMs = Math.max((fromMs + toMs - spanMs) / 2, nowMs - source.keptMs);
  const beginMs = 1000 * Math.floor(Math.min(wantedMs, nowMs - spanMs) / 1000);
  return { fromMs: beginMs, toMs: beginMs + spanMs, spanMs };
}

// The parameters of GET history. A fixed range is loaded once, so it can afford the most points.
export function historyParams({ name, fromMs, toMs, spanMs }) {
  return name ? { seconds: spanMs / 1000 } : { from_ms: fromMs, to_ms: toMs, points: 1000 };
}
