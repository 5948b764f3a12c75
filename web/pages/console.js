// The page CQL console: the editor, its options and the history.
import * as api from './api.js';
import { fill, h, useStyle } from './dom.js';
import * as format from './format.js';
import { runStatement } from './result.js';
import { splitStatements } from './statements.js';
import { button, card, checkbox, dialog, empty, field, heading, notice, options } from './widgets.js';

const LEVELS = ['ONE', 'TWO', 'THREE', 'QUORUM', 'ALL', 'LOCAL_ONE', 'LOCAL_QUORUM', 'EACH_QUORUM', 'SERIAL', 'LOCAL_SERIAL', 'ANY'];
const PAGE_SIZES = ['10', '100', '1000'];
const HISTORY_MAX = 50;
const HISTORY_CHARS = 20000; // of one entry

// The editor's state survives a visit to another page, in memory only.
const draft = { text: '', keyspace: '', consistency: 'ONE', page_size: '100', tracing: false };

useStyle('console.css');

// ---- the history: one for each role, until the tab is closed ----

const historyKey = (role) => `ilion.history.${role || ''}`;
const readHistory = (role) => JSON.parse(sessionStorage.getItem(historyKey(role))) || [];

// Only the node can tell whether a statement may hold a password.
function remember({ role, sensitive }, statement) {
  if (sensitive !== false || statement.length > HISTORY_CHARS) return;
  const entries = [statement, ...readHistory(role).filter((entry) => entry !== statement)];
  sessionStorage.setItem(historyKey(role), JSON.stringify(entries.slice(0, HISTORY_MAX)));
}

function showHistory(role, choose) {
  const entry = (statement) => button(h('code', statement), ({ currentTarget }) => {
    currentTarget.closest('dialog').close();
    choose(statement);
  });
  const entries = readHistory(role);
  dialog({ title: 'History', content: [
    entries.length ? h('div.history', entries.map(entry)) : empty('No statements yet.'),
    h('small', 'This tab keeps the history until it is closed. Statements that may hold a password are left out.'),
  ] });
}

// ---- the editor ----

async function listKeyspaces() {
  const { rows, role } = await api.post('cql', { statement: 'SELECT keyspace_name FROM system_schema.keyspaces', page_size: 5000 });
  return { role, names: rows.map(([name]) => name).sort() };
}

function choice(name, choices) {
  return h('select', { onchange: ({ target }) => { draft[name] = target.value; } }, options(choices, draft[name]));
}

function editorView(page, { role, names }) {
  const results = h('div.stack', { 'aria-live': 'polite' });
  const keyspace = choice('keyspace', []);
  const runButton = button('Run', run, { class: 'primary' });
  const editor = h('textarea.editor', {
    'aria-label': 'CQL statements', placeholder: 'SELECT * FROM system.local;', rows: 6,
    spellcheck: 'false', autocapitalize: 'none', autocomplete: 'off',
    oninput: () => { draft.text = editor.value; },
    onkeydown: (event) => {
      if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey)) return;
      event.preventDefault();
      run();
    },
  }, draft.text);

  function showKeyspaces(all) {
    if (!all.includes(draft.keyspace)) draft.keyspace = '';
    fill(keyspace, options([['', 'None'], ...all]));
    keyspace.value = draft.keyspace;
  }

  function setText(text) {
    draft.text = editor.value = text;
    editor.focus();
  }

  async function runAll(statements) {
    while (statements.length && !page.signal.aborted) {
      const statement = statements.shift();
      const { keyspace: inKeyspace, consistency, page_size, tracing } = draft;
      const serial_consistency = consistency.startsWith('LOCAL') ? 'LOCAL_SERIAL' : 'SERIAL';
      const answer = await runStatement(results, { statement, keyspace: inKeyspace, consistency, serial_consistency, page_size, tracing });
      remember(answer, statement.trim());
      if (answer.error) break;
      if (answer.kind === 'keyspace') draft.keyspace = answer.keyspace;
      if (answer.kind === 'keyspace' || / KEYSPACE /.test(answer.change)) {
        await listKeyspaces().then((list) => showKeyspaces(list.names), () => {});
      }
    }
    if (statements.length) results.append(notice('warning', `Skipped the remaining ${format.plural(statements.length, 'statement')}.`));
  }

  async function run() {
    const statements = splitStatements(editor.value.slice(editor.selectionStart, editor.selectionEnd) || editor.value);
    if (runButton.disabled || !statements.length) return;
    runButton.disabled = true;
    results.replaceChildren();
    await runAll(statements).finally(() => { runButton.disabled = false; });
  }

  showKeyspaces(names);
  return [
    h('section.card', { 'aria-label': 'Editor' }, editor,
      h('div.options',
        field('Keyspace', keyspace), field('Consistency', choice('consistency', LEVELS)), field('Page size', choice('page_size', PAGE_SIZES)),
        checkbox('Trace', { checked: draft.tracing, onchange: ({ target }) => { draft.tracing = target.checked; } }),
        h('div.buttons', h('small.minor', 'Ctrl+Enter runs the selection, or everything'),
          button('History', () => showHistory(role, setText)), runButton))),
    results,
  ];
}

// ---- the page ----

function logOut() {
  api.clearLogin();
  location.reload();
}

function refusalView(page, error) {
  if (error.status !== 401) return card('Not available', h('p', error.message), h('div', button('Try again', () => open(page))));
  return card('Log in to run statements',
    h('p', 'Statements run with the permissions of a role, also where the other pages need no login.'),
    !page.session.logins && h('p.muted', error.message), h('div', button('Log in', page.logIn, { class: 'primary' })));
}

async function open(page) {
  const show = (tools, content) => page.root.replaceChildren(heading('CQL console', tools), ...[content].flat());
  show(null, empty('Loading…'));
  try {
    const keyspaces = await listKeyspaces();
    const { role } = keyspaces;
    show(role && [h('span.muted', `Runs as ${role}`), !page.session.role && button('Log out', logOut, { class: 'small' })],
      editorView(page, keyspaces));
  } catch (error) {
    if (!(error instanceof api.ApiError)) throw error;
    show(null, refusalView(page, error));
  }
}

// A link may fill the editor in. It never runs anything.
export default function consolePage(page) {
  page.root.classList.add('console');
  const { keyspace = draft.keyspace, statement = draft.text } = page.query;
  Object.assign(draft, { keyspace, text: statement });
  page.setQuery({ keyspace: '', statement: '' });
  open(page);
}
