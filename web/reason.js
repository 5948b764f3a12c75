// The parts of a reason of the verdict, present or past.
import { h, href } from './dom.js';
import { badge } from './widgets.js';

export const levelBadge = (level) => badge(level, level === 'critical' ? 'Critical' : 'Warning');

export function reasonDetails({ evidence, advice, statement, statement_id: id, client }) {
  if (!evidence) return h('p.muted', advice);
  return [h('p', evidence),
    statement && h('p', h('a', { href: href(['queries', id]) }, h('code', statement)), client && ` from client ${client}`),
    h('p.muted', h('strong', 'What to do: '), advice)];
}
