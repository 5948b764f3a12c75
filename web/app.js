// The shell: the session, the header, and the page that the URL names.
//
// A page is a module whose default export takes a `page` (see openPage) and fills page.root.
import * as api from './api.js';
import { fill, h, href } from './dom.js';
import * as format from './format.js';
import { loginForm } from './login.js';
import { badge, button, empty, errorText, notice } from './widgets.js';

const PAGES = [
  ['overview', 'Overview'], ['investigate', 'Investigate'], ['history', 'History'], ['nodes', 'Nodes'], ['keyspaces', 'Keyspaces'],
  ['queries', 'Statements'], ['activity', 'Activity'], ['backups', 'Backups'], ['console', 'CQL console'], ['settings', 'Settings'],
];
const WITH_GRAPHS = ['overview', 'investigate']; // the header's links to them keep a fixed time range
const VERDICTS = { ok: 'Healthy', warning: 'Needs attention', critical: 'Critical' };
const OVERVIEW_MS = 3000;
const THEME_KEY = 'ilion.theme';

const [header, banner, main] = ['header', 'banner', 'main'].map((id) => document.getElementById(id));
const overviews = new EventTarget();
let session = null; // null while the login form is shown
let overview = null;
let answeredMs = null;
let sessionLife = new AbortController();
let pageLife = new AbortController();
let followRange = null; // shows another time range on the open page; returns false if the address differs in more

// ---- the header ----

function toggleTheme() {
  const root = document.documentElement;
  root.dataset.theme = getComputedStyle(root).colorScheme === 'dark' ? 'light' : 'dark';
  localStorage.setItem(THEME_KEY, root.dataset.theme);
}

function logOut() {
  api.clearLogin();
  location.reload(); // nothing that the role has seen stays in memory
}

function showHeader() {
  const { name: current, query: { from, to } } = route();
  const links = PAGES.map(([name, title]) => h('a',
    { href: href([name], WITH_GRAPHS.includes(name) ? { from, to } : {}), 'aria-current': name === current && 'page' }, title));
  fill(header,
    h('a.brand', { href: href(['overview']) }, h('img', { src: '/web/icon.svg', alt: '' }), 'Ilion',
      h('span', overview?.cluster_name)),
    h('nav', { 'aria-label': 'Pages' }, session && links),
    h('div.tools',
      h('span.health', overview && h('a', { href: href(['overview']), title: overview.verdict.summary },
        badge(overview.verdict.level, VERDICTS[overview.verdict.level]))),
      button('◐', toggleTheme, { class: 'plain', 'aria-label': 'Switch between light and dark', title: 'Light or dark' }),
      session && !session.role && session.refused.execute && h('span.muted', { title: session.refused.execute }, 'View only'),
      api.hasLogin() && [h('span.role', session?.role), button('Log out', logOut, { class: 'small' })],
      !api.hasLogin() && session?.logins && button('Log in', logIn, { class: 'small' })));
}

function showBanner(text) {
  fill(banner, text && notice('critical', text));
  document.body.classList.toggle('stale', Boolean(text));
}

function showUnreachable() {
  const others = overview ? overview.nodes.filter((node) => node.address !== overview.local && node.contact === 'ok') : [];
  const link = ({ address }) => {
    const url = new URL(location);
    url.hostname = address.includes(':') ? `[${address}]` : address;
    return [' ', h('a', { href: url }, address)];
  };
  showBanner([h('strong', `${location.host} does not answer.`),
    answeredMs && ` The figures are from ${format.clock(answeredMs)}.`, ' Retrying.',
    others.length > 0 && [' Other nodes serve the dashboard too:', others.slice(0, 4).map(link)]]);
}

// ---- pages ----

function decode(part) {
  try {
    return decodeURIComponent(part);
  } catch (error) {
    return part;
  }
}

function route() {
  const [, path, query] = /^#?\/?([^?]*)(.*)$/.exec(location.hash);
  const [name = 'overview', ...rest] = path.split('/').filter(Boolean).map(decode);
  return { name, path: rest, query: Object.fromEntries(new URLSearchParams(query)) };
}

// An address without its time range.
const viewOf = ({ name, path, query }) => href([name, ...path], { ...query, range: null, from: null, to: null });

