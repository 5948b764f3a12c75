// The parts of a problem of the diagnosis, present or past.
import { h, href } from './dom.js';
import { badge } from './widgets.js';

export const levelBadge = (level) => (level === 'notice' ? badge('info', 'Notice')
  : badge(level, level === 'critical' ? 'Critical' : 'Warning'));

// The path can come from another node's records, so it is a link only if it names a runbook on this port.
export const runbookLink = ({ runbook }) => /^\/runbooks\/[\w.#-]+$/.test(runbook)
  && [' ', h('a', { href: runbook, target: '_blank' }, 'Runbook')];

export function reasonDetails(reason) {
  const { evidence, advice, statement, statement_id: id, client } = reason;
  if (!evidence) return h('p.muted', advice, runbookLink(reason));
  return [h('p', evidence),
    statement && h('p', h('a', { href: href(['queries', id]) }, h('code', statement)), client && ` from client ${client}`),
    h('p.muted', h('strong', 'What to do: '), advice, runbookLink(reason))];
}
