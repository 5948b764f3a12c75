// The controls that choose the time range of a page's graphs.
import { fill, h } from './dom.js';
import * as format from './format.js';
import { boundsOf, checkedRange, nearestRange } from './time-range.js';
import { button, dialog, field } from './widgets.js';

// Asks for the two ends of a range, in the browser's time zone.
function askForRange([fromMs, toMs], submit) {
  const input = (label, name, ms) => field(label,
    h('input', { type: 'datetime-local', name, step: 1, required: true, value: format.localInput(ms) }));
  // An end that was not edited stays as it is: its text is ambiguous in the hour in which clocks go back.
  const timeOf = (text, ms) => (Date.parse(text) === Date.parse(format.localInput(ms)) ? ms : Date.parse(text));
  dialog({ title: 'Time range', label: 'Show',
    content: [input('From', 'from', fromMs), input('To', 'to', toMs),
      h('small', `In your time zone, ${format.zone(toMs)}. You can also drag across a graph, `,
        'or select a part of it with Shift and the arrow keys and press Enter.')],
    submit: ({ from, to }) => submit(timeOf(from, fromMs), timeOf(to, toMs)) });
}

// nowMs() is the node's clock, and choose(range) receives the visitor's choice.
// Returns the element, which has the method setRange(range, or null if the address has a bad one).
export function rangePicker(source, nowMs, choose) {
  const element = h('div.tools.ranges', { role: 'group', 'aria-label': 'Time range' });
  element.setRange = (range) => {
    const bounds = () => boundsOf(range ?? { spanMs: 3600000 }, nowMs());
    // Moves each end by a share of the range's length.
    const move = (symbol, label, fromShare, toShare) => button(symbol, () => {
      const [fromMs, toMs] = bounds();
      choose(nearestRange(fromMs + fromShare * range.spanMs, toMs + toShare * range.spanMs, source, nowMs()));
    }, { 'aria-label': label, title: label, disabled: !range || (Boolean(range.name) && fromShare > 0) });
    const isFixed = Boolean(range) && !range.name;
    const edit = () => askForRange(bounds(), (fromMs, toMs) => choose(checkedRange(fromMs, toMs, source, nowMs())));
    fill(element,
      button('Back', () => history.back(), { title: 'Return to the previous time range', hidden: !history.state?.hasPrevious }),
      h('div.group', move('‹', 'Earlier', -0.5, -0.5),
        button(isFixed ? format.period(range.fromMs, range.toMs) : 'From … to …', edit,
          { class: isFixed && 'chosen', title: 'Choose the beginning and the end' }),
        move('›', 'Later', 0.5, 0.5), move('−', 'Zoom out', -0.5, 0.5)),
      h('div.segments', source.names.map((name) => button(name, () => choose({ name }),
        { 'aria-pressed': String(name === range?.name) }))));
  };
  return element;
}
