// Runs one statement of the CQL console, and shows its result page by page.
import * as api from './api.js';
import { h } from './dom.js';
import * as format from './format.js';
import { traceView } from './trace.js';
import { badge, button, codeBlock, dialog, empty, notice } from './widgets.js';

const CELL_CHARS = 160;
const NUMERIC = /^(bigint|counter|decimal|double|float|int|smallint|tinyint|varint)$/;

const alignment = (column) => ({ class: NUMERIC.test(column.type) && 'numeric' });

function cell(value, column) {
  if (value === null) return h('td', alignment(column), h('span.null', 'null'));
  const showAll = () => dialog({ title: column.name, content: h('div.whole', codeBlock(value)) });
  return h('td', alignment(column), h('span.value', value.slice(0, CELL_CHARS)),
    value.length > CELL_CHARS && button('…', showAll, { class: 'small', 'aria-label': 'Show the whole value' }));
}

function rowsView({ columns, rows }, statement) {
  const definition = /^desc/i.test(statement) ? columns.findIndex(({ name }) => name === 'create_statement') : -1;
  if (definition >= 0) return codeBlock(rows.map((row) => row[definition]).join('\n\n'));
  return h('div.scroll.rows', { tabindex: 0, role: 'region', 'aria-label': 'Rows' }, h('table',
    h('thead', h('tr', columns.map((column) => h('th', { scope: 'col', ...alignment(column) }, column.name, h('small', column.type))))),
    h('tbody', rows.map((row) => h('tr', row.map((value, i) => cell(value, columns[i])))))));
}

function summary(answer, before) {
  if (answer.kind === 'keyspace') return `Using keyspace ${answer.keyspace}`;
  if (answer.kind === 'schema') return answer.change.replace(/^(.)(\S+ \S+)/, (all, first, rest) => first + rest.toLowerCase());
  if (answer.kind === 'void') return 'Done';
  const n = answer.rows.length;
  if (!n) return before ? 'No more rows' : 'No rows';
  return before || answer.paging_state ? `Rows ${format.count(before + 1)} to ${format.count(before + n)}` : format.plural(n, 'row');
}

// A failure is an answer too; only one that comes from a statement has `sensitive`.
async function ask(params) {
  try {
    return await api.post('cql', params);
  } catch (error) {
    const unknown = error.status === 0 ? '. The statement may or may not have been applied.' : '';
    return { ...error.answer, error: error.message + unknown };
  }
}

// Appends a card to the parent, and returns the answer for the first page.
export async function runStatement(parent, params) {
  const card = parent.appendChild(h('section.card.result', { 'aria-label': 'Result' }, empty('Running…')));
  const statement = params.statement.trim();

  // pages: the paging state and the number of earlier rows, for each page up to the wanted one.
  async function show(pages, pressed) {
    const { state, before } = pages.at(-1);
    card.querySelectorAll('.pager button').forEach((control) => { control.disabled = true; });
    const answer = await ask({ ...params, paging_state: state });
    const turn = (label, to) => button(label, () => show(to, label), { class: 'small', disabled: !to, 'data-pressed': label === pressed });
    card.replaceChildren(h('div.stack',
      h('div.heading', h('code.statement', answer.sensitive === false ? statement : `${statement.match(/^[a-z]*\s?[a-z]*/i)} …`),
        h('div.tools', answer.error ? badge('critical', 'Failed') : badge('ok', summary(answer, before)),
          answer.elapsed_us >= 0 && h('small', format.micros(answer.elapsed_us)))),
      answer.error && notice('critical', h('span.wrap', answer.error)),
      (answer.warnings || []).map((warning) => notice('warning', h('span.wrap', warning))),
      answer.rows && rowsView(answer, statement),
      (pages.length > 1 || answer.paging_state) && h('div.buttons.pager',
        turn('Previous page', pages.length > 1 && pages.slice(0, -1)),
        turn('Next page', answer.paging_state && [...pages, { state: answer.paging_state, before: before + answer.rows.length }])),
      answer.trace_id && traceView(answer.trace_id)));
    card.querySelectorAll('[data-pressed]').forEach((control) => control.focus());
    return answer;
  }
  return show([{ state: null, before: 0 }]);
}
