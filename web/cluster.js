// What the pages derive from the nodes in an answer of GET overview.
import { h, href } from './dom.js';
import * as format from './format.js';
import { compareText } from './table.js';
import { badge, meter } from './widgets.js';

const capitalized = (word) => word[0] + word.slice(1).toLowerCase();

// A node's condition in a word, and its tone.
export function condition({ status, state, contact, report }) {
  if (status === 'Down') return { tone: 'critical', label: 'Down' };
  if (contact === 'silent') return { tone: 'warning', label: 'Silent' };
  if (state !== 'Normal') return { tone: 'info', label: state };
  if (report && report.not_serving) {
    return { tone: 'warning', label: report.mode === 'NORMAL' ? 'Not serving' : capitalized(report.mode) };
  }
  return { tone: 'ok', label: 'Up' };
}

export const isStale = (node) => node.contact === 'silent' || node.contact === 'down';
export const isReachable = (node) => !isStale(node) && node.contact !== 'unsupported';
export const figure = (node, name) => node.report?.figures[name];
export const loadBytes = (node) => figure(node, 'load_bytes') ?? node.load_bytes;
export const diskShare = (node) => figure(node, 'disk_used_bytes') / figure(node, 'disk_total_bytes');
export const version = (node) => node.report?.ilion_version ?? (node.contact === 'unsupported' ? 'earlier' : format.MISSING);
export const nodeLink = (address) => h('a', { href: href(['nodes', address]) }, address);
export const sum = (list, value) => list.reduce((total, item) => total + (value(item) || 0), 0);

export function conditionBadge(node) {
  const { tone, label } = condition(node);
  return badge(tone, label);
}

export function diskMeter(node) {
  const share = diskShare(node);
  return meter(share, format.percent(share), share >= 0.9 ? 'critical' : share >= 0.8 ? 'warning' : 'info');
}

// The progress of a node that joins, leaves or rebuilds; otherwise null.
export function streamMeter({ report }) {
  if (!report?.streams) return null;
  const { bytes, total_bytes: total } = report.streams;
  return meter(bytes / total, `${format.bytes(bytes)} of ${format.bytes(total)}`);
}

// [[name, nodes], ...] in the order of the names, each group in the order of its addresses.
export function groupBy(nodes, property) {
  const sorted = [...nodes].sort((a, b) => compareText(a.address, b.address));
  return [...new Set(nodes.map((node) => node[property]))].sort(compareText)
    .map((name) => [name, sorted.filter((node) => node[property] === name)]);
}
