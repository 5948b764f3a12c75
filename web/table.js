// A sortable table that shows a long list in portions.
import { fill, h, keep } from './dom.js';
import * as format from './format.js';
import { button, empty } from './widgets.js';

const MORE = 200; // rows that the button adds
const collator = new Intl.Collator('en', { numeric: true });

export const compareText = collator.compare;

function compare(a, b) {
  if (typeof a === 'string' || typeof b === 'string') return compareText(a || '', b || '');
  return (Number.isFinite(a) ? a : -1) - (Number.isFinite(b) ? b : -1);
}

// columns: [{title, value(row), show(value, row), numeric, minor}]. A column with value() can be
// sorted. show() makes the cell, by default from the value itself. A phone hides minor columns.
// sort is the title of the column that orders the rows at first; portion is how many are shown.
// Returns the element, which has the method setRows(rows).
export function table(columns, { sort, portion = 50, none = 'Nothing to show.' } = {}) {
  const element = keep(h('div', empty('Loading…')));
  let rows = [], limit = portion;
  let sorted = columns.find((column) => column.title === sort);
  let descending = sorted && sorted.numeric;

  const classOf = (column) => `${column.numeric ? 'numeric' : ''} ${column.minor ? 'minor' : ''}`;

  function header(column) {
    const onclick = () => {
      descending = column === sorted ? !descending : column.numeric;
      sorted = column;
      render();
    };
    const order = column === sorted && (descending ? 'descending' : 'ascending');
    return h('th', { scope: 'col', class: classOf(column), 'aria-sort': order },
      column.value ? button(column.title, onclick, { class: 'plain' }) : column.title);
  }

  function cell(column, row) {
    const value = column.value ? column.value(row) : row;
    return h('td', { class: classOf(column) }, column.show ? column.show(value, row) : value);
  }

  function more() {
    limit += MORE;
    render();
  }

  function render() {
    if (sorted) rows.sort((a, b) => (descending ? -1 : 1) * compare(sorted.value(a), sorted.value(b)));
    fill(element, rows.length === 0 ? empty(none) : [
      h('div.scroll', h('table', h('thead', h('tr', columns.map(header))),
        h('tbody', rows.slice(0, limit).map((row) => h('tr', columns.map((column) => cell(column, row))))))),
      rows.length > limit && h('p.more', `${format.count(limit)} of ${format.count(rows.length)}`,
        button('Show more', more, { class: 'small' })),
    ]);
  }

  element.setRows = (newRows) => {
    rows = [...newRows];
    render();
  };
  return element;
}