// Shows a task's error until the task succeeds again. The banner shows an unreachable node.
function reporting(task, slot) {
  return async () => {
    try {
      await task();
      fill(slot);
    } catch (error) {
      if (!(error instanceof api.ApiError)) throw error;
      fill(slot, error.status !== 0 && notice('critical', errorText({ logIn }, error)));
    }
  };
}

function closePage() {
  pageLife.abort();
  pageLife = new AbortController();
  followRange = null;
  document.querySelectorAll('dialog').forEach((dialog) => dialog.close());
  showHeader();
}

async function openPage() {
  if (!session) return;
  closePage();
  const { name, path, query } = route();
  const { signal } = pageLife;
  const problems = h('div.problems');
  const known = PAGES.find(([id]) => id === name);
  // The page keeps its last overview, because its requests can outlive the session.
  let latest = overview;
  overviews.addEventListener('change', () => { latest = overview; }, { signal });
  const page = {
    root: h('div.stack'),
    path, // the parts of the URL after the page's name
    query,
    session,
    signal, // aborts when the visitor leaves the page
    logIn,
    // Changes the URL's query without opening the page again.
    setQuery(changes) {
      history.replaceState(history.state, '', href([name, ...path], Object.assign(query, changes)));
    },
    // Changes the time range in the query as a step that the browser's Back button undoes. It needs onRange().
    pushRange(changes) {
      const address = href([name, ...path], { ...query, ...changes });
      if (address !== location.hash) history.pushState({ hasPrevious: true }, '', address);
      followRange();
    },
    // Calls back when only the time range in the URL has changed. The page then stays open, and does not scroll.
    onRange(callback) {
      followRange = () => {
        const next = route(), { range, from, to } = next.query;
        if (viewOf(next) !== viewOf({ name, path, query })) return false;
        Object.assign(query, { range, from, to });
        showHeader();
        callback();
        return true;
      };
    },
    poll: (task, intervalMs) => api.poll(reporting(task, problems.appendChild(h('div'))), intervalMs, signal),
    overview: () => latest, // the latest answer of GET overview; null before the first
    // Calls back with that answer, and with each later one.
    onOverview(callback, { once = false } = {}) {
      if (!(once && latest)) overviews.addEventListener('change', () => callback(latest), { signal, once });
      if (latest) callback(latest);
    },
  };
  document.title = [path.join('.'), known?.[1], 'Ilion'].filter(Boolean).join(' · ');
  const module = known && await import(`./${name}.js`).catch(console.warn);
  if (signal.aborted) return;
  main.replaceChildren(problems, page.root);
  if (module) module.default(page);
  else if (known) fill(page.root, empty('This page could not be loaded. ', button('Reload', () => location.reload())));
  else fill(page.root, empty('There is no such page.'));
}

// ---- the session ----

function endSession() {
  sessionLife.abort();
  sessionLife = new AbortController();
  session = overview = null;
  showBanner(null);
  closePage();
}

function showLogin(options) {
  endSession();
  main.replaceChildren(loginForm({ ...options, done: start }));
  main.querySelector('input').focus();
}

function logIn() {
  showLogin({ optional: true });
}

async function refresh() {
  const { signal } = sessionLife;
  try {
    if (!session) {
      session = await api.get('session');
      openPage();
    }
    const answer = await api.get('overview');
    if (signal.aborted) return;
    overview = answer;
    answeredMs = Date.now();
    showBanner(null);
    showHeader();
    overviews.dispatchEvent(new Event('change'));
  } catch (error) {
    if (!(error instanceof api.ApiError)) throw error;
    if (signal.aborted) return;
    if (error.status === 0) return showUnreachable();
    if (error.status !== 401 && error.status !== 403) return showBanner(error.message);
    const problem = (api.hasLogin() || error.status === 403) && error.message;
    api.clearLogin();
    showLogin({ problem });
  }
}

function start() {
  endSession();
  const awaitsReports = () => overview?.nodes.some((node) => node.contact === 'pending');
  api.poll(refresh, () => (awaitsReports() ? OVERVIEW_MS / 5 : OVERVIEW_MS), sessionLife.signal);
}

document.documentElement.dataset.theme = localStorage.getItem(THEME_KEY) || '';
addEventListener('hashchange', () => {
  if (followRange?.()) return;
  openPage();
  scrollTo(0, 0);
  main.focus({ preventScroll: true });
});
start();
