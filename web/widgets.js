// The parts that pages are made of. A tone is 'ok', 'info', 'warning', 'critical' or 'neutral'.
import { fill, h, href, keep } from './dom.js';
import * as format from './format.js';

export const heading = (title, ...tools) => h('div.heading', h('h1', title), h('div.tools', tools));

// A title below other pages: crumbs(['nodes', 'Nodes'], '10.0.0.1'). A step is [part of the URL, text].
export function crumbs(...steps) {
  const current = steps.pop();
  const link = ([, text], i) => h('a', { href: href(steps.slice(0, i + 1).map(([part]) => part)) }, text);
  return [steps.map((step, i) => h('span.crumb', link(step, i), ' / ')), current];
}

// title: text, or [text, ...tools] for controls beside it.
export function card(title, ...content) {
  const [text, ...tools] = [title].flat();
  return h('section.card', { 'aria-label': text },
    h('div.heading', h('h2', text), h('div.tools', tools)), content);
}

export const badge = (tone, text) => h('span.badge', { class: tone }, text);
export const empty = (...text) => h('p.empty', text);

export function notice(tone, ...content) {
  return h('div.notice', { class: tone, role: tone === 'critical' && 'alert' }, content);
}

// A request can need a login even if the dashboard does not.
export function errorText(page, { status, message }) {
  return [message, status === 401 && [' ', button('Log in', page.logIn, { class: 'small' })]];
}

export function meter(share, text = format.percent(share), tone = 'info') {
  const width = `${100 * Math.min(1, share || 0)}%`;
  return h('span.meter', h('span.track', h('span', { class: tone, style: { width } })), text);
}

// facts([['Rack', 'r1'], ['Host ID', id, 'wide'], ...]); false entries are skipped.
export function facts(pairs) {
  return h('dl.facts', pairs.filter(Boolean)
    .map(([name, value, width]) => h('div', { class: width }, h('dt', name), h('dd', value))));
}

export const button = (label, onclick, attributes = {}) => h('button', { type: 'button', onclick, ...attributes }, label);

export function field(label, control, hint) {
  return h('div.field', h('label', h('span', label), control), hint && h('small', hint));
}

export const checkbox = (label, attributes) => h('label.check', h('input', { type: 'checkbox', ...attributes }), label);

// choices: [value, label] pairs, or strings that are both.
export function options(choices, chosen) {
  return choices.map((choice) => {
    const [value, label = value] = [choice].flat();
    return h('option', { value, selected: value === chosen }, label);
  });
}

export function select(label, choices, chosen, onchange) {
  return h('select', { 'aria-label': label, onchange: (event) => onchange(event.target.value) },
    options(choices, chosen));
}

// A row of buttons of which one is pressed. choices: [value, label] pairs.
export function segments(label, choices, chosen, onchange) {
  const group = keep(h('div.segments', { role: 'group', 'aria-label': label }));
  const show = (current) => fill(group, choices.map(([value, text]) => button(text, () => {
    show(value);
    onchange(value);
  }, { 'aria-pressed': String(value === current) })));
  show(chosen);
  return group;
}

export function search(label, value, oninput) {
  return h('input', { type: 'search', placeholder: label, 'aria-label': label, value,
    oninput: (event) => oninput(event.target.value) });
}

// Chooses a node's address, and stores it in the page's query as `node`. '' is the first choice.
export function nodeSelect(page, firstLabel, onchange) {
  const element = keep(select('Node', [['', firstLabel]], '', (node) => {
    page.setQuery({ node });
    onchange(node);
  }));
  page.onOverview(({ nodes }) => {
    const chosen = page.query.node || '';
    const addresses = new Set([...nodes.map((node) => node.address), chosen].filter(Boolean));
    fill(element, options([['', firstLabel], ...addresses], chosen));
    element.value = chosen;
  });
  return element;
}

// A command or a file's text, with a button that copies it.
export function codeBlock(text) {
  function copy({ currentTarget }) {
    getSelection().selectAllChildren(currentTarget.previousSibling);
    // navigator.clipboard exists only with HTTPS.
    if (document.execCommand('copy')) toast('ok', 'Copied');
  }
  return h('div.code', h('pre', { tabindex: 0 }, text), button('Copy', copy, { class: 'small' }));
}

// A message in the corner. Good news leaves after a while; the rest stays until it is dismissed.
// Returns a function that replaces the tone and the content.
export function toast(tone, ...content) {
  const element = h('div');
  function show(newTone, ...newContent) {
    element.className = `toast ${newTone}`;
    fill(element, h('div', newContent),
      button('×', () => element.remove(), { class: 'plain', 'aria-label': 'Dismiss' }));
    if (!element.isConnected) document.getElementById('toasts').append(element);
    if (newTone === 'ok') setTimeout(() => element.remove(), 10000);
  }
  show(tone, ...content);
  return show;
}

// A form that passes the values of its named controls to submit(). An error that submit() throws
// is shown above the buttons.
export function form(content, buttons, submit) {
  const problem = h('div');
  let busy = false;
  async function onsubmit(event) {
    event.preventDefault();
    if (busy) return;
    busy = true;
    fill(problem);
    try {
      await submit(Object.fromEntries(new FormData(event.target)));
    } catch (error) {
      fill(problem, notice('critical', error.message));
    }
    busy = false;
  }
  return keep(h('form.stack', { onsubmit }, content, problem, h('div.buttons', buttons)));
}

// A modal form that closes when submit() has succeeded. Without submit, it only shows its content.
export function dialog({ title, content, label = 'OK', danger = false, submit }) {
  const element = h('dialog', { 'aria-label': title, onclose: () => element.remove() }, h('h2', title),
    form(content, [
      button(submit ? 'Cancel' : 'Close', () => element.close()),
      submit && h('button', { class: danger ? 'danger' : 'primary' }, label),
    ], async (values) => {
      await submit(values);
      element.close();
    }));
  document.body.append(element);
  element.showModal();
}
