// A data center as a ring. Each node is an arc whose length is its share of the data, and the
// nodes of a rack are neighbors.
import { condition, groupBy, isStale, loadBytes, sum } from './cluster.js';
import { href, svg } from './dom.js';
import * as format from './format.js';

const [INNER, OUTER, RACK] = [72, 108, 116]; // radii

// A position is a fraction of the circle, clockwise from the top.
const at = (radius, position) => [radius * Math.sin(2 * Math.PI * position), -radius * Math.cos(2 * Math.PI * position)]
  .map((coordinate) => coordinate.toFixed(2));

// Continues a path from one position to another. Two halves can also draw a full circle.
function arc(radius, from, to) {
  const half = (end) => `A${radius},${radius} 0 0 ${Number(to > from)} ${at(radius, end)}`;
  return at(radius, from) + half((from + to) / 2) + half(to);
}

function label(className, radius, position, text, attributes = {}) {
  const [x, y] = at(radius, position);
  return svg(`text.${className}`, { x, y, ...attributes }, text);
}

function nodeArc(node, from, to, gap) {
  const { tone, label: state } = condition(node);
  const title = `${node.address}: ${state}, owns ${format.percent(node.owns)}, ${format.bytes(loadBytes(node))}`;
  const [start, end] = [from + gap, to - gap];
  return svg('a', { class: tone, href: href(['nodes', node.address]), 'aria-label': title, tabindex: -1 },
    svg('title', title),
    svg('path', { d: `M${arc(OUTER, start, end)}${gap ? 'L' : 'M'}${arc(INNER, end, start)}Z` }),
    to - from > 0.04 && label('node', (INNER + OUTER) / 2, (from + to) / 2, /[.:]?[^.:]*$/.exec(node.address)[0]));
}

// The name follows the arc, and is upright in the lower half too.
function rackArc(name, from, to, gap) {
  const middle = gap ? (from + to) / 2 : 0;
  const turn = 360 * middle + (middle > 0.25 && middle < 0.75 ? 180 : 0);
  return [svg('path.rack', { d: `M${arc(RACK, from + gap, to - gap)}` }),
    to - from > 0.012 * name.length
      && label('rack', RACK + 11, middle, name, { transform: `rotate(${turn.toFixed(1)} ${at(RACK + 11, middle)})` })];
}

export function ring(nodes) {
  // A node that owns little or nothing, such as one that is joining, must still be visible.
  const least = 0.3 * (sum(nodes, (node) => node.owns) || 1) / nodes.length;
  const weight = (node) => Math.max(node.owns || 0, least);
  const total = sum(nodes, weight);
  const racks = groupBy(nodes, 'rack');
  const gap = nodes.length > 1 ? Math.min(0.004, 0.05 / nodes.length) : 0;
  let position = 0;
  const arcs = racks.map(([name, members]) => {
    const from = position;
    return [members.map((node) => nodeArc(node, position, position += weight(node) / total, gap)),
      rackArc(name, from, position, racks.length > 1 ? 2 * gap : 0)];
  });
  const up = nodes.filter((node) => node.status === 'Up' && !isStale(node)).length;
  return svg('svg.ring', { viewBox: '-140 -140 280 280', role: 'group', 'aria-label': 'Ring' }, arcs,
    svg('text.count', { y: -9 }, `${up} of ${nodes.length} up`),
    svg('text.rack', { y: 15 }, format.bytes(sum(nodes, loadBytes))));
}
